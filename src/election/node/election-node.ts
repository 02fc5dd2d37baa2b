/// <reference lib="esnext.disposable" preserve="true" />

import { constants } from 'node:os';
import { GraftError } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import { type NodeId, parseNodeId } from '../../base/names.ts';
import type { NodeEvents } from '../../base/node-events.ts';
import type { OptionNames } from '../../base/options.ts';
import type { State } from '../../base/states.ts';
import type { Listener } from '../../runtime/events.ts';
import {
  checkWaiting,
  untilAborted,
  WAITING_GROUPS,
  type Waiting,
  type WaitingGroups,
} from '../../runtime/timeouts.ts';
import { warn } from '../../runtime/warnings.ts';
import { type LeadOptions, parseLead } from '../../runtime/work/lead-options.ts';
import type { Work } from '../../runtime/work/leader-task.ts';
import type { LeaderTasks } from '../../runtime/work/leader-tasks.ts';
import type { CronLike } from '../../schedule/cron.ts';
import type { ScheduledJob, ScheduleOptions } from '../../schedule/options.ts';
import {
  type ScheduleAccess,
  type ScheduleControls,
  scheduleControls,
  type TriggerOptions,
  triggerRun,
} from '../../schedule/schedule-controls.ts';
import { type RequestOptions, Schedules } from '../../schedule/schedules.ts';
import type { Settings } from '../core/options.ts';
import type { NodeReporter } from './node-reporter.ts';
import { nodeScheduleAccess } from './node-schedules.ts';
import type { NodeStatus } from './status.ts';

/** Options of `transfer()`. */
export interface TransferOptions extends Waiting {
  /** The node that should lead next. Default: the designated successor (rule 10, heir). */
  readonly to?: string | undefined;
}

const TRANSFER_GROUPS: WaitingGroups = {
  group: { prefix: '', names: { to: true, signal: true } satisfies OptionNames<TransferOptions> },
};

/**
 * One node of a cluster that elects a leader: a `Node`, a `ThreadedNode`, or the election of a replica.
 *
 * Events tell when the state changed. {@link isLeader} tells whether this node leads at this instant: it compares the
 * clock with the end of the lease (rule 8, lease). It is correct even after the event loop was blocked, when the event
 * that reports the loss has not been emitted yet.
 */
export interface ElectionNode extends AsyncDisposable {
  readonly id: NodeId;
  /** The current state. `LEADER` only while the lease is valid (rule 8, lease). */
  readonly state: State;
  /** The leader, as far as this node knows. Its own id only while its lease is valid. */
  readonly leader: NodeId | undefined;
  /** The highest term that this node has seen. It may be ahead of the log while a write is pending. */
  readonly term: Term;
  /**
   * The candidate that this node voted for in its term. It may be ahead of the log while a write is pending, but the
   * vote has not been sent then (rule 1, term and vote). In a log taken over from Go graft, it may be any string.
   */
  readonly vote: string | undefined;
  /**
   * The term while this node leads, `undefined` otherwise. Send it with every write to a guarded resource, which must
   * reject a token lower than the highest one it has seen.
   */
  readonly fencingToken: Term | undefined;
  /**
   * Whether this node leads at this instant, by the clock rather than by the last event (rule 8, lease). It is true on
   * at most one node at a time.
   */
  isLeader(): boolean;
  status(): NodeStatus;
  /**
   * Adds a listener. An error that it throws is reported as `HANDLER_FAILED`.
   * @throws GraftError `INVALID_OPTION` if there is no such event.
   */
  on<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this;
  /** Adds a listener for the next event of that name only. */
  once<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this;
  off<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this;
  /**
   * Runs `work` whenever this node leads, one run at a time. Each leadership starts a new run.
   *
   * The run's `signal` aborts when leadership is lost, and also before a leadership transfer. The transfer then waits
   * for the work to return, for at most `drainTimeoutMs` (rule 9, leadership transfer). Work must therefore not await
   * `stepDown()`, `transfer()` or `close()`: each would wait that long for the work that is waiting for it.
   *
   * Work that returns early is done for this term, and the node remains the leader. Its signals still abort when that ends,
   * and a transfer that fails afterwards calls it again. Work that throws while the node leads ends the call: its signals
   * abort, the node steps down, then the promise rejects with `WORK_FAILED` and the error as its `cause`.
   * Until `lead()` is called again, this node then leads only if no healthy voter can (rule 10, heir). An error thrown
   * after `signal` has aborted is reported as `WORK_FAILED`, unless it is the abort itself.
   *
   * On an observer the work never runs, and the process gets the warning `NEVER_LEADS`.
   *
   * @returns a promise that resolves when the node has closed, which includes any handover (see {@link close}). It
   *   rejects with the reason of `signal` when that aborts. In both cases the work has returned first. It never settles
   *   while the node is closing.
   * @throws GraftError `NODE_CLOSED` if the node is already closed; `WORK_FAILED`, unless `retry` is given;
   *   `DRIVER_CLOSED` if the node closed because its driver was given a connection that is permanently closed;
   *   `INTERNAL` if it closed because of a bug in this library; `INVALID_OPTION`.
   */
  lead(work: Work, options?: LeadOptions): Promise<void>;
  /**
   * Transfers leadership to `to`, or to the designated successor (rule 9, leadership transfer; rule 10, heir). Drains
   * work under `lead()`, gives up the lease, and asks the other node to campaign at once. Without work to drain, this
   * takes a few milliseconds. Aborting `signal` cancels only the wait, not the transfer.
   *
   * @returns the new leader, once it is known. It differs from `to` if `to` has crashed in the meantime.
   * @throws GraftError `NOT_LEADER`; `NO_HEIR` if `to`, or every voter, is unresponsive (this node then remains the
   *   leader); `NO_SUCCESSOR` if this node stepped down and no new leader appeared within `electionTimeoutMaxMs`;
   *   `INVALID_ID`; `NODE_CLOSED`.
   */
  transfer(options?: TransferOptions): Promise<NodeId>;
  /**
   * Gives up leadership: like {@link transfer}, but also if there is no successor. With a successor, it resolves when
   * another leader is known, or after `electionTimeoutMaxMs` without one. Without a successor, it resolves as soon as
   * this node has stepped down. Does nothing on a node that does not lead.
   */
  stepDown(waiting?: Waiting): Promise<void>;
  /**
   * Resolves with the leader's id as soon as this node knows one.
   * @throws GraftError `NODE_CLOSED` if the node is closed, or closes first.
   */
  untilLeader(waiting?: Waiting): Promise<NodeId>;
  /**
   * Leaves the cluster. Drains work under `lead()`, transfers leadership if this node leads (rule 9, leadership
   * transfer), closes the driver and the log, and finally reports the change to `CLOSED`. Term and vote stay in the log
   * (rule 1, term and vote). Idempotent, and never rejects.
   *
   * Usually takes a few milliseconds. It waits at most `drainTimeoutMs` for work (1.5 times that for a scheduled run),
   * `electionTimeoutMaxMs` for a successor, and two seconds each for a stalled disk or driver, which is reported
   * (`LOG_WRITE_FAILED`, `DRIVER_FAILED`).
   */
  close(): Promise<void>;
}

/** What operators can reach of a node's schedules. */
export type ServedSchedules = Pick<Schedules, 'status' | 'trigger'>;

/** What runs behind a {@link NodeApi}: a `Shell` in this thread, or the `MainThreadSide` of a worker. */
export interface NodeBackend
  extends Pick<ElectionNode, 'state' | 'leader' | 'term' | 'vote' | 'fencingToken' | 'status' | 'close'> {
  readonly settings: Settings;
  readonly reporter: NodeReporter;
  readonly leaderTasks: LeaderTasks;
  /** The term in which new work under `lead()` may start now. */
  readonly workTerm: Term | undefined;
  /** False once the node has begun to close. */
  readonly isOpen: boolean;
  /** The pending or completed shutdown. */
  readonly closing: Promise<void> | undefined;
  /** Set by the first call of `schedule()`. */
  schedules: ServedSchedules | undefined;
  transfer(term: Term, to: NodeId | undefined): Promise<NodeId>;
  stepDown(term: Term): Promise<void>;
  /** A call of `untilLeader()` has to wait. */
  leaderAwaited?(): void;
}

/** The methods of an {@link ElectionNode}, where they are documented. Checks the arguments and calls the backend. */
export class NodeApi implements ElectionNode {
  readonly id: NodeId;
  /** Lists, pauses and removes the schedules of {@link schedule}, and returns their past runs. */
  readonly schedules: ScheduleControls;
  readonly #backend: NodeBackend;
  readonly #schedules: Schedules;
  readonly #scheduleAccess: ScheduleAccess;
  #hasWarnedNeverLeads = false;

  /** @internal */
  constructor(backend: NodeBackend) {
    this.id = backend.settings.id;
    this.#backend = backend;
    this.#schedules = new Schedules({
      instance: this.id,
      reporter: backend.reporter,
      drainTimeoutMs: backend.leaderTasks.drainTimeoutMs,
      timers: backend.leaderTasks.timers,
      lead: (_name, work, options) => this.lead(work, options),
    });
    this.#scheduleAccess = nodeScheduleAccess(this.#schedules, backend, (call) => this.#assertOpen(call));
    this.schedules = scheduleControls(this.#scheduleAccess);
  }

  get state(): State {
    return this.#backend.state;
  }

  get leader(): NodeId | undefined {
    return this.#backend.leader;
  }

  get term(): Term {
    return this.#backend.term;
  }

  get vote(): string | undefined {
    return this.#backend.vote;
  }

  get fencingToken(): Term | undefined {
    return this.#backend.fencingToken;
  }

  isLeader(): boolean {
    return this.#backend.fencingToken !== undefined;
  }

  status(): NodeStatus {
    return { ...this.#backend.status(), ...this.#schedules.status() };
  }

  on<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#backend.reporter.events.on(name, listener);
    return this;
  }

  once<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#backend.reporter.events.once(name, listener);
    return this;
  }

  off<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#backend.reporter.events.off(name, listener);
    return this;
  }

  /** The name by which `once()` and `on()` of `node:events` call {@link off}. */
  removeListener<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    return this.off(name, listener);
  }

  async lead(work: Work, options: LeadOptions = {}): Promise<void> {
    const backend = this.#backend;
    const settings = parseLead(work, options);
    settings.signal?.throwIfAborted();
    this.#assertOpen('lead');
    // Only a warning, since voters and observers often run the same program (rule 12, observers).
    if (backend.settings.observer && !this.#hasWarnedNeverLeads) {
      this.#hasWarnedNeverLeads = true;
      warn(neverLeads(backend.settings));
    }
    try {
      await backend.leaderTasks.run(work, backend.workTerm, settings);
    } finally {
      // The caller may end the process as soon as this promise settles, so the transfer must be complete by then.
      await backend.closing;
    }
  }

  /**
   * Runs `job` at the times of a cron pattern while this node leads, and records each run in `options.store`. A new
   * leader does not repeat a finished run, and makes up missed ones. See docs/guide/schedules.md.
   *
   * @param name the key of the record in the store.
   * @returns a promise that settles as that of {@link ElectionNode.lead} does. A job that throws does not reject it.
   * @throws GraftError `INVALID_OPTION`; `NODE_CLOSED`.
   */
  async schedule(
    name: string,
    pattern: string | CronLike,
    job: ScheduledJob,
    options: ScheduleOptions = {},
  ): Promise<void> {
    this.#assertOpen('schedule');
    this.#backend.schedules = this.#schedules;
    await this.#schedules.run({ name, pattern, job, options });
  }

  /**
   * Requests a run of a schedule now, as `Pool.trigger` does. Call it on the leader. The run starts when the current one has
   * ended, even if the leader changes. See docs/guide/schedules.md.
   *
   * @returns the run's `scheduledAt`, once the request is durable. It does not wait for the run.
   * @throws GraftError `OUTCOME_UNKNOWN` or the reason of `signal`, after which the run may still start. Nothing was
   *   recorded after `NOT_LEADER`, `SCHEDULE_BLOCKED`, `BUSY`, `INVALID_OPTION` or `NODE_CLOSED`.
   */
  trigger(name: string, options: TriggerOptions = {}): Promise<Date> {
    return triggerRun(this.#scheduleAccess, name, options);
  }

  async transfer(options: TransferOptions = {}): Promise<NodeId> {
    const signal = this.#checkCall('transfer', options, TRANSFER_GROUPS);
    this.#assertOpen('transfer');
    const to = options.to === undefined ? undefined : parseNodeId(options.to, 'to');
    const { fencingToken, leader = 'nobody' } = this.#backend;
    if (fencingToken !== undefined) return await untilAborted(this.#backend.transfer(fencingToken, to), signal);
    throw new GraftError('NOT_LEADER', `node ${this.id} does not lead; ${leader} does, as far as is known`);
  }

  async stepDown(options: Waiting = {}): Promise<void> {
    // A listener of `process.on('SIGUSR2', ...)` is called with the name of the signal.
    const isSignalName = typeof options === 'string' && Object.hasOwn(constants.signals, options);
    const signal = this.#checkCall('stepDown', isSignalName ? {} : options);
    const term = this.fencingToken;
    if (term !== undefined) await untilAborted(this.#backend.stepDown(term), signal);
  }

  async untilLeader(options: Waiting = {}): Promise<NodeId> {
    const signal = this.#checkCall('untilLeader', options);
    this.#assertOpen('untilLeader');
    return this.leader ?? (await this.#nextLeader(signal));
  }

  close(): Promise<void> {
    return this.#backend.close();
  }

  /** Closes the node when an `await using` block ends. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #nextLeader(signal: AbortSignal | undefined): Promise<NodeId> {
    this.#backend.leaderAwaited?.();
    const { events } = this.#backend.reporter;
    let stopListening = (): void => undefined;
    const next = new Promise<NodeId>((resolve, reject) => {
      const onLeader: Listener<'leaderChange'> = ({ leader }) => {
        if (leader !== undefined) resolve(leader);
      };
      const onChange: Listener<'stateChange'> = ({ to }) => {
        if (to === 'CLOSED') reject(new GraftError('NODE_CLOSED', `node ${this.id} closed before a leader was known`));
      };
      events.on('leaderChange', onLeader);
      events.on('stateChange', onChange);
      stopListening = () => {
        events.off('leaderChange', onLeader);
        events.off('stateChange', onChange);
      };
    });
    try {
      return await untilAborted(next, signal);
    } finally {
      stopListening();
    }
  }

  #checkCall(call: string, options: Waiting, groups = WAITING_GROUPS): AbortSignal | undefined {
    const signal = checkWaiting(call, options, groups);
    signal?.throwIfAborted();
    return signal;
  }

  #assertOpen(call: string): void {
    if (this.#backend.isOpen) return;
    throw new GraftError('NODE_CLOSED', `${call}() was called on node ${this.id}, which is closed or closing`);
  }
}

/** Serves an operator's request for a manual run. */
export async function triggerServed(
  { schedules, settings }: NodeBackend,
  name: string,
  options: RequestOptions,
): Promise<Date> {
  if (schedules !== undefined) return await schedules.trigger(name, options);
  throw new GraftError('INVALID_OPTION', `node ${settings.id} has no schedule ${name}: it has not called schedule()`);
}

function neverLeads({ id, membership }: Settings): GraftError {
  const voters = membership.voters === undefined ? '' : ` (${membership.voters.join(', ')})`;
  const text =
    `node ${id} is an observer, and observers never lead, so lead() runs nothing: call it on the voters${voters}, ` +
    'or make this node one of them: leave observer out, and add its id to cluster.voters on every node';
  return new GraftError('NEVER_LEADS', text);
}
