import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import { type ElectionName, isElectionName, isPoolName, type PoolName, type Session } from '../../core/pool/ids.js';
import type { VoterList } from '../../core/pool/messages.js';
import type { ShardSpread, VoterMembershipKind } from '../../core/pool/status.js';
import { readId, readInteger, refuse } from '../fields.js';
import { MEMBERSHIP_NUMBERS, readMembership } from './kinds.js';
import type * as wire from './pool.pb.js';
import { fromVoterList, toVoterList } from './voter-list.js';

/**
 * A person's question to the voters. On the subject of a pool it is about that pool, and on the subject between voters
 * about all pools.
 */
export interface PoolQuestion {
  readonly kind: 'question';
  /** A random number that identifies the asker, as a session identifies a member. */
  readonly asker: Session;
  /** An election that the report should list, even if it has no room for all. */
  readonly election?: ElectionName | undefined;
}

/** A voter's answer: its status, and what it knows about the pools in question. */
export interface Report {
  readonly kind: 'report';
  readonly asker: Session;
  readonly voter: NodeId;
  /** The version of this library. */
  readonly version: string;
  /** All voters, sorted by name. */
  readonly voters: readonly NodeId[];
  /** The number of that list; 0 before all voters have met. A greater one is newer. */
  readonly listNumber: number;
  /** The list itself, which identifies the voter set; `undefined` before that, and from a voter of an earlier release. */
  readonly list?: VoterList | undefined;
  /** The voters of other sets that were heard recently (rule P13, voter sets); `undefined` if there are none. */
  readonly foreignVoters?: readonly NodeId[] | undefined;
  /** True while another process uses a copy of this voter's directory (rule P14, clones). */
  readonly isDuplicate?: true | undefined;
  /** True if all voters have met once (rule P9, first start). */
  readonly hasBegun: boolean;
  /** The part of this voter in the group (rule P9, list of voters). */
  readonly membership: VoterMembershipKind;
  /** The voters that the first start waits for. */
  readonly waitsFor: readonly NodeId[];
  readonly votes: boolean;
  /**
   * Milliseconds since it last declined a leader, or since it began to vote if that was later. 0 while it does not
   * vote.
   */
  readonly inStepMs: number;
  readonly promiseMs: number;
  readonly pools: readonly PoolReport[];
}

/** One pool, as one voter sees it. */
export interface PoolReport {
  readonly pool: PoolName;
  readonly memberCount: number;
  readonly electionCount: number;
  /** The number of elections that have a leader. */
  readonly ledCount: number;
  /** At most {@link MAX_REPORTED} elections. Empty if the question was about all pools. */
  readonly elections: readonly ElectionReport[];
  /**
   * The spread of each shard group, with at most {@link MAX_REPORTED} members. Empty if the question was about all pools.
   */
  readonly spreads: readonly ShardSpread[];
}

export interface ElectionReport {
  readonly election: ElectionName;
  readonly term: Term;
  /** The leader that this voter stands by; `undefined` if there is none. */
  readonly leader: LeaderReport | undefined;
}

export interface LeaderReport {
  readonly member: NodeId;
  readonly session: Session;
  /** The leader's fencing token; `undefined` from a voter of an earlier release. */
  readonly token?: Term | undefined;
  /** Milliseconds for which this voter will stand by the leader if nothing more is heard of it. */
  readonly promiseLeftMs: number;
}

/** A person's request to a member, to let another one lead. */
export interface PoolStepDownRequest {
  readonly kind: 'stepDown';
  readonly election: ElectionName;
}

/** The messages between people and voters or members. They have no part in elections. */
export type ControlMessage = PoolQuestion | Report | PoolStepDownRequest;

/** The most pools in a report, and the most elections of one pool. A report has to fit into one message. */
export const MAX_REPORTED = 500;

export function toControl(message: ControlMessage): wire.PoolMessage {
  switch (message.kind) {
    case 'question':
      return { Question: { Asker: message.asker, Election: message.election ?? '' } };
    case 'report':
      return { Report: toReport(message) };
    case 'stepDown':
      return { StepDown: { Election: message.election } };
  }
}

/**
 * Returns `undefined` if the message is no control message.
 * @throws GraftError `MALFORMED_MESSAGE`.
 */
export function fromControl({ Question, Report, StepDown }: wire.PoolMessage): ControlMessage | undefined {
  if (Question !== undefined) return fromQuestion(Question);
  if (Report !== undefined) return fromReport(Report);
  if (StepDown !== undefined) return { kind: 'stepDown', election: readElectionName('step-down', StepDown.Election) };
  return undefined;
}

function fromQuestion({ Asker, Election }: wire.Question): PoolQuestion {
  const kind = 'question';
  return {
    kind,
    asker: readAsker(kind, Asker),
    ...(Election !== '' && { election: readElectionName(kind, Election) }),
  };
}

function toReport(report: Report): wire.Report {
  return {
    Asker: report.asker,
    Voter: report.voter,
    Version: report.version,
    Voters: [...report.voters],
    HasBegun: report.hasBegun,
    Membership: MEMBERSHIP_NUMBERS[report.membership],
    ListNumber: report.listNumber,
    List: report.list && toVoterList(report.list),
    ForeignVoters: [...(report.foreignVoters ?? [])],
    IsDuplicate: report.isDuplicate ?? false,
    WaitsFor: [...report.waitsFor],
    Votes: report.votes,
    InStepMs: report.inStepMs,
    PromiseMs: report.promiseMs,
    Pools: report.pools.map(({ pool, memberCount, electionCount, ledCount, elections, spreads }) => ({
      Pool: pool,
      MemberCount: memberCount,
      ElectionCount: electionCount,
      LedCount: ledCount,
      Elections: elections.map(({ election, term, leader }) => ({
        Election: election,
        Term: term,
        Leader: leader && {
          Member: leader.member,
          Session: leader.session,
          PromiseLeftMs: leader.promiseLeftMs,
          Token: leader.token ?? 0,
        },
      })),
      Spreads: spreads.map(({ group, shards, holders }) => ({
        Group: group,
        Shards: shards,
        Holders: holders.map(({ member, session, led }) => ({ Member: member, Session: session, Led: led })),
      })),
    })),
  };
}

function fromReport(fields: wire.Report): Report {
  const kind = 'report';
  const foreignVoters = fields.ForeignVoters.map((voter) => readId(kind, 'ForeignVoters', voter));
  return {
    kind,
    asker: readAsker(kind, fields.Asker),
    voter: readId(kind, 'Voter', fields.Voter),
    version: fields.Version,
    voters: fields.Voters.map((voter) => readId(kind, 'Voters', voter)),
    listNumber: readInteger(kind, 'ListNumber', fields.ListNumber),
    list: fields.List && fromVoterList(kind, fields.List),
    foreignVoters: foreignVoters.length > 0 ? foreignVoters : undefined,
    isDuplicate: fields.IsDuplicate || undefined,
    hasBegun: fields.HasBegun,
    membership: readMembership(fields.Membership),
    waitsFor: fields.WaitsFor.map((voter) => readId(kind, 'WaitsFor', voter)),
    votes: fields.Votes,
    inStepMs: readInteger(kind, 'InStepMs', fields.InStepMs),
    promiseMs: fields.PromiseMs,
    pools: fields.Pools.map((pool) => ({
      pool: isPoolName(pool.Pool) ? pool.Pool : refuse(kind, 'Pool', pool.Pool, 'the name of a pool'),
      memberCount: pool.MemberCount,
      electionCount: pool.ElectionCount,
      ledCount: pool.LedCount,
      elections: pool.Elections.map(({ Election, Term: term, Leader }) => ({
        election: readElectionName(kind, Election),
        term: readInteger(kind, 'Term', term),
        leader: Leader && {
          member: readId(kind, 'Member', Leader.Member),
          session: readAsker(kind, Leader.Session),
          token: readInteger(kind, 'Token', Leader.Token) || undefined,
          promiseLeftMs: Leader.PromiseLeftMs,
        },
      })),
      spreads: pool.Spreads.map(({ Group, Shards: shards, Holders }) => ({
        group: readElectionName(kind, Group),
        shards,
        holders: Holders.map(({ Member, Session: session, Led: led }) => {
          return { member: readId(kind, 'Member', Member), session: readAsker(kind, session), led };
        }),
      })),
    })),
  };
}

function readAsker(kind: string, value: wire.Question['Asker']): Session {
  const session = readInteger(kind, 'Asker', value);
  return session > 0 ? session : refuse(kind, 'Asker', session, 'a safe integer from 1');
}

function readElectionName(kind: string, value: string): ElectionName {
  return isElectionName(value) ? value : refuse(kind, 'Election', value, 'the name of an election');
}
