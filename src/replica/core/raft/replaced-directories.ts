// Keeps a replaced directory out of its cluster (docs/internals/replication.md, rule 38, a lost disk). A committed
// replacement is final, so any member can tell the old process, and a late message about it is still true.
import type { NodeId } from '../../../base/names.ts';
import type { Diagnosis } from '../../../base/remedies.ts';
import type { Configuration } from '../membership/configuration.ts';
import { isReplacedIn } from '../membership/former-members.ts';
import type { Hello } from '../membership/messages.ts';
import { noticeOf } from '../replication/configuration-exchange.ts';
import type { LogMessage, SeatNotice } from '../replication/messages.ts';
import type { RaftState } from './raft-state.ts';

export function replacedDirectory(id: NodeId): Diagnosis {
  const text =
    `another directory has replaced this one as member ${id}, so this one cannot be a member again. While the replacement ` +
    'is in use, leave this replica stopped. Otherwise it needs a new directory';
  return { text, remedy: 'replaceData' };
}

/** Tells a replaced directory so. The verdict closes it even if it is no longer listed among the former members. */
export function replacementNotice(configuration: Configuration, hello: Hello | undefined): SeatNotice {
  const answer = hello && ({ incarnation: hello.incarnation, verdict: 'removed', addresses: [] } as const);
  return { ...noticeOf(configuration), voters: configuration.saved, ...(answer && { answer }) };
}

/**
 * Handles a message of this cluster that comes from a replaced directory, or shows that this replica has one.
 * @returns whether it was such a message. Nothing else may see it: a response would reset the progress of the replacement.
 */
export function interceptReplaced(message: LogMessage, state: RaftState): boolean {
  const { configuration } = state;
  const { saved, own } = configuration;
  if (message.kind === 'appendRequest' || !saved?.isInForce || state.replicator === undefined) return false;
  if (message.kind !== 'seatNotice' && !isReplacedIn(saved, message)) return false;
  const { voters, hello, address } = message.kind === 'seatNotice' ? message : {};
  if (voters?.isInForce && voters.version >= saved.version && isReplacedIn(voters, own)) {
    // The stored configuration makes the next start fail before it disturbs the replacement as a duplicate id.
    state.closeWith({ kind: 'voters', ...voters }, { kind: 'directoryReplaced' });
    return true;
  }
  if (!isReplacedIn(saved, message)) return false;
  // Two replaced directories must not answer each other's answers.
  if (message.kind === 'seatNotice' && hello === undefined) return true;
  const text =
    `a process${address === undefined ? '' : ` at ${address}`} runs with a replaced directory of ${message.voter}. ` +
    'It is ignored and told to close: keep it from starting again';
  state.emit([
    { kind: 'report', code: 'DUPLICATE_ID', text },
    { kind: 'sendLog', to: message.voter, message: replacementNotice(configuration, hello) },
  ]);
  return true;
}
