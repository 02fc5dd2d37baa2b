/**
 * A blocked event loop is the most common cause of lost leadership. The node measures the delay, shows it in status(),
 * and reports it before it is long enough to cost the lease.
 */
import { describe, expect, test } from 'vitest';
import { leaseDurationMs } from '../../../src/base/lease.ts';
import { type Member, Sim } from './sim.ts';

const LEASE_MS = leaseDurationMs(500, 0.05);
const HEARTBEAT_MS = 100;

/** Elects `a` among three nodes, and then blocks its event loop for `blockMs`. */
async function blockedLeader(blockMs: number): Promise<{ sim: Sim; leader: Member; blocks: Block }> {
  const sim = new Sim();
  const { leader } = await sim.elect((id) => (id === 'a' ? {} : { priority: 0 }));
  await sim.clock.advance(1000);
  const block = async (ms: number): Promise<void> => {
    leader.clock.pause();
    await sim.clock.advance(ms);
    leader.clock.resume();
    // Stop before the next heartbeat, whose timer fires on time and would reset the measured delay.
    await sim.clock.advance(5);
  };
  await block(blockMs);
  return { sim, leader, blocks: block };
}
type Block = (ms: number) => Promise<void>;

describe('the event loop of a leader is blocked', () => {
  test('a block of over a third of the lease is reported with its duration, and the leader keeps leading', async () => {
    const { leader } = await blockedLeader(300);
    expect(leader.told.codes).toEqual(['EVENT_LOOP_BLOCKED']);
    const [error] = leader.told.errors;
    const measuredMs = Number(/for (\d+) ms or more, and the lease lasts 452 ms/.exec(error?.message ?? '')?.[1]);
    expect(measuredMs).toBeLessThanOrEqual(300);
    expect(measuredMs).toBeGreaterThanOrEqual(300 - HEARTBEAT_MS);
    expect(leader.node.isLeader()).toBe(true);
  });

  test('after a block longer than the lease, the loss of leadership is reported before EVENT_LOOP_BLOCKED', async () => {
    const { leader, blocks } = await blockedLeader(0);
    const order: string[] = [];
    leader.node.on('deposed', ({ reason }) => order.push(reason));
    leader.node.on('asyncError', ({ code }) => order.push(code));
    await blocks(1500);
    expect(order).toEqual(['leaseExpired', 'EVENT_LOOP_BLOCKED']);
  });

  test('a block of under a third of the lease shows in status(), but is not reported', async () => {
    const { leader } = await blockedLeader(LEASE_MS / 3 - 1);
    expect(leader.told.codes).toEqual([]);
    expect(leader.node.status().longestEventLoopDelayMs).toBeGreaterThan(LEASE_MS / 3 - HEARTBEAT_MS);
  });

  test('repeated blocks are reported at most once a second, and all are counted', async () => {
    const { leader, blocks } = await blockedLeader(300);
    for (let times = 0; times < 2; times++) await blocks(300);
    expect(leader.told.codes).toEqual(['EVENT_LOOP_BLOCKED']);
    expect(leader.node.status().errors).toEqual({ EVENT_LOOP_BLOCKED: 3 });
  });
});

describe('the event loop delay in status()', () => {
  test('status() shows the delay of the latest timer, and the longest delay since the start', async () => {
    const { sim, leader } = await blockedLeader(300);
    const { eventLoopDelayMs, longestEventLoopDelayMs } = leader.node.status();
    expect(eventLoopDelayMs).toBeGreaterThan(300 - HEARTBEAT_MS);
    expect(longestEventLoopDelayMs).toBe(eventLoopDelayMs);
    await sim.clock.advance(1000);
    expect(leader.node.status()).toMatchObject({ eventLoopDelayMs: 0, longestEventLoopDelayMs });
  });

  test('status() shows no delay on an idle node', async () => {
    const { leader } = await blockedLeader(0);
    expect(leader.node.status()).toMatchObject({ eventLoopDelayMs: 0, longestEventLoopDelayMs: 0, errors: {} });
  });
});
