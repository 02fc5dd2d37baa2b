import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { GraftError } from '../../base/errors.ts';
import { MAX_TIMER_MS } from '../../base/instants.ts';
import type { Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import { parseTimings } from '../../base/timings.ts';
import { NodeApi } from '../../election/node/election-node.ts';
import { ElectorShell } from '../../election/node/elector-shell.ts';
import type { Handler } from '../../election/node/handler.ts';
import type { RpcDriver } from '../../election/rpc-driver.ts';
import { steplessClock } from '../../runtime/clock.ts';
import type { Leadership } from '../../runtime/work/leader-task.ts';
import { timeToStopMs } from '../../schedule/options.ts';
import type { NodeCall, Position, ToWorker, WorkerStart } from '../between/messages.ts';
import { packError, packTrace, RELAYED } from '../between/messages.ts';
import { processClock, SharedStatus, snapshotOf } from '../between/shared-status.ts';
import { GrantVoteDriver, makeDriver } from './drivers.ts';
import type { WorkerOutbox } from './main-thread-link.ts';
import { GrantVoteRequests, MainThreadWatch } from './main-thread-link.ts';
import { MainThreadSchedules } from './main-thread-schedules.ts';

/** How stale the measurements in the main thread may be. Percentiles over an hour change little in a second. */
const MEASURED_INTERVAL_MS = 1000;

/**
 * The half of a `ThreadedNode` in the worker thread. It runs the node, and exchanges messages with `MainThreadSide`.
 */
export class WorkerSide {
  readonly #start: WorkerStart;
  readonly #sharedStatus: SharedStatus;
  readonly #outbox: WorkerOutbox;
  readonly #grantVoteRequests: GrantVoteRequests;
  readonly #watch: MainThreadWatch;
  readonly #schedules: MainThreadSchedules;
  /** Relays each diagnostics channel to the user's thread, if it has a subscriber there. */
  readonly #relays = RELAYED.map((name, channel) => ({
    name,
    listener: (message: unknown): void => {
      if (!this.#sharedStatus.isWanted(channel) || typeof message !== 'object' || message === null) return;
      this.#outbox.post({ kind: 'trace', channel, message: packTrace(message) });
    },
  }));
  readonly #startAborted = new AbortController();
  readonly #end: () => void;
  #shell: ElectorShell | undefined;
  #node: NodeApi | undefined;
  #position: Position;
  /** The transfer that is waiting for the user's work to return. */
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
    // The candidate retransmits its request after this time, so a later response would be obsolete.
    const { heartbeatIntervalMs } = parseTimings(start.election.timings ?? {});
    this.#grantVoteRequests = new GrantVoteRequests(outbox, processClock, heartbeatIntervalMs);
    this.#schedules = new MainThreadSchedules(outbox, () => this.#shell?.fencingToken !== undefined);
    this.#watch = new MainThreadWatch({
      sharedStatus: this.#sharedStatus,
      clock: processClock,
      timeoutMs: start.mainThreadTimeoutMs,
      onSilent: (silentMs) => this.#onSilent(silentMs),
      onResponsive: () => this.#shell?.eligibility.setAvailable(true),
      onCheck: () => this.#sendStatistics(),
    });
  }

  /** Starts the node, and reports the success or the error. Never rejects. */
  async run(): Promise<void> {
    try {
      this.#shell = await this.#startNode(await makeDriver(this.#start.rpc));
    } catch (error) {
      this.#outbox.post({ kind: 'startFailed', error: packError(error) });
      this.#end();
      return;
    }
    for (const { name, listener } of this.#relays) subscribe(name, listener);
    const node = new NodeApi(this.#shell);
    const { settings } = this.#shell;
    this.#node = node;
    this.#shell.schedules = this.#schedules;
    const { incarnation, uptimeMs } = node.status();
    node.on('leaderChange', ({ leader, term }) => this.#outbox.post({ kind: 'leaderChange', leader, term }));
    this.#outbox.post({ kind: 'started', settings, incarnation, startedAtMs: processClock.nowMs() - uptimeMs });
    this.#watch.start();
    this.#shell.onFailure((error) => this.#outbox.post({ kind: 'failed', error: packError(error) }));
    // This rejects only if the node closes by itself, which is reported to the main thread as `failed`.
    if (!settings.observer) await node.lead((leadership) => this.#relayLeadership(leadership)).catch(() => undefined);
  }

  receive(message: ToWorker): void {
    switch (message.kind) {
      case 'call':
        void this.#respond(message.number, message.call);
        return;
      case 'cancelStart':
        this.#startAborted.abort(new GraftError('NODE_CLOSED', 'start() was cancelled'));
        return;
      case 'drained':
        // Work of an earlier term, which the node has stopped waiting for, may return only now.
        if (message.term === this.#draining?.term) this.#draining.end();
        return;
      case 'verdict':
        this.#grantVoteRequests.answer(message.number, message.granted);
        return;
      case 'position':
        this.#position = message.position;
        return;
      case 'schedules':
        this.#schedules.published = message.schedules;
        return;
      case 'triggered':
        this.#schedules.settle(message.number, message.outcome);
        return;
      case 'leaseExpired':
        this.#onLeaseExpired(message.term);
        return;
      default:
        message satisfies never;
    }
  }

  async #startNode(driver: RpcDriver): Promise<ElectorShell> {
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
    return await ElectorShell.start(
      {
        ...election,
        id,
        log,
        rpc: hooks.grantVote ? grantVoteDriver : driver,
        handler,
        clock,
        // The main thread enforces drainTimeoutMs itself, and the time that a scheduled job then gets to stop. It may be
        // blocked for up to mainThreadTimeoutMs meanwhile.
        drainTimeoutMs: Math.min(drainTimeoutMs + timeToStopMs(drainTimeoutMs) + mainThreadTimeoutMs, MAX_TIMER_MS),
        signal: this.#startAborted.signal,
      },
      {
        publish: (elector, delay) => this.#sharedStatus.publish(snapshotOf(elector, delay, clock.wallTime.comparison)),
        waitingFor: (notice) => this.#outbox.isFull || this.#outbox.post({ kind: 'waitingFor', notice }),
      },
    );
  }

  /** Tells the main thread when work may start and when it should stop, and waits until it has stopped. */
  async #relayLeadership({ term, signal, isLeader }: Leadership): Promise<void> {
    this.#outbox.post({ kind: 'lead', term });
    await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
    // Lost leadership is reported as a state change, and needs no drain.
    if (!isLeader()) return;
    await new Promise<void>((resolve) => {
      this.#draining = { term, end: resolve };
      this.#outbox.post({ kind: 'drain', term });
    });
    this.#draining = undefined;
  }

  async #respond(number: number, call: NodeCall): Promise<void> {
    try {
      this.#outbox.post({ kind: 'answer', number, result: await this.#perform(call) });
    } catch (error) {
      this.#outbox.post({ kind: 'failure', number, error: packError(error) });
    }
    if (call.what === 'close') this.#end();
  }

  async #perform(call: NodeCall): Promise<NodeId | undefined> {
    const node = this.#node;
    switch (call.what) {
      case 'transfer':
        return await node?.transfer({ to: call.to });
      case 'stepDown':
        await node?.stepDown();
        return undefined;
      case 'noteWork':
        await this.#shell?.eligibility.noteWork(call.work);
        return undefined;
      case 'close':
        await node?.close();
        this.#watch.stop();
        for (const { name, listener } of this.#relays) unsubscribe(name, listener);
        this.#sendStatistics();
        return undefined;
    }
  }

  #onSilent(silentMs: number): void {
    this.#shell?.eligibility.setAvailable(false);
    this.#shell?.reporter.report(
      new GraftError(
        'MAIN_THREAD_SILENT',
        `the main thread has been unresponsive for ${Math.round(silentMs)} ms, and thread.mainThreadTimeoutMs is ` +
          `${this.#start.mainThreadTimeoutMs}: this node transfers leadership if it leads, and only votes until the main thread ` +
          'is back; break long work up, or raise the limit',
      ),
    );
  }

  /**
   * Ends a leadership whose lease the main thread has seen expire. A heartbeat response that arrived a moment earlier
   * may have renewed the lease here, but the user already knows that it is over, and an expired lease is never revived
   * (rule 8, lease).
   */
  #onLeaseExpired(term: Term): void {
    const node = this.#node;
    if (node?.fencingToken === term) void node.stepDown();
  }

  /** @throws if the position is unknown or too old. The node then does not campaign (rule 13, application position). */
  #freshPosition(): Uint8Array | undefined {
    const silentMs = this.#watch.silentMs();
    const { positionMaxAgeMs } = this.#start;
    if (silentMs > positionMaxAgeMs) {
      throw new Error(
        `the position is ${Math.round(silentMs)} ms old, since the main thread is unresponsive, and ` +
          `thread.positionMaxAgeMs is ${positionMaxAgeMs}`,
      );
    }
    if (this.#position === 'unknown') throw new Error('the application could not provide its position');
    return this.#position;
  }

  #sendStatistics(): void {
    this.#outbox.release();
    if (this.#shell === undefined) return;
    const { errors: counts, measured } = this.#shell.status();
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
