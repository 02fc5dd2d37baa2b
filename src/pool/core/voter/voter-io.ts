import type { GraftErrorCode } from '../../../base/errors.ts';
import type { PoolName, Session, WriteNumber } from '../ids.ts';
import type { Answer, Frame, Introduction, Invitation, ListMessage } from '../messages.ts';
import type { VoterSettings } from '../options.ts';
import type { JournalRecord, VoterDurableState } from './journal.ts';

export interface VoterRulesOptions {
  readonly settings: VoterSettings;
  /** A random number from 1 to 2^48 - 1, drawn at every start. The voter's epochs start here (rule P5, lease). */
  readonly incarnation: number;
  /** The journal's contents. The voter mutates this object from now on, so nothing else may. */
  readonly durable: VoterDurableState;
}

/**
 * An input of a voter. `nowMs` is monotonic; a voter uses no wall time. `start` comes first, and only once.
 *
 * The runtime delivers heartbeats before other pending inputs (rule P11, limits). This matters most for a `deadline`
 * that fell due while the event loop was blocked: the members whose heartbeats arrived meanwhile are alive.
 */
export type VoterInput = { readonly nowMs: number } & (
  | { readonly kind: 'start' }
  /** `pool` comes from the subject, which NATS permissions protect. A name in the message could not be trusted. */
  | { readonly kind: 'frame'; readonly pool: PoolName; readonly frame: Frame }
  | { readonly kind: 'introduction'; readonly introduction: Introduction }
  | { readonly kind: 'listMessage'; readonly message: ListMessage }
  /** The mark of `graft init` has appeared in the directory, or is gone (rule P9, first start). */
  | { readonly kind: 'foundingMark'; readonly isPresent: boolean }
  /** An early deadline is harmless. */
  | { readonly kind: 'deadline' }
);

/**
 * The effects of a voter, in this order. Any message may be lost.
 *
 * An effect with `after` waits until that write and all earlier ones are durable. Nothing else waits: the runtime keeps
 * processing inputs during a write, and batches their records into the next one (rule P1, votes).
 *
 * To the voter, a failed write only takes longer. The runtime retries until one succeeds, possibly by writing
 * {@link VoterDurableState.records} to a new file. While the disk is full, this voter casts no new votes, and current leaders
 * keep their leases.
 */
export type VoterEffect =
  | { readonly kind: 'report'; readonly code: GraftErrorCode; readonly text: string }
  /** Appends to the journal. Writes are numbered consecutively. */
  | { readonly kind: 'write'; readonly write: WriteNumber; readonly records: readonly JournalRecord[] }
  /** Of several held responses to one session, the latest suffices, so the number of sessions bounds the memory. */
  | {
      readonly kind: 'answer';
      readonly pool: PoolName;
      readonly to: Session;
      readonly answer: Answer;
      readonly after: WriteNumber;
    }
  | { readonly kind: 'invite'; readonly pool: PoolName; readonly to: Session; readonly invitation: Invitation }
  /** Goes to every other voter. Of several held introductions, the latest suffices. */
  | { readonly kind: 'introduce'; readonly introduction: Introduction; readonly after: WriteNumber }
  | { readonly kind: 'sendToVoters'; readonly message: ListMessage; readonly after: WriteNumber };

export interface VoterOutcome {
  readonly effects: readonly VoterEffect[];
  /** When to give `deadline` if no other input comes first; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}

/** Collects the effects of one input, in the order of {@link VoterEffect}. */
export class VoterOutbox {
  readonly #durable: VoterDurableState;
  #records: JournalRecord[] = [];
  #reports: VoterEffect[] = [];
  #messages: VoterEffect[] = [];
  /** The latest write before this input. */
  #writes: WriteNumber = 0;

  constructor(durable: VoterDurableState) {
    this.#durable = durable;
  }

  /** The latest write, including this input's. An effect that waits for it waits for every record so far. */
  get newestWrite(): WriteNumber {
    return this.#records.length === 0 ? this.#writes : this.#writes + 1;
  }

  /** Applies `record` in memory immediately, and to the journal with the next write. */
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
