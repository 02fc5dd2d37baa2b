import { channel } from 'node:diagnostics_channel';
import { resolve } from 'node:path';
import { GraftError } from '../../base/errors.js';
import { leaseLeftMs } from '../../base/lease.js';
import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import { NOTHING_MEASURED } from '../../core/tuning/measured.js';
import type { UserHooks } from '../../node/handler.js';
import { NodeReporter } from '../../node/node-reporter.js';
import type { NodeStatus } from '../../node/status.js';
import { within } from '../../runtime/timeouts.js';
import { LeaderTasks } from '../../runtime/work/leader-tasks.js';
import type { FromWorker, NodeCall, Position, WorkerNodeFacts, WorkerStart } from '../between/messages.js';
import { RELAYED, unpackError, unpackGraftError, unpackTrace } from '../between/messages.js';
import { processClock, SharedStatus, type SnapshotReading } from '../between/shared-status.js';
import type { ThreadedSettings } from './options.js';
import { WorkerLink } from './worker-link.js';

/** The longest time between two life signs of the main thread. */
const LONGEST_PULSE_MS = 100;
const PULSES_PER_LIMIT = 10;
/** The time that a worker may take to end. */
const END_LIMIT_MS = 2000;

interface StartWaiting {
  readonly resolve: (facts: WorkerNodeFacts) => void;
  readonly reject: (error: Error) => void;
}

/**
 * The part of a `ThreadedNode` in the user's thread.
 *
 * It runs the user's handler, listeners and work when the worker's messages come in. It reads the node's state from
 * shared memory, and writes a life sign of this thread there. Its counterpart is `WorkerSide`.
 */
export class MainThreadSide {
  readonly notifier: NodeReporter;
  readonly leaderTasks: LeaderTasks;
  /** Resolves when the node has joined. Rejects when it cannot join; nothing is left running then. */
  readonly started: Promise<WorkerNodeFacts>;
  /** Resolves with the reason when the worker's node closes by itself. The thread runs on until it is told to close. */
  readonly failed: Promise<GraftError>;
  readonly #writeLine: ThreadedSettings['writeLine'];
  readonly #relayed = RELAYED.map((name) => channel(name));
  readonly #sharedStatus = new SharedStatus();
  readonly #link: WorkerLink;
  readonly #pulse: Pulse;
  #starting: StartWaiting = { resolve: () => undefined, reject: () => undefined };
  #fail: (error: GraftError) => void = () => undefined;
  #workerErrors: NodeStatus['errors'] = {};
  #measured: NodeStatus['measured'] = NOTHING_MEASURED;
  /**
   * The term in which work may run. It follows the worker's messages, so that work begins and ends in step with the
   * events.
   */
  #workTerm: Term | undefined;
  #lapsedTerm: Term | undefined;
  #hasStarted = false;
  #isRefused = false;
  #closed = false;

  constructor(settings: ThreadedSettings) {
    this.#writeLine = settings.writeLine;
    this.notifier = new NodeReporter(settings.handler, processClock);
    this.leaderTasks = new LeaderTasks({
      timers: processClock,
      nowMs: () => processClock.nowMs(),
      drainTimeoutMs: settings.drainTimeoutMs,
      isLeader: (term) => this.leads(term),
      changed: (work) => this.#tell({ what: 'noteWork', work }),
      report: (error) => this.notifier.report(error),
    });
    this.started = new Promise((resolve, reject) => {
      this.#starting = { resolve, reject };
    });
    this.failed = new Promise((resolve) => {
      this.#fail = resolve;
    });
    const { handler, mainThreadTimeoutMs, positionMaxAgeMs } = settings;
    const hooks = { currentState: Boolean(handler.currentState), grantVote: Boolean(handler.grantVote) };
    const position = new PublishedPosition(this.notifier.hooks, (last) =>
      this.#link.post({ kind: 'position', position: last }),
    );
    this.#link = new WorkerLink(
      workerStart(settings, { memory: this.#sharedStatus.memory, hooks, position: position.last }),
      {
        take: (message) => this.#take(message),
        ended: (failure) => this.#onEnd(failure),
        read: () => this.#sharedStatus.countMessage(),
      },
    );
    const pulseMs = Math.min(LONGEST_PULSE_MS, Math.min(mainThreadTimeoutMs, positionMaxAgeMs) / PULSES_PER_LIMIT);
    this.#pulse = new Pulse(pulseMs, () => {
      if (hooks.currentState) position.renew();
      this.#sharedStatus.want(
        this.#relayed.reduce((bits, { hasSubscribers }, index) => bits | (hasSubscribers ? 1 << index : 0), 0),
      );
      // The life sign comes last. It says that everything which was published before it is new.
      this.#sharedStatus.beat();
    });
  }

  // ---------------------------------------------------------------- questions

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Reads the node's state. If a lease was once found over, it stays over (rule 8, lease), and the worker is told. */
  read(): SnapshotReading {
    const reading = this.#sharedStatus.read();
    const { snapshot, at } = reading;
    if (snapshot.lease === undefined) return reading;
    if (this.#lapsedTerm !== snapshot.term) {
      if (leaseLeftMs(snapshot.lease, at) > 0 && !this.#closed) return reading;
      this.#lapsedTerm = snapshot.term;
      this.#link.post({ kind: 'lapsed', term: snapshot.term });
    }
    return { snapshot: { ...snapshot, lease: undefined }, at };
  }

  /** Tells whether this node leads `term` at this instant. */
  leads(term: Term): boolean {
    const { snapshot } = this.read();
    return snapshot.lease !== undefined && snapshot.term === term;
  }

  /** The term in which work under `lead()` may begin at this instant. */
  get workTerm(): Term | undefined {
    return this.#workTerm !== undefined && this.leads(this.#workTerm) ? this.#workTerm : undefined;
  }

  /** The number of errors of each code, in both threads. */
  get errorCounts(): NodeStatus['errors'] {
    const counts = new Map(Object.entries(this.#workerErrors));
    for (const [code, count] of Object.entries(this.notifier.errorCounts))
      counts.set(code, (counts.get(code) ?? 0) + count);
    return Object.fromEntries(counts);
  }

  /** The delays that the node has measured, as of a second ago. */
  get measured(): NodeStatus['measured'] {
    return this.#measured;
  }

  // ---------------------------------------------------------------- actions

  /**
   * Gives the node an order. Rejects with the node's error, or with `THREAD_FAILED` when the thread has ended by
   * itself.
   */
  call(call: NodeCall): Promise<NodeId | undefined> {
    return this.#link.call(call);
  }

  /** Steps down. Never rejects: if the thread has ended, leadership is gone too. */
  stepDown(): Promise<void> {
    return this.#tell({ what: 'stepDown' });
  }

  async #tell(call: NodeCall): Promise<void> {
    await this.call(call).catch(() => undefined);
  }

  /** Cancels the start. `started` rejects soon, unless the node has joined already. */
  abandon(): void {
    this.#link.post({ kind: 'abandon' });
    const settled = this.started.then(
      () => undefined,
      () => undefined,
    );
    // Importing the user's module may take for ever.
    void within(processClock, END_LIMIT_MS, settled).then((isInTime) =>
      isInTime ? undefined : this.#link.terminate(),
    );
  }

  /** Lets the worker end, after its node has closed. Ends it by force if a driver has left something running there. */
  async end(): Promise<void> {
    this.#pulse.stop();
    this.#link.allowEnd();
    if (!(await within(processClock, END_LIMIT_MS, this.#link.gone)))
      await within(processClock, END_LIMIT_MS, this.#link.terminate());
  }

  // ---------------------------------------------------------------- messages of the worker

  #take(message: Exclude<FromWorker, { kind: 'answer' | 'failure' }>): void {
    switch (message.kind) {
      case 'started':
        this.#hasStarted = true;
        this.notifier.identify(
          { cluster: message.settings.membership.name, id: message.settings.id, incarnation: message.incarnation },
          this.#writeLine,
        );
        this.#starting.resolve(message);
        return;
      case 'refused':
        this.#refuse(unpackError(message.error));
        return;
      case 'stateChange':
        this.#onStateChange(message.change);
        return;
      case 'leaderChange':
        this.notifier.leaderChange({ leader: message.leader, term: message.term });
        return;
      case 'error':
        this.notifier.deliver(unpackGraftError(message.error));
        return;
      case 'failed':
        this.#fail(unpackGraftError(message.error));
        return;
      case 'trace':
        this.#relayed[message.channel]?.publish(unpackTrace(message.message));
        return;
      case 'errorCounts':
        this.#workerErrors = message.counts;
        return;
      case 'measured':
        this.#measured = message.measured;
        return;
      case 'lead':
        this.#workTerm = message.term;
        if (this.leads(message.term)) this.leaderTasks.resume(message.term);
        return;
      case 'drain':
        this.#workTerm = undefined;
        void this.leaderTasks.drain().then(() => this.#link.post({ kind: 'drained', term: message.term }));
        return;
      case 'grantVote':
        this.#link.post({
          kind: 'verdict',
          number: message.number,
          granted: this.notifier.hooks.grants(message.position),
        });
        return;
      default:
        message satisfies never;
    }
  }

  /** Rejects the start. The worker ends first, since a rejected start must leave nothing running. */
  #refuse(reason: Error): void {
    this.#isRefused = true;
    void this.end().then(() => this.#starting.reject(reason));
  }

  #onStateChange(change: Extract<FromWorker, { kind: 'stateChange' }>['change']): void {
    if (change.from === 'LEADER') {
      this.#workTerm = undefined;
      this.leaderTasks.abort(`leadership of term ${change.term} is over: ${change.reason}`);
    }
    if (change.to === 'LEADER') this.leaderTasks.renew();
    if (change.to === 'CLOSED') this.#closed = true;
    this.notifier.stateChange(change);
  }

  #onEnd(failure: GraftError | undefined): void {
    this.#pulse.stop();
    if (!this.#hasStarted && !this.#isRefused) {
      this.#starting.reject(failure ?? new GraftError('NODE_CLOSED', 'start() was given up'));
    }
    if (!this.#hasStarted || failure === undefined || this.#closed) return;
    const { term } = this.read().snapshot;
    this.#closed = true;
    // The other voters still wait for the end of the lease. Here leadership ends at once.
    void this.leaderTasks.stop(failure.message, failure);
    this.notifier.report(failure);
    this.notifier.closed(term);
  }
}

function workerStart(
  { election, id, log, drainTimeoutMs, rpc, mainThreadTimeoutMs, positionMaxAgeMs }: ThreadedSettings,
  shared: Pick<WorkerStart, 'memory' | 'hooks' | 'position'>,
): WorkerStart {
  const { cluster, timings, priority, observer, interop, preVote, firstTerm } = election;
  return {
    election: { cluster, timings, priority, observer, interop, preVote, firstTerm },
    id,
    log: log === undefined ? undefined : resolve(log),
    drainTimeoutMs,
    rpc,
    mainThreadTimeoutMs,
    positionMaxAgeMs,
    ...shared,
  };
}

/**
 * Publishes the application's position in advance. The worker cannot wait for this thread when it asks for votes (rule
 * 13, application position).
 */
export class PublishedPosition {
  readonly #hooks: UserHooks;
  readonly #publish: (position: Position) => void;
  #last: Position;

  constructor(hooks: UserHooks, publish: (position: Position) => void) {
    this.#hooks = hooks;
    this.#publish = publish;
    this.#last = this.#ask();
  }

  /** The position that was published last. */
  get last(): Position {
    return this.#last;
  }

  /** Asks the application anew, and publishes its position if it has changed. */
  renew(): void {
    const position = this.#ask();
    if (areEqual(position, this.#last)) return;
    this.#last = position;
    this.#publish(position);
  }

  /** Asks the application. Copies the bytes, since the application may go on writing into them. */
  #ask(): Position {
    const position = this.#hooks.position();
    return position instanceof Uint8Array ? position.slice() : position;
  }
}

function areEqual(one: Position, other: Position): boolean {
  if (!(one instanceof Uint8Array) || !(other instanceof Uint8Array)) return one === other;
  return Buffer.compare(one, other) === 0;
}

/** Calls a function again and again while the event loop of this thread turns. Keeps no process alive. */
export class Pulse {
  readonly #timer: NodeJS.Timeout;

  /** @param intervalMs the time between two calls, in milliseconds. The first call comes at once. */
  constructor(intervalMs: number, beat: () => void) {
    beat();
    this.#timer = setInterval(beat, intervalMs).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
