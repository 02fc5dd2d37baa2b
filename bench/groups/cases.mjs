// The measurements of the benchmark `groups`. Those that take several clusters measure them in turns, and return one result
// for each. `plan` holds the sizes and durations of the run.
import { setTimeout as sleep } from 'node:timers/promises';
import { inTurns, median, percentile } from '../statistics.mjs';
import { range, sum } from './cluster.mjs';

const OUTSTANDING = 256;
const COLD_GROUPS = 20;
const GROUPS_IN_USE = 15;

/** As `inTurns`, and the other clusters are paused during each turn. */
function alone(clusters, turns, measure) {
  const without = ([other, ...rest], run) => (other === undefined ? run() : other.paused(() => without(rest, run)));
  return inTurns(clusters, turns, (cluster) =>
    without(
      clusters.filter((other) => other !== cluster),
      () => measure(cluster),
    ),
  );
}

/** Grows a cluster from one group to many. Returns the time that took, and the memory before. */
export async function create(cluster, plan) {
  await cluster.grow(1);
  const before = await cluster.askAll({ kind: 'memory' });
  return { before, ms: await cluster.profiled('create', () => cluster.grow(plan.groups)) };
}

/** Returns the KiB that each further group has added to the process that grew most. */
export async function memory(cluster, before) {
  const after = await cluster.askAll({ kind: 'memory' });
  const each = (key) => Math.max(...after.map((now, place) => now[key] - before[place][key])) / (cluster.size - 1);
  return { heap: each('heap') / 1_024, rss: each('rss') / 1_024 };
}

/**
 * Adds groups, writes to them through all processes, and lets them rest. Returns the KiB that each has added to the process
 * that grew most. A first round is not counted, since it also compiles code and fills the host's own buffers.
 */
export async function used(cluster, { used: { groups, writes, restMs } }) {
  const round = async () => {
    const added = range(cluster.size + 1, cluster.size + groups);
    await cluster.grow(added.at(-1));
    await cluster.askAll({ kind: 'write', groups: added, count: writes / cluster.members.length });
    await sleep(restMs);
    return await cluster.askAll({ kind: 'memory' });
  };
  const [before, after] = [await round(), await round()];
  return Math.max(...after.map(({ heap }, place) => heap - before[place].heap)) / groups / 1_024;
}

/** Returns the CPU time, the messages and the bytes of each second at rest. Idle clusters share their turns. */
export function idle(clusters, { idleTurns, idleMs }) {
  const measure = async (cluster) => {
    const samples = [await cluster.usage()];
    while (samples.length <= idleTurns) samples.push(await sleep(idleMs).then(() => cluster.usage()));
    const rate = (key, from, to) => ((to[key] - from[key]) * 1_000) / (to.atMs - from.atMs);
    const [messages, bytes] = ['messages', 'bytes'].map((key) => rate(key, samples[0], samples.at(-1)));
    return { cpuMs: median(samples.slice(1).map((to, index) => rate('cpuMs', samples[index], to))), messages, bytes };
  };
  return Promise.all(clusters.map(measure));
}

/** V8 compiles the code of a commit during the first thousands of them. */
export async function warmUp(cluster, count, { warmUpMs }) {
  await cluster.load({ count, outstanding: OUTSTANDING, ms: warmUpMs / 2 });
  await cluster.load({ count, outstanding: 16, ms: warmUpMs / 2 });
}

/** Returns the commits a second, with the load spread over `count` groups, or over all of a smaller cluster. */
export async function commits(clusters, count, { turns, turnMs }) {
  const load = (cluster) =>
    cluster.load({ count: Math.min(count, cluster.size), outstanding: OUTSTANDING, ms: turnMs });
  return (await alone(clusters, turns, load)).map(median);
}

/** Returns the nanoseconds of a linearizable read at the leader: in one group, and in all that it leads in rotation. */
export async function reads(clusters, { readTurns, readsPerTurn }) {
  const samples = await inTurns(clusters, readTurns, async (cluster) => {
    const { leader, leading } = await cluster.leaderOf(1);
    const read = (groups) => leader.ask({ kind: 'reads', groups, count: readsPerTurn });
    return { one: await read([leading.at(-1)]), all: await read(leading) };
  });
  return samples.map((turns) => ({
    one: median(turns.map(({ one }) => one)),
    all: median(turns.map(({ all }) => all)),
  }));
}

/** Saturates group 1. Returns its median latency, and the p99 of single proposals to other groups of the same leader. */
export async function cold(clusters, { groups, turns, turnMs }) {
  const others = range(2, Math.min(groups, 1 + COLD_GROUPS));
  for (const cluster of clusters) await cluster.arrange((group) => (group <= others.at(-1) ? 0 : undefined));
  const samples = await alone(clusters, turns, async (cluster) => {
    const { leader } = await cluster.leaderOf(1);
    const order = { kind: 'latencies', group: 1, cold: others, outstanding: OUTSTANDING, ms: turnMs };
    return await cluster.limited('commit in a cold group', leader.ask(order));
  });
  return samples.map((all) => {
    const probes = all.flatMap(({ coldMs }) => coldMs);
    return { busyMs: median(all.map(({ medianMs }) => medianMs)), p99Ms: percentile(probes, 0.99), n: probes.length };
  });
}

/** Returns the milliseconds from the creation of a group to its first commit, and those of a lone commit in group 1. */
export async function newGroup(cluster, turns, { turnMs }) {
  const samples = [];
  while (samples.length < turns) {
    const { leader } = await cluster.leaderOf(1);
    const { medianMs } = await leader.ask({ kind: 'latencies', group: 1, cold: [], outstanding: 1, ms: turnMs / 10 });
    const [group, begunMs] = [++cluster.size, performance.now()];
    const started = cluster.askAll({ kind: 'start', first: group, last: group });
    const committed = cluster.members[0].ask({ kind: 'commit', groups: [group] });
    await cluster.limited('commit in a new group', Promise.all([started, committed]));
    samples.push({ ms: performance.now() - begunMs, commitMs: medianMs });
  }
  return { ms: median(samples.map(({ ms }) => ms)), commitMs: median(samples.map(({ commitMs }) => commitMs)) };
}

/** Gives the first process `plan.groups` leaderships, and the others a tenth as many, so that they have leases to lose. */
export async function gather(cluster, { groups }) {
  await cluster.grow(groups + Math.ceil(groups / 10));
  await cluster.arrange((group) => (group <= groups ? 0 : 1 + (group % 2)));
}

/**
 * Kills the leader of group 1. A survivor then proposes to some of its groups, spread evenly over their numbers.
 * @returns the milliseconds until each of those has committed, and functions for what comes later.
 */
export async function crash(cluster, { calmMs }) {
  const { leader, leading } = await cluster.leaderOf(1);
  const client = cluster.members.find((member) => member !== leader);
  const count = Math.min(GROUPS_IN_USE, leading.length);
  const groups = range(0, count - 1).map((index) => leading[Math.floor(((index + 0.5) * leading.length) / count)]);
  const commit = () => cluster.limited('commit in the groups in use', client.ask({ kind: 'commit', groups }));
  await commit();
  // The kill comes at any instant between two heartbeats.
  await sleep(calmMs * (1 + Math.random()));
  const survivors = cluster.members.filter((member) => member !== leader);
  const deposed = async () =>
    sum((await Promise.all(survivors.map(({ ask }) => ask({ kind: 'status' })))).map((status) => status.deposed));
  const before = await deposed();
  const killedAtMs = Date.now();
  cluster.kill(leader);
  return {
    inUseMs: (await commit()).map((atMs) => atMs - killedAtMs),
    untilAllLed: () => cluster.untilAllLed().then(() => Date.now() - killedAtMs),
    lostLeases: async () => (await deposed()) - before,
  };
}
