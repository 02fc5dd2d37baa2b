// Rule G10, cleaning.
import { expect, test } from 'vitest';
import {
  copiesToCompact,
  isErasureDue,
  isOversized,
  planCleaning,
} from '../../../../src/replica/core/replication/cleaning.ts';

const upTo = (last: number) => Array.from({ length: last + 1 }, (_, at) => at);

test('every plan for up to four segments is a prefix that skips no live record, spares the last segment and makes progress', () => {
  for (const count of [1, 2, 3, 4]) {
    const segments = upTo(count - 1).map((at) => ({ start: 2 * at, end: 2 * at + 2, lastIndex: 2 * at + 2 }));
    const values = upTo(2 * count);
    for (const [neededFrom, forcedUpTo, liveBytes] of values.flatMap((a) =>
      values.flatMap((b) => values.map((c) => [a, b, c])),
    )) {
      const state = { segments, neededFrom, forcedUpTo, liveBytes, logBytes: 2 * count, slackBytes: 2 };
      const { unneeded, toEvacuate } = planCleaning(state);
      const freed = [...unneeded, ...toEvacuate];
      expect(freed).toEqual(segments.slice(0, Math.min(freed.length, count - 1)));
      expect(unneeded.at(-1)?.end ?? 0).toBeLessThanOrEqual(neededFrom);
      expect(2 * freed.length).toBeGreaterThanOrEqual(Math.min(forcedUpTo, 2 * count - 2));
      if (isOversized(state)) expect(freed).not.toEqual([]);
      else if (forcedUpTo === 0) expect(toEvacuate).toEqual([]);
    }
  }
});

test('small excesses add up, and a copy with fewer entries than its snapshot is left alone', () => {
  const limits = { minBytes: 10, slackBytes: 100 };
  const small = (count: number) => Array(count).fill({ entryBytes: 11, snapshotBytes: 0 });
  expect(copiesToCompact(small(100), limits)).toEqual([]);
  expect(copiesToCompact([...small(101), { entryBytes: 500, snapshotBytes: 500 }], limits)).toEqual(small(101));
});

test('an erasure waits a second for each MiB that it moves', () => {
  expect([isErasureDue(9_999, 10 * 2 ** 20), isErasureDue(10_000, 10 * 2 ** 20)]).toEqual([false, true]);
});
