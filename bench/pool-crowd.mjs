import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'nats';
import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { countMessages } from './pool/count-messages.mjs';
import { PoolCluster } from './pool/pool-cluster.mjs';
import { median } from './statistics.mjs';

/** Measures the messages of hundreds of members of one election, at rest and when their leader dies. */
export const poolCrowd = {
  name: 'pool-crowd',
  about: '500 members of one election and 3 voters: messages a second at rest, and when the leader dies',
  async run({ library, tiny, progress }) {
    const [size, hosts, restMs, deaths] = tiny ? [10, 2, 300, 1] : [500, 5, 20_000, 5];
    const server = await NatsServer.start();
    const observer = await connect({ servers: server.url });
    const counts = countMessages(observer);
    const cluster = await PoolCluster.start({ members: [], library: library.folder, natsUrl: server.url });
    const burst = [];
    const times = [];
    let atRest;
    try {
      for (let host = 0; host < hosts; host++) {
        progress(`${host * (size / hosts)} of ${size} members`);
        await cluster.joinCrowd(`host-${host}`, size / hosts);
      }
      progress('at rest');
      // After a while the voters know all members, and tell them how rarely they need to send.
      await sleep(tiny ? 1_000 : 10_000);
      atRest = await counts.perSecond(restMs);
      for (let death = 0; death < deaths; death++) {
        progress(`death ${death + 1} of ${deaths}`);
        const during = counts.perSecond(1_000);
        times.push(await cluster.silenceLeader());
        burst.push((await during).all);
        await sleep(tiny ? 500 : 5_000);
      }
    } finally {
      await cluster.stop();
      await observer.close();
      await server.kill();
    }
    return {
      rows: [
        { figure: 'pool-crowd: messages at rest, all', value: atRest.all, unit: 'a second', aim: { atMost: 700 } },
        { figure: 'pool-crowd: of these, from members', value: atRest.fromMembers, unit: 'a second' },
        {
          figure: 'pool-crowd: messages in the second after the leader dies, median',
          value: median(burst),
          unit: '',
          samples: deaths,
          aim: { atMost: 700 },
        },
        { figure: 'pool-crowd: death to the next leader, median', value: median(times), unit: 'ms', samples: deaths },
      ],
    };
  },
};
