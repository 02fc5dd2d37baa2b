import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from './cluster/cluster.mjs';
import { percentile, seededRng } from './statistics.mjs';

export const DEFAULT_TIMINGS = { electionTimeoutMinMs: 500, electionTimeoutMaxMs: 1000, heartbeatIntervalMs: 100 };
const FAST = { electionTimeoutMinMs: 50, electionTimeoutMaxMs: 100, heartbeatIntervalMs: 10 };

const FAILOVERS = 100;

// The aims of failover-3 and failover-5 are the figures that nats-io/graft gives for its own default timings. They come
// from its maintainers' kind of machine, so they cannot be measured here.
export const failover3 = failover('failover-3', { size: 3, timings: DEFAULT_TIMINGS, aims: { p50: 468, p99: 570 } });
export const failover5 = failover('failover-5', { size: 5, timings: DEFAULT_TIMINGS, aims: { p50: 515, p99: 665 } });
export const failoverFast = failover('failover-fast', { size: 3, timings: FAST, aims: { p50: 60 } });

function failover(name, { size, timings, aims }) {
  const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs } = timings;
  return {
    name,
    about:
      `kill -9 of the leader of ${size} processes over nats-server, ` +
      `timings ${electionTimeoutMinMs}/${electionTimeoutMaxMs}/${heartbeatIntervalMs} ms`,
    async run({ library, seed, tiny, progress }) {
      const rng = seededRng(seed);
      const count = tiny ? 1 : FAILOVERS;
      const cluster = await Cluster.start({ size, timings, library });
      const crashes = [];
      try {
        await cluster.elect();
        while (crashes.length < count) {
          progress(`${crashes.length + 1} of ${count}`);
          // By now the leader has named an heir. The kill comes at a random instant between two heartbeats.
          await sleep(10 * heartbeatIntervalMs + electionTimeoutMaxMs * rng.next());
          crashes.push(await crash(cluster));
        }
      } finally {
        await cluster.stop();
      }
      return { rows: rowsOf(crashes, { name, aims, electionTimeoutMinMs }) };
    },
  };
}

/**
 * Kills the leader and starts it again.
 * @returns the times that the others needed.
 */
export async function crash(cluster) {
  const { id: old, term: oldTerm } = await cluster.untilLeader();
  const survivors = cluster.running.filter((id) => id !== old);
  const gained = cluster.next('a new leader', ({ kind, id }) => kind === 'gained' && id !== old);
  // An election may be under way already.
  const isSuccession = ({ kind, leader, term }) => kind === 'follows' && leader !== old && term > oldTerm;
  const followed = survivors.map((id) =>
    cluster.first(`${id} follows`, (fact) => fact.id === id && isSuccession(fact)),
  );
  const { atMs, ended } = cluster.end(old, 'SIGKILL');
  const won = await gained;
  const known = await Promise.all(followed);
  await ended;
  const back = cluster.next(`${old} follows`, ({ kind, id }) => kind === 'follows' && id === old);
  await cluster.restart(old);
  await back;
  const heard = cluster.facts.findLast(
    ({ kind, id, term }) => kind === 'candidate' && id === won.id && term === won.term,
  );
  return {
    ms: won.atMs - atMs,
    knownMs: Math.max(...known.map((fact) => fact.atMs)) - atMs,
    terms: won.term - oldTerm,
    heartbeatAgeMs: atMs - heard.heardAtMs,
  };
}

function rowsOf(crashes, { name, aims, electionTimeoutMinMs }) {
  const row = (figure, samples, share, atMost) => ({
    figure: `${name}: ${figure}`,
    value: percentile(samples, share),
    unit: 'ms',
    samples: samples.length,
    ...(atMost !== undefined && { aim: { atMost } }),
  });
  const times = crashes.map(({ ms }) => ms);
  const overBound = crashes.map(({ ms, heartbeatAgeMs }) => ms - (electionTimeoutMinMs - heartbeatAgeMs));
  const known = crashes.map(({ knownMs }) => knownMs);
  const repeated = crashes.filter(({ terms }) => terms > 1).length;
  return [
    row('kill to LEADER, p50', times, 0.5, aims.p50),
    row('kill to LEADER, p90', times, 0.9),
    row('kill to LEADER, p99', times, 0.99, aims.p99),
    row('kill to LEADER, max', times, 1),
    row('beyond electionTimeoutMin after the last heartbeat, p50', overBound, 0.5, 10),
    row('kill to the last survivor knowing, p50', known, 0.5, name === 'failover-3' ? 479 : undefined),
    {
      figure: `${name}: took more than one term`,
      value: repeated,
      unit: '',
      samples: crashes.length,
      aim: { atMost: 0 },
    },
  ];
}
