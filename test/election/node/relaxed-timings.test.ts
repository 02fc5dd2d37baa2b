/** The `relaxed` timings preset is meant for services that block their event loop for a while. */
import { expect, test } from 'vitest';
import type { TimingsName } from '../../../src/base/timings.ts';
import { Sim } from './sim.ts';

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

test('with relaxed timings, a leader whose event loop is blocked for two seconds at a time keeps leading', async () => {
  expect(await losses('relaxed', 2000)).toBe(0);
});

test('control: with default timings, a leader loses leadership at every block of two seconds', async () => {
  expect(await losses('default', 2000)).toBe(12);
});
