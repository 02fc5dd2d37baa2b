import type { GraftError } from '../../base/errors.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { StepLoop } from '../../runtime/step-loop.ts';
import { untilAborted, type Waiting } from '../../runtime/timeouts.ts';
import { RANK, RationedQueue } from '../capacity/rationed-queue.ts';
import { awaitsFounding } from '../core/copy-rules.ts';
import { HostCore } from '../core/host-core.ts';
import type { HostCoreOptions, HostEffect, HostFacts, HostInput, HostRequest } from '../core/host-io.ts';

export type CopyEffect = Exclude<HostEffect, { readonly kind: 'request' | 'cancelRequest' }>;

/** Carries out the decisions of the core. */
export interface Performer {
  performOnCopy(effect: CopyEffect): void;
  performRequest(request: HostRequest, signal: AbortSignal): Promise<unknown>;
  /** The core has handled an input for this name. */
  reconciled(name: string): void;
  /** The core has thrown, and the host must close. */
  fail(error: GraftError): void;
}

export interface WaitLimits extends Waiting {
  /** Default: no timeout. */
  readonly timeoutMs?: number | undefined;
}

/** The name of a group, or undefined for the hosts. */
type Subject = string | undefined;

/** Before the upgrade, a removal depends on the views of all local groups. Their changes are collected for this long. */
const CONFIRM_DELAY_MS = 100;

/**
 * Runs a {@link HostCore} for the names whose facts have changed, and lets calls wait for the state that they need
 * (docs/internals/groups.md, rule G21, reconciliation). A name that has nothing to do has no timer.
 */
export class Reconciler {
  readonly core: HostCore;
  readonly #facts: HostFacts;
  readonly #clock: Clock;
  readonly #performer: Performer;
  readonly #loop: StepLoop<HostInput, HostEffect>;
  /** The subject of the current step. */
  #subject: Subject;
  readonly #dirty = new Set<Subject>();
  /** The names that wait for a time slice after a change that concerns all groups. */
  readonly #sweep: RationedQueue<string>;
  readonly #deadlines = new Map<Subject, Timer>();
  readonly #requests = new Map<Subject, AbortController>();
  readonly #waiters = new Map<Subject, Set<() => void>>();
  #confirmation: Timer | undefined;
  #isStopped = false;

  constructor(facts: HostFacts, options: HostCoreOptions & { readonly clock: Clock }, performer: Performer) {
    this.core = new HostCore(facts, options);
    this.#facts = facts;
    this.#clock = options.clock;
    this.#performer = performer;
    this.#sweep = new RationedQueue(options.clock, {
      pace: { slots: 1 },
      turnMs: Number.POSITIVE_INFINITY,
      begin: (name) => {
        this.#sweep.release(name);
        this.post({ kind: 'changed', name });
      },
    });
    this.#loop = new StepLoop<HostInput, HostEffect>(options.clock, {
      // Each subject has a deadline of its own, so the loop has none.
      handle: (input) => ({
        effects: input.kind === 'deadline' ? [] : this.#step(input),
        nextDeadlineMs: Number.POSITIVE_INFINITY,
      }),
      perform: (effect) => this.#perform(this.#subject, effect),
      afterStep: () => {
        if (this.#subject !== undefined) performer.reconciled(this.#subject);
        this.wake(this.#subject);
      },
      failureText: `host ${facts.id} cannot manage its groups, and closes`,
      failed: (error) => performer.fail(error),
    });
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  post(input: HostInput): void {
    this.#loop.post(input);
  }

  /** Reconciles a subject in a microtask, so never during a step of a replica. */
  changed(subject: Subject): void {
    if (this.#dirty.size === 0) void Promise.resolve().then(() => this.#flush());
    this.#dirty.add(subject);
  }

  /** The view of a local replica has changed. */
  viewChanged(name: string): void {
    this.changed(name);
    if (this.#facts.catalogue.retirements.size === 0 || this.#facts.isUpgraded || this.#isStopped) return;
    this.#confirmation ??= this.#clock.setTimer(CONFIRM_DELAY_MS, () => {
      this.#confirmation = undefined;
      this.changed(undefined);
    });
  }

  /** Reconciles the listed groups in time slices, since thousands at once would delay the beats. */
  allChanged(): void {
    const { catalogue } = this.#facts;
    for (const [name, listing] of catalogue.listings) {
      // A group that this host has yet to found cannot wait: a newer one would raise the high-water mark past it (rule G3).
      if (awaitsFounding(this.#facts, listing)) this.changed(name);
      else this.#sweep.request(name, RANK.normal);
    }
    for (const name of this.core.names.keys()) if (!catalogue.listings.has(name)) this.changed(name);
    for (const known of [catalogue.reservations, this.#waiters]) {
      for (const subject of known.keys()) this.changed(subject);
    }
    this.changed(undefined);
  }

  isAwaited(name: string): boolean {
    return this.#waiters.has(name);
  }

  /**
   * Waits until `condition` holds, which is checked after each step for this subject. It must not throw.
   * @returns false after the timeout, or if the host closes.
   * @throws the reason of the signal.
   */
  async until(subject: Subject, condition: () => boolean, { signal, timeoutMs }: WaitLimits = {}): Promise<boolean> {
    signal?.throwIfAborted();
    if (condition()) return true;
    if (this.#isStopped) return false;
    const { promise: outcome, resolve: finish } = Promise.withResolvers<boolean>();
    const check = (): void => {
      const isMet = condition();
      if (isMet || this.#isStopped) finish(isMet);
    };
    const waiters = this.#waiters.getOrInsertComputed(subject, () => new Set()).add(check);
    const timer =
      timeoutMs === undefined ? undefined : this.#clock.setTimer(Math.max(0, timeoutMs), () => finish(false));
    try {
      return await untilAborted(outcome, signal);
    } finally {
      timer?.cancel();
      waiters.delete(check);
      if (waiters.size === 0) this.#waiters.delete(subject);
    }
  }

  /** Checks the conditions for a subject, after a change that does not concern the core. */
  wake(subject: Subject): void {
    for (const check of this.#waiters.get(subject) ?? []) check();
  }

  wakeAll(): void {
    for (const subject of this.#waiters.keys()) this.wake(subject);
  }

  /** Decides nothing more, cancels the requests, and ends all waits. */
  stop(): void {
    this.#isStopped = true;
    this.#loop.stop();
    this.#sweep.close();
    this.#confirmation?.cancel();
    for (const timer of this.#deadlines.values()) timer.cancel();
    for (const request of this.#requests.values()) request.abort();
    this.wakeAll();
  }

  #flush(): void {
    const subjects = [...this.#dirty];
    this.#dirty.clear();
    for (const name of subjects) this.post({ kind: 'changed', name });
  }

  #step(input: HostInput): readonly HostEffect[] {
    const { name } = input;
    const nowMs = this.#clock.nowMs();
    const { effects, nextDeadlineMs } = this.core.handle(input, nowMs);
    this.#subject = name;
    this.#deadlines.get(name)?.cancel();
    if (nextDeadlineMs === Number.POSITIVE_INFINITY) this.#deadlines.delete(name);
    else
      this.#deadlines.set(
        name,
        this.#clock.setTimer(Math.ceil(nextDeadlineMs - nowMs), () => this.changed(name)),
      );
    return effects;
  }

  #perform(subject: Subject, effect: HostEffect): void {
    if (effect.kind === 'request') void this.#request(subject, effect.request);
    else if (effect.kind === 'cancelRequest') {
      // With a reason, since the default one is an exception with a stack trace.
      this.#requests.get(subject)?.abort('cancelled');
      this.#requests.delete(subject);
    } else this.#performer.performOnCopy(effect);
  }

  /** A failure needs no report: its cause, such as a missing quorum, shows in the status, and the core tries again. */
  async #request(name: Subject, request: HostRequest): Promise<void> {
    const cancellation = new AbortController();
    this.#requests.set(name, cancellation);
    const [{ status }] = await Promise.allSettled([this.#performer.performRequest(request, cancellation.signal)]);
    if (cancellation.signal.aborted) return;
    this.#requests.delete(name);
    this.post({ kind: 'requestEnded', name, isDone: status === 'fulfilled' });
  }
}
