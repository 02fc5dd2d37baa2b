// Rule 30, damage: the conditions of `LogRepair`. Each mutant hides the one fact that a condition depends on.
// integrity/repair.full.test.ts has whole clusters.
import { expect, test } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import { LogRepair } from '../../src/replica/snapshots/log-repair.ts';

/** Returns what a replica with the entries after 3 does about each failed read. By default it has applied entry 7. */
function actionsFor(reads, mutation = {}): string[] {
  let [read, action] = [undefined, undefined];
  const act = (name: string) => {
    action = name;
  };
  const deps = {
    clock: { nowMs: () => read.atMs ?? 0, wallMs: () => 0 },
    group: {
      elector: { term: 1 },
      membership: () => ({}),
      replicator: { termOf: (index: number) => (index < 3 ? undefined : 1) },
    },
    queue: {
      get applied() {
        return read.applied ?? 7;
      },
    },
    reporter: { report: () => act('report') },
    ...mutation,
  };
  const compactor = { request: (reason) => act({ corruptSnapshot: 'snapshot', corruptEntries: 'compact' }[reason]) };
  const repair = new LogRepair(deps, compactor, () => act('close'));
  return reads.map((each) => {
    [read, action] = [each, undefined];
    repair.onUnreadable(new GraftError(each.code ?? 'LOG_CORRUPT', 'unreadable'), each.from);
    return action;
  });
}

/** A clock by which every wait is over. */
function racingClock() {
  let readings = 0;
  return { clock: { nowMs: () => 60_000 * readings++ } };
}

test.each([
  ['a corrupt snapshot is replaced, and the entries stay', {}, 'snapshot'],
  ['unreadable entries that were applied are compacted away', { from: 7, code: 'LOG_READ_FAILED' }, 'compact'],
  ['an error that is not one of the log is only reported', { code: 'STATE_MACHINE_FAILED' }, 'report'],
])('%s', (_claim, read, action) => {
  expect(actionsFor([read])).toEqual([action]);
});

test.each([
  ['a read that lost a race with a compaction is no damage', {}, 'report'],
  ['mutant: otherwise an intact log is dropped', { group: { replicator: { termOf: () => 1 } } }, 'compact'],
])('%s', (_claim, mutation, action) => {
  expect(actionsFor([{ from: 3 }], mutation)).toEqual([action]);
});

test.each([
  ['repairs are ten seconds apart', {}, ['snapshot', 'report', 'snapshot']],
  ['mutant: without the backoff, each failed read writes the state', racingClock(), Array(3).fill('snapshot')],
])('%s', (_claim, mutation, actions) => {
  expect(actionsFor([{ atMs: 0 }, { atMs: 9_999 }, { atMs: 10_000 }], mutation)).toEqual(actions);
});

test.each([
  ['unapplied entries close the replica after two seconds', {}, ['report', 'report', 'close']],
  ['mutant: without the wait, one transient error closes it', racingClock(), Array(3).fill('close')],
  ['mutant: taken for applied, they leave it stuck', { queue: { applied: 8 } }, ['compact', 'report', 'report']],
])('%s', (_claim, mutation, actions) => {
  const reads = [0, 1_999, 2_000].map((atMs) => ({ from: 8, atMs }));
  expect(actionsFor(reads, mutation)).toEqual(actions);
});

test.each([
  ['the wait begins again when the replica has applied more', {}, 'report'],
  ['mutant: otherwise two unrelated errors close it', { queue: { applied: 7 } }, 'close'],
])('%s', (_claim, mutation, action) => {
  expect(actionsFor([{ from: 8 }, { from: 20, applied: 19, atMs: 60_000 }], mutation)).toEqual(['report', action]);
});
