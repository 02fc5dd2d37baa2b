import { GraftError } from '../../base/errors.js';
import { type ElectionName, isElectionName } from '../../core/pool/ids.js';
import {
  type AcceptedList,
  type Answer,
  type Frame,
  type Introduction,
  type Invitation,
  type ListReply,
  type ListRequest,
  type ListRound,
  MAX_CLAIMS,
  type PoolMessage,
} from '../../core/pool/messages.js';
import { MAX_GROUPS, MAX_SHARDS } from '../../core/pool/shards.js';
import { readId, readInteger, refuse } from '../fields.js';
import { WireReader } from '../reader.js';
import { type ControlMessage, fromControl } from './control.js';
import { readClaimKind, readStanceKind } from './kinds.js';
import type * as wire from './pool.pb.js';
import { readPoolMessage } from './pool.pb.js';
import { fromVoterList, readCount } from './voter-list.js';

/** The longest payload that is read, in bytes. {@link MAX_CLAIMS} elections with the longest names fit. */
export const MAX_POOL_PAYLOAD_BYTES = 262_144;

/**
 * Decodes a message: the inverse of `encodePoolMessage`.
 * @throws GraftError `MALFORMED_MESSAGE`, and nothing else, for any bytes. Malformed are: anything that is no protobuf;
 *   a payload that is too long; a number that is no safe integer; a name that the naming rules forbid; an unknown kind;
 *   too many claims.
 */
export function decodePoolMessage(payload: Uint8Array): PoolMessage | ControlMessage {
  if (payload.length > MAX_POOL_PAYLOAD_BYTES) {
    refuse('pool message', 'payload length', payload.length, `${MAX_POOL_PAYLOAD_BYTES} bytes at most`);
  }
  try {
    return fromWire(readPoolMessage(new WireReader(payload)));
  } catch (cause) {
    if (cause instanceof GraftError) throw cause;
    const text = `malformed pool message: its ${payload.length} bytes are no message in protobuf; something else publishes here`;
    throw new GraftError('MALFORMED_MESSAGE', text, { cause });
  }
}

function fromWire(message: wire.PoolMessage): PoolMessage | ControlMessage {
  const { Frame, Answer, Invitation, Introduction, ListRequest, ListReply } = message;
  if (Frame !== undefined) return fromFrame(Frame);
  if (Answer !== undefined) return fromAnswer(Answer);
  if (Invitation !== undefined) return fromInvitation(Invitation);
  if (Introduction !== undefined) return fromIntroduction(Introduction);
  if (ListRequest !== undefined) return fromListRequest(ListRequest);
  if (ListReply !== undefined) return fromListReply(ListReply);
  return (
    fromControl(message) ?? refuse('pool message', 'Message', undefined, 'a message of a kind that this version knows')
  );
}

function fromFrame(fields: wire.Frame): Frame {
  const kind = 'frame';
  if (fields.Claims.length > MAX_CLAIMS) {
    refuse(kind, 'number of claims', fields.Claims.length, `${MAX_CLAIMS} at most`);
  }
  if (fields.Groups.length > MAX_GROUPS) {
    refuse(kind, 'number of groups', fields.Groups.length, `${MAX_GROUPS} at most`);
  }
  return {
    kind,
    session: readCount(kind, 'Session', fields.Session),
    member: readId(kind, 'Member', fields.Member),
    number: readCount(kind, 'Number', fields.Number),
    epochs: fields.Epochs.map(({ Voter, Epoch }) => ({
      voter: readId(kind, 'Voter', Voter),
      epoch: readInteger(kind, 'Epoch', Epoch),
    })),
    claims: fields.Claims.map(({ Election, Kind, Term }) => ({
      election: readElection(kind, Election),
      kind: readClaimKind(Kind),
      term: readInteger(kind, 'Term', Term),
    })),
    groups: unlessEmpty(fields.Groups)?.map(({ Group, Shards, IsPaused }) => ({
      group: readElection(kind, Group),
      shards: Shards > 0 && Shards <= MAX_SHARDS ? Shards : refuse(kind, 'Shards', Shards, `1 to ${MAX_SHARDS}`),
      ...(IsPaused && { isPaused: true }),
    })),
  };
}

function fromAnswer(fields: wire.Answer): Answer {
  const kind = 'answer';
  return {
    kind,
    voter: readId(kind, 'Voter', fields.Voter),
    session: readCount(kind, 'Session', fields.Session),
    frame: readCount(kind, 'Frame', fields.Frame),
    epoch: readInteger(kind, 'Epoch', fields.Epoch),
    list: fromVoterList(kind, fields.List),
    promiseMs: fields.PromiseMs,
    idleMs: fields.IdleMs,
    hearsForeignSet: fields.HearsForeignSet || undefined,
    stances: fields.Stances.map(({ Election, Kind, Term }) => ({
      election: readElection(kind, Election),
      kind: readStanceKind(Kind),
      term: readInteger(kind, 'Term', Term),
    })),
    shares: unlessEmpty(fields.Shares)?.map(({ Group, Share, IsRefused }) => ({
      group: readElection(kind, Group),
      share: Share,
      isRefused: IsRefused,
    })),
  };
}

function fromInvitation(fields: wire.Invitation): Invitation {
  const kind = 'invitation';
  return {
    kind,
    voter: readId(kind, 'Voter', fields.Voter),
    session: readCount(kind, 'Session', fields.Session),
    elections: fields.Elections.map(({ Election, Term }) => ({
      election: readElection(kind, Election),
      term: readInteger(kind, 'Term', Term),
    })),
  };
}

function fromIntroduction(fields: wire.Introduction): Introduction {
  const kind = 'introduction';
  return {
    kind,
    voter: readId(kind, 'Voter', fields.Voter),
    journal: readCount(kind, 'Journal', fields.Journal),
    createdMs: readInteger(kind, 'CreatedMs', fields.CreatedMs),
    list: fields.List && fromVoterList(kind, fields.List),
    hasBegun: fields.HasBegun,
    presence: fields.Presence && {
      incarnation: readCount(kind, 'Incarnation', fields.Presence.Incarnation),
      heard: readInteger(kind, 'Heard', fields.Presence.Heard),
      promiseMs: fields.Presence.PromiseMs,
    },
  };
}

function fromListRequest({ Round, List, Next }: wire.ListRequest): ListRequest {
  const kind = 'listRequest';
  return {
    kind,
    round: fromRound(kind, Round),
    list: List && fromVoterList(kind, List),
    next: Next && fromVoterList(kind, Next),
  };
}

function fromListReply(fields: wire.ListReply): ListReply {
  const kind = 'listReply';
  return {
    kind,
    to: readInteger(kind, 'To', fields.To),
    voter: readId(kind, 'Voter', fields.Voter),
    journal: readCount(kind, 'Journal', fields.Journal),
    round: fromRound(kind, fields.Round),
    list: fromVoterList(kind, fields.List),
    accepted: fields.Accepted && fromAcceptedList(kind, fields.Accepted),
    greatestTerm: readInteger(kind, 'GreatestTerm', fields.GreatestTerm),
    promiseMs: fields.PromiseMs,
  };
}

/** Decodes a round. Journals contain rounds too. */
export function fromRound(kind: string, round: wire.Round | undefined): ListRound {
  const { Number: number, Proposer } = round ?? refuse(kind, 'Round', undefined, 'a round');
  return { number: readInteger(kind, 'Round', number), proposer: readInteger(kind, 'Proposer', Proposer) };
}

/** Decodes a list that was accepted. Journals contain such lists too. */
export function fromAcceptedList(kind: string, { Round: round, List }: wire.AcceptedList): AcceptedList {
  return { round: readCount(kind, 'Round', round), list: fromVoterList(kind, List) };
}

function unlessEmpty<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length === 0 ? undefined : list;
}

export function readElection(kind: string, value: string): ElectionName {
  return isElectionName(value) ? value : refuse(kind, 'Election', value, 'the name of an election');
}
