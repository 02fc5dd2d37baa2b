/** The checker of histories finds every one that is not linearizable (Herlihy and Wing, 1990), and no other. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { checkHistory, checkRegisters, type RegisterOperation, seededRng } from '../../src/testing/index.ts';

/** Makes an operation on the key `x` that lasts from `calledAt` to `returnedAt`. */
type During = readonly [calledAt: number, returnedAt: number | undefined];

const write = (value: unknown, [calledAt, returnedAt]: During): RegisterOperation => {
  return { kind: 'write', key: 'x', value, calledAt, returnedAt };
};
const read = (value: unknown, [calledAt, returnedAt]: During): RegisterOperation => {
  return { kind: 'read', key: 'x', value, calledAt, returnedAt };
};
const swap = (expected: unknown, value: unknown, succeeded: boolean, [calledAt, returnedAt]: During) => {
  return { kind: 'compareAndSet', key: 'x', expected, value, succeeded, calledAt, returnedAt } as const;
};

describe('a history is linearizable', () => {
  test.each<[string, readonly RegisterOperation[]]>([
    ['that is empty', []],
    ['in which a read during a write sees the old value', [write(1, [0, 9]), read(undefined, [1, 2])]],
    [
      'in which one read during a write sees the new value, and a later one too',
      [write(1, [0, 9]), read(1, [1, 2]), read(1, [3, 4])],
    ],
    [
      'in which a write without an answer is seen much later',
      [write(1, [0, undefined]), write(2, [1, 2]), read(2, [3, 4]), read(1, [5, 6])],
    ],
    ['in which a write without an answer is never seen', [write(1, [0, undefined]), write(2, [1, 2]), read(2, [3, 4])]],
    [
      'in which two updates follow each other, though they were called the other way',
      [swap(1, 2, true, [0, 9]), swap(undefined, 1, true, [1, 9])],
    ],
    ['in which operations touch in one instant', [write(1, [0, 5]), read(undefined, [5, 6])]],
  ])('%s', (_what, history) => {
    expect(checkRegisters(history)).toBeUndefined();
  });
});

describe('a history is not linearizable', () => {
  test.each<[string, readonly RegisterOperation[], at: number, possible: readonly unknown[]]>([
    ['with a stale read', [write(1, [0, 1]), write(2, [2, 3]), read(1, [4, 5])], 2, [2]],
    ['in which an acknowledged write is lost', [write(1, [0, 1]), read(undefined, [2, 3])], 1, [1]],
    ['in which a value is read that nobody wrote', [write(1, [0, 1]), read(7, [2, 3])], 1, [1]],
    ['in which a later read sees an older value', [write(1, [0, 9]), read(1, [1, 2]), read(undefined, [3, 4])], 2, [1]],
    [
      'in which a write is applied twice',
      [write(1, [0, undefined]), read(1, [1, 2]), write(2, [3, 4]), read(1, [5, 6])],
      3,
      [2],
    ],
    [
      'in which two updates have both replaced one value',
      [swap(undefined, 1, true, [0, 9]), swap(undefined, 2, true, [0, 8])],
      0,
      [2],
    ],
    ['in which an update fails though its value was there', [write(1, [0, 1]), swap(1, 2, false, [2, 3])], 1, [1]],
  ])('%s', (_what, history, at, possible) => {
    expect(checkRegisters(history)).toEqual({ operation: history[at], possible });
  });
});

test('each key of a map has a history of its own', () => {
  const other = { ...read(undefined, [2, 3]), key: 'y' };
  expect(checkRegisters([write(1, [0, 1]), other])).toBeUndefined();
  expect(
    checkRegisters([
      write(1, [0, 1]),
      other,
      { ...write(1, [4, 5]), key: 'y' },
      { ...other, calledAt: 6, returnedAt: 7 },
    ]),
  ).toBeDefined();
});

/** Tries every order of every choice of operations: slow, and too simple to be wrong. */
function isLinearizable(history: readonly RegisterOperation[]): boolean {
  const explain = (state: unknown, left: readonly RegisterOperation[]): boolean => {
    if (left.every(({ returnedAt }) => returnedAt === undefined)) return true;
    const firstReturn = Math.min(...left.map(({ returnedAt }) => returnedAt ?? Number.POSITIVE_INFINITY));
    return left.some((next) => {
      if (next.calledAt > firstReturn) return false;
      const rest = left.filter((other) => other !== next);
      const isOpen = next.returnedAt === undefined;
      if (next.kind === 'write') return explain(next.value, rest);
      if (next.kind === 'read') return (isOpen || next.value === state) && explain(state, rest);
      const succeeds = next.expected === state;
      return (isOpen || next.succeeded === succeeds) && explain(succeeds ? next.value : state, rest);
    });
  };
  return explain(undefined, history);
}

const value = fc.constantFrom(undefined, 1, 2);
const during = fc
  .tuple(fc.nat({ max: 12 }), fc.nat({ max: 6 }), fc.nat({ max: 5 }))
  .map(([calledAt, length, luck]): During => [calledAt, luck === 0 ? undefined : calledAt + length]);
const operation = fc.oneof(
  fc.tuple(value, during).map(([seen, time]) => read(seen, time)),
  fc.tuple(value, during).map(([written, time]) => write(written, time)),
  fc.tuple(value, value, fc.boolean(), during).map(([old, next, succeeded, time]) => swap(old, next, succeeded, time)),
);

test('short histories of every kind are judged as a search through all orders judges them', async () => {
  const verdicts = { linearizable: 0, not: 0 };
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 6 }), (history) => {
      const expected = isLinearizable(history);
      verdicts[expected ? 'linearizable' : 'not'] += 1;
      expect(checkRegisters(history) === undefined).toBe(expected);
    }),
    { numRuns: 1_500 },
  );
  expect(Math.min(verdicts.linearizable, verdicts.not)).toBeGreaterThan(100);
});

/** Makes the history of `count` operations by eight clients on one register, one in 200 without an answer. */
function longHistory(count: number): readonly RegisterOperation[] {
  const rng = seededRng(11);
  const history: RegisterOperation[] = [];
  let state: unknown;
  for (let at = 0; at < count; at++) {
    const time: During = [at - rng.next() * 4, rng.next() < 0.005 ? undefined : at + rng.next() * 4];
    if (rng.next() < 0.5) history.push(read(state, time));
    else {
      state = at;
      history.push(write(at, time));
    }
  }
  return history;
}

test('a history of thousands of operations is checked, and one wrong read in it is found', () => {
  const history = longHistory(5_000);
  expect(checkRegisters(history)).toBeUndefined();
  const wrong = read(17, [4_000, 4_001]);
  expect(checkRegisters([...history, wrong])?.operation).toBe(wrong);
});

test('a state machine of the user is checked by a model of it', () => {
  const deposit = (sum: number, balance: number, [calledAt, returnedAt]: During) => ({
    sum,
    balance,
    calledAt,
    returnedAt,
  });
  const account = {
    initial: 0,
    apply: (before: number, { sum, balance }: ReturnType<typeof deposit>) =>
      before + sum === balance ? [balance] : [],
  };
  expect(checkHistory([deposit(5, 8, [0, 9]), deposit(3, 3, [1, 9])], account)).toBeUndefined();
  expect(checkHistory([deposit(5, 5, [0, 9]), deposit(3, 3, [1, 9])], account)).toBeDefined();
});

test('an operation that returns before it was called is refused', () => {
  expect(() => checkRegisters([read(1, [5, 4])])).toThrow(expect.objectContaining({ code: 'INVALID_OPTION' }));
});
