// Rule 28, snapshots: a start joins the newest snapshot and the log that it finds, whatever a crash has left.
import { describe, expect, test } from 'vitest';
import { LogView, openLog } from '../../../../src/replica/core/replication/log-view.ts';

const at = (term: number, index: number) => ({ term, index });
const none = at(0, 0);

test('without a snapshot, the log counts as it is', () => {
  expect(openLog({ snapshot: undefined, positions: [], nextIndex: 1 })).toEqual({
    base: none,
    positions: [],
    isRestarted: false,
  });
  const positions = [at(1, 1), at(2, 5), at(2, 9)];
  expect(openLog({ snapshot: undefined, positions, nextIndex: 10 })).toEqual({
    base: none,
    positions,
    isRestarted: false,
  });
});

describe('with a snapshot up to entry 7 of term 2', () => {
  const snapshot = at(2, 7);

  test.each([
    { what: 'all entries', positions: [at(1, 1), at(2, 5), at(2, 9)], nextIndex: 10, base: none },
    { what: 'entries from before its end', positions: [at(2, 6), at(2, 9)], nextIndex: 10, base: at(2, 6) },
    { what: 'the entries after it', positions: [at(3, 8), at(3, 9)], nextIndex: 10, base: snapshot },
    { what: 'no entries, since nothing came after it', positions: [], nextIndex: 8, base: snapshot },
  ])('a log that has $what goes on', ({ positions, nextIndex, base }) => {
    const opened = openLog({ snapshot, positions, nextIndex });
    expect(opened).toMatchObject({ base, isRestarted: false });
    const view = new LogView(opened);
    expect(view.last.index).toBe(nextIndex - 1);
    expect(view.termOf(7)).toBe(2);
  });

  test.each([
    { what: 'ends before it', positions: [at(1, 1), at(1, 4)], nextIndex: 5 },
    { what: 'is empty, and would begin with another entry', positions: [], nextIndex: 3 },
    { what: 'has another entry at its end', positions: [at(1, 1), at(1, 9)], nextIndex: 10 },
  ])('a log that $what is replaced', ({ positions, nextIndex }) => {
    expect(openLog({ snapshot, positions, nextIndex })).toEqual({ base: snapshot, positions: [], isRestarted: true });
  });

  test('a log that begins too late is damaged', () => {
    expect(() => openLog({ snapshot, positions: [at(3, 10)], nextIndex: 11 })).toThrow(
      /the entries from 8 to 9 are missing/,
    );
  });
});

test('a log whose oldest entries are missing is damaged', () => {
  expect(() => openLog({ snapshot: undefined, positions: [at(1, 4)], nextIndex: 5 })).toThrow(
    /the entries from 1 to 3 are missing/,
  );
});
