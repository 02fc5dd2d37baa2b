import { GraftError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import { WORK_STATES, type WorkState } from '../../base/states.js';
import { onAbort, within } from '../timeouts.js';
import type { LeadSettings } from './lead-options.js';
import { LeaderTask, type LeaderTaskPorts, type Work } from './leader-task.js';

/** The state of all work of one node, with what the node needs to decide whether it campaigns. */
export interface WorkStatus {
  readonly state: WorkState;
  /** The calls of `lead()` whose work has thrown. Those that have rejected count until `lead()` is called again. */
  readonly failures: number;
  /** True while work that threw waits for its next try under `retry`. */
  readonly isBackingOff: boolean;
}

/** Connects {@link LeaderTasks} to its node. */
export interface LeaderTasksPorts extends Omit<LeaderTaskPorts, 'changed'> {
  /**
   * Called when the {@link WorkStatus} has changed. Resolves once the node has acted on it: after a failure, when it
   * has given leadership up. Must not reject.
   */
  readonly changed: (status: WorkStatus) => Promise<void>;
  /** The longest time, in milliseconds, that work may take to end. */
  readonly drainTimeoutMs: number;
}

/** All work of a node under `lead()`. Starts and stops it together. */
export class LeaderTasks {
  readonly #tasks = new Set<LeaderTask>();
  readonly #ports: LeaderTasksPorts;
  #draining: Promise<void> | undefined;
  /** The calls of `lead()` that have ended with failed work since the latest call. */
  #endedFailures = 0;
  #told: WorkStatus = { state: 'none', failures: 0, isBackingOff: false };

  constructor(ports: LeaderTasksPorts) {
    this.#ports = ports;
  }

  get state(): WorkState {
    const states = new Set([...this.#tasks].map((task) => task.state));
    if (this.#endedFailures > 0) states.add('failed');
    return WORK_STATES.find((state) => states.has(state)) ?? 'none';
  }

  async #tell(): Promise<void> {
    const { state } = this;
    const failed = [...this.#tasks].filter((task) => task.state === 'failed');
    const failures = this.#endedFailures + failed.length;
    const isBackingOff = failed.some((task) => task.isBackingOff);
    const told = this.#told;
    if (state === told.state && failures === told.failures && isBackingOff === told.isBackingOff) return;
    this.#told = { state, failures, isBackingOff };
    await this.#ports.changed(this.#told);
  }

  /**
   * Runs `work` with each leadership, until {@link stop} is called or `signal` aborts; see `Node.lead`.
   * @param term the term that this node leads at present, if any. The work then starts at once, unless leadership is
   *   about to be handed over.
   */
  async run(work: Work, term: Term | undefined, { signal, pauses }: LeadSettings): Promise<void> {
    const task = new LeaderTask(work, { ...this.#ports, changed: () => this.#tell() }, pauses);
    this.#tasks.add(task);
    this.#endedFailures = 0;
    void this.#tell();
    if (term !== undefined && this.#draining === undefined) task.begin(term);
    const stopListening = onAbort(signal, () => void task.stop(new GraftError('NOT_LEADER', 'lead() was aborted')));
    try {
      await task.over;
      signal?.throwIfAborted();
    } finally {
      stopListening();
      if (task.state === 'failed') this.#endedFailures += 1;
      this.#tasks.delete(task);
      void this.#tell();
    }
  }

  /**
   * Forgets the last handover, since a new leadership has begun. Must be called before anybody hears of it: a listener
   * may start another handover.
   */
  renew(): void {
    this.#draining = undefined;
  }

  /**
   * Starts every function that was given to `lead()`. Does nothing if a listener has already started to hand this new
   * leadership over.
   */
  begin(term: Term): void {
    if (this.#draining !== undefined) return;
    for (const task of this.#tasks) task.begin(term);
  }

  /**
   * Tells all work to end, since leadership is lost. Does not wait for it, but reports work that runs on for too long.
   */
  abort(why: string): void {
    const reason = new GraftError('NOT_LEADER', why);
    this.#cutOff(reason);
    const ends = [...this.#tasks].map((task) => task.halt(reason));
    if (this.#draining === undefined && this.state === 'stopping') void this.#awaitEnd(ends);
  }

  /**
   * Lets all work end while the lease still holds, so that no other node can have started it yet (rule 9, leadership
   * transfer). Resolves after `drainTimeoutMs` at most.
   */
  drain(): Promise<void> {
    const reason = new GraftError('NOT_LEADER', 'leadership is being handed over');
    this.#draining ??= this.#awaitEnd([...this.#tasks].map((task) => task.halt(reason)));
    return this.#draining;
  }

  /** Starts the work again, since nobody takes over and leadership goes on. */
  resume(term: Term): void {
    this.renew();
    this.begin(term);
  }

  /**
   * Lets all work end for good. Every `lead()` settles once its work has returned, and rejects with `failure` if that
   * is given.
   */
  stop(why: string, failure?: GraftError): Promise<void> {
    const reason = new GraftError('NOT_LEADER', why);
    if (failure !== undefined) this.#cutOff(reason);
    const ends = [...this.#tasks].map((task) => task.stop(reason, failure));
    this.#draining ??= this.#awaitEnd(ends);
    return this.#draining;
  }

  #cutOff(reason: GraftError): void {
    for (const task of this.#tasks) task.cutOff(reason);
  }

  async #awaitEnd(ends: readonly Promise<void>[]): Promise<void> {
    const { timers, drainTimeoutMs, report } = this.#ports;
    if (await within(timers, drainTimeoutMs, Promise.all(ends))) return;
    const overdue = new GraftError('NOT_LEADER', `drainTimeoutMs (${drainTimeoutMs}) is over`);
    // Other work may run in a newer leadership by now.
    for (const task of this.#tasks) if (task.state === 'stopping') task.cutOff(overdue);
    report(
      new GraftError(
        'WORK_FAILED',
        `work under lead() did not return within drainTimeoutMs (${drainTimeoutMs}): it is not waited for any ` +
          'longer, and this copy leaves leadership to others until it has returned',
      ),
    );
  }
}
