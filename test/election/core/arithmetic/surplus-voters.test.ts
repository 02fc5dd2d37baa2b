// Rule 3, cluster: which voters count as concurrently alive, compared with a naive version that keeps all history.
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { RecentVoters } from '../../../../src/election/core/voter-conflicts.ts';

const WINDOW_MS = 1000;

interface Sighting {
  readonly voter: string;
  readonly atMs: number;
}

/** Each voter's latest period in which it was never silent for longer than the window. */
function stretches(sightings: readonly Sighting[]): { readonly fromMs: number; readonly toMs: number }[] {
  const last = new Map<string, { fromMs: number; toMs: number }>();
  for (const { voter, atMs } of sightings) {
    const stretch = last.get(voter);
    if (stretch !== undefined && atMs - stretch.toMs <= WINDOW_MS) stretch.toMs = atMs;
    else last.set(voter, { fromMs: atMs, toMs: atMs });
  }
  return [...last.values()];
}

/** Whether more than `size` voters, including this one, were alive at some instant. */
function naiveHasSurplus(sightings: readonly Sighting[], size: number, nowMs: number): boolean {
  const recent = stretches(sightings).filter(({ toMs }) => nowMs - toMs <= WINDOW_MS);
  return recent.some(
    ({ fromMs: instantMs }) =>
      1 + recent.filter(({ fromMs, toMs }) => fromMs <= instantMs && instantMs <= toMs).length > size,
  );
}

const steps = fc.array(fc.record({ voter: fc.constantFrom('a', 'b', 'c', 'd', 'e'), waitMs: fc.nat(600) }), {
  maxLength: 40,
});

describe('RecentVoters', () => {
  test('RecentVoters detects a surplus exactly when the naive version does', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 4 }), steps, (size, moves) => {
        const recent = new RecentVoters('a', size, WINDOW_MS);
        const sightings: Sighting[] = [];
        let nowMs = 0;
        for (const { voter, waitMs } of moves) {
          nowMs += waitMs;
          if (voter !== 'a') sightings.push({ voter, atMs: nowMs });
          const hasSurplus = naiveHasSurplus(sightings, size, nowMs);
          expect(recent.observe(voter, nowMs)).toBe(voter === 'a' ? false : hasSurplus);
          expect(recent.hasSurplus(nowMs)).toBe(hasSurplus);
        }
      }),
      { numRuns: 2000, seed: 3 },
    );
  });

  test('a flood of made-up ids does not grow the list of recent voters without bound', () => {
    const recent = new RecentVoters('a', 3, WINDOW_MS);
    for (let voter = 0; voter < 10_000; voter++) recent.observe(`x${voter}`, 0);
    expect(recent.alive(0)).toHaveLength(14);
  });

  test('a voter that was silent for longer than the window is not alive', () => {
    const recent = new RecentVoters('a', 3, WINDOW_MS);
    recent.observe('b', 0);
    recent.observe('c', 500);
    expect(recent.alive(1000)).toEqual(['b', 'c']);
    expect(recent.alive(1001)).toEqual(['c']);
  });
});
