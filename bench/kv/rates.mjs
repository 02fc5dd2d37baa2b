// The method that the cases `rates` and `node` of the benchmark `kv` share.
import { inTurns, median } from '../statistics.mjs';
import { warmUp } from './warm-up.mjs';

const OUTSTANDING = [1, 16, 256];
const FULL = { keys: 1_000, warmUpTurnMs: 500, maxWarmUpRounds: 24, turns: 5, turnMs: 750 };
/** Shorter turns, for the variants of a case. With a shorter warm-up too, they would measure the JIT compiler. */
export const BRIEF = { ...FULL, keys: 100, turns: 3, turnMs: 300 };
const TINY = { keys: 6, warmUpTurnMs: 0, maxWarmUpRounds: 1, turns: 1, turnMs: 20 };

export const inOtherBuild = (name) => `${name}, the other build`;
const rateOf = ({ count, seconds }) => count / seconds;

/**
 * Warms up the systems, and then measures them, both in alternating turns. Reads need the keys that writes leave behind.
 * @param load takes the name of a system and an order for its client.
 * @returns a summary of each system for each number of outstanding requests, and notes on failures and the warm-up.
 */
export async function measureRates(names, load, { operation, tiny, progress, sizes = FULL, valueBytes = 256 }) {
  const { keys, warmUpTurnMs, maxWarmUpRounds, turns, turnMs } = tiny ? TINY : sizes;
  const notes = [];
  const turn = async (name, outstanding, ms) => {
    const result = await load(name, { operation, outstanding, ms, keys, valueBytes, countsFailures: true });
    const { failed, failure } = result;
    if (failed > 0)
      notes.push(`${failed} ${operation} FAILED at ${outstanding} outstanding, ${name}: ${failure.trim()}`);
    return result;
  };
  progress(`warming up ${operation}`);
  // Without a time, a turn uses each key once.
  for (const name of names) await turn(name, 16, 0);
  const round = async (name) => {
    const rates = [];
    for (const outstanding of OUTSTANDING) rates.push(rateOf(await turn(name, outstanding, warmUpTurnMs)));
    return rates;
  };
  const { rounds, unsteady } = await warmUp(names, round, maxWarmUpRounds);
  notes.push(`warm-up of ${operation}: ${rounds} rounds`, ...unsteady.map((name) => `NOT STEADY: ${name}`));
  const levels = [];
  for (const outstanding of OUTSTANDING) {
    const title = `${operation}, ${outstanding} outstanding`;
    progress(title);
    const runs = await inTurns(names, turns, (name) => turn(name, outstanding, turnMs));
    const summaries = Object.fromEntries(names.map((name, at) => [name, summaryOf(runs[at])]));
    levels.push({ title, outstanding, summaries });
  }
  return { levels, notes };
}

/** @param aimOf returns the least ratio of a system's rate to etcd's, if there is an aim. */
export function rateRows({ title, summaries: { etcd, ...systems } }, { etcdTitle, aimOf }) {
  return Object.entries(systems).flatMap(([name, ours]) => {
    const [ratio, other] = [aimOf(name), systems[inOtherBuild(name)]];
    const row = (suffix, key, unit, aim) => ({
      ...{ figure: `${title}, ${name}${suffix}`, value: ours[key], unit, samples: ours.samples },
      ...(etcd && { beside: { name: etcdTitle, value: etcd[key] } }),
      ...(etcd && aim && ratio && { aim }),
    });
    const rows = [
      row('', 'rate', 'a second', { atLeast: ratio * etcd?.rate }),
      row(': p50', 'p50Ms', 'ms'),
      row(': p99', 'p99Ms', 'ms', { atMost: etcd?.p99Ms }),
    ];
    if (!Number.isNaN(ours.userUs))
      rows.push(row(': user CPU', 'userUs', 'µs each'), row(': kernel CPU', 'kernelUs', 'µs each'));
    if (other)
      rows.push({ ...row(': paired', 'rate', 'a second'), beside: { name: 'the other build', value: other.rate } });
    return rows;
  });
}

/** Returns the medians of the turns. Processor time is counted in coarse ticks, so it is summed over all of them. */
function summaryOf(turns) {
  const sum = (key) => turns.reduce((total, turn) => total + turn[key], 0);
  return {
    samples: turns.length,
    rate: median(turns.map(rateOf)),
    p50Ms: median(turns.map(({ p50Ms }) => p50Ms)),
    p99Ms: median(turns.map(({ p99Ms }) => p99Ms)),
    userUs: (1_000 * sum('userMs')) / sum('count'),
    kernelUs: (1_000 * sum('kernelMs')) / sum('count'),
  };
}
