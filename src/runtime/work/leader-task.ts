import { causeText, GraftError, isError } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import type { WorkState } from '../../base/states.js';
import type { Timers } from '../clock.js';
import { within } from '../timeouts.js';
import type { BackOff } from './lead-options.js';

/** A leadership, as the work under `lead()` receives it. */
export interface Leadership {
  /** The term that this node leads. It is the fencing token. */
  readonly term: Term;
  /**
   * Aborts when the work has to end: leadership is lost, or is about to be handed over. Start nothing new then. Work in
   * progress may finish only until {@link lost} aborts.
   */
  readonly signal: AbortSignal;
  /**
   * Aborts when another copy may start the work: at once when leadership is lost, and in a planned handover only when
   * `drainTimeoutMs` is over or the lease runs out. Use it to cancel work in progress. Like any event it comes late
   * in a blocked process, whereas {@link isLeader} does not.
   *
   * Always present. The type allows its absence only so that a `Leadership` built in a test needs none.
   */
  readonly lost?: AbortSignal;
  /**
   * Tells whether this leadership holds at this instant, by the clock. Ask before every step that must not be done
   * twice. Stays true while leadership waits to be handed over, so that work in progress can finish.
   */
  readonly isLeader: () => boolean;
  /**
   * Shows in `status().work` that this work runs and gets nothing done (`failing`), or that it does again. This is for
   * people and alerts, and does not end leadership. To give leadership up, throw.
   */
  readonly setFailing: (isFailing: boolean) => void;
}

/** Runs while the node leads, and at no other time. */
export type Work = (leadership: Leadership) => Promise<void> | void;

/** Connects a {@link LeaderTask} to its node. */
export interface LeaderTaskPorts {
  readonly isLeader: (term: Term) => boolean;
  /** Called when {@link LeaderTask.state} has changed. Resolves once the node has acted on it. Must not reject. */
  readonly changed: () => Promise<void>;
  readonly report: (error: GraftError) => void;
  readonly nowMs: () => number;
  readonly timers: Timers;
}

/** One call of `lead()`. Starts its work with each leadership, one run at a time, until it is stopped. */
export class LeaderTask {
  /**
   * Resolves when the task has stopped. Rejects with `WORK_FAILED` when the work threw while this node led, and is not
   * to be tried again.
   */
  readonly over: Promise<void>;

  readonly #work: Work;
  readonly #ports: LeaderTaskPorts;
  readonly #pauses: BackOff | undefined;
  #settle: (failure: GraftError | undefined) => void = () => undefined;
  #abort: AbortController | undefined;
  #lost: AbortController | undefined;
  #running: Promise<void> | undefined;
  #wanted: Term | undefined;
  /** The last term in which work returned by itself. It is not started again in that term. */
  #doneIn: Term | undefined;
  #stopped = false;
  #isFailing = false;
  /** True after the work has thrown, until it is tried again. */
  #hasFailed = false;
  #failure: GraftError | undefined;

  /** @param pauses the pauses before work that threw is tried again. Without them, the task stops. */
  constructor(work: Work, ports: LeaderTaskPorts, pauses?: BackOff) {
    this.#work = work;
    this.#ports = ports;
    this.#pauses = pauses;
    this.over = new Promise((resolve, reject) => {
      this.#settle = (failure) => (failure === undefined ? resolve() : reject(failure));
    });
  }

  get state(): WorkState {
    if (this.#hasFailed) return 'failed';
    if (this.#abort?.signal.aborted) return 'stopping';
    if (this.#abort !== undefined) return this.#isFailing ? 'failing' : 'running';
    return this.#wanted !== undefined && this.#wanted === this.#doneIn ? 'done' : 'waiting';
  }

  /** True between a failure and the next try under `retry`. */
  get isBackingOff(): boolean {
    return this.#hasFailed && !this.#stopped;
  }

  /**
   * Starts the work, since leadership of `term` has begun or goes on after all. If the last run was told to end and has
   * not returned yet, the new run waits for it.
   */
  begin(term: Term): void {
    if (this.#stopped) return;
    this.#wanted = term;
    if (this.#running === undefined) {
      if (this.#doneIn !== term && !this.#hasFailed) this.#run(term);
      void this.#ports.changed();
      return;
    }
    if (this.#abort?.signal.aborted !== true) return;
    this.#ports.report(
      new GraftError(
        'WORK_FAILED',
        `work under lead() still runs though its signal has aborted, so it does not begin for term ${term} until it ` +
          'has returned: return when signal aborts',
      ),
    );
  }

  /**
   * Tells the work to end, since leadership has ended or is about to. Resolves when the present run, if any, has
   * returned.
   */
  async halt(reason: GraftError): Promise<void> {
    this.#wanted = undefined;
    this.#abort?.abort(reason);
    void this.#ports.changed();
    await this.#running;
  }

  /** Tells the present run, if any, that another copy may start the work from now on. */
  cutOff(reason: GraftError): void {
    this.#lost?.abort(reason);
  }

  /**
   * Stops the task for good. Settles `over` once the work has returned, and rejects it with `failure` if the node has
   * failed.
   */
  async stop(reason: GraftError, failure?: GraftError): Promise<void> {
    this.#stopped = true;
    await this.halt(reason);
    this.#settle(this.#failure ?? failure);
  }

  #run(term: Term): void {
    const abort = new AbortController();
    this.#abort = abort;
    this.#lost = new AbortController();
    this.#isFailing = false;
    const begunMs = this.#ports.nowMs();
    this.#running = this.#attempt(term, abort.signal, this.#lost.signal).then((failure) => {
      this.#running = undefined;
      this.#abort = undefined;
      this.#lost = undefined;
      if (!abort.signal.aborted) this.#doneIn = term;
      if (failure !== undefined && !this.#stopped) void this.#fail(failure, this.#ports.nowMs() - begunMs);
      const next = this.#wanted;
      if (next !== undefined && abort.signal.aborted && !this.#stopped) this.#run(next);
      void this.#ports.changed();
    });
  }

  async #fail(failure: GraftError, ranMs: number): Promise<void> {
    this.#hasFailed = true;
    const pauseMs = this.#pauses?.next(ranMs);
    if (pauseMs === undefined) {
      this.#stopped = true;
      this.#failure = failure;
      // The caller of lead() may end the process at once. Another node should lead by then.
      await this.#ports.changed();
      this.#settle(failure);
      return;
    }
    const isPutDown = this.#ports.changed();
    const text = `${failure.message}; this copy stands for election again in ${pauseMs} ms`;
    this.#ports.report(new GraftError('WORK_FAILED', text, { cause: failure.cause }));
    await isPutDown;
    await within(this.#ports.timers, pauseMs, this.over);
    if (this.#stopped) return;
    this.#hasFailed = false;
    if (this.#wanted !== undefined) this.#run(this.#wanted);
    void this.#ports.changed();
  }

  #setFailing(isFailing: boolean, signal: AbortSignal): void {
    // A run that was told to end, or has returned, no longer speaks for the task.
    if (this.#abort?.signal !== signal) return;
    this.#isFailing = isFailing;
    void this.#ports.changed();
  }

  async #attempt(term: Term, signal: AbortSignal, lost: AbortSignal): Promise<GraftError | undefined> {
    // The work starts after the listeners of the change have been called. It may block before its first await, and if
    // it asks for a handover, the handover must find it running.
    await undefined;
    if (signal.aborted) return undefined;
    try {
      await this.#work({
        term,
        signal,
        lost,
        isLeader: () => this.#ports.isLeader(term),
        setFailing: (isFailing) => this.#setFailing(isFailing, signal),
      });
      return undefined;
    } catch (cause) {
      // Work that stops because its `signal` has aborted usually throws the abort, which is no failure.
      const isAbort = cause === signal.reason || (lost.aborted && cause === lost.reason);
      if (signal.aborted && (isAbort || (isError(cause) && cause.name === 'AbortError'))) return undefined;
      const text = `work under lead() threw in term ${term}: ${causeText(cause)}`;
      const failure = new GraftError('WORK_FAILED', text, { cause });
      if (!signal.aborted) return failure;
      this.#ports.report(failure);
      return undefined;
    }
  }
}
