import { expect, test } from 'vitest';
import { BucketOrphans } from '../../src/pool/client/bucket-orphans.ts';
import { ORPHANED_FOR_MS } from '../../src/pool/core/orphans.ts';
import { encodeRecord } from '../../src/pool/wire/bucket-json.ts';

const FOUND = [{ election: 'backup', session: 7 }];

function bucketWith(changes: object) {
  const state = { isFree: false, isOver: false, isUnclosed: true, ageMs: 0, fails: false, reads: 0, ...changes };
  const get = async () => {
    state.reads += 1;
    // One value serves as the election's record and as the session's.
    const value = encodeRecord({
      session: 7,
      member: 'a',
      term: 1,
      renewal: 2,
      confirmed: 1,
      promiseMs: 500,
      ...state,
    });
    return state.fails ? undefined : { value, writtenMs: Date.now() - state.ageMs };
  };
  const orphans = new BucketOrphans({ keys: async () => ['backup', 'mail'], get }, 'jobs');
  return { state, orphans, find: () => orphans.find(new Set(['mail']), new AbortController().signal) };
}

test.each([
  ['has died', {}, FOUND],
  ['was ended by another member', { isOver: true }, FOUND],
  ['has released it', { isFree: true }, []],
  ['has closed', { isOver: true, isUnclosed: undefined }, []],
  ['ran release 0.4', { isUnclosed: undefined }, []],
  ['died a week ago', { ageMs: ORPHANED_FOR_MS }, []],
])('an election whose leader %s', async (_, changes, expected) => {
  expect(await bucketWith(changes).find()).toEqual(expected);
});

test('a retired election is read again only after a write, and a failed read retires nothing', async () => {
  const { state, orphans, find } = bucketWith({ isFree: true });
  expect([await find(), await find(), state.reads]).toEqual([[], [], 1]);
  Object.assign(state, { isFree: false, fails: true });
  orphans.invalidate('jobs.elections.backup');
  expect(await find()).toBeUndefined();
  state.fails = false;
  expect(await find()).toEqual(FOUND);
});
