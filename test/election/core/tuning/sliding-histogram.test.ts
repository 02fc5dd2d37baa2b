/** A fixed-size histogram of recent measurements, compared with a list of all values. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { NO_SPREAD, SlidingHistogram } from '../../../../src/election/core/tuning/measured.ts';

/** The factor by which a quantile may be too high: one bucket. */
const BUCKET = 2 ** (1 / 8);

function histogramOf(values: readonly number[], windowMs = Number.POSITIVE_INFINITY): SlidingHistogram {
  const histogram = new SlidingHistogram(windowMs);
  for (const value of values) histogram.note(value, 0);
  return histogram;
}

describe('the spread of recorded values', () => {
  test('an empty histogram has no spread', () => {
    expect(new SlidingHistogram(1000).spread(5)).toEqual(NO_SPREAD);
  });

  test('each quantile is at most one bucket above the exact value, and never above the maximum', async () => {
    const times = fc.double({ min: 0.02, max: 600_000, noNaN: true });
    await fc.assert(
      fc.property(fc.array(times, { minLength: 1, maxLength: 300 }), (values) => {
        const sorted = [...values].sort((one, other) => one - other);
        const { count, longestMs, ...quantiles } = histogramOf(values).spread(0);
        expect([count, longestMs]).toEqual([values.length, sorted.at(-1)]);
        const rankOf = { p50Ms: Math.ceil(count * 0.5), p99Ms: Math.ceil(count * 0.99), recurringMs: count - 2 };
        for (const [name, value] of Object.entries(quantiles) as [keyof typeof rankOf, number][]) {
          const exact = sorted[(name === 'recurringMs' && count < 3 ? count : rankOf[name]) - 1] ?? Number.NaN;
          expect(value).toBeGreaterThanOrEqual(exact * (1 - 1e-9));
          expect(value).toBeLessThanOrEqual(Math.min(longestMs, exact * BUCKET * (1 + 1e-9)));
        }
      }),
    );
  });

  test('a histogram accepts zero, tiny and hour-long durations', () => {
    expect(histogramOf([0, 1e-9]).spread(0)).toMatchObject({ count: 2, p50Ms: 1e-9, longestMs: 1e-9 });
    expect(histogramOf([3_600_000]).spread(0)).toMatchObject({ count: 1, longestMs: 3_600_000 });
  });

  test('counts do not overflow at 16 bits', () => {
    const many = Array.from({ length: 70_000 }, () => 1);
    expect(histogramOf([...many, 9]).spread(0)).toMatchObject({ count: 70_001, p50Ms: expect.closeTo(1, 0) });
    expect(histogramOf([...many, ...many.map(() => 9)]).spread(0).p50Ms).toBeCloseTo(1, 0);
    expect(histogramOf([...many, ...many.map(() => 9), 9]).spread(0).p50Ms).toBe(9);
  });

  test('a single outlier sets only the maximum, and three outliers count as recurring', () => {
    const calm = Array.from({ length: 1000 }, () => 1);
    expect(histogramOf([...calm, 900]).spread(0)).toMatchObject({ longestMs: 900, recurringMs: expect.closeTo(1, 0) });
    const { recurringMs } = histogramOf([...calm, 900, 850, 800]).spread(0);
    expect(recurringMs).toBeGreaterThanOrEqual(800);
    expect(recurringMs).toBeLessThanOrEqual(800 * BUCKET);
  });
});

describe('the window', () => {
  test('a value is kept for at least three quarters of the window, and at most the whole window', () => {
    for (let recordedMs = 0; recordedMs < 1000; recordedMs += 50) {
      const histogram = new SlidingHistogram(1000);
      histogram.note(1, 0);
      histogram.note(7, recordedMs);
      for (let nowMs = recordedMs; nowMs < recordedMs + 750; nowMs += 10) {
        expect(histogram.spread(nowMs).longestMs, `${recordedMs} at ${nowMs}`).toBe(7);
      }
      expect(histogram.spread(recordedMs + 1000).longestMs).not.toBe(7);
    }
  });

  test('a histogram is empty after a long time without values', () => {
    const histogram = histogramOf([5], 1000);
    expect(histogram.spread(1e9)).toEqual(NO_SPREAD);
  });

  test('mutant: with an infinite window, old values never expire', () => {
    expect(histogramOf([5]).spread(1e12).count).toBe(1);
  });
});
