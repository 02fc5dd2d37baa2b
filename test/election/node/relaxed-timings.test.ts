/** Timings by name: what a service that blocks its event loop for a while should have. */
import { expect, test } from 'vitest';
import type { TimingsName } from '../../../src/base/timings.js';
import { Sim } from './sim.js';

/**
 * Counts the losses of leadership while the leader's event loop is blocked for `blockMs`, every five seconds for a
 * minute.
 */
async function losses(timings: TimingsName, blockMs: number): Promise<number> {
  const sim = new Sim();
  await sim.elect(() => ({ timings }));
  for (let second = 0; second < 60; second += 5) {
    const { leader } = sim.elected;
    leader.clock.pause();
    await sim.clock.advance(blockMs);
    leader.clock.resume();
    await sim.clock.advance(5000 - blockMs);
  }
  return [...sim.members.values()].flatMap(({ told }) => told.changes.filter(({ from }) => from === 'LEADER')).length;
}

test('a service that blocks its event loop for two seconds at a time keeps its leadership with timings relaxed', async () => {
  expect(await losses('relaxed', 2000)).toBe(0);
});

test('control: with the default ones it loses it each time', async () => {
  expect(await losses('default', 2000)).toBe(12);
});
