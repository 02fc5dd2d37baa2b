// A job fails now and then, beside other leader work, and wraps an error whose message has a password.
import assert from 'node:assert/strict';
import { Cron } from 'croner';
import { MemoryLog, Node } from 'graft-election';
import { MemoryNetwork, MockRpcDriver, SimulatedClock, seededRng } from 'graft-election/testing';

const [clock, rng] = [new SimulatedClock(), seededRng(1)];
const network = new MemoryNetwork({ clock, rng });
const cluster = { name: 'shop', voters: ['a', 'b', 'c'] };
const [records, statusCodes] = [[], []];
const store = {
  read: async () => records.at(-1),
  replace: async (_name, expected, record) => expected === records.at(-1) && records.push(record) > 0,
};
const logger = { debug() {}, info() {}, warn() {}, error: (_text, { err }) => statusCodes.push(err.cause.status) };
const start = (id) =>
  Node.start({
    id,
    cluster,
    rpc: new MockRpcDriver(network),
    log: new MemoryLog(),
    clock,
    rng,
    timings: 'relaxed',
    logger,
  });
const nodes = await Promise.all(cluster.voters.map(start));
await clock.advanceUntil(() => nodes.some((node) => node.isLeader()), 60_000);

// Only this node has the job, so it would stop for good if another one took over.
const leader = nodes.find((node) => node.isLeader());
let [otherWork, imports] = [undefined, 0];
void leader.lead(({ signal }) => {
  otherWork ??= signal;
  return new Promise((resolve) => signal.addEventListener('abort', resolve));
});
function job({ attempt }) {
  const cause = new Error('Command failed: mysql -pmade-up-123');
  if (attempt < 3)
    throw Object.assign(new Error('GET https://files.example/?day=1 failed', { cause }), { status: 404 });
  imports += 1;
}
void leader.schedule('import', new Cron('* * * * *', { timezone: 'UTC' }), job, { store, retries: 5 });

await clock.advanceUntil(() => leader.status().schedules?.[0].error !== undefined, 120_000);
assert.doesNotMatch(JSON.stringify([leader.status(), records]), /made-up-123/);
await clock.advanceUntil(() => imports === 2, 180_000);
assert.equal(otherWork.aborted, false);
assert.deepEqual(statusCodes, [404, 404, 404, 404]);
await clock.settled(Promise.all(nodes.map((node) => node.close())));
