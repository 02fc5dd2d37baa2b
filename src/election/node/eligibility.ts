import type { NodeId } from '../../base/names.ts';
import type { WorkState } from '../../base/states.ts';
import type { Timer } from '../../runtime/clock.ts';
import type { LoopHandle } from '../../runtime/step-loop.ts';
import type { WorkStatus } from '../../runtime/work/leader-tasks.ts';
import type { Elector } from '../core/elector.ts';
import type { LeadershipTransfer } from './leadership-transfer.ts';

export interface EligibilityOptions {
  readonly elector: Elector;
  readonly loop: LoopHandle<{ readonly kind: 'canLead'; readonly canLead: boolean } | { readonly kind: 'campaign' }>;
  readonly leadershipTransfer: LeadershipTransfer;
  readonly drainTimeoutMs: number;
  /** True for a replica, whose reads and writes need a leader whatever its work does. */
  readonly needsLeader: boolean;
}

/** The wait before a last-resort campaign, in longest election timeouts. A healthy voter is elected well within it. */
const TIMEOUTS_PER_FAILURE = 2;
/** That wait grows with the number of failed `lead()` calls, up to this many. */
const MAX_FAILURES_COUNTED = 3;
/**
 * The interval at which a last-resort leader looks for a healthy successor, in heartbeats. It must be more than one: a
 * rival that was a last resort too still reports its full priority in its first heartbeat response.
 */
const HEARTBEATS_PER_CHECK = 3;

/**
 * Decides whether this node campaigns (rule 10, heir). A node whose work under `lead()` has failed, or has not stopped,
 * leaves leadership to the healthy ones.
 *
 * If there is no healthy one, the cluster still needs a leader: the program may have other work under `lead()`, or may
 * act on `isLeader()`. So after a while without a leader, such a node campaigns as a last resort. If it wins, it
 * transfers leadership as soon as a healthy voter responds. A replica that leads becomes a last resort without stepping down.
 */
export class Eligibility {
  readonly #options: EligibilityOptions;
  #work: WorkStatus = { state: 'none', failures: 0, isBackingOff: false };
  #isAvailable = true;
  #isClosing = false;
  #isLastResort = false;
  /** Ends the wait before a last-resort campaign, or makes a last-resort leader check for a successor. */
  #timer: Timer | undefined;
  #canLead = true;

  constructor(options: EligibilityOptions) {
    this.#options = options;
  }

  get canLead(): boolean {
    return this.#canLead;
  }

  get work(): WorkState {
    return this.#work.state;
  }

  get isLeadFailing(): boolean {
    return this.#work.isLeadFailing === true;
  }

  /**
   * Records the state of the work under `lead()`. Resolves when the node has acted on it: after a failure, when another
   * node leads or none could be found, or after an election timeout if this one keeps leading.
   */
  async noteWork(work: WorkStatus): Promise<void> {
    const hasJustFailed = work.failures > this.#work.failures;
    this.#work = work;
    const { elector, leadershipTransfer, loop, needsLeader } = this.#options;
    const hasFailedAsLeader = hasJustFailed && elector.state === 'LEADER';
    const keepsLeading = hasFailedAsLeader && needsLeader && !elector.mayHandOver();
    if (keepsLeading) this.#isLastResort = true;
    // Other work under `lead()` is drained before stepping down (rule 9, leadership transfer).
    else if (hasFailedAsLeader) await leadershipTransfer.stepDown(elector.term, () => this.update());
    this.update();
    if (!keepsLeading) return;
    // No election separates this run from the next, so a loop around `lead()` would otherwise block the event loop.
    await new Promise<void>((resolve) => loop.timer.setTimer(elector.settings.timings.electionTimeoutMinMs, resolve));
  }

  /** A last resort ends when another node leads, or when the leader is lost. */
  noteLeader(leader: NodeId | undefined): void {
    const wasLastResort = this.#isLastResort;
    if (!wasLastResort && !this.#mayBeLastResort()) return;
    this.#endLastResort();
    this.#isLastResort = wasLastResort && leader === this.#options.elector.settings.id;
    this.update();
  }

  /** A node is unavailable while the user's thread is unresponsive. An unavailable leader transfers leadership at once. */
  setAvailable(isAvailable: boolean): void {
    if (isAvailable === this.#isAvailable) return;
    this.#isAvailable = isAvailable;
    this.update();
  }

  /**
   * A closing node may still wait for its writes. If it took over meanwhile, it would close as a candidate or a new leader,
   * and the others would wait for an election timeout. A leader without a successor stays eligible until it steps down.
   * One with a successor calls this after the transfer, since a witness grants no lease with its vote (rule 8).
   */
  noteClosing(): void {
    this.#isClosing = true;
    this.update();
  }

  /** Decides again, after the state of the work or of the node has changed. */
  update(): void {
    if (this.#mayBeLastResort()) this.#timer ??= this.#startTimer();
    else this.#endLastResort();
    const isLeaving = this.#isClosing && this.#options.elector.state !== 'LEADER';
    const canLead = this.#isAvailable && !isLeaving && (this.#isLastResort || this.#couldWork());
    if (canLead === this.#canLead) return;
    this.#canLead = canLead;
    this.#options.loop.post({ kind: 'canLead', canLead });
  }

  #couldWork(): boolean {
    // A leader aborts its work before a transfer, and keeps leading meanwhile. On any other node, old work that is
    // still running would keep the work of a new leadership from starting.
    if (this.work === 'stopping') return this.#options.elector.state === 'LEADER';
    return this.work !== 'failed';
  }

  /**
   * A node that backs off under `retry` becomes eligible again by itself, but a replica cannot wait for that. In interop mode
   * followers do not respond to heartbeats, so a last-resort leader would never learn that a healthy node is back.
   */
  #mayBeLastResort(): boolean {
    const { state, isBackingOff } = this.#work;
    const { elector, needsLeader } = this.#options;
    return (state === 'failed' || state === 'stopping') && (needsLeader || !isBackingOff) && !elector.settings.interop;
  }

  #endLastResort(): void {
    this.#isLastResort = false;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #startTimer(): Timer | undefined {
    const { elector, loop } = this.#options;
    if (!this.#isLastResort) {
      return elector.leader === undefined ? loop.timer.setTimer(this.#waitMs(), () => this.#campaign()) : undefined;
    }
    if (elector.state !== 'LEADER') return undefined;
    const intervalMs = HEARTBEATS_PER_CHECK * elector.settings.timings.heartbeatIntervalMs;
    return loop.timer.setTimer(intervalMs, () => void this.#transferIfPossible());
  }

  /**
   * The node with the fewest failures has the most work left, so it goes first. Work that is still stopping gets its
   * `drainTimeoutMs` in addition. A replica's requests are waiting, so it only lets the healthy voters time out first.
   */
  #waitMs(): number {
    const { elector, drainTimeoutMs, needsLeader } = this.#options;
    const { electionTimeoutMaxMs } = elector.settings.timings;
    if (needsLeader) return electionTimeoutMaxMs;
    const stepMs = TIMEOUTS_PER_FAILURE * electionTimeoutMaxMs;
    if (this.work === 'stopping') return drainTimeoutMs + stepMs;
    return Math.min(this.#work.failures, MAX_FAILURES_COUNTED) * stepMs;
  }

  #campaign(): void {
    this.#timer = undefined;
    this.#isLastResort = true;
    this.update();
    this.#options.loop.post({ kind: 'campaign' });
  }

  /** Unhealthy followers report priority 0 while they know a leader, so every possible successor is healthy. */
  async #transferIfPossible(): Promise<void> {
    const { elector, leadershipTransfer } = this.#options;
    const timer = this.#timer;
    // If the transfer fails, this node either still leads and checks again, or has stopped being a last resort.
    if (elector.mayHandOver()) await leadershipTransfer.transfer(elector.term, undefined).catch(() => undefined);
    if (this.#timer !== timer) return;
    this.#timer = undefined;
    this.update();
  }
}
