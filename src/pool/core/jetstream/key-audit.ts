import type { ElectionName } from '../ids.ts';
import type { BucketElection } from './bucket-election.ts';
import type { BucketDeps } from './bucket-member-io.ts';
import { renewEveryMs } from './own-session.ts';

/** All election keys, or only those that this member leads or has claimed. */
export type RereadScope = 'all' | 'own';

/** Chooses the keys to read again, in case this member has missed a write (rule J14, missed messages). */
export class KeyAudit {
  readonly #deps: BucketDeps;
  readonly #elections: ReadonlyMap<ElectionName, BucketElection>;
  readonly #intervalMs: number;
  #rotationMs = Number.NEGATIVE_INFINITY;
  #requested: RereadScope | undefined;
  /** The keys of the current round that have not been read yet. */
  #unread: readonly BucketElection[] = [];
  #nextRoundMs = Number.NEGATIVE_INFINITY;

  constructor(deps: BucketDeps, elections: ReadonlyMap<ElectionName, BucketElection>) {
    this.#deps = deps;
    this.#elections = elections;
    this.#intervalMs = renewEveryMs(deps.settings.promiseMs);
  }

  requestRound(scope: RereadScope): void {
    if (this.#requested !== 'all') this.#requested = scope;
  }

  /**
   * Starts a requested round, at the earliest one interval after the last has ended. On a link that keeps losing messages,
   * the first keys would otherwise be read over and over, and leave no room for the others or for claims.
   */
  advanceRound(nowMs: number): void {
    if (this.#unread.length > 0) this.#nextRoundMs = nowMs + this.#intervalMs;
    this.#unread = this.#unread.filter((one) => one.readMs === undefined && this.#elections.get(one.election) === one);
    if (this.#requested === undefined) return;
    if (nowMs < this.#nextRoundMs) {
      this.#deps.deadline.atLatest(this.#nextRoundMs);
      return;
    }
    this.#unread = [...this.#elections.values()].filter(({ isTaken }) => isTaken || this.#requested === 'all');
    this.#requested = undefined;
    for (const one of this.#unread) one.forgetReading();
  }

  /** Returns the least recently read key once in each interval, since a message can also be lost without any sign. */
  nextInRotation(nowMs: number): BucketElection | undefined {
    let oldest: BucketElection | undefined;
    if (nowMs >= this.#rotationMs) {
      this.#rotationMs = nowMs + this.#intervalMs;
      for (const one of this.#elections.values()) {
        if (one.request?.isPending === true || one.readMs === undefined) continue;
        if (oldest?.readMs === undefined || one.readMs < oldest.readMs) oldest = one;
      }
    }
    this.#deps.deadline.atLatest(this.#rotationMs);
    return oldest;
  }
}
