import type { BackOff } from '../../base/backoff.ts';
import { causeText, fullCauseText, GraftError, MAX_CAUSES } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import type { WorkState } from '../../base/states.ts';
import { AsyncContext } from '../async-context.ts';
import type { Timers } from '../clock.ts';
import { within } from '../timeouts.ts';
import { sleepOrThrow } from './sleep.ts';

/** A leadership, as the work under `lead()` receives it. */
export interface Leadership {
  /** The term that this node leads. It is the fencing token. */
  readonly term: Term;
  /**
   * Aborts when the work must stop: leadership is lost or is about to be transferred, or the work has thrown. It also
   * does so after the work has returned. Start nothing new then. Work in progress may finish only until {@link lost} aborts.
   */
  readonly signal: AbortSignal;
  /**
   * Aborts when another instance may start the work: at once when leadership is lost or the work has failed. In a planned
   * transfer it does so only if the work fails, or outlasts `drainTimeoutMs` or the lease. Use it to cancel work in
   * progress. Like any event it is late in a blocked process, whereas {@link isLeader} is not.
   */
  readonly lost: AbortSignal;
  /**
   * Whether this leadership is valid at this instant, by the clock. Check it before every step that must not run twice.
   * It stays true while a transfer waits for the work, so that work in progress can finish.
   */
  readonly isLeader: () => boolean;
  /**
   * Waits `ms` milliseconds, from 0 to 2^31 - 1, on the instance's clock, which a test can simulate. Rejects with the reason
   * of {@link signal} as soon as that aborts; let that error end the work. Rejects with `INVALID_OPTION` for any other `ms`.
   */
  readonly sleep: (ms: number) => Promise<void>;
  /**
   * Shows in `status().work` that this work is running but makes no progress (`failing`), or has recovered. This is for
   * operators and alerts, and does not end leadership. To step down, throw.
   */
  readonly setFailing: (isFailing: boolean) => void;
}

/** `setFailing` as schedules call it. A pool shows the reason to operators. */
export type SetFailing = (isFailing: boolean, reason?: string) => void;

/** Runs while the node leads, and at no other time. */
export type Work = (leadership: Leadership) => Promise<void> | void;

export interface LeaderTaskDeps {
  readonly isLeader: (term: Term) => boolean;
  /** Called when {@link LeaderTask.state} has changed. Resolves once the node has acted on it. Must not reject. */
  readonly changed: () => Promise<void>;
  readonly report: (error: GraftError) => void;
  readonly nowMs: () => number;
  readonly timers: Timers;
}

/** One call of the work, with the controllers of its `signal` and `lost`. */
interface Run {
  readonly term: Term;
  readonly stop: AbortController;
  readonly lost: AbortController;
}

/** One call of `lead()`. Starts its work with each leadership, one run at a time, until it is stopped. */
export class LeaderTask {
  /**
   * Resolves when the task has stopped. Rejects with `WORK_FAILED` if the work threw while leading and is not retried.
   */
  readonly ended: Promise<void>;

  readonly #work: Work;
  readonly #deps: LeaderTaskDeps;
  readonly #backoff: BackOff | undefined;
  /** That of the call of `lead()`, for the work and for the listeners of its signals. */
  readonly #context = new AsyncContext();
  readonly #outcome = Promise.withResolvers<void>();
  /** Kept until the run has both returned and been told to stop, since it may have left a timer or a branch running. */
  #current: Run | undefined;
  /** Defined until the current run has returned. */
  #running: Promise<void> | undefined;
  #leaderTerm: Term | undefined;
  #stopped = false;
  #isFailing = false;
  #hasReason = false;
  /** True from a failure until the retry. */
  #hasFailed = false;
  #failure: GraftError | undefined;

  /** @param backoff the delays before failed work is retried. Without it, a failure stops the task. */
  constructor(work: Work, deps: LeaderTaskDeps, backoff?: BackOff) {
    this.#work = work;
    this.#deps = deps;
    this.#backoff = backoff;
    this.ended = this.#outcome.promise;
  }

  get state(): WorkState {
    if (this.#hasFailed) return 'failed';
    if (this.#current === undefined) return 'waiting';
    if (this.#running === undefined) return 'done';
    if (this.#current.stop.signal.aborted) return 'stopping';
    return this.#isFailing ? 'failing' : 'running';
  }

  get isBackingOff(): boolean {
    return this.#hasFailed && !this.#stopped;
  }

  /**
   * Starts the work, since leadership of `term` has begun or continues after a failed transfer. If the previous run was
   * aborted and has not returned, the new run waits for it.
   */
  begin(term: Term): void {
    if (this.#stopped) return;
    this.#leaderTerm = term;
    if (this.#running === undefined) {
      if (this.state === 'waiting') this.#run(term);
      void this.#deps.changed();
      return;
    }
    if (this.state !== 'stopping') return;
    this.#deps.report(
      new GraftError(
        'WORK_FAILED',
        `work under lead() is still running after its abort, so it does not start for term ${term} until it ` +
          'has returned: return when signal aborts',
      ),
    );
  }

  /** Aborts the work, since leadership has ended or is about to. Resolves when the current run has returned. */
  async halt(reason: GraftError): Promise<void> {
    this.#leaderTerm = undefined;
    const run = this.#current;
    if (run !== undefined && this.#running === undefined) {
      this.#current = undefined;
      // A handover may begin when the lease has already expired, as after a pause. This is the run's last notice.
      if (!this.#deps.isLeader(run.term)) this.#abort(run.lost, reason);
    }
    this.#abort(run?.stop, reason);
    void this.#deps.changed();
    await this.#running;
  }

  /** Tells the current run that another instance may start the work from now on. */
  signalLost(reason: GraftError): void {
    this.#abort(this.#current?.lost, reason);
  }

  #abort(controller: AbortController | undefined, reason: GraftError): void {
    this.#context.run(() => controller?.abort(reason));
  }

  /**
   * Stops the task permanently. Settles {@link ended} once the work has returned, with `failure` if the node has
   * failed.
   */
  async stop(reason: GraftError, failure?: GraftError): Promise<void> {
    this.#stopped = true;
    await this.halt(reason);
    this.#settle(this.#failure ?? failure);
  }

  #settle(failure: GraftError | undefined): void {
    if (failure === undefined) this.#outcome.resolve();
    else this.#outcome.reject(failure);
  }

  #run(term: Term): void {
    const run = { term, stop: new AbortController(), lost: new AbortController() };
    this.#current = run;
    this.#isFailing = false;
    const startMs = this.#deps.nowMs();
    this.#running = this.#attempt(term, run.stop.signal, run.lost.signal).then((failure) => {
      this.#running = undefined;
      if (failure !== undefined || run.stop.signal.aborted) this.#current = undefined;
      if (failure !== undefined) {
        // The failure is recorded first, since a listener of the signals may close the node.
        if (!this.#stopped) void this.#fail(failure, this.#deps.nowMs() - startMs);
        // `Promise.all` rejects while its other branches are still running.
        this.#abort(run.lost, failure);
        this.#abort(run.stop, failure);
      }
      const next = this.#leaderTerm;
      if (next !== undefined && this.state === 'waiting' && !this.#stopped) this.#run(next);
      void this.#deps.changed();
    });
  }

  async #fail(failure: GraftError, ranMs: number): Promise<void> {
    this.#hasFailed = true;
    const delayMs = this.#backoff?.next(ranMs);
    if (delayMs === undefined) {
      this.#stopped = true;
      this.#failure = failure;
      // The caller of lead() may end the process at once. Another node should lead by then.
      await this.#deps.changed();
      this.#settle(failure);
      return;
    }
    const steppedDown = this.#deps.changed();
    const text = `${fullCauseText(failure)}; this instance backs off for ${delayMs} ms`;
    this.#deps.report(new GraftError('WORK_FAILED', text, { cause: failure.cause }));
    await steppedDown;
    await within(this.#deps.timers, delayMs, Promise.allSettled([this.ended]));
    if (this.#stopped) return;
    this.#hasFailed = false;
    if (this.#leaderTerm !== undefined) this.#run(this.#leaderTerm);
    void this.#deps.changed();
  }

  /** Whether it is failing and is not a schedule, whose own status would explain that. */
  get isLeadFailing(): boolean {
    return this.state === 'failing' && !this.#hasReason;
  }

  #setFailing(isFailing: boolean, reason: string | undefined, signal: AbortSignal): void {
    // A run that has returned must not change the state of its successor.
    if (this.#current?.stop.signal !== signal) return;
    this.#isFailing = isFailing;
    this.#hasReason = typeof reason === 'string';
    void this.#deps.changed();
  }

  async #attempt(term: Term, signal: AbortSignal, lost: AbortSignal): Promise<GraftError | undefined> {
    // The work starts after the listeners of the state change have run. It may block before its first await, and if it
    // requests a transfer, the transfer must find it running.
    await undefined;
    if (signal.aborted) return undefined;
    try {
      const leadership: Leadership = {
        term,
        signal,
        lost,
        isLeader: () => this.#deps.isLeader(term),
        sleep: (ms) => sleepOrThrow(this.#deps.timers, ms, signal),
        setFailing: (isFailing, reason?: string) => this.#setFailing(isFailing, reason, signal),
      };
      await this.#context.run(() => this.#work(leadership));
      return undefined;
    } catch (cause) {
      // Work that stops because its `signal` has aborted usually throws the abort, which is no failure.
      if (signal.aborted && isCausedByAbort(cause, [signal, lost])) return undefined;
      const text = `work under lead() threw in term ${term}: ${causeText(cause)}`;
      const failure = new GraftError('WORK_FAILED', text, { cause });
      if (!signal.aborted) return failure;
      this.#deps.report(failure);
      this.signalLost(failure);
      return undefined;
    }
  }
}

/** Libraries often wrap an abort in an error of their own, as execa does. That of axios has only its code. */
export function isCausedByAbort(thrown: unknown, signals: readonly AbortSignal[]): boolean {
  let error = thrown;
  try {
    for (let depth = 0; depth < MAX_CAUSES; depth++) {
      if (signals.some(({ aborted, reason }) => aborted && reason === error)) return true;
      const { name, code, cause } = Object(error);
      if (name === 'AbortError' || code === 'ERR_CANCELED') return true;
      error = cause;
    }
  } catch {
    // Anything can be thrown, even a value whose getters throw.
  }
  return false;
}
