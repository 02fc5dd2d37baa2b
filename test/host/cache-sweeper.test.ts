import { expect, test, vi } from 'vitest';
import { CacheSweeper } from '../../src/host/capacity/cache-sweeper.ts';
import { SimulatedClock } from '../../src/testing/index.ts';

function sweeperOf(count) {
  const clock = new SimulatedClock();
  const setTimer = vi.spyOn(clock, 'setTimer');
  const sweeper = new CacheSweeper(clock);
  const create = () => ({ progress: 0, release: vi.fn(), compactIdle: vi.fn(), compactBeyond: vi.fn() });
  const groups = Array.from({ length: count }, create);
  for (const group of groups) sweeper.applied(group, 0);
  return { clock, setTimer, sweeper, groups };
}

test('a group is swept once after its followers have caught up, and then no timer is left', async () => {
  const { clock, setTimer, groups } = sweeperOf(1);
  const [group] = groups;
  for (; group.progress < 4; group.progress++) await clock.advance(5_000);
  expect(group.compactIdle).not.toHaveBeenCalled();
  await clock.advance(600_000);
  expect([group.release, group.compactIdle, setTimer].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 6]);
});

test.each([
  [32, 0, 16_384],
  [64, 1, 8_192],
  [600, 1, 1_024],
])('%i active groups release their caches %i times in 32 MiB, and keep %i entries', async (count, times, entries) => {
  const { clock, sweeper, groups } = sweeperOf(count);
  sweeper.applied(groups[0], 32 * 1_048_576);
  expect(groups[1].release).toHaveBeenCalledTimes(times);
  await clock.advance(5_001);
  expect(groups[1].compactBeyond.mock.calls).toEqual([[entries]]);
});

test('groups are compacted one at a time, and one that closes meanwhile is skipped', async () => {
  const { clock, sweeper, groups } = sweeperOf(3);
  const calls = () => groups.map(({ compactIdle }) => compactIdle.mock.calls.length);
  groups[0].compactIdle.mockImplementation(() => new Promise((resolve) => clock.setTimer(5_000, resolve)));
  await clock.advance(11_000);
  expect(calls()).toEqual([1, 0, 0]);
  sweeper.forget(groups[1]);
  await clock.advance(5_000);
  expect(calls()).toEqual([1, 0, 1]);
});

test('a snapshot that hangs delays the other groups by one sweep, is not repeated, and leaves no timer', async () => {
  const { clock, setTimer, sweeper, groups } = sweeperOf(3);
  groups[0].compactIdle.mockReturnValue(new Promise(() => undefined));
  await clock.advance(15_001);
  expect(groups.map(({ compactIdle }) => compactIdle.mock.calls.length)).toEqual([1, 1, 1]);
  for (const group of groups) sweeper.applied(group, 0);
  await clock.advance(20_000);
  expect(groups.map(({ compactIdle }) => compactIdle.mock.calls.length)).toEqual([1, 2, 2]);
  setTimer.mockClear();
  await clock.advance(60_000);
  expect(setTimer).not.toHaveBeenCalled();
});
