import { GraftError } from '../../../base/errors.js';
import type { Timers } from '../../../runtime/clock.js';
import type { Introduction, VoterPresence } from '../messages.js';
import { intervalsOf, type PoolIntervals, type VoterSettings } from '../options.js';

/** The time between two reports of a clone that stays. */
const REPORT_INTERVAL_MS = 60_000;

export interface DuplicateWatchStart {
  readonly settings: VoterSettings;
  /** A random number that is different in each life of the voter. */
  readonly incarnation: number;
  readonly timers: Timers;
  readonly nowMs: () => number;
  /** Publishes an introduction with this presence. Returns false if the voter has no seat to announce. */
  readonly announce: (presence: VoterPresence) => boolean;
  readonly report: (error: GraftError) => void;
}

/**
 * Finds out whether another live process uses a copy of this voter's directory (rule P14, clones). The two would have one seat,
 * and could stand by different members with it.
 *
 * A message of another incarnation of this journal is only a suspicion: this voter may have sent it before a restart. A message
 * that repeats the present incarnation is proof, since only a process that is alive now can know it. Nodes do the same (rule 4,
 * identity). A voter also announces itself at rest, so that clones which were started across a partition meet when it heals.
 */
export class DuplicateWatch {
  readonly #start: DuplicateWatchStart;
  readonly #rhythm: PoolIntervals;
  /** The incarnation of the proven clone; 0 if there has been none. */
  #clone = 0;
  #suspendedUntilMs = Number.NEGATIVE_INFINITY;
  /** The end of the frequent announcements after a start. */
  #hurriesUntilMs: number | undefined;
  #nextReplyMs = Number.NEGATIVE_INFINITY;
  #nextReportMs = Number.NEGATIVE_INFINITY;

  constructor(start: DuplicateWatchStart) {
    this.#start = start;
    this.#rhythm = intervalsOf(start.settings.promiseMs);
  }

  /** Milliseconds since the voter was last suspended: negative while it is, `Infinity` if it never was. */
  get resumedForMs(): number {
    return this.#start.nowMs() - this.#suspendedUntilMs;
  }

  /** True while the voter must not answer members or proposers. */
  get isSuspended(): boolean {
    return this.#clone !== 0 && this.resumedForMs < 0;
  }

  /** Announces this process until the timers stop: often during the wait after its start, so that one lost message is harmless. */
  start(): void {
    const { settings, timers, nowMs } = this.#start;
    if (this.#announce(this.isSuspended ? this.#clone : 0)) this.#hurriesUntilMs ??= nowMs() + settings.promiseMs;
    const hurries = this.isSuspended || nowMs() < (this.#hurriesUntilMs ?? Number.POSITIVE_INFINITY);
    timers.setTimer(hurries ? this.#rhythm.heartbeatMs : this.#rhythm.presenceMs, () => this.start());
  }

  /** Takes an introduction that names this voter's own journal. */
  hear({ voter, presence }: Introduction): void {
    if (presence === undefined || presence.incarnation === this.#start.incarnation) return;
    const nowMs = this.#start.nowMs();
    const isProof = presence.heard === this.#start.incarnation;
    const isNews = isProof && !this.isSuspended;
    if (isProof) this.#clone = presence.incarnation;
    if (presence.incarnation === this.#clone) this.#suspend(voter, presence, nowMs);
    // Replies are rate-limited. Otherwise two processes would answer each other without end.
    if (!isNews && (isProof || nowMs < this.#nextReplyMs)) return;
    this.#nextReplyMs = nowMs + this.#rhythm.heartbeatMs;
    this.#announce(presence.incarnation);
  }

  /**
   * A clone that does not hear this process may go on making promises until its next announcement is due. The suspension
   * outlasts those, with one more promise for delays and clock drift.
   */
  #suspend(voter: string, presence: VoterPresence, nowMs: number): void {
    const { settings, report } = this.#start;
    const isNew = this.resumedForMs >= 0;
    const promiseMs = Math.max(settings.promiseMs, presence.promiseMs);
    this.#suspendedUntilMs = Math.max(
      this.#suspendedUntilMs,
      nowMs + intervalsOf(promiseMs).presenceMs + 2 * promiseMs,
    );
    if (!isNew && nowMs < this.#nextReportMs) return;
    this.#nextReportMs = nowMs + REPORT_INTERVAL_MS;
    const text =
      `another live process, started as ${voter}, uses a copy of the directory of voter ${settings.id}. Neither votes until one ` +
      'has stopped: stop the copy and delete its directory. To move a voter, start it with an empty directory and --replace';
    report(new GraftError('DUPLICATE_ID', text));
  }

  #announce(heard: number): boolean {
    const { settings, incarnation, announce } = this.#start;
    return announce({ incarnation, heard, promiseMs: Math.ceil(settings.promiseMs) });
  }
}
