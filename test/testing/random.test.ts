/** The random generator of the simulations: a seed has the same meaning for ever. */
import { expect, test } from 'vitest';
import { seededRng } from '../../src/testing/index.ts';

test('the first numbers of seeds 0, 1 and 3053 never change, so that a seed that found a bug keeps finding it', () => {
  const draws = (seed: number) => {
    const rng = seededRng(seed);
    return Array.from({ length: 4 }, () => Math.floor(rng.next() * 2 ** 32));
  };
  expect([draws(0), draws(1), draws(3053)]).toMatchInlineSnapshot(`
    [
      [
        3483439874,
        813757616,
        3322532406,
        3395545402,
      ],
      [
        2841476348,
        1657356887,
        3585004672,
        3893748339,
      ],
      [
        4083337781,
        1168315900,
        2586125102,
        192309819,
      ],
    ]
  `);
});

test('100,000 numbers are in [0, 1) and fill ten bins evenly', () => {
  const rng = seededRng(7);
  const bins = new Array<number>(10).fill(0);
  for (let draw = 0; draw < 100_000; draw += 1) {
    const drawn = rng.next();
    if (!(drawn >= 0 && drawn < 1)) expect.fail(`${drawn} is out of range`);
    bins[Math.floor(drawn * 10)] = (bins[Math.floor(drawn * 10)] ?? 0) + 1;
  }
  // 10,000 in each bin, plus or minus five standard deviations (95).
  expect(Math.min(...bins)).toBeGreaterThan(9_525);
  expect(Math.max(...bins)).toBeLessThan(10_475);
});

test('neighbouring seeds give different numbers', () => {
  const firsts = Array.from({ length: 1_000 }, (_, seed) => seededRng(seed).next());
  expect(new Set(firsts).size).toBe(1_000);
});
