import { GraftError } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import { WORK_STATES, type WorkState } from '../../base/states.ts';
import { onAbort, within } from '../timeouts.ts';
import type { LeadSettings } from './lead-options.ts';
import { LeaderTask, type LeaderTaskDeps, type Work } from './leader-task.ts';

/** The state of all work of one node, with what the node needs to decide whether it campaigns. */
export interface WorkStatus {
  readonly state: WorkState;
  /** The calls of `lead()` whose work has thrown. Those that have rejected count until `lead()` is called again. */
  readonly failures: number;
  /** True while failed work waits to be retried. */
  readonly isBackingOff: boolean;
  /** True while work other than a schedule is failing. */
  readonly isLeadFailing?: boolean;
}

export interface LeaderTasksDeps extends Omit<LeaderTaskDeps, 'changed'> {
  /**
   * Called when the {@link WorkStatus} has changed. Resolves once the node has acted on it: after a failure, when it
   * has stepped down. Must not reject.
   */
  readonly changed: (status: WorkStatus) => Promise<void>;
  /** How long aborted work may take to return. */
  readonly drainTimeoutMs: number;
}

/** What a task contributes to the {@link WorkStatus}. */
type Condition = WorkState | 'backingOff' | 'leadFailing';

function conditionsOf({ state, isBackingOff, isLeadFailing }: LeaderTask): readonly Condition[] {
  if (isBackingOff) return [state, 'backingOff'];
  return isLeadFailing ? [state, 'leadFailing'] : [state];
}

/** All work of a node under `lead()`. Starts and stops it together. */
export class LeaderTasks {
  /** Each task, with its conditions as of its latest change. */
  readonly #tasks = new Map<LeaderTask, readonly Condition[]>();
  /** The number of tasks in each condition. With thousands of tasks, a scan at each change would take seconds. */
  readonly #counts: Partial<Record<Condition, number>> = {};
  readonly #extraDrainMs = new WeakMap<LeaderTask, number>();
  readonly #deps: LeaderTasksDeps;
  #draining: Promise<void> | undefined;
  /** The calls of `lead()` that have ended with failed work since the latest call. */
  #endedFailures = 0;
  #published: WorkStatus = { state: 'none', failures: 0, isBackingOff: false };

  constructor(deps: LeaderTasksDeps) {
    this.#deps = deps;
  }

  get timers(): LeaderTaskDeps['timers'] {
    return this.#deps.timers;
  }

  get drainTimeoutMs(): number {
    return this.#deps.drainTimeoutMs;
  }

  get state(): WorkState {
    if (this.#endedFailures > 0) return 'failed';
    return WORK_STATES.find((state) => this.#count(state) > 0) ?? 'none';
  }

  /** Whether any work has been aborted and has not returned. Unlike the counts, it is current in a listener of the abort. */
  get isStopping(): boolean {
    for (const task of this.#tasks.keys()) if (task.state === 'stopping') return true;
    return false;
  }

  #count(condition: Condition): number {
    return this.#counts[condition] ?? 0;
  }

  #record(task: LeaderTask, conditions: readonly Condition[]): void {
    for (const former of this.#tasks.get(task) ?? []) this.#counts[former] = this.#count(former) - 1;
    for (const condition of conditions) this.#counts[condition] = this.#count(condition) + 1;
    this.#tasks.set(task, conditions);
  }

  #onChange(task: LeaderTask): Promise<void> {
    if (this.#tasks.has(task)) this.#record(task, conditionsOf(task));
    return this.#publish();
  }

  async #publish(): Promise<void> {
    const { state } = this;
    const failures = this.#endedFailures + this.#count('failed');
    const isBackingOff = this.#count('backingOff') > 0;
    const isLeadFailing = this.#count('leadFailing') > 0;
    const published = this.#published;
    const isSame =
      state === published.state && failures === published.failures && isBackingOff === published.isBackingOff;
    if (isSame && isLeadFailing === (published.isLeadFailing === true)) return;
    this.#published = { state, failures, isBackingOff, isLeadFailing };
    await this.#deps.changed(this.#published);
  }

  /**
   * Runs `work` in each leadership, until {@link stop} is called or `signal` aborts. See `ElectionNode.lead`.
   * @param term the term that this node currently leads, if any. The work then starts at once, unless a transfer is in
   *   progress.
   */
  async run(work: Work, term: Term | undefined, { signal, backoff, extraDrainMs }: LeadSettings): Promise<void> {
    const task: LeaderTask = new LeaderTask(work, { ...this.#deps, changed: () => this.#onChange(task) }, backoff);
    this.#record(task, conditionsOf(task));
    this.#endedFailures = 0;
    void this.#publish();
    if (term !== undefined && this.#draining === undefined) task.begin(term);
    if (extraDrainMs !== undefined) this.#extraDrainMs.set(task, extraDrainMs);
    const stopListening = onAbort(signal, () => void task.stop(new GraftError('NOT_LEADER', 'lead() was aborted')));
    try {
      await task.ended;
      signal?.throwIfAborted();
    } finally {
      stopListening();
      if (task.state === 'failed') this.#endedFailures += 1;
      this.#record(task, []);
      this.#tasks.delete(task);
      void this.#publish();
    }
  }

  /**
   * Forgets the last drain, since a new leadership has begun. Must be called before any listener is notified, since a
   * listener may start another transfer.
   */
  renew(): void {
    this.#draining = undefined;
  }

  /** Starts all work, unless a listener has already begun to transfer this new leadership. */
  begin(term: Term): void {
    if (this.#draining !== undefined) return;
    for (const task of this.#tasks.keys()) task.begin(term);
  }

  /** Aborts all work, since leadership is lost. Does not wait, but reports work that takes too long to return. */
  abort(why: string): void {
    const reason = new GraftError('NOT_LEADER', why);
    this.#signalLost(reason);
    const ends = [...this.#tasks.keys()].map((task) => task.halt(reason));
    if (this.#draining === undefined && this.state === 'stopping') void this.#awaitEnd(ends);
  }

  /**
   * Aborts all work while the lease is still valid, so that it returns before another node can start it (rule 9,
   * leadership transfer). Resolves after at most `drainTimeoutMs`, plus the `extraDrainMs` of work that is still running.
   */
  drain(): Promise<void> {
    const reason = new GraftError('NOT_LEADER', 'leadership is being transferred');
    this.#draining ??= this.#awaitEnd([...this.#tasks.keys()].map((task) => task.halt(reason)));
    return this.#draining;
  }

  /** Restarts the work after a failed transfer. */
  resume(term: Term): void {
    this.renew();
    this.begin(term);
  }

  /**
   * Stops all work permanently. Every `lead()` settles once its work has returned, and rejects with `failure` if given.
   */
  stop(why: string, failure?: GraftError): Promise<void> {
    const reason = new GraftError('NOT_LEADER', why);
    if (failure !== undefined) this.#signalLost(reason);
    const ends = [...this.#tasks.keys()].map((task) => task.stop(reason, failure));
    this.#draining ??= this.#awaitEnd(ends);
    return this.#draining;
  }

  #signalLost(reason: GraftError): void {
    for (const task of this.#tasks.keys()) task.signalLost(reason);
  }

  async #awaitEnd(ends: readonly Promise<void>[]): Promise<void> {
    const { timers, drainTimeoutMs, report } = this.#deps;
    if (await within(timers, drainTimeoutMs, Promise.all(ends))) return;
    const stopping = [...this.#tasks.keys()].filter((task) => task.state === 'stopping');
    const extraMs = stopping.reduce((maxMs, task) => Math.max(maxMs, this.#extraDrainMs.get(task) ?? 0), 0);
    if (extraMs > 0 && (await within(timers, extraMs, Promise.all(ends)))) return;
    const overdue = new GraftError('NOT_LEADER', `drainTimeoutMs (${drainTimeoutMs}) has passed`);
    // Other work may run in a newer leadership by now.
    for (const task of this.#tasks.keys()) if (task.state === 'stopping') task.signalLost(overdue);
    report(
      new GraftError(
        'WORK_FAILED',
        `work under lead() did not return within drainTimeoutMs (${drainTimeoutMs}): it is not awaited any ` +
          'longer, and this instance leaves leadership to others until it has returned',
      ),
    );
  }
}
