import type { GraftErrorCode } from '../../../base/errors.js';
import type { PoolName, WriteNumber } from '../ids.js';
import type { Answer, Introduction, Invitation, ListMessage } from '../messages.js';
import type { JournalRecord, VoterDurableState } from './journal.js';
import type { VoterEffect } from './voter-io.js';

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

  tellVoters(message: ListMessage): void {
    this.#messages.push({ kind: 'tellVoters', message, after: this.newestWrite });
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
