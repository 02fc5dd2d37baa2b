import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'nats';
import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { measureIdle } from './idle.mjs';
import { countMessages } from './pool/count-messages.mjs';
import { ShardCluster } from './pool/shard-cluster.mjs';
import { median, percentile } from './statistics.mjs';

/** Measures one pool with more and more shards, beside one cluster of nodes for each of 1,000 elections. */
export const shards = {
  name: 'shards',
  about: '3 members that share 3 to 100,000 shards, beside 1,000 clusters of nodes: messages, CPU, memory, failover',
  async run({ library, tiny, progress }) {
    const [sizes, restMs] = tiny ? [[3, 10], 300] : [[3, 1_000, 10_000, 30_000, 100_000], 10_000];
    const groups = tiny ? 1 : 1_000;
    progress(`${groups} clusters of nodes`);
    const nodes = await measureIdle({ library, groups, ms: restMs });
    const rows = [];
    const notes = [];
    /** The measurement in which each member leads one shard. */
    let one;
    for (const size of sizes) {
      progress(`${size} shards`);
      const deaths = tiny || size > 10_000 ? 1 : 9;
      try {
        const measured = await measureShards({ library, size, restMs, deaths, progress });
        one ??= measured;
        rows.push(...rowsOf({ size, measured, one, nodes, groups }));
      } catch (error) {
        // The greatest number is there to find out where it ends.
        if (size !== sizes.at(-1) || tiny) throw error;
        notes.push(`${size} shards: ${error.message}`);
      }
    }
    return { rows, notes };
  },
};

async function measureShards({ library, size, restMs, deaths, progress }) {
  const server = await NatsServer.start();
  const observer = await connect({ servers: server.url });
  const cluster = await ShardCluster.start({ library: library.folder, natsUrl: server.url, shards: size });
  try {
    await cluster.untilEven();
    progress(`${size} shards, at rest`);
    const counts = countMessages(observer);
    const [usage, messages] = await Promise.all([cluster.measure(restMs), counts.perSecond(restMs)]);
    counts.stop();
    const crashes = [];
    for (let death = 0; death < deaths; death++) {
      progress(`${size} shards, death ${death + 1} of ${deaths}`);
      await cluster.untilEven();
      // The kills are spread evenly over the time between two frames.
      await sleep(200 + (100 * death) / deaths);
      crashes.push(await cluster.crash());
    }
    const deathCpuMs = median(crashes.map(({ cpuMs }) => cpuMs));
    return { ...usage, messages: messages.all, deathsMs: crashes.map(({ times }) => times), deathCpuMs };
  } finally {
    await cluster.stop();
    await observer.close();
    await server.kill();
  }
}

function rowsOf({ size, measured, one, nodes, groups }) {
  const name = `${size} shards`;
  const most = (processes, key) => Math.max(...processes.map((each) => each[key]));
  const cpu = ({ members, voters }) => most([...members, ...voters], 'cpuSecondsPerMinute');
  const shareMs = (deathsMs, share) =>
    percentile(
      deathsMs.map((times) => percentile(times, share)),
      0.5,
    );
  const beside = (figure, factor) =>
    measured === one ? {} : { beside: { name: 'one each', value: figure(one) }, aim: { atMost: factor * figure(one) } };
  const besideNodes = size === groups;
  return [
    {
      figure: `${name}: messages sent by all`,
      value: measured.messages,
      unit: 'a second',
      ...(besideNodes
        ? { beside: { name: `${groups} clusters`, value: nodes.messages }, aim: { atMost: nodes.messages / 200 } }
        : beside(({ messages }) => messages, 1.1)),
    },
    {
      figure: `${name}: CPU of the busiest process`,
      value: cpu(measured),
      unit: 's a minute',
      ...(besideNodes
        ? { beside: { name: `${groups} clusters`, value: nodes.cpu }, aim: { atMost: nodes.cpu / 10 } }
        : beside(cpu, 1.5)),
    },
    { figure: `${name}: memory of the largest member`, value: most(measured.members, 'rssMb'), unit: 'MB' },
    { figure: `${name}: memory of the largest voter`, value: most(measured.voters, 'rssMb'), unit: 'MB' },
    {
      figure: `${name}: kill -9 to the median of its shards led again`,
      value: shareMs(measured.deathsMs, 0.5),
      unit: 'ms',
      samples: measured.deathsMs.length,
      ...beside(({ deathsMs }) => shareMs(deathsMs, 0.5), 1.15),
    },
    {
      figure: `${name}: kill -9 to the last of its shards led again`,
      value: shareMs(measured.deathsMs, 1),
      unit: 'ms',
      samples: measured.deathsMs.length,
      ...beside(({ deathsMs }) => shareMs(deathsMs, 1), 1.5),
    },
    { figure: `${name}: kill -9, CPU of the others in the first second`, value: measured.deathCpuMs, unit: 'ms' },
    { figure: `${name}: kill -9, most elections that followed`, value: most(measured.deathsMs, 'length'), unit: '' },
  ];
}
