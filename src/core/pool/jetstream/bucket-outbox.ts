import type { GraftErrorCode } from '../../../base/errors.js';
import type { Term } from '../../../base/messages.js';
import type { ElectionName } from '../ids.js';
import type { LossReason } from '../member/member-io.js';
import type { BucketMemberEffect, RequestNumber } from './bucket-member-io.js';
import type { BucketAction, Notice } from './records.js';

/** Collects the effects of one input, and puts them into the order of {@link BucketMemberEffect}. */
export class BucketOutbox {
  #losses: BucketMemberEffect[] = [];
  #words: BucketMemberEffect[] = [];
  #gains: BucketMemberEffect[] = [];

  lose(election: ElectionName, term: Term, reason: LossReason): void {
    this.#losses.push({ kind: 'lost', election, term, reason });
  }

  report(code: GraftErrorCode, text: string): void {
    this.#words.push({ kind: 'report', code, text });
  }

  ask(number: RequestNumber, action: BucketAction): void {
    this.#words.push({ kind: 'ask', number, action });
  }

  tell(notice: Notice): void {
    this.#words.push({ kind: 'tell', notice });
  }

  win(election: ElectionName, term: Term): void {
    this.#gains.push({ kind: 'won', election, term });
  }

  /** Asks for the end of the work on a shard that others should lead (rule J9, fair share). */
  handOver(election: ElectionName): void {
    this.#gains.push({ kind: 'handOver', election });
  }

  close(): void {
    this.#gains.push({ kind: 'closed' });
  }

  /** Removes and returns the effects, in order. */
  drain(): readonly BucketMemberEffect[] {
    const effects = [...this.#losses, ...this.#words, ...this.#gains];
    this.#losses = [];
    this.#words = [];
    this.#gains = [];
    return effects;
  }
}
