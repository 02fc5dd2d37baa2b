import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { Cluster } from './cluster/cluster.mjs';
import { crash } from './failover.mjs';
import { measureIdle, withIdleHosts } from './idle.mjs';
import { libraryIn } from './library.mjs';
import { handOver } from './planned.mjs';
import { Trio } from './replica/trio.mjs';
import { inTurns, median } from './statistics.mjs';

const REPLICA = fileURLToPath(new URL('replica/ours.mjs', import.meta.url));
const CASES = { elections, 'idle-start': idleAfterStart, idle: idleWhenWarm, commits };
export const PAIR_CASES = Object.keys(CASES);

/**
 * Compares this build with another one, in alternating turns, because a machine's speed drifts by more than most changes
 * gain or lose. Without `--beside` it compares the build with itself, which shows the noise.
 */
export const pairs = {
  name: 'pairs',
  about: 'this build beside the one in --beside, in turns: failover, handover, idle cost, commits',
  async run({ library, beside, tiny, progress, cases = PAIR_CASES }) {
    const libraries = [library, beside === undefined ? library : libraryIn(beside)];
    const rows = [];
    for (const name of PAIR_CASES.filter((each) => cases.includes(each))) {
      progress(name);
      rows.push(...(await CASES[name](libraries, tiny)));
    }
    return { rows };
  },
};

async function elections(libraries, tiny) {
  const clusters = [];
  try {
    for (const library of libraries) {
      const cluster = await Cluster.start({ size: 3, library });
      clusters.push(cluster);
      await cluster.elect();
    }
    const handovers = await inTurns(clusters, tiny ? 1 : 40, async (cluster) => {
      await sleep(tiny ? 700 : 350);
      return handOver(cluster, 'stepDown');
    });
    // The time since the last heartbeat is added, since it is random and would hide any difference.
    const crashes = await inTurns(clusters, tiny ? 1 : 10, async (cluster) => {
      await sleep(700);
      const { ms, heartbeatAgeMs } = await crash(cluster);
      return ms + heartbeatAgeMs;
    });
    return [row('handover by stepDown()', 'ms', handovers), row('failover, from the last heartbeat', 'ms', crashes)];
  } finally {
    for (const cluster of clusters) await cluster.stop();
  }
}

/** The first seconds after the elections, in which V8 is still compiling. */
async function idleAfterStart(libraries, tiny) {
  const [groups, ms] = tiny ? [1, 200] : [100, 5_000];
  const cpu = await inTurns(
    libraries,
    tiny ? 1 : 4,
    async (library) => (await measureIdle({ library, groups, ms })).cpu,
  );
  return [row(`CPU of ${groups} idle groups`, 's a minute', cpu)];
}

/** Both builds run at the same time, since they leave most of the machine idle. */
async function idleWhenWarm(libraries, tiny) {
  const [warmUpMs, ms] = tiny ? [0, 200] : [30_000, 20_000];
  const rows = [];
  for (const groups of tiny ? [1] : [100, 1]) {
    const during = (index, use) => withIdleHosts({ library: libraries[index], groups }, use);
    const builds = await during(0, (ours) =>
      during(1, (theirs) => sleep(warmUpMs).then(() => Promise.all([ours(ms), theirs(ms)]))),
    );
    const cpu = builds.map((hosts) => hosts.map(({ cpuSecondsPerMinute }) => cpuSecondsPerMinute));
    const messages = builds.map((hosts) => [sum(hosts.map(({ messagesPerSecond }) => messagesPerSecond))]);
    const busiest = cpu.map((each) => [Math.max(...each)]);
    const total = cpu.map((each) => [sum(each)]);
    const name = `${groups} idle ${groups === 1 ? 'group' : 'groups'}, warm`;
    rows.push(
      row(`${name}: CPU of the busiest process`, 's a minute', busiest),
      row(`${name}: CPU of all three`, 's a minute', total),
      row(`${name}: messages sent by all`, 'a second', messages),
    );
  }
  return rows;
}

function sum(values) {
  return values.reduce((total, value) => total + value, 0);
}

async function commits(libraries, tiny) {
  const servers = [];
  const during = (index, use) => {
    const config = { system: 'ours', library: libraries[index].folder, natsUrl: servers[index].url, payloadBytes: 256 };
    return Trio.during([process.execPath, REPLICA], config, use);
  };
  const load = (trio, outstanding, ms) =>
    trio.askLeader({ kind: 'load', outstanding, ms: tiny ? 20 : ms, most: Number.MAX_SAFE_INTEGER });
  const measure = async (trios) => {
    for (const trio of trios) await load(trio, 256, 5_000).then(() => load(trio, 1, 10_000));
    const rows = [];
    for (const outstanding of [1, 256]) {
      const rates = await inTurns(trios, tiny ? 1 : 40, (trio) => load(trio, outstanding, 250));
      rows.push(row(`commits, ${outstanding} outstanding`, 'a second', rates));
    }
    return rows;
  };
  try {
    while (servers.length < libraries.length) servers.push(await NatsServer.start());
    return await during(0, (ours) => during(1, (theirs) => measure([ours, theirs])));
  } finally {
    for (const server of servers) await server.kill();
  }
}

function row(figure, unit, [ours, theirs]) {
  const beside = { name: 'the other build', value: median(theirs) };
  return { figure, value: median(ours), unit, samples: ours.length, beside };
}
