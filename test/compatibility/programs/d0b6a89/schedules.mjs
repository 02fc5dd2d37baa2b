// Retries, a timeout, a manual run and the status of a schedule, in simulated time.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { MemoryLog, Node } from 'graft-election';
import { MemoryNetwork, MockRpcDriver, SimulatedClock } from 'graft-election/testing';

const clock = new SimulatedClock();
const log = new MemoryLog();
const records = new Map();
const store = {
  read: async (name) => records.get(name),
  replace: async (name, expected, record) => records.get(name) === expected && Boolean(records.set(name, record)),
};

async function start(job) {
  const rpc = new MockRpcDriver(new MemoryNetwork({ clock }));
  const cluster = { name: 'jobs', voters: ['a'] };
  const node = await Node.start({ cluster, id: 'a', rpc, log, clock, handler: { asyncError() {} } });
  void node.schedule('report', '* * * * *', job, { store, retries: 2, retryDelayMs: 1_000, timeoutMs: 2_000 });
  return node;
}

// The first attempt times out, and both retries throw.
const message = `the mail server is down: ${'x'.repeat(150)}`;
const attempts = [];
const first = await start(async ({ attempt, signal }) => {
  attempts.push(attempt);
  if (attempt === 1) await once(signal, 'abort');
  throw new Error(message);
});
await clock.advance(80_000);
assert.deepEqual([attempts, first.status().work], [[1, 2, 3], 'failing']);
await clock.settled(first.close());

// The whole error outlasts a restart, until a run succeeds.
const runs = [];
const second = await start(({ scheduledAt }) => void runs.push(scheduledAt));
await clock.advance(10_000);
assert.equal(second.status().schedules[0].error, message);
const requestedAt = await clock.settled(second.trigger('report'));
await clock.advance(1_000);
const [{ last, error, lastSuccessMs }] = second.status().schedules;
assert.deepEqual([runs, last.state, last.isManual, error], [[requestedAt], 'finished', true, undefined]);
assert.ok(lastSuccessMs >= requestedAt.getTime());
await clock.settled(second.close());
