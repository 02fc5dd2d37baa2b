import type {
  AcceptedList,
  Answer,
  Frame,
  Introduction,
  Invitation,
  ListReply,
  ListRequest,
  ListRound,
  PoolMessage,
} from '../../core/pool/messages.js';
import { WireWriter } from '../writer.js';
import { type ControlMessage, toControl } from './control.js';
import { CLAIM_NUMBERS, STANCE_NUMBERS } from './kinds.js';
import type * as wire from './pool.pb.js';
import { writePoolMessage } from './pool.pb.js';
import { toVoterList } from './voter-list.js';

/** Encodes a message together with its kind. The bytes are not reused, so a transport may keep them. */
export function encodePoolMessage(message: PoolMessage | ControlMessage): Uint8Array {
  const writer = new WireWriter();
  writePoolMessage(writer, toWire(message));
  return writer.payload();
}

function toWire(message: PoolMessage | ControlMessage): wire.PoolMessage {
  switch (message.kind) {
    case 'frame':
      return { Frame: toFrame(message) };
    case 'answer':
      return { Answer: toAnswer(message) };
    case 'invitation':
      return { Invitation: toInvitation(message) };
    case 'introduction':
      return { Introduction: toIntroduction(message) };
    case 'listRequest':
      return { ListRequest: toListRequest(message) };
    case 'listReply':
      return { ListReply: toListReply(message) };
    default:
      return toControl(message);
  }
}

function toFrame({ session, member, number, epochs, claims, groups = [] }: Frame): wire.Frame {
  return {
    Session: session,
    Member: member,
    Number: number,
    Epochs: epochs.map(({ voter, epoch }) => ({ Voter: voter, Epoch: epoch })),
    Claims: claims.map(({ election, kind, term }) => ({ Election: election, Kind: CLAIM_NUMBERS[kind], Term: term })),
    Groups: groups.map(({ group, shards, isPaused = false }) => ({ Group: group, Shards: shards, IsPaused: isPaused })),
  };
}

function toAnswer(answer: Answer): wire.Answer {
  return {
    Voter: answer.voter,
    Session: answer.session,
    Frame: answer.frame,
    Epoch: answer.epoch,
    List: toVoterList(answer.list),
    // Rounded down, since no member may count on a longer promise than the voter keeps (rule P4, promise).
    PromiseMs: Math.floor(answer.promiseMs),
    IdleMs: Math.round(answer.idleMs),
    HearsForeignSet: answer.hearsForeignSet ?? false,
    Stances: answer.stances.map(({ election, kind, term }) => {
      return { Election: election, Kind: STANCE_NUMBERS[kind], Term: term };
    }),
    Shares: (answer.shares ?? []).map(({ group, share, isRefused }) => {
      return { Group: group, Share: share, IsRefused: isRefused };
    }),
  };
}

function toInvitation({ voter, session, elections }: Invitation): wire.Invitation {
  return {
    Voter: voter,
    Session: session,
    Elections: elections.map(({ election, term }) => ({ Election: election, Term: term })),
  };
}

function toIntroduction({ voter, journal, createdMs, list, hasBegun, presence }: Introduction): wire.Introduction {
  return {
    Voter: voter,
    Journal: journal,
    CreatedMs: createdMs,
    List: list && toVoterList(list),
    HasBegun: hasBegun,
    Presence: presence && { Incarnation: presence.incarnation, Heard: presence.heard, PromiseMs: presence.promiseMs },
  };
}

function toListRequest({ round, list, next }: ListRequest): wire.ListRequest {
  return { Round: toRound(round), List: list && toVoterList(list), Next: next && toVoterList(next) };
}

function toListReply(reply: ListReply): wire.ListReply {
  return {
    To: reply.to,
    Voter: reply.voter,
    Journal: reply.journal,
    Round: toRound(reply.round),
    List: toVoterList(reply.list),
    Accepted: reply.accepted && toAcceptedList(reply.accepted),
    GreatestTerm: reply.greatestTerm,
    PromiseMs: reply.promiseMs,
  };
}

/** Encodes a round. Journals contain rounds too. */
export function toRound({ number, proposer }: ListRound): wire.Round {
  return { Number: number, Proposer: proposer };
}

/** Encodes a list that was accepted. Journals contain such lists too. */
export function toAcceptedList({ round, list }: AcceptedList): wire.AcceptedList {
  return { Round: round, List: toVoterList(list) };
}
