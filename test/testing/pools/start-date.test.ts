import { expect, test } from 'vitest';
import { PoolWorld } from '../../../src/testing/index.ts';

test.each([
  ['1971-01-01T00:00:00Z', '10 0 0 * * *', 'UTC', '1971-01-01T00:00:10Z'],
  ['2028-02-29T02:59:50Z', '0 3 29 2 *', 'UTC', '2028-02-29T03:00:00Z'],
  // Summer time begins in this night.
  ['2027-03-28T00:59:50Z', '0 3 * * *', 'Europe/Berlin', '2027-03-28T01:00:00Z'],
  ['2200-01-01T02:59:50Z', '0 3 * * *', 'UTC', '2200-01-01T03:00:00Z'],
])('a world that starts at %s runs %s (%s) on time', async (start, pattern, timezone, expected) => {
  const runs: { scheduledAt: Date; lateMs: number }[] = [];
  const world = await PoolWorld.start({
    startDate: new Date(start),
    service: ({ clock }) => ({
      run: (pool) =>
        pool.schedule(
          'report',
          pattern,
          ({ scheduledAt }) => runs.push({ scheduledAt, lateMs: clock.wallMs() - +scheduledAt }),
          { timezone },
        ),
    }),
  });
  await world.until(() => runs.length === 1, 11_000);
  expect(runs[0].scheduledAt).toEqual(new Date(expected));
  expect(Math.abs(runs[0].lateMs)).toBeLessThan(100);
  await world.close();
});

test('without a startDate, a world begins in 2024', () => {
  expect(new PoolWorld().clock.wallMs()).toBe(Date.UTC(2024, 0, 1));
});

test.each(['2027-03-01', 0, null, new Date(Number.NaN), new Date(0)])('startDate %o is rejected', async (given) => {
  await expect(PoolWorld.start({ startDate: given as Date })).rejects.toMatchObject({
    code: 'INVALID_OPTION',
    message: expect.stringMatching(/^startDate is .*: give a valid Date/),
  });
});
