import type { GraftErrorCode } from '../../../base/errors.js';
import type { Term } from '../../../base/messages.js';
import type { ElectionName } from '../ids.js';
import type { Frame } from '../messages.js';
import type { LossReason, MemberEffect } from './member-io.js';

/** Collects the effects of one input of a member, and puts them into the right order (see {@link MemberEffect}). */
export class MemberOutbox {
  #losses: MemberEffect[] = [];
  #reportsAndFrames: MemberEffect[] = [];
  #gains: MemberEffect[] = [];
  readonly #reported = new Set<GraftErrorCode>();

  lose(election: ElectionName, term: Term, reason: LossReason): void {
    this.#losses.push({ kind: 'lost', election, term, reason });
  }

  /** Reports an error once. The same error would otherwise come with every answer or invitation. */
  reportOnce(code: GraftErrorCode, text: string): void {
    if (this.#reported.has(code)) return;
    this.#reported.add(code);
    this.report(code, text);
  }

  report(code: GraftErrorCode, text: string): void {
    this.#reportsAndFrames.push({ kind: 'report', code, text });
  }

  broadcast(frame: Frame): void {
    this.#reportsAndFrames.push({ kind: 'broadcast', frame });
  }

  win(election: ElectionName, term: Term): void {
    this.#gains.push({ kind: 'won', election, term });
  }

  handOver(election: ElectionName): void {
    this.#gains.push({ kind: 'handOver', election });
  }

  close(): void {
    this.#gains.push({ kind: 'closed' });
  }

  /** Returns the effects since the last call, in order. */
  drain(): readonly MemberEffect[] {
    const effects = [...this.#losses, ...this.#reportsAndFrames, ...this.#gains];
    this.#losses = [];
    this.#reportsAndFrames = [];
    this.#gains = [];
    return effects;
  }
}
