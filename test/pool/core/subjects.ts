import type { Instant } from '../../../src/base/instants.ts';
import { leaseDurationMs } from '../../../src/base/lease.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import {
  type ElectionName,
  type PoolName,
  parseElectionName,
  parsePoolName,
  type WriteNumber,
} from '../../../src/pool/core/ids.ts';
import { MemberRules } from '../../../src/pool/core/member/member-rules.ts';
import type { MemberEffect } from '../../../src/pool/core/member-io.ts';
import type {
  Answer,
  Claim,
  ClaimKind,
  Frame,
  Introduction,
  Invitation,
  Stance,
  StanceKind,
  VoterList,
} from '../../../src/pool/core/messages.ts';
import { DEFAULT_VOTER_OPTIONS, parseVoterSettings, type VoterOptions } from '../../../src/pool/core/options.ts';
import { type JournalRecord, VoterDurableState } from '../../../src/pool/core/voter/journal.ts';
import type { VoterEffect } from '../../../src/pool/core/voter/voter-io.ts';
import { VoterRules } from '../../../src/pool/core/voter/voter-rules.ts';
import type { MemberCommand, VoterCommand } from './commands.ts';

export const POOL = parsePoolName('orders');
export const REPORT = parseElectionName('report');
/** The number of the list of voters, at which terms begin. */
export const BEGIN = 1_000;
/** The length of a lease with the defaults: a little more than 452 ms. */
export const LEASE_MS = leaseDurationMs(500, 0.05);
const VOTERS = ['v1', 'v2', 'v3'].map((voter) => parseNodeId(voter));
/** The list of the voters v1, v2 and v3. */
export const LIST: VoterList = {
  number: BEGIN,
  seats: VOTERS.map((voter, index) => ({ voter, journal: index + 1 })),
};

export function election(name: string): ElectionName {
  return parseElectionName(name);
}

export const claim = (kind: ClaimKind, term = 0, name: ElectionName = REPORT): Claim => ({
  election: name,
  kind,
  term,
});
export const stance = (kind: StanceKind, term = BEGIN, name: ElectionName = REPORT): Stance => ({
  election: name,
  kind,
  term,
});

// ------------------------------------------------------------ a voter

export interface VoterSubjectOptions {
  /** The records in the journal besides the list. */
  readonly records?: readonly JournalRecord[];
  readonly options?: Partial<VoterOptions>;
}

/** The voter v1 of v1, v2 and v3, which have begun, with a clock that starts at 0 with it. */
export class VoterSubject {
  readonly voter: VoterRules;
  nextDeadlineMs = Number.POSITIVE_INFINITY;
  #nowMs = 0;

  constructor({ records = [], options = {} }: VoterSubjectOptions = {}) {
    const durable = new VoterDurableState({ id: 1, createdMs: BEGIN });
    durable.apply({ kind: 'list', list: LIST });
    durable.apply({ kind: 'begun' });
    durable.apply({ kind: 'promise', promiseMs: options.promiseMs ?? DEFAULT_VOTER_OPTIONS.promiseMs });
    for (const record of records) durable.apply(record);
    // With this incarnation, epochs are 1, 2, 3 and so on.
    this.voter = new VoterRules({
      settings: parseVoterSettings({ id: 'v1', voters: VOTERS, ...options }),
      incarnation: 0,
      durable,
    });
    this.takes({ kind: 'start' });
  }

  at(nowMs: number): this {
    this.#nowMs = nowMs;
    return this;
  }

  takes(command: VoterCommand): readonly VoterEffect[] {
    const { effects, nextDeadlineMs } = this.voter.handle({ ...command, nowMs: this.#nowMs });
    this.nextDeadlineMs = nextDeadlineMs;
    return effects;
  }

  hears(frame: Frame, pool: PoolName = POOL): readonly VoterEffect[] {
    return this.takes({ kind: 'frame', pool, frame });
  }

  wakes(): readonly VoterEffect[] {
    return this.takes({ kind: 'deadline' });
  }

  /**
   * Gives a deadline input at each deadline up to `nowMs`, in order.
   * @returns all effects.
   */
  wakesUntil(nowMs: number): readonly VoterEffect[] {
    const effects: VoterEffect[] = [];
    for (let wakes = 0; this.nextDeadlineMs <= nowMs; wakes++) {
      if (wakes > 1_000) throw new Error(`never rests at ${this.#nowMs} ms`);
      this.#nowMs = Math.max(this.#nowMs, this.nextDeadlineMs);
      effects.push(...this.wakes());
    }
    this.#nowMs = nowMs;
    return effects;
  }
}

/**
 * Makes a frame of session 7 of member m7, and so on. By default it names the epoch that the voter under test has given
 * to the session.
 */
export function frame(session: number, number: number, claims: readonly Claim[] = [], epoch = 0): Frame {
  const epochs = epoch === 0 ? [] : [{ voter: parseNodeId('v1'), epoch }];
  return { kind: 'frame', session, member: parseNodeId(`m${session}`), number, epochs, claims };
}

/** Makes the effect with which v1 answers a frame. */
export function answers(
  session: number,
  number: number,
  epoch: number,
  stances: readonly Stance[] = [],
  after: WriteNumber = 0,
): VoterEffect {
  return { kind: 'answer', pool: POOL, to: session, answer: answer('v1', session, number, epoch, stances), after };
}

export function invites(session: number, elections: Invitation['elections']): VoterEffect {
  const invitation = { kind: 'invitation', voter: parseNodeId('v1'), session, elections } as const;
  return { kind: 'invite', pool: POOL, to: session, invitation };
}

export function writes(write: WriteNumber, ...records: readonly JournalRecord[]): VoterEffect {
  return { kind: 'write', write, records };
}

export const vote = (term: number, session: number, name: ElectionName = REPORT): JournalRecord => ({
  kind: 'vote',
  pool: POOL,
  election: name,
  term,
  session,
});

export function introduction(voter: string, given: Partial<Introduction> = {}): Introduction {
  const journal = Number(voter.slice(1));
  const rest = { createdMs: BEGIN, list: undefined, hasBegun: false };
  return { kind: 'introduction', voter: parseNodeId(voter), journal, ...rest, ...given };
}

// ------------------------------------------------------------ a member

/** The member m7 in session 7, which has started at 0, with its clocks. */
export class MemberSubject {
  readonly member: MemberRules;
  nextDeadlineMs = Number.POSITIVE_INFINITY;
  #nowMs = 0;
  #wallAheadMs = 1_700_000_000_000;

  constructor() {
    const settings = { name: parseNodeId('m7'), maxClockDrift: 0.05 };
    this.member = new MemberRules({ settings, session: 7, rng: { next: () => 0 } });
  }

  get instant(): Instant {
    return { nowMs: this.#nowMs, wallMs: this.#nowMs + this.#wallAheadMs };
  }

  at(nowMs: number): this {
    this.#nowMs = nowMs;
    return this;
  }

  /** Suspends the machine: wall time goes on, and the monotonic clock does not. */
  suspended(forMs: number): this {
    this.#wallAheadMs += forMs;
    return this;
  }

  takes(command: MemberCommand): readonly MemberEffect[] {
    const { effects, nextDeadlineMs } = this.member.handle({ ...command, ...this.instant });
    this.nextDeadlineMs = nextDeadlineMs;
    return effects;
  }

  hears(said: Answer | Invitation): readonly MemberEffect[] {
    return said.kind === 'answer'
      ? this.takes({ kind: 'answer', answer: said })
      : this.takes({ kind: 'invitation', invitation: said });
  }

  wakes(): readonly MemberEffect[] {
    return this.takes({ kind: 'deadline' });
  }

  /**
   * Gives a deadline input at each deadline up to `nowMs`, in order.
   * @returns all effects.
   */
  wakesUntil(nowMs: number): readonly MemberEffect[] {
    const effects: MemberEffect[] = [];
    for (let wakes = 0; this.nextDeadlineMs <= nowMs; wakes++) {
      if (wakes > 1_000) throw new Error(`never rests at ${this.#nowMs} ms`);
      this.#nowMs = Math.max(this.#nowMs, this.nextDeadlineMs);
      effects.push(...this.wakes());
    }
    this.#nowMs = nowMs;
    return effects;
  }

  leads(name: ElectionName = REPORT): boolean {
    return this.member.isLeader(name, this.instant);
  }
}

export function answer(
  voter: string,
  session: number,
  number: number,
  epoch: number,
  stances: readonly Stance[] = [],
): Answer {
  const promise = { list: LIST, promiseMs: 500, idleMs: 300 };
  return { kind: 'answer', voter: parseNodeId(voter), session, frame: number, epoch, ...promise, stances };
}

export function invitation(voter: string, term = BEGIN, name: ElectionName = REPORT): Invitation {
  return { kind: 'invitation', voter: parseNodeId(voter), session: 7, elections: [{ election: name, term }] };
}

/**
 * Makes the effect with which the member under test sends a frame. `epochs` are those of v1, v2 and so on; 0 is left
 * out.
 */
export function broadcasts(
  number: number,
  claims: readonly Claim[] = [],
  epochs: readonly number[] = [10, 20, 30],
): MemberEffect {
  const named = epochs.flatMap((epoch, index) => (epoch === 0 ? [] : [{ voter: parseNodeId(`v${index + 1}`), epoch }]));
  return {
    kind: 'broadcast',
    frame: { kind: 'frame', session: 7, member: parseNodeId('m7'), number, epochs: named, claims },
  };
}

export const won = (term: number, name: ElectionName = REPORT): MemberEffect => ({ kind: 'won', election: name, term });
export const lost = (term: number, reason: 'leaseExpired' | 'gaveUp', name: ElectionName = REPORT): MemberEffect => ({
  kind: 'lost',
  election: name,
  term,
  reason,
});
