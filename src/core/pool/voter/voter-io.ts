import type { GraftErrorCode } from '../../../base/errors.js';
import type { PoolName, Session, WriteNumber } from '../ids.js';
import type { Answer, Frame, Introduction, Invitation, ListMessage } from '../messages.js';
import type { VoterSettings } from '../options.js';
import type { JournalRecord, VoterDurableState } from './journal.js';

/** The arguments of {@link VoterRules}. */
export interface VoterRulesOptions {
  readonly settings: VoterSettings;
  /** A number from 1 to 2^48 - 1, drawn at random at every start. The voter's epochs begin here (rule P5, lease). */
  readonly incarnation: number;
  /** The content of the journal. The voter changes this object from now on, so nobody else may. */
  readonly durable: VoterDurableState;
}

/**
 * The inputs of a voter. `nowMs` is the instant at which the input is taken, in monotonic milliseconds from any origin.
 * A voter knows no wall time. `start` comes first, and only once.
 *
 * The runtime gives frames to the voter before all other waiting inputs (rule P11, limits). This matters most for a
 * `deadline` that came due while the event loop was blocked. Frames that arrived meanwhile go first, since their
 * senders are alive.
 */
export type VoterInput = { readonly nowMs: number } & (
  | { readonly kind: 'start' }
  /**
   * `pool` is taken from the subject on which the frame arrived. A pool's name in the frame itself could not be
   * trusted.
   */
  | { readonly kind: 'frame'; readonly pool: PoolName; readonly frame: Frame }
  | { readonly kind: 'introduction'; readonly introduction: Introduction }
  | { readonly kind: 'listMessage'; readonly message: ListMessage }
  /** The time that the last outcome has named is here. Coming too early does no harm. */
  | { readonly kind: 'deadline' }
);

/**
 * The effects that the runtime performs for a voter, in this order.
 *
 * An effect with `after` is performed when that write and all writes before it are durable. Nothing else waits. The
 * runtime takes the next input during a write, and puts all records that come up meanwhile into a single next write
 * (rule P1, votes).
 *
 * The voter does not learn of failed writes. For the voter, these only take longer: the runtime tries again until one
 * succeeds, and the effects that rely on it keep waiting. In place of the failed records, the runtime may write
 * {@link VoterDurableState.records} to a new file, which contain everything up to that moment. While the disk is full,
 * this voter gives no new votes, and present leaders go on.
 */
export type VoterEffect =
  | { readonly kind: 'report'; readonly code: GraftErrorCode; readonly text: string }
  /** Append these records to the journal. Writes are numbered without gaps, in the order of these effects. */
  | { readonly kind: 'write'; readonly write: WriteNumber; readonly records: readonly JournalRecord[] }
  /**
   * Send an answer to a session. It may get lost, since members repeat claims that are not acknowledged. If several
   * answers to one session wait, the newest is enough. So the number of sessions limits what has to be kept.
   */
  | {
      readonly kind: 'answer';
      readonly pool: PoolName;
      readonly to: Session;
      readonly answer: Answer;
      readonly after: WriteNumber;
    }
  /** Send an invitation to a session. It may get lost. */
  | { readonly kind: 'invite'; readonly pool: PoolName; readonly to: Session; readonly invitation: Invitation }
  /** Send an introduction to every other voter. It may get lost. If several wait, the newest is enough. */
  | { readonly kind: 'introduce'; readonly introduction: Introduction; readonly after: WriteNumber }
  /** Send a message about the list to every other voter. It may get lost. */
  | { readonly kind: 'sendToVoters'; readonly message: ListMessage; readonly after: WriteNumber };

/** The result of one input. */
export interface VoterOutcome {
  readonly effects: readonly VoterEffect[];
  /** The time at which to give the input `deadline`, if nothing else happens before; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}

/** Collects the effects of one input of a voter, and puts them into the right order (see {@link VoterEffect}). */
export class VoterOutbox {
  readonly #durable: VoterDurableState;
  #records: JournalRecord[] = [];
  #reports: VoterEffect[] = [];
  #messages: VoterEffect[] = [];
  /** The newest write before this input. */
  #writes: WriteNumber = 0;

  constructor(durable: VoterDurableState) {
    this.#durable = durable;
  }

  /** The newest write, including that of this input. An effect that waits for it waits for everything up to now. */
  get newestWrite(): WriteNumber {
    return this.#records.length === 0 ? this.#writes : this.#writes + 1;
  }

  /** Remembers `record`, in memory at once and in the journal with the next write. */
  record(record: JournalRecord): void {
    this.#durable.apply(record);
    this.#records.push(record);
  }

  report(code: GraftErrorCode, text: string): void {
    this.#reports.push({ kind: 'report', code, text });
  }

  answer(pool: PoolName, answer: Answer, after: WriteNumber): void {
    this.#messages.push({ kind: 'answer', pool, to: answer.session, answer, after });
  }

  invite(pool: PoolName, invitation: Invitation): void {
    this.#messages.push({ kind: 'invite', pool, to: invitation.session, invitation });
  }

  introduce(introduction: Introduction): void {
    this.#messages.push({ kind: 'introduce', introduction, after: this.newestWrite });
  }

  sendToVoters(message: ListMessage): void {
    this.#messages.push({ kind: 'sendToVoters', message, after: this.newestWrite });
  }

  /** Returns the effects since the last call, in order. */
  drain(): readonly VoterEffect[] {
    const effects = this.#reports;
    if (this.#records.length > 0) {
      this.#writes += 1;
      effects.push({ kind: 'write', write: this.#writes, records: this.#records });
    }
    for (const message of this.#messages) effects.push(message);
    this.#records = [];
    this.#reports = [];
    this.#messages = [];
    return effects;
  }
}
