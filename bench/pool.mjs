import { setTimeout as sleep } from 'node:timers/promises';
import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { electOver } from './cluster/transport-setup.mjs';
import { PoolCluster } from './pool/pool-cluster.mjs';
import { percentile } from './statistics.mjs';

const THREE = ['a', 'b', 'c'];
/** The time after which a member that has stepped down takes part in the election again. */
const SETTLE_MS = 1_200;

/**
 * Measures a pool beside a cluster of nodes. They take turns, so that other programs on the machine disturb both alike.
 */
export const pool = {
  name: 'pool',
  about: 'a pool of 3 voters and 3 members beside a cluster of 3 nodes, in turns: kill -9 and stepDown() of the leader',
  async run({ library, tiny, progress }) {
    const count = tiny ? 1 : 25;
    const server = await NatsServer.start();
    const shared = { library: library.folder, natsUrl: server.url };
    const times = { crash: { pool: [], nodes: [] }, handOver: { pool: [], nodes: [] } };
    const clusters = {};
    try {
      clusters.nodes = await electOver({ ...shared, transport: 'nats', voters: THREE });
      clusters.pool = await PoolCluster.start({ ...shared, members: THREE });
      for (let done = 0; done < count; done++) {
        for (const what of Object.keys(times)) {
          for (const name of Object.keys(clusters)) {
            progress(`${done + 1} of ${count}, ${what}, ${name}`);
            // The change comes at a random instant between two heartbeats.
            await sleep(SETTLE_MS + 100 * Math.random());
            const measured = await clusters[name][what]();
            // A crash of nodes has two times, and the pool's counts from the kill.
            times[what][name].push(measured.sinceKillMs ?? measured);
          }
        }
      }
    } finally {
      await Promise.all(Object.values(clusters).map((cluster) => cluster.stop()));
      await server.kill();
    }
    return {
      rows: [...rowsOf('kill -9 to leader', times.crash, 1.1), ...rowsOf('stepDown() to leader', times.handOver, 1.5)],
    };
  },
};

/** @param most the pool's median may be at most this many times the nodes'. */
function rowsOf(what, times, most) {
  const shares = [
    ['p50', 0.5],
    ['p90', 0.9],
    ['max', 1],
  ];
  return shares.map(([name, share]) => {
    const beside = { name: 'nodes', value: percentile(times.nodes, share) };
    return {
      figure: `pool: ${what}, ${name}`,
      value: percentile(times.pool, share),
      unit: 'ms',
      samples: times.pool.length,
      beside,
      ...(name === 'p50' && { aim: { atMost: most * beside.value } }),
    };
  });
}
