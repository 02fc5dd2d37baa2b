// A driver's hint that a peer is gone reaches the elector, and has no other effect (rule 10, dead peers).
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import type { DriverContext } from '../../../src/election/rpc-driver.ts';
import { NodeClock } from '../../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import { Sim } from './sim.ts';

/** Elects a leader among five nodes. `contexts` holds the context that each node passed to its driver. */
async function fiveElected() {
  const sim = new Sim(['a', 'b', 'c', 'd', 'e']);
  const contexts = new Map<string, DriverContext>();
  class RecordingDriver extends MockRpcDriver {
    override init(context: DriverContext, signal?: AbortSignal): Promise<void> {
      contexts.set(context.id, context);
      return super.init(context, signal);
    }
  }
  const { leader, heir } = await sim.elect(() => {
    const clock = new NodeClock(sim.clock);
    return { clock, rpc: new RecordingDriver(sim.network, { clock }) };
  });
  await sim.clock.advance(1_000);
  return { sim, contexts, leader: leader.node.id, heir: heir.node.id };
}

/** The time without a leader after the leader and its designated successor crash at the same instant. */
async function gapMs({ told: isHinted }: { readonly told: boolean }): Promise<number> {
  const { sim, contexts, leader, heir } = await fiveElected();
  for (const id of [leader, heir]) sim.crash(id);
  const sinceMs = sim.clock.nowMs();
  const alive = [...sim.members.keys()];
  await sim.clock.advance(20);
  if (isHinted)
    for (const id of alive) for (const dead of [leader, heir]) contexts.get(id)?.peerGone?.(parseNodeId(dead));
  await sim.clock.advanceUntil(() => alive.some((id) => sim.member(id).node.isLeader()), 10_000);
  return sim.clock.nowMs() - sinceMs;
}

test('if leader and successor crash together, peerGone() speeds up failover, but not before the lease grants expire', async () => {
  const [withoutHintMs, withHintMs] = [await gapMs({ told: false }), await gapMs({ told: true })];
  expect(withHintMs).toBeLessThan(withoutHintMs);
  expect(withHintMs).toBeGreaterThanOrEqual(400);
});

test('false peerGone() hints about live nodes cause no state change', async () => {
  const { sim, contexts, leader } = await fiveElected();
  const changeCounts = [...sim.members.values()].map(({ told: { changes } }) => changes.length);
  for (let times = 0; times < 100; times += 1) {
    for (const context of contexts.values()) for (const id of sim.voters) context.peerGone?.(parseNodeId(id));
    await sim.clock.advance(37);
  }
  expect([...sim.members.values()].map(({ told: { changes } }) => changes.length)).toEqual(changeCounts);
  expect(sim.elected.leader.node.id).toBe(leader);
});

test('a closed node ignores peerGone()', async () => {
  const { sim, contexts, leader, heir } = await fiveElected();
  const { node, told } = sim.member(heir);
  await sim.run(node.close());
  const before = told.changes.length;
  contexts.get(heir)?.peerGone?.(parseNodeId(leader));
  await sim.clock.advance(5_000);
  expect(told.changes).toHaveLength(before);
});
