// A node's schedule with a store of its own, in simulated time.
import assert from 'node:assert/strict';
import { Cron } from 'croner';
import { MemoryLog, Node } from 'graft-election';
import { MemoryNetwork, MockRpcDriver, SimulatedClock } from 'graft-election/testing';

const clock = new SimulatedClock();
const records = new Map();
const store = {
  read: async (name) => records.get(name),
  replace: async (name, expected, record) => records.get(name) === expected && Boolean(records.set(name, record)),
};
const errors = [];
const node = await Node.start({
  cluster: { name: 'jobs', voters: ['a'] },
  id: 'a',
  rpc: new MockRpcDriver(new MemoryNetwork({ clock })),
  log: new MemoryLog(),
  clock,
  handler: { asyncError: ({ code }) => errors.push(code) },
});

const runs = [];
function job({ scheduledAt, attempt, term }) {
  if (runs.push({ atMs: scheduledAt.getTime(), attempt, term }) === 1) throw new Error('the mail server is down');
}

/** Keeps the schedule until there have been `count` runs, and then misses a few. */
async function runUntil(count, options) {
  const stop = new AbortController();
  const pattern = new Cron('*/10 * * * * *', { timezone: 'Europe/Berlin' });
  node
    .schedule('report', pattern, job, { store, signal: stop.signal, ...options })
    .catch((error) => assert.ok(stop.signal.aborted, error));
  await clock.advanceUntil(() => runs.length >= count, 120_000);
  await clock.advance(100);
  const [{ name, last }] = node.status().schedules;
  assert.deepEqual([name, last.state, runs.at(-1).term], ['report', 'finished', node.fencingToken]);
  stop.abort();
  await clock.advance(35_000);
}

// By default, a failed run is reported and not repeated, and every missed run is made up.
await runUntil(2);
await runUntil(6);
assert.ok(errors.includes('WORK_FAILED'));
assert.deepEqual(
  runs.map(({ atMs, attempt }) => [atMs - runs[0].atMs, attempt]),
  runs.map((_, index) => [index * 10_000, 1]),
);
const before = runs.length;
await runUntil(before + 1, { missed: 'latest' });
assert.ok(runs[before].atMs - runs[before - 1].atMs >= 30_000);
