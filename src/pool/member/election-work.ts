import type { GraftError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import type { WorkState } from '../../base/states.js';
import type { ElectionName } from '../../core/pool/ids.js';
import type { LeadSettings } from '../../runtime/work/lead-options.js';
import type { Work } from '../../runtime/work/leader-task.js';
import { LeaderTasks, type LeaderTasksPorts } from '../../runtime/work/leader-tasks.js';
import type { Membership } from './member.js';

/** The functions that connect the work of an election to its member. */
export interface ElectionWorkPorts extends Pick<LeaderTasksPorts, 'report' | 'nowMs'> {
  readonly membership: Pick<Membership, 'isLeader' | 'join' | 'leave' | 'answered' | 'timers'>;
  readonly drainTimeoutMs: number;
}

/**
 * The work that a member does when it leads one election. The member takes part in the election only as long as it has
 * work to do. Otherwise it would be elected and do nothing, while a member that could work would have to wait.
 */
export class ElectionWork {
  readonly #election: ElectionName;
  readonly #ports: ElectionWorkPorts;
  readonly #leaderTasks: LeaderTasks;
  #ledTerm: Term | undefined;
  #takesPart = false;
  #isClosed = false;

  constructor(election: ElectionName, ports: ElectionWorkPorts) {
    this.#election = election;
    this.#ports = ports;
    const { membership, drainTimeoutMs, report, nowMs } = ports;
    this.#leaderTasks = new LeaderTasks({
      timers: membership.timers,
      drainTimeoutMs,
      report,
      nowMs,
      isLeader: (term) => term === this.term,
      changed: ({ state }) => this.#note(state),
    });
  }

  /** The fencing token while this member leads, by the clock at this instant; `undefined` otherwise. */
  get term(): Term | undefined {
    return this.#ledTerm !== undefined && this.#ports.membership.isLeader(this.#election) ? this.#ledTerm : undefined;
  }

  /** The term that this member has won and was not told to have lost, whatever the clock says. */
  get wonTerm(): Term | undefined {
    return this.#ledTerm;
  }

  get state(): WorkState {
    return this.#leaderTasks.state;
  }

  /** Runs `work` in each leadership; see `Pool.lead`. */
  run(work: Work, settings: LeadSettings): Promise<void> {
    return this.#leaderTasks.run(work, this.term, settings);
  }

  /**
   * Starts the work, since this member was elected.
   * @param tell is called before any work begins, and may take some time.
   */
  win(term: Term, tell: () => void): void {
    this.#ledTerm = term;
    this.#leaderTasks.renew();
    tell();
    // The lease may have ended in the meantime.
    if (this.term === term) this.#leaderTasks.begin(term);
  }

  /** Aborts the work, since this member does not lead any more. Does not wait for its end. */
  lose(why: string): void {
    this.#ledTerm = undefined;
    this.#leaderTasks.abort(why);
    this.#update();
  }

  /** Lets work end while the lease still holds, for a limited time (rule P8, handover). */
  drain(): Promise<void> {
    return this.#leaderTasks.drain();
  }

  /**
   * Lets work end as {@link drain} does, for good. Then it gives the election up, so that the next leader need not wait
   * for the rest of the pool to close.
   * @param failure the error with which every `lead()` rejects, if there is one.
   */
  async close(why: string, failure: GraftError | undefined): Promise<void> {
    await this.#leaderTasks.stop(why, failure);
    this.#isClosed = true;
    this.#update();
  }

  async #note(state: WorkState): Promise<void> {
    if (state !== 'failed' || this.#ledTerm === undefined) {
      this.#update();
      return;
    }
    // Other work for this election may end before it is given up.
    await this.#leaderTasks.drain();
    this.#update();
    // The caller of lead() may end the process at once. Another member should lead by then.
    await this.#ports.membership.answered();
  }

  #update(): void {
    const takesPart = this.#couldWork();
    if (takesPart === this.#takesPart) return;
    this.#takesPart = takesPart;
    if (takesPart) this.#ports.membership.join(this.#election);
    else this.#ports.membership.leave(this.#election);
  }

  #couldWork(): boolean {
    const { state } = this;
    if (this.#isClosed || state === 'none' || state === 'failed') return false;
    // During a handover, work is expected to end. After it, work that has not ended yet would keep new work from
    // beginning.
    return state !== 'stopping' || this.#ledTerm !== undefined;
  }
}
