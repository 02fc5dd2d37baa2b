import type { GraftError } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import type { WorkState } from '../../base/states.ts';
import type { Timers } from '../../runtime/clock.ts';
import { timePassed } from '../../runtime/timeouts.ts';
import type { LeadSettings } from '../../runtime/work/lead-options.ts';
import type { Work } from '../../runtime/work/leader-task.ts';
import { LeaderTasks, type LeaderTasksDeps } from '../../runtime/work/leader-tasks.ts';
import type { ElectionName } from '../core/ids.ts';
import type { MemberCall } from '../core/member-io.ts';
import { escapedElection } from '../core/shard-names.ts';
import type { LeaderHint } from './leaders/leader-source.ts';

/** The interval at which a member on standby checks for a leader. It is longer than a handover between two others takes. */
const STANDBY_CHECK_MS = 400;
/** Asking whether the work has recovered costs a read of the user's store. */
const CHECKS_PER_RECOVERY_CHECK = 25;
/** Limits the delay of a failover in a large pool, if a member on standby is the last candidate. */
const MAX_WAIT_FOR_TURNS_MS = 30_000;

/** The part of `PoolMember` that work needs. */
export interface WorkMember {
  readonly timers: Timers;
  readonly allTurnsMs: number;
  isLeader(election: ElectionName): boolean;
  post(call: MemberCall): void;
  flush(): Promise<void>;
}

export interface ElectionWorkDeps extends Pick<LeaderTasksDeps, 'report' | 'nowMs'> {
  readonly member: WorkMember;
  readonly drainTimeoutMs: number;
}

/** The work of each election, by name. */
export class WorkRegistry {
  readonly all = new Map<string, ElectionWork>();
  /**
   * For each shard with work, a promise that resolves once that has returned for good. Work that outlasts
   * `drainTimeoutMs` stays here after its `lead()` has settled. Only such work adds to the shards in the current
   * lists. It must not be evicted, or a later `lead()` would run the same shard twice at once.
   */
  readonly shardEnds = new Map<ElectionName, Promise<void>>();
  readonly #deps: ElectionWorkDeps;

  constructor(deps: ElectionWorkDeps) {
    this.#deps = deps;
  }

  /** Finds the work by the name that users know, or by the stored one. */
  find(name: string): ElectionWork | undefined {
    return this.all.get(name) ?? this.all.get(escapedElection(name) ?? name);
  }

  getOrCreate(election: ElectionName): ElectionWork {
    return this.all.getOrInsertComputed(election, () => new ElectionWork(election, this.#deps));
  }
}

/**
 * The work that a member runs while it leads one election. The member takes part only while it has work to run.
 * Otherwise it could be elected and do nothing, while a member that could work has to wait.
 */
export class ElectionWork {
  readonly #election: ElectionName;
  readonly #member: WorkMember;
  readonly #leaderTasks: LeaderTasks;
  #ledTerm: Term | undefined;
  #takesPart = false;
  #isClosed = false;
  #isSuspended = false;
  #isOnStandby = false;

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

  get election(): ElectionName {
    return this.#election;
  }

  /** The fencing token while this member leads, checked against the clock. */
  get term(): Term | undefined {
    return this.#ledTerm !== undefined && this.#member.isLeader(this.#election) ? this.#ledTerm : undefined;
  }

  /** The term that this member has won and not yet been told it lost, whatever the clock says. */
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

  /** Starts the work. `announce` is called first, and may take some time. */
  win(term: Term, announce: () => void): void {
    this.#ledTerm = term;
    this.#leaderTasks.renew();
    announce();
    // The lease may have expired meanwhile.
    if (this.term === term) this.#leaderTasks.begin(term);
  }

  /** Aborts the work without waiting for it. */
  lose(reason: string): void {
    this.#ledTerm = undefined;
    this.#leaderTasks.abort(reason);
    this.#update();
  }

  /** Stops the work while the lease still holds, and waits up to `drainTimeoutMs` (rule P8, handover). */
  drain(): Promise<void> {
    return this.#leaderTasks.drain();
  }

  /** While suspended, the member does not campaign. It keeps a leadership until that is handed over. */
  setSuspended(isSuspended: boolean): void {
    this.#isSuspended = isSuspended;
    this.#update();
  }

  /**
   * Campaigns again only once nobody else is known to lead, or the work has succeeded elsewhere. Members are elected in a
   * fixed order, so the first two would otherwise pass failing work between themselves, and never let a third one try.
   */
  async standBy(
    findLeader: (fresh: boolean) => Promise<LeaderHint | undefined>,
    hasRecovered: () => Promise<boolean>,
  ): Promise<void> {
    this.#isOnStandby = true;
    this.#update();
    const patienceMs = () => STANDBY_CHECK_MS + Math.min(this.#member.allTurnsMs, MAX_WAIT_FOR_TURNS_MS);
    for (let vacantMs = 0, checks = 1; vacantMs <= patienceMs() && this.state !== 'none'; checks++) {
      await timePassed(this.#member.timers, STANDBY_CHECK_MS);
      const leader = await findLeader(vacantMs > 0).catch(() => undefined);
      vacantMs = leader?.isSelf === false ? 0 : vacantMs + STANDBY_CHECK_MS;
      if (checks % CHECKS_PER_RECOVERY_CHECK === 0 && (await hasRecovered())) break;
    }
    this.#isOnStandby = false;
    this.#update();
  }

  /**
   * Drains the work for good and releases the election, so that the next leader need not wait for the rest of the pool
   * to close. Every `lead()` rejects with `failure`, if it is given.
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
    // Let other work on this election drain before releasing it.
    await this.#leaderTasks.drain();
    this.#update();
    // The caller of lead() may exit immediately. Another member should be able to take over by then.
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
    if ((this.#isSuspended || this.#isOnStandby) && this.#ledTerm === undefined) return false;
    // Work is expected to be stopping during a handover. After it, work that is still running would block new work.
    return state !== 'stopping' || this.#ledTerm !== undefined;
  }
}
