import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryLog, Node } from 'graft-election';
import { MemoryNetwork, MockRpcDriver, SimulatedClock } from 'graft-election/testing';

test('the majority replaces a leader that is cut off', async () => {
  const clock = new SimulatedClock();
  const network = new MemoryNetwork({ clock });
  const cluster = { name: 'reports', voters: ['a', 'b', 'c'] };
  const nodes = await Promise.all(
    cluster.voters.map((id) =>
      Node.start({ id, cluster, clock, rpc: new MockRpcDriver(network), log: new MemoryLog() }),
    ),
  );
  const leaders = () => nodes.filter((node) => node.isLeader()).map((node) => node.id);
  await clock.advanceUntil(() => leaders().length === 1, 5_000);
  const before = leaders();

  network.partition(before); // the leader on one side, the other two on the other
  await clock.advance(5_000);
  assert.equal(leaders().length, 1);
  assert.notDeepEqual(leaders(), before);
  await clock.settled(Promise.all(nodes.map((node) => node.close())));
});
