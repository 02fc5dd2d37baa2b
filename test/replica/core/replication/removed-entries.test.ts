// A leader removes entries that its snapshot has, while followers that are behind still need them.
import { expect, test } from 'vitest';
import { A, B, replicatorOf } from './one-replicator.ts';

test('a follower gets a snapshot, if one has replaced the entry before those that were read for it', () => {
  const positions = [1, 9].map((index) => ({ term: 1, index }));
  const leader = replicatorOf(A, { base: { term: 0, index: 0 }, positions });
  const election = { term: 2, votedFor: A, leads: true };
  leader.handle({ nowMs: 0, kind: 'tick' }, election);
  const mismatch = { kind: 'mismatch', term: 2, voter: B, previousIndex: 9, lastIndex: 3, storageId: 2 } as const;
  const asked = leader.handle({ nowMs: 0, kind: 'logMessage', message: mismatch }, election);
  expect(asked.effects).toEqual([expect.objectContaining({ kind: 'load', to: B, from: 4 })]);
  leader.handle({ nowMs: 0, kind: 'compact', upTo: 4 }, election);
  const entries = [4, 5].map((index) => ({ index, term: 1, payload: new Uint8Array() }));
  // With the entries, the leader would have to name the term of entry 3, which it does not know any more.
  const { effects } = leader.handle({ nowMs: 0, kind: 'loaded', to: B, entries }, election);
  expect(effects).toEqual([{ kind: 'sendSnapshot', to: B }]);
});

test('a follower that needed no snapshot, and then lost its entries in a power cut, gets one after all', () => {
  const leader = replicatorOf(A, { base: { term: 1, index: 9 }, positions: [] });
  const election = { term: 2, votedFor: A, leads: true };
  leader.handle({ nowMs: 0, kind: 'tick' }, election);
  const message = { kind: 'mismatch', term: 2, voter: B, previousIndex: 9, lastIndex: 3, storageId: 2 } as const;
  expect(leader.handle({ nowMs: 0, kind: 'logMessage', message }, election).effects).toEqual([
    { kind: 'sendSnapshot', to: B },
  ]);
  // The follower says that it has all of the snapshot. It knows these entries to be committed, and is still writing them.
  leader.handle({ nowMs: 0, kind: 'snapshotSent', to: B, index: 9 }, election);
  expect(leader.handle({ nowMs: 0, kind: 'logMessage', message }, election).effects).toEqual([
    { kind: 'sendSnapshot', to: B },
  ]);
});
