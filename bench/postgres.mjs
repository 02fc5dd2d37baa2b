import { setTimeout as sleep } from 'node:timers/promises';
import { Servers, timeCommits } from './postgres/servers.mjs';
import { PROCESSES } from './postgres/service.mjs';
import { median, percentile, seededRng } from './statistics.mjs';

const SYSTEMS = ['postgres', 'jetstream', 'lock'];
const COMMIT_MS = 20;
/** The part of its limit after which a member of a pool renews. */
const RENEWS_AFTER = 0.6;
const FULL = {
  ...{ memberCounts: [3, 30], shardCounts: [1, 64, 1_000], limitMs: 3_000, idleMs: 9_000, runs: 20 },
  ...{ cuts: 2, blackHoles: 5, crashes: 3, handovers: 3 },
};
const TINY = {
  ...{ memberCounts: [2], shardCounts: [4], limitMs: 600, idleMs: 200, runs: 1 },
  ...{ cuts: 1, blackHoles: 1, crashes: 1, handovers: 1 },
};

/** Measures pools on PostgreSQL beside pools on JetStream, and beside the advisory lock that many services write by hand. */
export const postgres = {
  name: 'postgres',
  about: 'pools on PostgreSQL beside JetStream and an advisory lock: overlap, failover, handover, idle cost, schedules',
  async run({ library, tiny, seed, progress }) {
    const plan = { ...(tiny ? TINY : FULL), library: library.folder, rng: seededRng(seed), progress };
    const servers = new Servers();
    try {
      await servers.start();
      const starts = [];
      const results = [];
      for (const members of plan.memberCounts) {
        starts.push(...(await measureStart(servers, members, plan)));
        for (const shardCounts of batchesOf(members, plan.shardCounts)) {
          results.push(...(await measureServices(servers, members, { ...plan, shardCounts })));
        }
      }
      const notes = [
        `The members of a service share ${PROCESSES} processes. A failover or handover ends when all the member's shards are led.`,
        'Only the pool on PostgreSQL waits for slow commits: the lock writes nothing, and JetStream is not slowed.',
      ];
      return { rows: [...sizeRows(results), ...overallRows(results), ...starts], notes };
    } finally {
      await servers.stop();
    }
  },
};

/** Many members with the most shards run by themselves. Beside the other services, they would overload two cores. */
function batchesOf(members, shardCounts) {
  return members > PROCESSES ? [shardCounts.slice(0, -1), shardCounts.slice(-1)] : [shardCounts];
}

/** The first start, in an empty database or bucket, of one system at a time. */
async function measureStart(servers, members, { library, limitMs, shardCounts, progress }) {
  const shards = shardCounts.at(-1);
  const size = sizeInWords({ members, shards });
  const times = {};
  let commits;
  for (const system of SYSTEMS) {
    progress(`start, ${size}, ${system}`);
    const service = await servers.createService({ system, members, shards, library, limitMs, commitMs: COMMIT_MS });
    if (system === 'postgres') commits = await timeCommits(service.settings.url, 20);
    times[system] = [await service.start()];
    await service.stop();
  }
  if (median(commits) < COMMIT_MS) throw new Error(`commit_delay has no effect: a commit takes ${median(commits)} ms`);
  const figure = `postgres: a slowed commit, before the start of ${members} members, p50`;
  return [
    { figure, value: median(commits), unit: 'ms', samples: commits.length },
    ...compare(`all shards led, commits of ${COMMIT_MS} ms, ${size}`, times, { atMost: () => 8_000 }),
  ];
}

/**
 * Runs all systems and these shard counts at the same time, since they mostly wait.
 * @returns the settings and the samples of each service.
 */
async function measureServices(servers, members, plan) {
  const { library, limitMs, rng, progress } = plan;
  const results = [];
  for (const shards of plan.shardCounts) {
    for (const system of SYSTEMS) {
      const service = await servers.createService({ system, members, shards, library, limitMs });
      results.push({ service, system, members, shards, overlaps: [], blackHoles: [], crashes: [], handovers: [] });
    }
  }
  const inAll = (action) => Promise.all(results.map(action));
  const repeat = async (what, count, round) => {
    for (let done = 0; done < count; done++) {
      progress(`${done + 1} of ${count}, ${what}, ${members} members`);
      await round();
      await inAll(({ service }) => service.restore());
    }
  };
  // A failover depends on how recently the leader has renewed.
  const atRandomTimes = (fault) => () =>
    inAll((result) => sleep(rng.next() * RENEWS_AFTER * limitMs).then(() => fault(result)));

  await repeat('start', 1, async () => {
    if (members <= PROCESSES) await inAll(({ service }) => service.start());
    else for (const { service } of results) await service.start();
  });
  await sleep(limitMs);
  await inAll(async (result) => {
    if (result.system !== 'jetstream') result.rates = await result.service.transactionRates(plan.idleMs);
  });
  // One at a time, since a handover needs processor time. Members that started together also poll together.
  await repeat('close()', plan.handovers, async () => {
    for (const { service, handovers } of results) {
      await sleep((rng.next() * limitMs) / 6);
      handovers.push(await service.handOver());
    }
  });
  const cut = async ({ service, overlaps }) => overlaps.push((await service.disconnect('cut')).overlapMs);
  await repeat('cut connection', plan.cuts, atRandomTimes(cut));
  const silence = async ({ service, blackHoles }) => blackHoles.push((await service.disconnect('silence')).failoverMs);
  await repeat('black hole', plan.blackHoles, atRandomTimes(silence));
  const crash = async ({ service, crashes }) => crashes.push(await service.crash());
  await repeat('kill -9', members <= PROCESSES ? plan.crashes : 0, atRandomTimes(crash));
  progress(`schedules, ${members} members`);
  await inAll(async (result) => {
    if (result.system !== 'lock') result.latenesses = await result.service.latenesses(plan.runs);
  });
  await inAll(({ service }) => service.stop());
  return results;
}

function sizeRows(results) {
  const bySize = (what, field, options) =>
    [...new Set(results.map(sizeInWords))].flatMap((size) => {
      const ofSize = results.filter((result) => sizeInWords(result) === size);
      return compare(`${what}, ${size}`, samplesOf(ofSize, field), options);
    });
  const mean = (samples) => samples.reduce((sum, sample) => sum + sample) / samples.length;
  return [
    ...bySize('black hole to leader, p50', 'blackHoles', { atMost: (lock) => Math.min(lock, 3_500) }),
    ...bySize('kill -9 to leader, p50', 'crashes'),
    ...bySize('close() to leader, p50', 'handovers', { atMost: () => 300 }),
    ...bySize('transactions of an idle member, mean', 'rates', { summary: mean, unit: 'a second', atMost: () => 5 }),
  ];
}

function overallRows(results) {
  const summary = (samples) => Math.max(...samples);
  const p99 = (samples) => percentile(samples, 0.99);
  return [
    ...compare('overlap after a cut connection, longest', samplesOf(results, 'overlaps'), { summary, atMost: () => 0 }),
    ...compare('black hole to leader, longest', samplesOf(results, 'blackHoles'), { summary, atMost: () => 3_500 }),
    ...compare('lateness of a schedule, p99', samplesOf(results, 'latenesses'), { summary: p99, atMost: () => 50 }),
  ];
}

function samplesOf(results, field) {
  const of = (system) => results.filter((result) => result.system === system).flatMap((result) => result[field] ?? []);
  return Object.fromEntries(SYSTEMS.map((system) => [system, of(system)]));
}

/**
 * Returns a row for each pool that has samples, with the lock beside it.
 * @param options `atMost` gets the lock's figure, and returns the aim on PostgreSQL.
 */
function compare(what, samples, { summary = median, unit = 'ms', atMost } = {}) {
  const lock = samples.lock.length > 0 ? summary(samples.lock) : undefined;
  return ['postgres', 'jetstream']
    .filter((system) => samples[system].length > 0)
    .map((system) => ({
      ...{ figure: `${system}: ${what}`, value: summary(samples[system]), unit, samples: samples[system].length },
      ...(lock !== undefined && { beside: { name: 'lock', value: lock } }),
      ...(system === 'postgres' && atMost !== undefined && { aim: { atMost: atMost(lock) } }),
    }));
}

function sizeInWords({ members, shards }) {
  return `${members} members, ${shards.toLocaleString('en-US')} ${shards === 1 ? 'shard' : 'shards'}`;
}
