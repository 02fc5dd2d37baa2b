// A voter's initialClusterState, and the status of work without a candidate, in simulated time.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { MemoryJournal, Pool, Voter } from 'graft-election/pool';
import { MemoryNetwork, MockRpcDriver, SimulatedClock } from 'graft-election/testing';

const clock = new SimulatedClock();
const network = new MemoryNetwork({ clock });
const common = () => ({ clock, rpc: new MockRpcDriver(network) });
const start = (initialClusterState) =>
  clock.settled(
    Voter.start({ ...common(), id: 'v1', voters: ['v1'], directory: new MemoryJournal(), initialClusterState }),
  );

const waiting = await start('existing');
const codes = [];
waiting.on('asyncError', ({ code }) => codes.push(code));
await clock.advanceUntil(() => codes.includes('CLUSTER_NOT_FOUND'), 120_000);
assert.equal(waiting.status().awaitsCluster, true);
await clock.settled(waiting.close());

const voter = await start('new');
const pool = await clock.settled(Pool.join({ ...common(), name: 'jobs' }));
const leading = pool.lead('backup', ({ signal }) => once(signal, 'abort'));
await clock.advanceUntil(() => pool.isLeader('backup'), 120_000);
await clock.settled(pool.drain());
await clock.advance(30_000);
assert.deepEqual([pool.status().suspended, voter.status().pools[0].orphaned], [['backup'], ['backup']]);
await clock.settled(Promise.all([pool.close(), leading]));
await clock.settled(voter.close());
