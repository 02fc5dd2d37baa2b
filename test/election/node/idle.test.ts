/** An idle node costs one timer, and its heartbeats. */
import { describe, expect, test, vi } from 'vitest';
import { Runtime } from '../../../src/runtime/runtime.ts';
import { Sim } from './sim.ts';

test('an idle cluster of three has one timer per node, and sends at most a heartbeat and two responses per interval', async () => {
  const sim = new Sim();
  await sim.elect();
  await sim.clock.advance(2000);
  const senders: string[] = [];
  sim.network.tap(({ kind, from }) => {
    if (kind === 'sent' && from !== undefined) senders.push(from);
  });
  await sim.clock.advance(1050);
  expect(sim.clock.pendingTimers).toBe(3);
  const { leader } = sim.elected;
  expect(senders.filter((from) => from === leader.node.id).length).toBeLessThanOrEqual(22);
  expect(senders.length).toBeLessThanOrEqual(44);
});

describe('nodes that share their timer with others', () => {
  async function electSharing(): Promise<Sim> {
    using _isShared = vi.spyOn(Runtime.prototype, 'isShared', 'get').mockReturnValue(true);
    const sim = new Sim();
    await sim.elect();
    return sim;
  }

  /** Records when the leader sends a message to its successor. */
  function heartbeatTimes(sim: Sim): number[] {
    const { leader, heir } = sim.elected;
    const times: number[] = [];
    sim.network.tap(({ kind, from, to, atMs }) => {
      if (kind === 'sent' && from === leader.node.id && to === heir.node.id) times.push(atMs);
    });
    return times;
  }

  test('leaders and followers that share a timer wake up only at the start of a slot', async () => {
    const sim = await electSharing();
    await sim.clock.advance(2000);
    const offsets = [...sim.members.values()].map(({ clock }) => {
      const seen = new Set<number>();
      const afterPendingInput = clock.afterPendingInput.bind(clock);
      clock.afterPendingInput = (callback) => {
        seen.add(Math.round(clock.nowMs()) % 25);
        return afterPendingInput(callback);
      };
      return seen;
    });
    await sim.clock.advance(3000);
    expect(offsets.map((seen) => [...seen])).toEqual([[0], [0], [0]]);
  });

  test('after a late heartbeat, a leader shortens one interval to return to a slot, and then keeps its rate', async () => {
    const sim = await electSharing();
    const { clock } = sim.elected.leader;
    const times = heartbeatTimes(sim);
    await sim.clock.advanceUntil(() => times.length === 1, 1000);
    clock.pause();
    await sim.clock.advance(145);
    clock.resume();
    await sim.clock.advance(300);
    expect(times.map((atMs) => Math.round(atMs - (times[0] ?? 0)))).toEqual([0, 145, 225, 325, 425]);
  });

  test('failover is as fast with a shared timer as with separate timers', async () => {
    const failoverMs = async (sim: Sim): Promise<number> => {
      const { leader, heir } = sim.elected;
      const times = heartbeatTimes(sim);
      await sim.clock.advanceUntil(() => times.length === 20, 3000);
      await sim.clock.advance(10);
      sim.crash(leader.node.id);
      await sim.clock.advanceUntil(() => heir.node.isLeader(), 3000);
      return sim.clock.nowMs() - Math.max(...times);
    };
    const separate = new Sim();
    await separate.elect();
    expect(await failoverMs(await electSharing())).toBeCloseTo(await failoverMs(separate));
  });
});
