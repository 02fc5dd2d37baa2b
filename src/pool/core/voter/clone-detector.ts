import type { Introduction, VoterPresence } from '../messages.ts';
import { intervalsOf, type PoolIntervals, type VoterSettings } from '../options.ts';

/** The interval between reports of a clone that keeps running. */
const REPORT_INTERVAL_MS = 60_000;

/** What to do after an introduction, in this order. */
export interface CloneVerdict {
  /** The message of a `DUPLICATE_ID` error. */
  readonly report?: string | undefined;
  /** To announce immediately. */
  readonly reply?: VoterPresence;
}

/**
 * Detects another live process that runs on a copy of this voter's directory (rule P14, clones). The two would count as
 * one voter, and could grant leases to different members.
 *
 * A message from another incarnation of this journal is only a suspicion: this voter may have sent it before a restart.
 * A message that echoes the current incarnation is proof, since only a live process can know it. Nodes do the same
 * (rule 4, identity). An idle voter announces itself too, so that clones on two sides of a partition meet when it heals.
 */
export class CloneDetector {
  readonly #settings: VoterSettings;
  readonly #incarnation: number;
  readonly #intervals: PoolIntervals;
  /** The incarnation of the proven clone; 0 if there has been none. */
  #clone = 0;
  #suspendedUntilMs = Number.NEGATIVE_INFINITY;
  /** The end of the frequent announcements after a start. */
  #frequentUntilMs: number | undefined;
  #nextReplyMs = Number.NEGATIVE_INFINITY;
  #nextReportMs = Number.NEGATIVE_INFINITY;

  constructor(settings: VoterSettings, incarnation: number) {
    this.#settings = settings;
    this.#incarnation = incarnation;
    this.#intervals = intervalsOf(settings.promiseMs);
  }

  /** The time since the last suspension ended: negative during one, `Infinity` if there has been none. */
  resumedForMs(nowMs: number): number {
    return nowMs - this.#suspendedUntilMs;
  }

  /** While suspended, the voter must not respond to members or proposers. */
  isSuspended(nowMs: number): boolean {
    return nowMs < this.#suspendedUntilMs;
  }

  /** The content of the next periodic announcement. */
  announcement(nowMs: number): VoterPresence {
    return this.#presence(this.isSuspended(nowMs) ? this.#clone : 0);
  }

  announced(nowMs: number): void {
    this.#frequentUntilMs ??= nowMs + this.#settings.promiseMs;
  }

  /** Announcements are frequent during the wait after a start, so that one lost message is harmless. */
  announceAfterMs(nowMs: number): number {
    const isFrequent = this.isSuspended(nowMs) || nowMs < (this.#frequentUntilMs ?? Number.POSITIVE_INFINITY);
    return isFrequent ? this.#intervals.heartbeatMs : this.#intervals.presenceMs;
  }

  /** Handles an introduction that names this voter's own journal. */
  receive({ voter, presence }: Introduction, nowMs: number): CloneVerdict {
    if (presence === undefined || presence.incarnation === this.#incarnation) return {};
    const isProof = presence.heard === this.#incarnation;
    const isNewProof = isProof && !this.isSuspended(nowMs);
    if (isProof) this.#clone = presence.incarnation;
    const report = presence.incarnation === this.#clone ? this.#suspend(voter, presence, nowMs) : undefined;
    // Replies are rate-limited, or two processes would reply to each other forever.
    if (!isNewProof && (isProof || nowMs < this.#nextReplyMs)) return { report };
    this.#nextReplyMs = nowMs + this.#intervals.heartbeatMs;
    return { report, reply: this.#presence(presence.incarnation) };
  }

  /**
   * A clone that receives nothing from this process may keep granting leases until its next announcement is due. The
   * suspension outlasts those grants, plus one more `promiseMs` for delays and clock drift.
   */
  #suspend(voter: string, presence: VoterPresence, nowMs: number): string | undefined {
    const wasSuspended = this.isSuspended(nowMs);
    const promiseMs = Math.max(this.#settings.promiseMs, presence.promiseMs);
    const untilMs = nowMs + intervalsOf(promiseMs).presenceMs + 2 * promiseMs;
    this.#suspendedUntilMs = Math.max(this.#suspendedUntilMs, untilMs);
    if (wasSuspended && nowMs < this.#nextReportMs) return undefined;
    this.#nextReportMs = nowMs + REPORT_INTERVAL_MS;
    return (
      `another live process, started as ${voter}, uses a copy of the directory of voter ${this.#settings.id}. Neither votes until one ` +
      'has stopped: stop the copy and move its directory away. To move a voter, start it with an empty directory and --replace'
    );
  }

  #presence(heard: number): VoterPresence {
    return { incarnation: this.#incarnation, heard, promiseMs: Math.ceil(this.#settings.promiseMs) };
  }
}
