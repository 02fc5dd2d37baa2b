import { channel } from 'node:diagnostics_channel';
import { resolve } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import type { Instant } from '../../base/instants.ts';
import { leaseLeftMs } from '../../base/lease.ts';
import type { Term } from '../../base/messages.ts';
import { isNodeId, type NodeId } from '../../base/names.ts';
import type { StateChange } from '../../base/node-events.ts';
import { areSameBytes } from '../../base/same-bytes.ts';
import type { State } from '../../base/states.ts';
import type { Settings } from '../../election/core/options.ts';
import { NOTHING_MEASURED } from '../../election/core/tuning/measured.ts';
import { type NodeBackend, type ServedSchedules, triggerServed } from '../../election/node/election-node.ts';
import { NodeReporter } from '../../election/node/node-reporter.ts';
import { type NodeStatus, StatusView } from '../../election/node/status.ts';
import { DeadlineTimer } from '../../runtime/deadline-timer.ts';
import { ownLocation } from '../../runtime/process-identity.ts';
import { within } from '../../runtime/timeouts.ts';
import { LeaderTasks } from '../../runtime/work/leader-tasks.ts';
import { toTriggerOutcome } from '../../schedule/remote-trigger.ts';
import {
  type NodeCall,
  type Position,
  RELAYED,
  unpackError,
  unpackGraftError,
  unpackTrace,
  type WorkerEvent,
  type WorkerNodeFacts,
} from '../between/messages.ts';
import { processClock, SharedStatus, type SnapshotReading } from '../between/shared-status.ts';
import type { ThreadedSettings } from './options.ts';
import { WorkerLink, type WorkerListener } from './worker-link.ts';

const MAX_PULSE_INTERVAL_MS = 100;
const PULSES_PER_TIMEOUT = 10;
const EXIT_TIMEOUT_MS = 2000;
/** How stale the status of schedules in the worker may be. */
const SCHEDULES_INTERVAL_MS = 250;

/**
 * The half of a `ThreadedNode` in the user's thread. It runs the user's handler, listeners and work when the worker's
 * messages arrive, reads the node's state from shared memory, and writes this thread's pulse there. Its counterpart is
 * `WorkerSide`.
 */
export class MainThreadSide implements NodeBackend, WorkerListener {
  readonly reporter: NodeReporter;
  readonly leaderTasks: LeaderTasks;
  /** Resolves when the node has joined. Rejects if it cannot join; nothing is left running then. */
  readonly started: Promise<void>;
  schedules: ServedSchedules | undefined;
  readonly #options: ThreadedSettings;
  readonly #relayed = RELAYED.map((name) => channel(name));
  readonly #sharedStatus = new SharedStatus();
  readonly #link: WorkerLink;
  readonly #pulse: NodeJS.Timeout;
  readonly #startOutcome = Promise.withResolvers<void>();
  #joined: WorkerNodeFacts | undefined;
  #position: Position;
  #publishedSchedules: string | undefined;
  #nextSchedulesMs = Number.NEGATIVE_INFINITY;
  #workerErrors: NodeStatus['errors'] = {};
  #measured: NodeStatus['measured'] = NOTHING_MEASURED;
  /** Follows the worker's messages, so that work starts and stops in step with the events. */
  #workTerm: Term | undefined;
  #expiredTerm: Term | undefined;
  #hasStartFailed = false;
  #closing: Promise<void> | undefined;
  #isClosed = false;
  /** For leader work. They stop with the node, so that the timeout of a hung job does not keep the process alive. */
  readonly #timers = new DeadlineTimer(processClock, {
    nextDeadlineMs: () => Number.POSITIVE_INFINITY,
    due: () => undefined,
    delayed: () => undefined,
  });

  constructor(options: ThreadedSettings) {
    const { handler, id, log, rpc, drainTimeoutMs, mainThreadTimeoutMs, positionMaxAgeMs } = options;
    this.#options = options;
    this.reporter = new NodeReporter(handler, processClock);
    this.leaderTasks = new LeaderTasks({
      timers: this.#timers,
      nowMs: () => processClock.nowMs(),
      drainTimeoutMs,
      isLeader: (term) => this.fencingToken === term,
      changed: (work) => this.#callIgnoringErrors({ what: 'noteWork', work }),
      report: this.reporter.report,
    });
    this.started = this.#startOutcome.promise;
    const hooks = { currentState: Boolean(handler.currentState), grantVote: Boolean(handler.grantVote) };
    const { cluster, timings, priority, observer, interop, preVote, firstTerm } = options.election;
    this.#position = this.reporter.hooks.position();
    this.#link = new WorkerLink(this, this.#sharedStatus, {
      ...{ id, rpc, hooks, drainTimeoutMs, mainThreadTimeoutMs, positionMaxAgeMs },
      election: { cluster, timings, priority, observer, interop, preVote, firstTerm },
      log: log === undefined ? undefined : resolve(log),
      memory: this.#sharedStatus.memory,
      position: this.#position,
    });
    const pulse = (): void => {
      if (hooks.currentState) this.#publishPosition();
      this.#publishSchedules();
      this.#sharedStatus.want(
        this.#relayed.reduce((bits, each, bit) => bits | (each.hasSubscribers ? 1 << bit : 0), 0),
      );
      // The pulse comes last, since it vouches that everything published before it is current.
      this.#sharedStatus.beat();
    };
    pulse();
    const timeoutMs = Math.min(mainThreadTimeoutMs, positionMaxAgeMs);
    this.#pulse = setInterval(pulse, Math.min(MAX_PULSE_INTERVAL_MS, timeoutMs / PULSES_PER_TIMEOUT)).unref();
  }

  /** Publishes the position in advance, since the worker cannot wait for this thread when it campaigns (rule 13). */
  #publishPosition(): void {
    const [last, position] = [this.#position, this.reporter.hooks.position()];
    const areBytes = last instanceof Uint8Array && position instanceof Uint8Array;
    if (areBytes ? areSameBytes(last, position) : last === position) return;
    this.#position = position;
    this.#link.post({ kind: 'position', position });
  }

  /** The worker serves status requests without waiting for this thread. */
  #publishSchedules(): void {
    if (this.schedules === undefined || processClock.nowMs() < this.#nextSchedulesMs) return;
    this.#nextSchedulesMs = processClock.nowMs() + SCHEDULES_INTERVAL_MS;
    const { schedules } = this.schedules.status();
    const json = JSON.stringify(schedules);
    if (json !== this.#publishedSchedules) this.#link.post({ kind: 'schedules', schedules });
    this.#publishedSchedules = json;
  }

  // ---------------------------------------------------------------- state

  get settings(): Settings {
    return this.#facts.settings;
  }

  get state(): State {
    const { view, at } = this.#readView();
    return view.state(at);
  }

  get leader(): NodeId | undefined {
    const { view, at } = this.#readView();
    return view.leader(at);
  }

  get term(): Term {
    return this.#read().snapshot.term;
  }

  get vote(): string | undefined {
    return this.#read().snapshot.votedFor;
  }

  get fencingToken(): Term | undefined {
    const { snapshot } = this.#read();
    return snapshot.lease === undefined ? undefined : snapshot.term;
  }

  get workTerm(): Term | undefined {
    return this.#workTerm !== undefined && this.#workTerm === this.fencingToken ? this.#workTerm : undefined;
  }

  get isOpen(): boolean {
    return this.#closing === undefined && !this.#isClosed;
  }

  get closing(): Promise<void> | undefined {
    return this.#closing;
  }

  status(): NodeStatus {
    const { view, at, delay } = this.#readView();
    const counts = new Map(Object.entries(this.#workerErrors));
    for (const [code, count] of Object.entries(this.reporter.errorCounts)) {
      counts.set(code, (counts.get(code) ?? 0) + count);
    }
    return view.status(at, {
      work: this.leaderTasks.state,
      errors: Object.fromEntries(counts),
      delay,
      measured: this.#measured,
      location: ownLocation(processClock),
    });
  }

  get #facts(): WorkerNodeFacts {
    if (this.#joined === undefined) throw new GraftError('INTERNAL', 'the node was used before it had joined');
    return this.#joined;
  }

  /** Once a lease was seen expired, it stays expired (rule 8, lease), and the worker is notified. */
  #read(): SnapshotReading {
    const reading = this.#sharedStatus.read();
    const { snapshot, at } = reading;
    if (snapshot.lease === undefined) return reading;
    if (this.#expiredTerm !== snapshot.term) {
      if (leaseLeftMs(snapshot.lease, at) > 0 && !this.#isClosed) return reading;
      this.#expiredTerm = snapshot.term;
      this.#link.post({ kind: 'leaseExpired', term: snapshot.term });
    }
    return { snapshot: { ...snapshot, lease: undefined }, at };
  }

  #readView(): { view: StatusView; at: Instant; delay: SnapshotReading['snapshot']['delay'] } {
    const { snapshot, at } = this.#read();
    const { leader, heir, delay } = snapshot;
    const ids = { leader: isNodeId(leader) ? leader : undefined, heir: isNodeId(heir) ? heir : undefined };
    const view = new StatusView({ ...this.#facts, ...snapshot, ...ids }, this.#facts.startedAtMs);
    if (this.#isClosed) view.close();
    return { view, at, delay };
  }

  // ---------------------------------------------------------------- calls to the worker

  async transfer(_term: Term, to: NodeId | undefined): Promise<NodeId> {
    const successor = await this.#link.call({ what: 'transfer', to });
    if (successor !== undefined) return successor;
    throw new GraftError('INTERNAL', `transfer() of node ${this.settings.id} resolved without a successor`);
  }

  /** Never rejects: if the thread has exited, leadership is gone too. */
  stepDown(): Promise<void> {
    return this.#callIgnoringErrors({ what: 'stepDown' });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close(undefined);
    return this.#closing;
  }

  /** Makes {@link started} reject soon, unless the node has already joined. */
  cancelStart(): void {
    this.#link.post({ kind: 'cancelStart' });
    // Importing the user's module may never finish.
    const settled = within(processClock, EXIT_TIMEOUT_MS, Promise.allSettled([this.started]));
    void settled.then((isInTime) => (isInTime ? undefined : this.#link.terminate()));
  }

  async #callIgnoringErrors(call: NodeCall): Promise<void> {
    await this.#link.call(call).catch(() => undefined);
  }

  /** @param failure the error that makes the worker's node close by itself. `lead()` rejects with it. */
  async #close(failure: GraftError | undefined): Promise<void> {
    await this.leaderTasks.stop(`node ${this.settings.id} is closing`, failure);
    // If the thread has exited by itself, that was reported, and nothing is left to close.
    await this.#callIgnoringErrors({ what: 'close' });
    this.#timers.stop();
    await this.#endWorker();
  }

  /** Waits for the worker to exit, and terminates it if a driver has left something running there. */
  async #endWorker(): Promise<void> {
    clearInterval(this.#pulse);
    this.#link.expectExit();
    if (await within(processClock, EXIT_TIMEOUT_MS, this.#link.exited)) return;
    await within(processClock, EXIT_TIMEOUT_MS, this.#link.terminate());
  }

  // ---------------------------------------------------------------- messages from the worker

  onWorkerEvent(event: WorkerEvent): void {
    switch (event.kind) {
      case 'started': {
        const { settings, incarnation } = event;
        const origin = { cluster: settings.membership.name, id: settings.id, incarnation };
        this.#joined = event;
        this.reporter.identify(origin, this.#options.writeLine);
        this.reporter.hooks.started();
        this.#startOutcome.resolve();
        return;
      }
      case 'startFailed':
        this.#hasStartFailed = true;
        // The worker ends first, since a rejected start must leave nothing running.
        void this.#endWorker().then(() => this.#startOutcome.reject(unpackError(event.error)));
        return;
      case 'stateChange':
        this.#onStateChange(event.change);
        return;
      case 'leaderChange':
        this.reporter.leaderChange(event);
        return;
      case 'waitingFor':
        this.reporter.waitingFor(event.notice);
        return;
      case 'error':
        this.reporter.deliver(unpackGraftError(event.error));
        return;
      case 'failed':
        this.#closing ??= this.#close(unpackGraftError(event.error));
        return;
      case 'trace':
        this.#relayed[event.channel]?.publish(unpackTrace(event.message));
        return;
      case 'errorCounts':
        this.#workerErrors = event.counts;
        return;
      case 'measured':
        this.#measured = event.measured;
        return;
      case 'lead':
        this.#workTerm = event.term;
        if (this.fencingToken === event.term) this.leaderTasks.resume(event.term);
        return;
      case 'drain':
        this.#workTerm = undefined;
        void this.leaderTasks.drain().then(() => this.#link.post({ kind: 'drained', term: event.term }));
        return;
      case 'trigger':
        void this.#trigger(event);
        return;
      case 'grantVote':
        this.#link.post({ kind: 'verdict', number: event.number, granted: this.reporter.hooks.grants(event.position) });
        return;
      default:
        event satisfies never;
    }
  }

  onWorkerExit(failure: GraftError | undefined): void {
    clearInterval(this.#pulse);
    if (this.#joined === undefined) {
      if (!this.#hasStartFailed)
        this.#startOutcome.reject(failure ?? new GraftError('NODE_CLOSED', 'start() was cancelled'));
      return;
    }
    if (failure === undefined || this.#isClosed) return;
    const { term } = this;
    this.#isClosed = true;
    // The other voters still wait for the lease to expire, but here leadership ends at once.
    void this.leaderTasks.stop(failure.message, failure).then(() => this.#timers.stop());
    this.reporter.report(failure);
    this.reporter.closed(term);
  }

  async #trigger({ number, name, options }: Extract<WorkerEvent, { readonly kind: 'trigger' }>): Promise<void> {
    const outcome = await toTriggerOutcome(async () => ({
      scheduledAtMs: +(await triggerServed(this, name, options)),
    }));
    this.#link.post({ kind: 'triggered', number, outcome });
  }

  #onStateChange(change: StateChange): void {
    if (change.from === 'LEADER') {
      this.#workTerm = undefined;
      this.leaderTasks.abort(`leadership of term ${change.term} is over: ${change.reason}`);
    }
    if (change.to === 'LEADER') this.leaderTasks.renew();
    if (change.to === 'CLOSED') this.#isClosed = true;
    this.reporter.stateChange(change);
  }
}
