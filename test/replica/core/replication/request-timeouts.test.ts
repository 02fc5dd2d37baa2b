// Rule 21, matching: when a leader takes a follower for silent, and stops sending entries to it.
import { expect, test } from 'vitest';
import type { Replicator } from '../../../../src/replica/core/replication/replicator.ts';
import { A, B, EMPTY_LOG, replicatorOf } from './one-replicator.ts';

const election = { term: 1, votedFor: A, leads: true };

/** Returns a leader whose first entry B has acknowledged at time 0, together with this commit index. */
function leaderAfter({ commitIndex }: { readonly commitIndex: number }): Replicator {
  const leader = replicatorOf(A, EMPTY_LOG);
  leader.handle({ nowMs: 0, kind: 'tick' }, election);
  leader.handle({ nowMs: 0, kind: 'written', write: 1 }, election);
  const ack = { kind: 'acknowledgement', term: 1, voter: B, matchIndex: 1, storageId: 2, isSeated: true } as const;
  for (const known of [0, commitIndex]) {
    leader.handle({ nowMs: 0, kind: 'logMessage', message: { ...ack, commitIndex: known } }, election);
  }
  return leader;
}

function propose(leader: Replicator, nowMs: number): void {
  leader.handle({ nowMs, kind: 'propose', payloads: [new Uint8Array(1)] }, election);
}

function isSilentAt(leader: Replicator, nowMs: number): boolean | undefined {
  leader.handle({ nowMs, kind: 'tick' }, election);
  return leader.progressOf(B)?.isSilent;
}

test.each([
  { before: 'a commit notice times out', commitIndex: 0, atMs: 90 },
  { before: 'an idle follower is probed', commitIndex: 1, atMs: 990 },
])('an entry that is sent just before $before has a whole timeout', ({ commitIndex, atMs }) => {
  const leader = leaderAfter({ commitIndex });
  propose(leader, atMs);
  expect([isSilentAt(leader, atMs + 99), isSilentAt(leader, atMs + 100)]).toEqual([false, true]);
});

test('further entries do not postpone the timeout of the first', () => {
  const leader = leaderAfter({ commitIndex: 1 });
  for (const nowMs of [10, 60, 105]) propose(leader, nowMs);
  expect([isSilentAt(leader, 109), isSilentAt(leader, 110)]).toEqual([false, true]);
});
