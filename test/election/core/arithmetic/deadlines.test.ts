// The table that holds all of an elector's deadlines.
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type DeadlineKind, DeadlineTable, DUE } from '../../../../src/election/core/effects.ts';

const deadlines: readonly DeadlineKind[] = Object.values(DUE);

test('a new table has no deadline', () => {
  expect(new DeadlineTable().next()).toBe(Number.POSITIVE_INFINITY);
});

describe.each(Object.entries(DUE))('%s', (_name, deadline) => {
  test("a table's only deadline is the next one until it is taken, and cannot be taken early", () => {
    const table = new DeadlineTable();
    table.set(deadline, 7.5);
    expect(table.next()).toBe(7.5);
    expect(table.take(deadline, 7.4)).toBe(false);
    expect(table.take(deadline, 7.5)).toBe(true);
    expect(table.next()).toBe(Number.POSITIVE_INFINITY);
  });
});

test('the next deadline is the earliest of all that are set', async () => {
  await fc.assert(
    fc.property(fc.tuple(...deadlines.map(() => fc.double({ noNaN: true }))), (times) => {
      const table = new DeadlineTable();
      for (const deadline of deadlines) table.set(deadline, times[deadline] ?? Number.NaN);
      expect(table.next()).toBe(Math.min(...times));
    }),
  );
});
