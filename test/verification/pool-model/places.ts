import { parseNodeId } from '../../../src/base/names.ts';
import { quorumSize } from '../../../src/base/quorum.ts';
import type { Rng } from '../../../src/base/random.ts';
import { parseElectionName, parsePoolName } from '../../../src/pool/core/ids.ts';
import type { MemberRules } from '../../../src/pool/core/member/member-rules.ts';
import type { MemberRulesOptions } from '../../../src/pool/core/member-io.ts';
import type { Invitation } from '../../../src/pool/core/messages.ts';
import { parseVoterSettings, type VoterSettings } from '../../../src/pool/core/options.ts';
import { type JournalRecord, VoterDurableState } from '../../../src/pool/core/voter/journal.ts';
import type { VoterRulesOptions } from '../../../src/pool/core/voter/voter-io.ts';
import type { VoterRules } from '../../../src/pool/core/voter/voter-rules.ts';
import type { PoolConfiguration } from './configuration.ts';

export const POOL = parsePoolName('pool');
export const ELECTION = parseElectionName('e');
/** The number of the list of voters. Nobody can vote in this term, or in an earlier one. */
export const FIRST_TERM = 1;

export interface Makers {
  readonly makeVoter: (start: VoterRulesOptions) => VoterRules;
  readonly makeMember: (start: MemberRulesOptions) => MemberRules;
}

/** A voter's process and its disk, at an instant that is called 0. */
export interface VoterPlace {
  readonly index: number;
  voter: VoterRules;
  /** The content of the disk, and the writes that are under way. */
  disk: VoterDurableState;
  unwritten: JournalRecord[];
  /** The messages that wait for the disk. */
  held: number[];
  /** The number of lives of the voter. The epochs of each life begin at a different number. */
  lives: number;
}

/** A member's process, at an instant that is called 0. */
export interface MemberPlace {
  readonly index: number;
  member: MemberRules;
  lives: number;
  /** The time of its next deadline. */
  wakeMs: number;
  /** The number of frames that it has sent, and the newest term in which it has stood. */
  frames: number;
  term: number;
}

/** The random numbers for the core: always the shortest candidacy. */
export const RNG: Rng = Object.freeze({ next: () => 0 });

/** Returns the settings of every voter. Their names are v1, v2 and so on. */
export function settingsOf({ voters, promiseTicks }: PoolConfiguration): readonly VoterSettings[] {
  const names = Array.from({ length: voters }, (_, index) => `v${index + 1}`);
  return names.map((id) =>
    Object.freeze({
      ...parseVoterSettings({ id, voters: names }),
      promiseMs: promiseTicks,
      forgetAfterMs: Number.POSITIVE_INFINITY,
    }),
  );
}

/** A term above all that a member asks for at the beginning. */
const TERM_AHEAD = 9;

/**
 * Makes the journal of a voter that has begun.
 * @param isAhead is true for a voter that has voted in a newer term, for a session that is gone.
 */
export function journalOf(voters: readonly VoterSettings[], index: number, isAhead: boolean): VoterDurableState {
  const state = new VoterDurableState(Object.freeze({ id: index + 1, createdMs: 0 }));
  const seats = Object.freeze(voters.map(({ id }, at) => Object.freeze({ voter: id, journal: at + 1 })));
  state.apply({ kind: 'list', list: Object.freeze({ number: FIRST_TERM, seats }) });
  state.apply({ kind: 'begun' });
  state.apply({ kind: 'promise', promiseMs: voters[index]?.promiseMs ?? 0 });
  if (isAhead) state.apply({ kind: 'vote', pool: POOL, election: ELECTION, term: TERM_AHEAD, session: 99 });
  return state;
}

/** Returns a copy, for a voter that will change it. */
export function durableCopy(state: VoterDurableState): VoterDurableState {
  const copy = new VoterDurableState(state.journal);
  for (const record of state.records()) copy.apply(record);
  return copy;
}

/** Returns the invitations of a quorum of voters to a session, which name this newest term. */
export function invitationsTo(session: number, term: number, voters: readonly VoterSettings[]): readonly Invitation[] {
  const elections = [{ election: ELECTION, term }];
  return voters
    .slice(0, quorumSize(voters.length))
    .map(({ id: voter }) => ({ kind: 'invitation', voter, session, elections }));
}

/** Returns the session for one life of one member. */
export function sessionOf(index: number, lives: number): number {
  return (index + 1) * 10 + lives;
}

export function startMember(index: number, lives: number, { makeMember }: Makers): MemberRules {
  const name = parseNodeId(`m${index + 1}`);
  return makeMember({
    settings: Object.freeze({ name, maxClockDrift: 0 }),
    session: sessionOf(index, lives),
    rng: RNG,
  });
}

/** Returns the incarnation for one life of a voter. Its epochs are this number plus one, two, and so on. */
export function incarnationOf(lives: number): number {
  return lives * 100;
}
