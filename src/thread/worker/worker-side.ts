import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { GraftError } from '../../base/errors.js';
import { MAX_TIMER_MS } from '../../base/instants.js';
import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import { parseTimings } from '../../base/timings.js';
import type { Handler } from '../../node/handler.js';
import type { HostedNode } from '../../node/node.js';
import { Node } from '../../node/node.js';
import { steplessClock } from '../../runtime/clock.js';
import type { Leadership } from '../../runtime/work/leader-task.js';
import type { RpcDriver } from '../../transport/rpc-driver.js';
import type { NodeCall, Position, ToWorker, WorkerStart } from '../between/messages.js';
import { packError, packTrace, RELAYED } from '../between/messages.js';
import { processClock, SharedStatus, snapshotOf } from '../between/shared-status.js';
import { GrantVoteDriver, makeDriver } from './drivers.js';
import type { WorkerOutbox } from './main-thread-link.js';
import { GrantVoteRequests, MainThreadWatch } from './main-thread-link.js';

/** The greatest age of the measurements in the main thread. Percentiles of an hour change little in a second. */
const MEASURED_INTERVAL_MS = 1000;

/**
 * The part of a `ThreadedNode` in the worker thread. It runs the node, and exchanges messages with its
 * counterpart, `MainThreadSide`.
 */
export class WorkerSide {
  readonly #start: WorkerStart;
  readonly #sharedStatus: SharedStatus;
  readonly #outbox: WorkerOutbox;
  readonly #grantVoteRequests: GrantVoteRequests;
  readonly #watch: MainThreadWatch;
  readonly #relay: TraceRelay;
  readonly #startAborted = new AbortController();
  readonly #end: () => void;
  #hosted: HostedNode | undefined;
  #position: Position;
  /** The handover that waits for the user's work to end. */
  #draining: { readonly term: Term; readonly end: () => void } | undefined;
  #errorsSent = 0;
  #nextMeasuredMs = Number.NEGATIVE_INFINITY;

  /** @param end closes the port, so that the thread can end by itself. */
  constructor(start: WorkerStart, { outbox, end }: { readonly outbox: WorkerOutbox; readonly end: () => void }) {
    this.#start = start;
    this.#sharedStatus = new SharedStatus(start.memory);
    this.#outbox = outbox;
    this.#end = end;
    this.#position = start.position;
    this.#relay = new TraceRelay(outbox, this.#sharedStatus);
    this.#grantVoteRequests = new GrantVoteRequests({
      outbox,
      clock: processClock,
      // The candidate repeats its request after this time. A later answer would belong to a request that is over.
      limitMs: parseTimings(start.election.timings ?? {}).heartbeatIntervalMs,
    });
    this.#watch = new MainThreadWatch({
      sharedStatus: this.#sharedStatus,
      clock: processClock,
      timeoutMs: start.mainThreadTimeoutMs,
      onSilent: (silentMs) => this.#onSilent(silentMs),
      onLife: () => this.#hosted?.setHostAlive(true),
      onCheck: () => this.#sendFigures(),
    });
  }

  /** Starts the node, and reports the success or the error. Never rejects. */
  async run(): Promise<void> {
    try {
      this.#hosted = await this.#startNode(await makeDriver(this.#start.rpc));
    } catch (error) {
      this.#outbox.post({ kind: 'refused', error: packError(error) });
      this.#end();
      return;
    }
    this.#relay.start();
    const { node, settings } = this.#hosted;
    const { incarnation, uptimeMs } = node.status();
    node.on('leaderChange', ({ leader, term }) => this.#outbox.post({ kind: 'leaderChange', leader, term }));
    this.#outbox.post({ kind: 'started', settings, incarnation, startedAtMs: processClock.nowMs() - uptimeMs });
    this.#watch.start();
    this.#hosted.onFailure((error) => this.#outbox.post({ kind: 'failed', error: packError(error) }));
    // This rejects only when the node closes by itself, which the main thread has been told then.
    if (!settings.observer) await node.lead((leadership) => this.#lendLeadership(leadership)).catch(() => undefined);
  }

  take(message: ToWorker): void {
    switch (message.kind) {
      case 'call':
        void this.#answer(message.number, message.call);
        return;
      case 'abandon':
        this.#startAborted.abort(new GraftError('NODE_CLOSED', 'start() was given up'));
        return;
      case 'drained':
        // Work of an earlier term, which the node no longer waits for, may end only now.
        if (message.term === this.#draining?.term) this.#draining.end();
        return;
      case 'verdict':
        this.#grantVoteRequests.answer(message.number, message.granted);
        return;
      case 'position':
        this.#position = message.position;
        return;
      case 'lapsed':
        this.#onLapsed(message.term);
        return;
      default:
        message satisfies never;
    }
  }

  async #startNode(driver: RpcDriver): Promise<HostedNode> {
    const { election, id, log, drainTimeoutMs, mainThreadTimeoutMs, hooks } = this.#start;
    const grantVoteDriver = new GrantVoteDriver(driver, (position) => this.#grantVoteRequests.ask(position));
    const handler: Handler = {
      stateChange: (change) => {
        // With leadership lost, there is no reason to wait for the work.
        if (change.from === 'LEADER') this.#draining?.end();
        this.#outbox.post({ kind: 'stateChange', change });
      },
      asyncError: (error) => this.#outbox.post({ kind: 'error', error: packError(error) }),
      ...(hooks.currentState && { currentState: () => this.#freshPosition() }),
      ...(hooks.grantVote && { grantVote: (position) => grantVoteDriver.grantVote(position) }),
    };
    const clock = steplessClock(processClock);
    return await Node.startFor(
      { shown: (elector, delay) => this.#sharedStatus.show(snapshotOf(elector, delay, clock.wallTime.comparison)) },
      {
        ...election,
        id,
        log,
        rpc: hooks.grantVote ? grantVoteDriver : driver,
        handler,
        clock,
        // The main thread keeps to drainTimeoutMs itself. It may be blocked meanwhile, for as long as it may show no
        // life.
        drainTimeoutMs: Math.min(drainTimeoutMs + mainThreadTimeoutMs, MAX_TIMER_MS),
        signal: this.#startAborted.signal,
      },
    );
  }

  /**
   * Passes leadership on to the main thread: tells it when work may begin and when it should end, and waits for that
   * end.
   */
  async #lendLeadership({ term, signal, isLeader }: Leadership): Promise<void> {
    this.#outbox.post({ kind: 'lead', term });
    await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
    // A leadership that was lost is reported as a change of state, and waits for nothing.
    if (!isLeader()) return;
    await new Promise<void>((resolve) => {
      this.#draining = { term, end: resolve };
      this.#outbox.post({ kind: 'drain', term });
    });
    this.#draining = undefined;
  }

  async #answer(number: number, call: NodeCall): Promise<void> {
    try {
      this.#outbox.post({ kind: 'answer', number, result: await this.#perform(call) });
    } catch (error) {
      this.#outbox.post({ kind: 'failure', number, error: packError(error) });
    }
    if (call.what === 'close') this.#end();
  }

  async #perform(call: NodeCall): Promise<NodeId | undefined> {
    const node = this.#hosted?.node;
    switch (call.what) {
      case 'transfer':
        return await node?.transfer({ to: call.to });
      case 'stepDown':
        await node?.stepDown();
        return undefined;
      case 'noteWork':
        await this.#hosted?.noteWork(call.work);
        return undefined;
      case 'close':
        await node?.close();
        this.#watch.stop();
        this.#relay.stop();
        this.#sendFigures();
        return undefined;
    }
  }

  #onSilent(silentMs: number): void {
    this.#hosted?.setHostAlive(false);
    this.#hosted?.report(
      new GraftError(
        'MAIN_THREAD_SILENT',
        `the main thread has shown no life for ${Math.round(silentMs)} ms, and thread.mainThreadTimeoutMs is ` +
          `${this.#start.mainThreadTimeoutMs}: this node hands over if it leads, and only votes until the main thread ` +
          'is back; break long work up, or raise the limit',
      ),
    );
  }

  /**
   * Ends a leadership whose lease the main thread has seen run out.
   *
   * The user was told then that this node no longer leads. An answer to a heartbeat that had arrived a moment earlier
   * may have prolonged the lease here. But a lease that has lapsed is never revived (rule 8, lease).
   */
  #onLapsed(term: Term): void {
    const node = this.#hosted?.node;
    if (node?.fencingToken === term) void node.stepDown();
  }

  /**
   * The latest position of the application.
   * @throws when the application cannot tell it, or it is too old. The node then does not ask for votes (rule 13,
   *   application position).
   */
  #freshPosition(): Uint8Array | undefined {
    const silentMs = this.#watch.silentMs();
    const { positionMaxAgeMs } = this.#start;
    if (silentMs > positionMaxAgeMs) {
      throw new Error(
        `the position is ${Math.round(silentMs)} ms old, since the main thread shows no life, and ` +
          `thread.positionMaxAgeMs is ${positionMaxAgeMs}`,
      );
    }
    if (this.#position === 'unknown') throw new Error('the application could not tell its position');
    return this.#position;
  }

  #sendFigures(): void {
    this.#outbox.release();
    if (this.#hosted === undefined) return;
    const { errors: counts, measured } = this.#hosted.node.status();
    const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
    if (total !== this.#errorsSent && !this.#outbox.isFull) {
      this.#errorsSent = total;
      this.#outbox.post({ kind: 'errorCounts', counts });
    }
    const nowMs = processClock.nowMs();
    if (nowMs < this.#nextMeasuredMs || this.#outbox.isFull) return;
    this.#nextMeasuredMs = nowMs + MEASURED_INTERVAL_MS;
    this.#outbox.post({ kind: 'measured', measured });
  }
}

/** Sends the node's messages on diagnostics channels to the user's thread, if the channel has a subscriber there. */
export class TraceRelay {
  readonly #listeners: readonly (readonly [name: string, listener: (message: unknown) => void])[];

  constructor(outbox: WorkerOutbox, sharedStatus: SharedStatus) {
    this.#listeners = RELAYED.map((name, channel) => [
      name,
      (message) => {
        if (!sharedStatus.isWanted(channel) || typeof message !== 'object' || message === null) return;
        outbox.post({ kind: 'trace', channel, message: packTrace(message) });
      },
    ]);
  }

  start(): void {
    for (const [name, listener] of this.#listeners) subscribe(name, listener);
  }

  stop(): void {
    for (const [name, listener] of this.#listeners) unsubscribe(name, listener);
  }
}
