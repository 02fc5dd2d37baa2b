import type { GraftError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import type { WorkState } from '../../base/states.js';
import type { ElectionName } from '../../core/pool/ids.js';
import type { MemberCall } from '../../core/pool/member-io.js';
import type { Timers } from '../../runtime/clock.js';
import type { LeadSettings } from '../../runtime/work/lead-options.js';
import type { Work } from '../../runtime/work/leader-task.js';
import { LeaderTasks, type LeaderTasksPorts } from '../../runtime/work/leader-tasks.js';

/** The part of `PoolMember` that work needs. The warm-up supplies its own. */
export interface WorkMember {
  readonly timers: Timers;
  isLeader(election: ElectionName): boolean;
  post(call: MemberCall): void;
  flush(): Promise<void>;
}

export interface ElectionWorkDeps extends Pick<LeaderTasksPorts, 'report' | 'nowMs'> {
  readonly member: WorkMember;
  readonly drainTimeoutMs: number;
}

/** The work of each election, by name. */
export class WorkRegistry {
  readonly all = new Map<string, ElectionWork>();
  readonly #deps: ElectionWorkDeps;

  constructor(deps: ElectionWorkDeps) {
    this.#deps = deps;
  }

  getOrCreate(election: ElectionName): ElectionWork {
    const work = this.all.get(election) ?? new ElectionWork(election, this.#deps);
    this.all.set(election, work);
    return work;
  }
}

/**
 * The work that a member does when it leads one election. The member takes part in the election only as long as it has
 * work to do. Otherwise it would be elected and do nothing, while a member that could work would have to wait.
 */
export class ElectionWork {
  readonly #election: ElectionName;
  readonly #member: WorkMember;
  readonly #leaderTasks: LeaderTasks;
  #ledTerm: Term | undefined;
  #takesPart = false;
  #isClosed = false;

  constructor(election: ElectionName, { member, drainTimeoutMs, report, nowMs }: ElectionWorkDeps) {
    this.#election = election;
    this.#member = member;
    this.#leaderTasks = new LeaderTasks({
      timers: member.timers,
      drainTimeoutMs,
      report,
      nowMs,
      isLeader: (term) => term === this.term,
      changed: ({ state }) => this.#onStateChange(state),
    });
  }

  /** The fencing token while this member leads, by the clock at this instant; `undefined` otherwise. */
  get term(): Term | undefined {
    return this.#ledTerm !== undefined && this.#member.isLeader(this.#election) ? this.#ledTerm : undefined;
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
  win(term: Term, announce: () => void): void {
    this.#ledTerm = term;
    this.#leaderTasks.renew();
    announce();
    // The lease may have ended in the meantime.
    if (this.term === term) this.#leaderTasks.begin(term);
  }

  /** Aborts the work, since this member does not lead any more. Does not wait for its end. */
  lose(reason: string): void {
    this.#ledTerm = undefined;
    this.#leaderTasks.abort(reason);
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
  async close(reason: string, failure: GraftError | undefined): Promise<void> {
    await this.#leaderTasks.stop(reason, failure);
    this.#isClosed = true;
    this.#update();
  }

  async #onStateChange(state: WorkState): Promise<void> {
    if (state !== 'failed' || this.#ledTerm === undefined) {
      this.#update();
      return;
    }
    // Other work for this election may end before it is given up.
    await this.#leaderTasks.drain();
    this.#update();
    // The caller of lead() may end the process at once. Another member should lead by then.
    await this.#member.flush();
  }

  #update(): void {
    const takesPart = this.#couldWork();
    if (takesPart === this.#takesPart) return;
    this.#takesPart = takesPart;
    this.#member.post({ kind: takesPart ? 'join' : 'leave', election: this.#election });
  }

  #couldWork(): boolean {
    const { state } = this;
    if (this.#isClosed || state === 'none' || state === 'failed') return false;
    // During a handover, work is expected to end. After it, work that has not ended yet would keep new work from
    // beginning.
    return state !== 'stopping' || this.#ledTerm !== undefined;
  }
}
