import type { ReadRound, ReadRoundAnswer } from '../../core/replication/messages.js';
import { readId, readInteger, readTerm } from '../fields.js';
import type * as wire from './replica.pb.js';

export function toWireRound(message: ReadRound | ReadRoundAnswer): wire.ReplicaMessage {
  const round = { Term: message.term, Round: message.round };
  if (message.kind === 'readRound') return { ReadRound: { ...round, Leader: message.leader } };
  return { ReadRoundAnswer: { ...round, Voter: message.voter, StorageId: message.storageId } };
}

/** Returns undefined for a message of another kind. */
export function fromWireRound(message: wire.ReplicaMessage): ReadRound | ReadRoundAnswer | undefined {
  if (message.ReadRound !== undefined) {
    const kind = 'readRound';
    const { Term, Round, Leader } = message.ReadRound;
    return {
      kind,
      term: readTerm(kind, Term),
      round: readInteger(kind, 'Round', Round),
      leader: readId(kind, 'Leader', Leader),
    };
  }
  if (message.ReadRoundAnswer === undefined) return undefined;
  const kind = 'readRoundAnswer';
  const { Term, Round, Voter, StorageId } = message.ReadRoundAnswer;
  return {
    kind,
    term: readTerm(kind, Term),
    round: readInteger(kind, 'Round', Round),
    voter: readId(kind, 'Voter', Voter),
    storageId: readInteger(kind, 'StorageId', StorageId),
  };
}
