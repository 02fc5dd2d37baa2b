import { causeText, GraftError } from '../../base/errors.ts';
import { type Instant, slotStartMs } from '../../base/instants.ts';
import type { Message, ProcessLocation, Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { StateChange } from '../../base/node-events.ts';
import { diagnose, type Remedy } from '../../base/remedies.ts';
import type { State } from '../../base/states.ts';
import { instantOf } from '../../runtime/clock.ts';
import { ownLocation } from '../../runtime/process-identity.ts';
import { StepLoop, type StepResult } from '../../runtime/step-loop.ts';
import { untilAborted, within } from '../../runtime/timeouts.ts';
import { LeaderTasks } from '../../runtime/work/leader-tasks.ts';
import type { Effect, Persist, Sending } from '../core/effects.ts';
import type { Elector } from '../core/elector.ts';
import type { Input, InputContext } from '../core/inputs.ts';
import type { Settings } from '../core/options.ts';
import type { NodeControls } from '../rpc-driver.ts';
import { NodeApi, type NodeBackend, type ServedSchedules, triggerServed } from './election-node.ts';
import { Eligibility } from './eligibility.ts';
import { EventLoopDelay } from './event-loop-delay.ts';
import { type LeaderNotice, LeaderWatch } from './leader-watch.ts';
import { LeadershipTransfer } from './leadership-transfer.ts';
import { Measurements } from './measurements.ts';
import { NodeReporter } from './node-reporter.ts';
import type { ShellSettings } from './options.ts';
import { type NodeStatus, StatusView } from './status.ts';
import { TimingsWatch } from './timings-watch.ts';
import { Tracer } from './tracer.ts';

/** An input of the election as it is posted. The subclass adds the time and the application's answers. */
export type ElectionInput =
  | { readonly kind: 'message'; readonly message: Message }
  | WithoutContext<
      Exclude<Input, { kind: 'message' | 'persisted' | 'persistFailed' | 'seats' | 'pauseRenewal' | 'covers' }>
    >;
type WithoutContext<T> = T extends Input ? Omit<T, keyof InputContext> : never;

/** Makes the state of a node in a worker thread visible to the user's thread. */
export interface StatusPublisher {
  /**
   * Called after the core has handled an input and before its effects are performed. When a leader steps down, the
   * user's thread must see that before a message leaves that lets another node lead (rule 9, leadership transfer).
   */
  publish(elector: Elector, delay: EventLoopDelay): void;
  /** Passes the notice of a missing leader to the logger, which is in the user's thread. */
  readonly waitingFor: (notice: LeaderNotice) => void;
}

/** The remedies for the problems that a {@link Shell} detects, which differ between nodes and replicas. */
interface ShellRemedies {
  readonly blocked: Remedy;
  readonly noLeader?: () => Remedy | undefined;
}

/** How long a closing node waits for pending writes, then for its driver, then for its storage. */
export const CLOSE_TIMEOUT_MS = 2000;

/**
 * Everything around a pure core that takes part in an election. A subclass supplies the core and its storage:
 * `ElectorShell` runs a bare `Elector`, and `ReplicaShell` a `RaftGroup`.
 *
 * ```text
 * driver, timer, NodeApi --> StepLoop --> step() --> core
 *                                |
 *                                +--> perform() --> storage, send(), announce() --> NodeReporter, LeaderTasks
 * ```
 *
 * `LeadershipTransfer` drains work before stepping down, `Eligibility` decides whether this node campaigns, and
 * `StatusView` answers by the clock. `Tracer`, `Measurements`, `EventLoopDelay`, `TimingsWatch` and `LeaderWatch` only
 * observe, and never influence the election.
 */
export abstract class Shell<CoreEffect, OwnInput = never> implements NodeBackend {
  /** The election half of the core. The shell only reads it; inputs go through {@link loop}. */
  readonly elector: Elector;
  readonly settings: Settings;
  readonly loop: StepLoop<ElectionInput | OwnInput, CoreEffect>;
  readonly reporter: NodeReporter;
  readonly leaderTasks: LeaderTasks;
  readonly leadershipTransfer: LeadershipTransfer;
  readonly eligibility: Eligibility;
  schedules: ServedSchedules | undefined;
  protected readonly tracer: Tracer;
  protected readonly delay: EventLoopDelay;
  readonly #measurements: Measurements;
  readonly #options: ShellSettings;
  readonly #publisher: StatusPublisher | undefined;
  readonly #view: StatusView;
  readonly #location: ProcessLocation;
  readonly #timingsWatch: TimingsWatch;
  protected readonly leaderWatch: LeaderWatch;
  #isListening = false;
  #closing: Promise<void> | undefined;
  /** The error that made this node close by itself. */
  #failure: GraftError | undefined;
  #onFailure: ((error: GraftError) => void) | undefined;
  /** The term of the leadership that was announced to listeners, until its end is announced. */
  #announcedTerm: Term | undefined;
  /** The latest change of state while the election is hidden. */
  #withheldChange: StateChange | undefined;

  /** @param publisher given if the node runs in a worker thread. */
  protected constructor(
    options: ShellSettings,
    elector: Elector,
    remedies: ShellRemedies,
    publisher?: StatusPublisher,
  ) {
    const { runtime, clock, drainTimeoutMs } = options;
    const { settings } = elector;
    const { timings, leaseMs } = settings;
    this.elector = elector;
    this.settings = settings;
    this.#options = options;
    this.#publisher = publisher;
    runtime.keepPaceWith(timings.heartbeatIntervalMs);
    this.#location = ownLocation(clock);
    this.#view = new StatusView(elector, clock.nowMs());
    this.tracer = new Tracer(elector);
    this.reporter = new NodeReporter(options.handler, clock);
    this.reporter.identify(this.tracer.origin, options.writeLine);
    const { report, events } = this.reporter;
    const loop = new StepLoop<ElectionInput | OwnInput, CoreEffect>(clock, {
      handle: (input) => {
        const result = this.step(input);
        publisher?.publish(elector, this.delay);
        return result;
      },
      perform: (effect) => this.perform(effect),
      afterStep: () => this.afterStep(),
      timeoutAtMs: () => elector.electionTimeoutAtMs,
      earlyCheckMs: settings.sharesTimer ? (atMs) => slotStartMs(atMs, timings.heartbeatIntervalMs) : undefined,
      delayed: (delayMs) => this.#onDelay(delayMs),
      failureText: `the election of node ${settings.id} has failed, and the node closes`,
      failed: (error) => this.#onLoopFailed(error),
    });
    const timers = loop.timer;
    this.loop = loop;
    const leaderTasks = new LeaderTasks({
      timers,
      nowMs: () => clock.nowMs(),
      drainTimeoutMs,
      isLeader: (term) => this.fencingToken === term,
      // In a worker, the real work runs in the user's thread, which reports its state.
      changed: async (work) => (publisher === undefined ? await this.eligibility.noteWork(work) : undefined),
      report,
    });
    this.leaderTasks = leaderTasks;
    this.leadershipTransfer = new LeadershipTransfer({ elector, clock, loop, leaderTasks, events });
    const { leadershipTransfer, needsLeader } = this;
    this.eligibility = new Eligibility({ elector, loop, leadershipTransfer, drainTimeoutMs, needsLeader });
    this.#measurements = new Measurements(elector);
    this.delay = new EventLoopDelay({ leaseMs, remedy: remedies.blocked, report });
    this.#timingsWatch = new TimingsWatch({ timings, measurements: this.#measurements, report });
    this.leaderWatch = new LeaderWatch({
      settings,
      elector,
      eligibility: this.eligibility,
      clock,
      timers,
      report,
      waitingFor: publisher?.waitingFor ?? (options.writeLine && ((notice) => this.reporter.waitingFor(notice))),
      remedy: remedies.noLeader,
    });
  }

  // ---------------------------------------------------------------- the core

  /** Passes an input to the core. Must call {@link observe} first if it is an input of the election. */
  protected abstract step(input: ElectionInput | OwnInput): StepResult<CoreEffect>;

  /** Performs an effect of the core. Those of the election go to {@link send} and {@link announce}. */
  protected abstract perform(effect: CoreEffect): void;

  /** Resolves when no write is pending. Must not reject. */
  protected abstract flushStorage(): Promise<void>;

  protected abstract closeStorage(): Promise<unknown>;

  /** Whether the core serves requests that need a leader, whatever the work under `lead()` does. The constructor reads it. */
  protected get needsLeader(): boolean {
    return false;
  }

  /** What a closing node waits for while it still follows its leader. Must not reject. */
  protected finishCalls(): Promise<unknown> | undefined {
    return undefined;
  }

  protected closeDriver(): Promise<unknown> {
    return this.#options.rpc.close();
  }

  /** Called after the effects of each input. */
  protected afterStep(): void {
    this.tracer.after();
  }

  /** Stops the loop and its timer, as the last step of closing. */
  protected stop(): void {
    this.loop.stop();
  }

  protected now(): Instant {
    return instantOf(this.#options.clock);
  }

  /** Shows an input to the observers, before the elector handles it. */
  protected observe(input: Input): void {
    if (input.kind === 'message') this.leaderWatch.noteMessage(input.message);
    this.tracer.before(input, this.#measurements.before(input));
  }

  /** Measures and traces a write of term and vote. Call the result when it has ended, with its error if it has failed. */
  protected observeWrite({ term, votedFor }: Pick<Persist, 'term' | 'votedFor'>): (error: unknown) => void {
    const { clock } = this.#options;
    const startMs = clock.nowMs();
    this.leaderWatch.noteObstacle('write', Number.POSITIVE_INFINITY);
    return (error) => {
      this.leaderWatch.noteObstacle('write');
      const durationMs = clock.nowMs() - startMs;
      this.#measurements.persisted(durationMs);
      this.tracer.persisted({ term, votedFor, durationMs, error });
    };
  }

  /** Passes a message to the driver. Everything that it depends on must be durable. */
  protected send(sending: Sending): void {
    if (this.loop.hasFailed) return;
    const { rpc } = this.#options;
    const { message } = sending;
    try {
      if (sending.kind === 'send') rpc.send(sending.to, message);
      else rpc.broadcast(message);
    } catch (cause) {
      // Drivers must not throw. If one does, the message is lost, which every rule tolerates.
      const text = `the driver threw while sending: ${causeText(cause)}`;
      this.reporter.report(new GraftError('DRIVER_FAILED', text, { cause }), 'sending');
    }
    this.tracer.sent(sending);
  }

  /** Hides the election from the user until {@link disclose}. Call it before the first input. */
  protected withhold(): void {
    this.#view.isWithheld = true;
  }

  /** Announces the state that the election has reached meanwhile. Call it between two steps. */
  protected disclose(): void {
    const { leader, term } = this.elector;
    const change = this.#withheldChange;
    this.#view.isWithheld = false;
    this.#withheldChange = undefined;
    if (change !== undefined && change.to !== 'FOLLOWER') this.#onStateChange({ ...change, from: 'FOLLOWER' });
    if (leader !== undefined && leader === this.elector.leader) this.reporter.leaderChange({ leader, term });
  }

  /** Reports a change or an error of the election to the user, and starts or stops the leader's work. */
  protected announce(effect: Exclude<Effect, Persist | Sending>): void {
    switch (effect.kind) {
      case 'report':
        this.reporter.report(diagnose(effect.code, effect));
        return;
      case 'leaderChange':
        this.leaderWatch.noteLeader(effect.leader);
        this.eligibility.noteLeader(effect.leader);
        if (!this.#view.isWithheld) this.reporter.leaderChange(effect);
        return;
      case 'stateChange':
        if (this.#view.isWithheld) this.#withheldChange = effect;
        else this.#onStateChange(effect);
        return;
      default:
        effect satisfies never;
    }
  }

  /** Starts the driver, and then the election. If it rejects, the caller must close the storage. */
  protected async join(admin?: NodeControls['admin']): Promise<void> {
    const { rpc, signal, clock } = this.#options;
    const { id, membership, interop, timings } = this.settings;
    await untilAborted(Promise.resolve(), signal);
    const api = new NodeApi(this);
    await rpc.init(
      {
        cluster: membership.name,
        id,
        interop,
        // Messages that arrive before the start or after the close are dropped. Every rule tolerates message loss.
        receive: (message) => this.#isListening && this.loop.post({ kind: 'message', message }),
        peerGone: (peer) => this.#isListening && this.loop.post({ kind: 'peerGone', id: peer }),
        ended: (error) => this.#closeWith(error),
        // CLOSED is the last event, but a driver may fail after it.
        report: (error) => !this.#view.isClosed && this.reporter.report(error),
        node: {
          heartbeatIntervalMs: timings.heartbeatIntervalMs,
          status: () => ({ ...this.status(), ...(this.eligibility.isLeadFailing && { isLeadFailing: true }) }),
          schedules: () => this.schedules?.status().schedules,
          stepDown: async (to) => void (to === undefined ? await api.stepDown() : await api.transfer({ to })),
          trigger: (name, options) => triggerServed(this, name, options),
          admin,
        },
      },
      signal,
    );
    if (signal?.aborted) {
      await closeSafely(() => rpc.close());
      throw signal.reason;
    }
    this.reporter.hooks.started();
    this.#isListening = true;
    this.loop.post({ kind: 'start' });
    if (this.#failure?.code === 'INTERNAL') {
      await this.#closing;
      throw this.#failure;
    }
    this.leaderWatch.noteLeader(undefined);
    this.delay.watch(clock, (lateMs) => this.loop.timer.wake(lateMs));
  }

  // ---------------------------------------------------------------- NodeBackend

  get state(): State {
    return this.#view.state(this.now());
  }

  get leader(): NodeId | undefined {
    return this.#view.leader(this.now());
  }

  get term(): Term {
    return this.elector.term;
  }

  get vote(): string | undefined {
    return this.elector.votedFor;
  }

  get fencingToken(): Term | undefined {
    return this.#view.isLeader(this.now()) ? this.elector.term : undefined;
  }

  get workTerm(): Term | undefined {
    return this.fencingToken;
  }

  get isOpen(): boolean {
    return this.#closing === undefined;
  }

  get closing(): Promise<void> | undefined {
    return this.#closing;
  }

  status(): NodeStatus {
    return this.#view.status(this.now(), {
      work: this.eligibility.work,
      errors: this.reporter.errorCounts,
      delay: this.delay,
      measured: this.#measurements.measured,
      location: this.#location,
    });
  }

  transfer(term: Term, to: NodeId | undefined, options?: { readonly isBalancing: boolean }): Promise<NodeId> {
    return this.leadershipTransfer.transfer(term, to, options);
  }

  stepDown(term: Term): Promise<void> {
    return this.leadershipTransfer.stepDown(term);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close(undefined);
    return this.#closing;
  }

  /** Calls `listener` when the node has begun to close by itself. The error has been reported by then. */
  onFailure(listener: (error: GraftError) => void): void {
    this.#onFailure = listener;
    if (this.#failure !== undefined) listener(this.#failure);
  }

  // ---------------------------------------------------------------- events

  #onStateChange({ from, to, term, reason }: StateChange): void {
    // A host closes the election of a leader without a step-down.
    if (from === 'LEADER' && to === 'CLOSED') this.#onStateChange({ from, to: 'FOLLOWER', term, reason });
    this.#announcedTerm = to === 'LEADER' ? term : undefined;
    // CLOSED is reported only after the log was released, since a listener may start a new node on the same log.
    if (to === 'CLOSED') return;
    if (from === 'LEADER') {
      if (reason === 'leaseExpired') this.#measurements.leaseLosses.expired();
      this.leaderTasks.abort(`leadership of term ${term} is over: ${reason}`);
      this.eligibility.update();
      this.leadershipTransfer.released();
    }
    if (to === 'LEADER') this.leaderTasks.renew();
    const change = { from, to, term, reason };
    this.reporter.stateChange(change);
    this.tracer.stateChange(change);
    // A listener may have blocked until the lease expired.
    if (to === 'LEADER' && this.fencingToken === term) this.leaderTasks.begin(term);
  }

  #onDelay(delayMs: number): void {
    this.delay.note(delayMs);
    this.#measurements.delayed(delayMs);
    this.#timingsWatch.check();
    this.#publisher?.publish(this.elector, this.delay);
  }

  // ---------------------------------------------------------------- shutdown

  /** Closes the node, and announces the end of its leadership, which the failed core cannot do. */
  #onLoopFailed(error: GraftError): void {
    this.elector.abandon();
    this.#publisher?.publish(this.elector, this.delay);
    if (this.isOpen) this.#closeWith(error);
    else this.reporter.report(error);
    const term = this.#announcedTerm;
    if (term === undefined) return;
    this.announce({ kind: 'stateChange', from: 'LEADER', to: 'FOLLOWER', term, reason: 'closed' });
    this.announce({ kind: 'leaderChange', leader: undefined, term });
  }

  /**
   * Closes the node because its driver or its core has failed permanently. Otherwise it would look alive, but could
   * neither vote nor lead (rule L1, recovery).
   */
  #closeWith(failure: GraftError): void {
    if (!this.isOpen) return;
    this.reporter.report(failure);
    this.#failure = failure;
    this.#closing ??= this.#close(failure);
    this.#onFailure?.(failure);
  }

  /** @param failure the error that ended the driver or the core. Leadership cannot be transferred then. */
  async #close(failure: GraftError | undefined): Promise<void> {
    await this.leaderTasks.stop(`node ${this.settings.id} is closing`, failure);
    // Without a successor, only this leader can complete the pending calls, so it steps down after them.
    const transfers = this.fencingToken !== undefined && failure === undefined && this.elector.mayHandOver();
    if (transfers) await this.stepDown(this.term);
    await this.leadershipTransfer.settled();
    const calls = failure === undefined ? this.finishCalls() : undefined;
    if (calls !== undefined) {
      this.eligibility.noteClosing();
      await calls;
    }
    // The lease may have expired unnoticed, or this node may have won another election in the meantime. Stepping down
    // ends and reports both.
    this.loop.post({ kind: 'stepDown' });
    this.loop.post({ kind: 'close' });
    this.#isListening = false;
    await this.#releaseResources();
    this.delay.unwatch();
    this.stop();
    this.#view.close();
    this.tracer.stateChange(this.reporter.closed(this.term));
  }

  /** Closes the driver, then the storage. Reports one that fails, and reports and abandons one that stalls. */
  async #releaseResources(): Promise<void> {
    const { timer } = this.loop;
    const isFlushed = await within(timer, CLOSE_TIMEOUT_MS, this.flushStorage());
    const release = async (
      code: GraftError['code'],
      what: string,
      close: () => Promise<unknown>,
      shouldWait: boolean,
    ) => {
      const report = (text: string, cause?: unknown): void =>
        this.reporter.report(new GraftError(code, `closing, the ${what} ${text}`, { cause }));
      const closed = closeSafely(close, (cause) => report(`failed: ${causeText(cause)}`, cause));
      const isInTime = shouldWait && (await within(timer, CLOSE_TIMEOUT_MS, closed));
      if (!isInTime) report(`did not finish within ${CLOSE_TIMEOUT_MS} ms`);
    };
    await release('DRIVER_FAILED', 'driver', () => this.closeDriver(), true);
    // A stalled write has used up the timeout already. The log stays locked until that write ends.
    await release('LOG_WRITE_FAILED', 'log', () => this.closeStorage(), isFlushed);
  }
}

/** Calls a `close()` that the user may have written. Never throws or rejects. */
export async function closeSafely(close: () => Promise<unknown>, onError?: (cause: unknown) => void): Promise<void> {
  try {
    await close();
  } catch (cause) {
    onError?.(cause);
  }
}
