import type { Term } from '../../../base/messages.ts';
import type { LogIndex } from '../replication/log.ts';
import type { RaftState } from './raft-state.ts';

// What must hold for a replica's own state after every input (docs/internals/replication.md, section 2). A violation is a bug
// in this library. The exception discards the effects of the input, so nothing wrong is written or sent, and the replica
// closes with INTERNAL. No message of a peer may be able to cause one: those are checked and dropped where they arrive.

type Checked = Pick<RaftState, 'elector' | 'replicator'>;

/** The state before an input, as far as the invariants compare it with the state afterwards. */
export interface StateBefore {
  readonly term: Term;
  readonly votedFor: string | undefined;
  readonly replicator: Checked['replicator'];
  readonly commitIndex: LogIndex;
}

export function stateBefore({ elector, replicator }: Checked): StateBefore {
  return { term: elector.term, votedFor: elector.votedFor, replicator, commitIndex: replicator?.commitIndex ?? 0 };
}

/** @throws Error that names the broken invariant. */
export function assertInvariants(before: StateBefore, { elector, replicator }: Checked): void {
  const { term, votedFor } = elector;
  if (term < before.term) fail(`the term fell from ${before.term} to ${term}`);
  if (term === before.term && before.votedFor !== undefined && votedFor !== before.votedFor) {
    fail(`the vote in term ${term} changed from ${before.votedFor} to ${votedFor}`);
  }
  if (replicator === undefined) return;
  const { commitIndex, position: last } = replicator;
  // The commit index is not stored, so it starts again from the snapshot when the log is reopened.
  if (replicator === before.replicator && commitIndex < before.commitIndex) {
    fail(`the commit index fell from ${before.commitIndex} to ${commitIndex}`);
  }
  if (commitIndex > last.index) fail(`the commit index ${commitIndex} is beyond the last entry, ${last.index}`);
  if (last.term > term) fail(`entry ${last.index} has term ${last.term}, which is above the current term ${term}`);
  if (elector.state !== 'LEADER') return;
  for (const peer of replicator.configuration.peers) {
    const matchIndex = replicator.progressOf(peer)?.matchIndex ?? 0;
    if (matchIndex > last.index)
      fail(`the match index ${matchIndex} of ${peer} is beyond the last entry, ${last.index}`);
  }
}

function fail(violation: string): never {
  throw new Error(`a Raft invariant is broken: ${violation}`);
}
