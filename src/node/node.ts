/// <reference lib="esnext.disposable" preserve="true" />
import { causeText, GraftError } from '../base/errors.js';
import type { Message, ProcessLocation, Term } from '../base/messages.js';
import { type NodeId, parseNodeId } from '../base/names.js';
import type { NodeEvents } from '../base/node-events.js';
import type { ReplicaStatus, State } from '../base/states.js';
import type { Effect } from '../core/election/effects.js';
import { Elector } from '../core/election/elector.js';
import { type Settings, settle } from '../core/election/options.js';
import type { Seats } from '../core/membership/seats.js';
import type { Listener } from '../runtime/events.js';
import { drawIncarnation, ownLocation } from '../runtime/host.js';
import { checkWaiting, untilAborted, WAITING_GROUPS, type Waiting, within } from '../runtime/timeouts.js';
import type { WarmUpSchedule } from '../runtime/warm-up.js';
import { type LeadOptions, parseLead } from '../runtime/work/lead-options.js';
import type { Work } from '../runtime/work/leader-task.js';
import { LeaderTasks, type WorkStatus } from '../runtime/work/leader-tasks.js';
import type { DurableState, TermLog } from '../storage/vote-file/term-log.js';
import { type RpcDriver, warmUpDriver } from '../transport/rpc-driver.js';
import {
  type ElectionNode,
  TRANSFER_GROUPS,
  type TransferOptions,
  untilLeaderHeard,
  warnIfObserver,
} from './election-node.js';
import { checkRecovered, Loop } from './elector-shell.js';
import { Eligibility } from './eligibility.js';
import { EventLoopDelay, LeaderWatch, Measurements, TimingsWatch } from './health.js';
import { LeadershipTransfer, type PrepareHeir } from './leadership-transfer.js';
import { NodeReporter } from './node-reporter.js';
import { firstTermOf, type NodeOptions, type NodeSettings, ownId, parseNodeOptions } from './options.js';
import type { NodeStatus } from './status.js';
import { StatusView } from './status.js';
import { Tracer } from './tracer.js';
import { WarmUp } from './warm-up.js';

// A node is made of these parts. Read Loop first: everything that a node does begins there.
//
//   Loop                 loop/       hands inputs to the Elector (src/core/election) and carries out its effects
//   Notifier, Tracer     events/     tell handlers, listeners, loggers and tracing tools what has happened
//   LeaderTasks          work/       run the user's work under lead() while this node leads
//   LeadershipTransfer   work/       lets work end, then hands leadership over
//   Eligibility          work/       keeps a node from leading while it could not do a leader's work
//   StatusView           health/     answers isLeader() and status(); beside it, watches that warn of trouble
//   WarmUpSchedule       warm-up/    has V8 compile the code of elections before one is needed

/**
 * One node of a cluster that elects a leader.
 *
 * Events say when the state changed. {@link Node.isLeader} says whether this node leads at this very instant: it
 * compares the clock with the end of the lease (rule 8, lease). The answer is right even after the event loop was
 * blocked, when the event of a loss is still to come.
 */
export class Node implements ElectionNode {
  readonly id: NodeId;
  readonly #node: NodeSettings;
  readonly #settings: Settings;
  readonly #elector: Elector;
  readonly #view: StatusView;
  readonly #location: ProcessLocation;
  readonly #trace: Tracer;
  readonly #notifier: NodeReporter;
  readonly #loop: Loop;
  readonly #delay: EventLoopDelay;
  readonly #measurements: Measurements;
  readonly #leaderTasks: LeaderTasks;
  readonly #leadershipTransfer: LeadershipTransfer;
  readonly #eligibility: Eligibility;
  readonly #leaderWatch: LeaderWatch;
  readonly #warmUps: WarmUpSchedule | undefined;
  #listening = false;
  #replicaStatus: (() => ReplicaStatus) | undefined;
  #closing: Promise<void> | undefined;
  /** The error for which this node closes by itself. */
  #failure: GraftError | undefined;
  #onFailure: ((error: GraftError) => void) | undefined;
  /** The term of the leadership that listeners were told of, until they are told of its end. */
  #ledTerm: Term | undefined;

  /**
   * Opens the log, connects, and joins the cluster. Resolves once this node hears the others.
   *
   * Rejects when an option is wrong (`INVALID_*`, `CONTRADICTING_TIMINGS`, `MISSING_*`), when the log cannot be opened
   * (`LOG_*`), when the driver cannot listen (`DRIVER_*`), or with the reason of `options.signal` when that aborts.
   * Nothing is left running then.
   */
  static start(options: NodeOptions): Promise<Node> {
    return Node.#start(options, undefined);
  }

  /**
   * Starts a node as {@link Node.start} does, for a host that shows it to its user in another thread.
   * @internal
   */
  static async startFor(host: NodeHost, options: NodeOptions): Promise<HostedNode> {
    return (await Node.#start(options, host)).#hosted();
  }

  /**
   * Starts a node as {@link Node.start} does, for a host on this thread that does more than elect.
   * @internal
   */
  static async startInside(options: NodeOptions): Promise<HostedNode> {
    return (await Node.#start(options, undefined)).#hosted();
  }

  static async #start(options: NodeOptions, host: NodeHost | undefined): Promise<Node> {
    const settings = parseNodeOptions(options);
    const { log, signal } = settings;
    signal?.throwIfAborted();
    // The log is closed only after it was opened here. One that could not be opened may belong to another node.
    const opened = await log.open();
    try {
      const recovered = checkRecovered(opened);
      signal?.throwIfAborted();
      const node = new Node(settings, recovered, host);
      await node.#join(recovered);
      return node;
    } catch (error) {
      await attempt(() => log.close()).catch(() => undefined);
      throw error;
    }
  }

  private constructor(node: NodeSettings, recovered: DurableState, host: NodeHost | undefined) {
    const { clock, rng, handler, drainTimeoutMs, writeLine } = node;
    this.#node = node;
    this.id = ownId(node, recovered);
    this.#settings = settle(this.id, { ...node.election, firstTerm: firstTermOf(node.election, clock) });
    node.host.keepPaceWith(this.#settings.timings.heartbeatIntervalMs);
    this.#location = ownLocation(clock);
    this.#elector = new Elector({
      settings: this.#settings,
      rng,
      incarnation: drawIncarnation(rng),
      location: this.#location,
      recovered,
    });
    this.#view = new StatusView(this.#elector, clock.nowMs());
    this.#trace = new Tracer(this.#elector);
    this.#notifier = new NodeReporter(handler, clock);
    this.#notifier.identify(this.#trace.origin, writeLine);
    const report = (error: GraftError): void => this.#notifier.report(error);
    this.#delay = new EventLoopDelay({ leaseMs: this.#settings.leaseMs, inThread: host !== undefined, report });
    this.#measurements = new Measurements(this.#elector);
    const watch = new TimingsWatch({ timings: this.#settings.timings, measurements: this.#measurements, report });
    this.#loop = new Loop(this.#elector, clock, {
      persist: (state) => this.#persist(state),
      broadcast: (message) => this.#broadcast(message),
      send: (to, message) => this.#send(to, message),
      held: (message) => this.#trace.held(message),
      tell: (effect) => this.#tell(effect),
      grantVote: (message) => this.#notifier.hooks.grantVote(message),
      position: () => this.#notifier.hooks.position(),
      report,
      taken: () => host?.shown(this.#elector, this.#delay),
      delayed: (delayMs) => {
        this.#delay.note(delayMs);
        this.#measurements.delayed(delayMs);
        watch.look();
        host?.shown(this.#elector, this.#delay);
      },
      before: (input) => {
        if (input.kind === 'message') this.#leaderWatch.hear(input.message);
        this.#trace.before(input, this.#measurements.before(input));
      },
      after: (input) => this.#trace.after(input),
      failed: (error) => {
        this.#elector.abandon();
        host?.shown(this.#elector, this.#delay);
        this.#onLoopFailed(error);
      },
    });
    this.#leaderTasks = new LeaderTasks({
      timers: this.#loop,
      nowMs: () => clock.nowMs(),
      drainTimeoutMs,
      isLeader: (term) => this.isLeader() && this.term === term,
      // A host runs the work in another thread, and notes the work's state itself.
      changed: async (work) => (host === undefined ? await this.#eligibility.noteWork(work) : undefined),
      report,
    });
    this.#leadershipTransfer = new LeadershipTransfer({
      elector: this.#elector,
      loop: this.#loop,
      leaderTasks: this.#leaderTasks,
      events: this.#notifier.events,
    });
    this.#eligibility = new Eligibility({
      elector: this.#elector,
      loop: this.#loop,
      leadershipTransfer: this.#leadershipTransfer,
      drainTimeoutMs,
    });
    this.#leaderWatch = new LeaderWatch({
      settings: this.#settings,
      unfitWork: () => (this.#eligibility.canLead ? undefined : this.#eligibility.work),
      nowMs: () => clock.nowMs(),
      timers: this.#loop,
      report,
    });
    const { observer, interop } = this.#settings;
    // Observers never campaign, and interop mode runs other code than the warm-up does.
    if (!observer && !interop) {
      this.#warmUps = node.host.warmUps('election', {
        rng,
        timers: this.#loop,
        run: (pause) => new WarmUp(this.#elector.nextTerm, (message) => this.#warmUpMessage(message)).run(pause),
      });
    }
  }

  #hosted(): HostedNode {
    return {
      node: this,
      settings: this.#settings,
      setHostAlive: (isAlive) => this.#eligibility.setHostAlive(isAlive),
      setNeeded: (isNeeded) => this.#eligibility.setNeeded(isNeeded),
      setSeats: (seats) => this.#loop.post({ kind: 'seats', seats }),
      heirs: () => this.#elector.heirs(),
      prepareHeirsBy: (prepare) => this.#leadershipTransfer.prepareHeirsBy(prepare),
      noteWork: (work) => this.#eligibility.noteWork(work),
      showReplica: (status) => {
        this.#replicaStatus = status;
        this.#delay.adviseReplica();
      },
      report: (error) => this.#notifier.report(error),
      fail: (error) => this.#loop.fail(error),
      onFailure: (listener) => {
        this.#onFailure = listener;
        if (this.#failure !== undefined) listener(this.#failure);
      },
    };
  }

  async #join(recovered: DurableState): Promise<void> {
    const { rpc, signal } = this.#node;
    // A new id, or a log that was taken over, is written down before anybody hears of this node (rule 4, identity).
    // Otherwise a crash could make one process vote under two ids.
    if (recovered.nodeId === undefined) await this.#save(recovered);
    await (this.#warmUps?.start(signal) ?? untilAborted(Promise.resolve(), signal));
    const { membership, interop, timings } = this.#settings;
    await rpc.init(
      {
        cluster: membership.name,
        id: this.id,
        interop,
        // A message that comes before the start or after the close is dropped. Every rule allows for lost messages.
        receive: (message) => this.#listening && this.#loop.post({ kind: 'message', message }),
        peerGone: (peer) => this.#listening && this.#loop.post({ kind: 'peerGone', id: peer }),
        ended: (error) => this.#endBy(error),
        // CLOSED is the last event, and a driver may fail after it.
        report: (error) => !this.#view.isClosed && this.#notifier.report(error),
        node: {
          heartbeatIntervalMs: timings.heartbeatIntervalMs,
          status: () => this.status(),
          stepDown: async (to) => void (to === undefined ? await this.stepDown() : await this.transfer({ to })),
        },
      },
      signal,
    );
    if (signal?.aborted) {
      await attempt(() => rpc.close()).catch(() => undefined);
      throw signal.reason;
    }
    this.#listening = true;
    this.#loop.post({ kind: 'start' });
    if (this.#failure?.code === 'INTERNAL') {
      await this.#closing;
      throw this.#failure;
    }
    this.#leaderWatch.note(undefined);
    this.#delay.watch(this.#node.clock, (lateMs) => this.#loop.wake(lateMs));
    this.#warmUps?.goOn();
  }

  // ---------------------------------------------------------------- questions

  /** The state of this node at this instant. `LEADER` only while the lease holds by the clock (rule 8, lease). */
  get state(): State {
    return this.#view.state(this.#loop.now());
  }

  /** The id of the leader, as far as this node knows. Its own id only while its lease holds. */
  get leader(): NodeId | undefined {
    return this.#view.leader(this.#loop.now());
  }

  /** The newest term that this node has heard of. It may be ahead of the log while it is being written. */
  get term(): Term {
    return this.#elector.term;
  }

  /**
   * The candidate that this node voted for in its term. It may be ahead of the log while it is being written, but
   * nobody else has been told of the vote then (rule 1, term and vote). After a log of Go graft was taken over, this
   * may be any text.
   */
  get vote(): string | undefined {
    return this.#elector.votedFor;
  }

  /**
   * Tells whether this node leads at this instant, by the clock and not by the last event (rule 8, lease). While it is
   * true on one node, it is true on no other.
   */
  isLeader(): boolean {
    return this.#view.isLeader(this.#loop.now());
  }

  /**
   * The fencing token: the term while this node leads, `undefined` otherwise. Send it along with every write to a
   * guarded resource, which must refuse a token that is lower than the highest one it has seen.
   */
  get fencingToken(): Term | undefined {
    return this.isLeader() ? this.#elector.term : undefined;
  }

  /** Everything that this node knows at this instant. */
  status(): NodeStatus {
    const { measured } = this.#measurements;
    const { work } = this.#eligibility;
    const { errorCounts: errors } = this.#notifier;
    const status = this.#view.status(this.#loop.now(), {
      work,
      errors,
      delay: this.#delay,
      measured,
      location: this.#location,
    });
    return this.#replicaStatus === undefined ? status : { ...status, replica: this.#replicaStatus() };
  }

  // ---------------------------------------------------------------- actions

  /** Calls `listener` at every event of that name. An error that it throws is reported as `HANDLER_FAILED`. */
  on<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#notifier.events.on(name, listener);
    return this;
  }

  /** Calls `listener` at the next event of that name only; otherwise like {@link Node.on}. */
  once<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#notifier.events.once(name, listener);
    return this;
  }

  /** Removes a listener. */
  off<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#notifier.events.off(name, listener);
    return this;
  }

  /**
   * Runs `work` whenever this node leads, one run at a time. Each leadership begins a new run.
   *
   * The run's `signal` aborts when leadership is lost, and also before leadership is handed over. The handover then
   * waits for the work to return, for `drainTimeoutMs` at most (rule 9, leadership transfer). Work must therefore not
   * await `stepDown()`, `transfer()` or `close()`: each would wait that long for the work that waits for it.
   *
   * Work that returns early is done for this term, and the node goes on leading. Work that throws while the node leads
   * ends the call: the node gives leadership up, then the promise rejects with `WORK_FAILED` and the error as its
   * `cause`. Until `lead()` is called again, this node then leads only if no healthy voter can (rule 10, heir). An error
   * that is thrown after `signal` has aborted is reported as `WORK_FAILED`, unless it is the abort itself.
   *
   * On an observer the work never runs, and the process gets the warning `NEVER_LEADS`.
   *
   * @returns a promise that resolves when the node has closed and another one leads. It rejects with the reason of
   *   `signal` when that aborts. In both cases the work has returned before. The promise never settles while the node
   *   is closing.
   * @throws GraftError `NODE_CLOSED` when the node has closed already; `WORK_FAILED`, unless `retry` is given;
   *   `DRIVER_CLOSED` when the node has closed because its driver was given a connection that is closed for good;
   *   `INTERNAL` when it has closed because of a bug in this library; `INVALID_OPTION`.
   */
  async lead(work: Work, options: LeadOptions = {}): Promise<void> {
    const settings = parseLead(work, options, this.#notifier.warnIgnored);
    settings.signal?.throwIfAborted();
    this.#assertOpen('lead');
    warnIfObserver(this.#settings, this.#notifier.warnIgnored);
    try {
      await this.#leaderTasks.run(work, this.fencingToken, settings);
    } finally {
      // The caller may end the process as soon as this promise settles. The handover has to be over by then.
      await this.#closing;
    }
  }

  /**
   * Hands leadership to `to`, or to the heir (rule 9, leadership transfer; rule 10, heir). Lets work under `lead()`
   * end, gives the lease up, and asks the other node to campaign at once. This takes a few milliseconds if there is no
   * work to wait for. If `signal` aborts, only the waiting ends: the handover goes on.
   *
   * @returns the new leader, once it has been heard. It is another one than `to` if `to` has died meanwhile.
   * @throws GraftError `NOT_LEADER`; `NO_HEIR` when `to` does not answer, or no voter does (this node then goes on
   *   leading); `NO_SUCCESSOR` when leadership was given up and no new leader was heard within `electionTimeoutMaxMs`;
   *   `INVALID_ID`; `NODE_CLOSED`.
   */
  async transfer(options: TransferOptions = {}): Promise<NodeId> {
    const signal = checkWaiting('transfer', options, TRANSFER_GROUPS, this.#notifier.warnIgnored);
    const { to } = options;
    signal?.throwIfAborted();
    this.#assertOpen('transfer');
    const heir = to === undefined ? undefined : parseNodeId(to, 'to');
    return await untilAborted(this.#leadershipTransfer.transfer(this.#assertLeads(), heir), signal);
  }

  /**
   * Gives leadership up. Hands it to the heir as {@link Node.transfer} does, but also gives it up if there is no heir.
   * Resolves when another leader was heard, or after `electionTimeoutMaxMs` without one. Does nothing on a node that
   * does not lead.
   */
  async stepDown(options: Waiting = {}): Promise<void> {
    const signal = checkWaiting('stepDown', options, WAITING_GROUPS, this.#notifier.warnIgnored);
    signal?.throwIfAborted();
    if (this.isLeader()) await untilAborted(this.#leadershipTransfer.stepDown(this.term), signal);
  }

  /**
   * Resolves with the leader's id as soon as this node knows one.
   * @throws GraftError `NODE_CLOSED` when the node has closed, or closes before that.
   */
  async untilLeader(options: Waiting = {}): Promise<NodeId> {
    const signal = checkWaiting('untilLeader', options, WAITING_GROUPS, this.#notifier.warnIgnored);
    signal?.throwIfAborted();
    this.#assertOpen('untilLeader');
    return this.leader ?? (await untilLeaderHeard(this.#notifier.events, { id: this.id, signal }));
  }

  /**
   * Leaves the cluster. Lets work under `lead()` end, hands leadership over if this node leads (rule 9, leadership
   * transfer), closes the driver and the log, and reports the change to `CLOSED` last. Term and vote stay in the log
   * (rule 1, term and vote). Never rejects, and may be called twice.
   *
   * Takes a few milliseconds. It waits at most `drainTimeoutMs` for work, `electionTimeoutMaxMs` for a successor, and
   * two seconds each for a disk or a driver that hangs. A disk or driver that hangs is reported (`LOG_WRITE_FAILED`,
   * `DRIVER_FAILED`).
   */
  close(): Promise<void> {
    this.#closing ??= this.#close(undefined);
    return this.#closing;
  }

  /** Closes the node when an `await using` block ends. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Closes the node because its driver or its election has failed for good. A node that went on would look alive, and
   * could neither vote nor lead (rule 16, only a person ends a node).
   */
  #endBy(failure: GraftError): void {
    if (this.#closing !== undefined) return;
    this.#notifier.report(failure);
    this.#failure = failure;
    this.#closing ??= this.#close(failure);
    this.#onFailure?.(failure);
  }

  /** Closes the node, and tells of the end of its leadership, which the elector no longer can. */
  #onLoopFailed(error: GraftError): void {
    if (this.#closing === undefined) this.#endBy(error);
    else this.#notifier.report(error);
    const term = this.#ledTerm;
    if (term === undefined) return;
    this.#tell({ kind: 'stateChange', from: 'LEADER', to: 'FOLLOWER', term, reason: 'closed' });
    this.#tell({ kind: 'leaderChange', leader: undefined, term });
  }

  /** @param failure the error that ended the driver or the election. Leadership cannot be handed over then. */
  async #close(failure: GraftError | undefined): Promise<void> {
    this.#warmUps?.stop();
    await this.#leaderTasks.stop(`node ${this.id} is closing`, failure);
    if (this.isLeader() && failure === undefined) await this.#leadershipTransfer.stepDown(this.term);
    await this.#leadershipTransfer.settled();
    // The lease may have run out unnoticed, or this node may have won another election meanwhile. Stepping down ends
    // and reports both.
    this.#loop.post({ kind: 'stepDown' });
    this.#loop.post({ kind: 'close' });
    this.#listening = false;
    const { rpc, log } = this.#node;
    await releaseResources({ loop: this.#loop, rpc, log, report: (error) => this.#notifier.report(error) });
    this.#delay.unwatch();
    this.#loop.stop();
    this.#view.close();
    this.#trace.stateChange(this.#notifier.closed(this.term));
  }

  #assertOpen(what: string): void {
    if (this.#closing === undefined) return;
    throw new GraftError('NODE_CLOSED', `${what}() was called on node ${this.id}, which is closed or closing`);
  }

  #assertLeads(): Term {
    const { fencingToken, leader } = this;
    if (fencingToken !== undefined) return fencingToken;
    throw new GraftError('NOT_LEADER', `node ${this.id} does not lead; ${leader ?? 'nobody'} does, as far as is known`);
  }

  // ---------------------------------------------------------------- effects

  async #persist(state: Extract<Effect, { kind: 'persist' }>): Promise<void> {
    try {
      await this.#save(state);
    } catch (error) {
      if (error instanceof GraftError) this.#notifier.report(error);
      throw error;
    }
  }

  async #save({ term, votedFor, isNew }: Pick<DurableState, 'term' | 'votedFor' | 'isNew'>): Promise<void> {
    const { log, clock } = this.#node;
    const beganMs = clock.nowMs();
    const ended = (error: unknown): void => {
      const durationMs = clock.nowMs() - beganMs;
      this.#measurements.persisted(durationMs);
      this.#trace.persisted({ term, votedFor, durationMs, error });
    };
    try {
      await log.save({ term, votedFor, isNew, nodeId: this.id });
      ended(undefined);
    } catch (cause) {
      ended(cause);
      if (cause instanceof GraftError) throw cause;
      throw new GraftError('LOG_WRITE_FAILED', `the log could not be saved: ${causeText(cause)}`, { cause });
    }
  }

  #broadcast(message: Message): void {
    this.#carry(message, () => this.#node.rpc.broadcast(message));
    this.#trace.broadcast(message);
  }

  #send(to: NodeId, message: Message): void {
    this.#carry(message, () => this.#node.rpc.send(to, message));
    this.#trace.sent(to, message);
  }

  #warmUpMessage(message: Message): void {
    try {
      warmUpDriver(this.#node.rpc, message);
    } catch (cause) {
      const text = `the driver threw while warming up: ${causeText(cause)}`;
      this.#notifier.report(new GraftError('DRIVER_FAILED', text, { cause }), 'warming up');
    }
  }

  /**
   * Hands a message to the driver. Drivers must not throw. If one does, the message is lost, and every rule allows for
   * that.
   */
  #carry({ kind }: Message, send: () => void): void {
    try {
      send();
    } catch (cause) {
      if (kind === 'presence') {
        // A driver that was written for d0ad369 may not know this kind. Elections work without it.
        const text = 'the driver cannot send the message kind presence, which detects duplicate ids: add it there';
        this.#notifier.warnIgnored(new GraftError('DRIVER_FAILED', text, { cause }));
        return;
      }
      const text = `the driver threw while sending: ${causeText(cause)}`;
      this.#notifier.report(new GraftError('DRIVER_FAILED', text, { cause }), 'sending');
    }
  }

  #tell(effect: Exclude<Effect, { kind: 'persist' | 'broadcast' | 'send' }>): void {
    switch (effect.kind) {
      case 'report':
        this.#notifier.report(new GraftError(effect.code, effect.text));
        return;
      case 'leaderChange':
        this.#leaderWatch.note(effect.leader);
        this.#eligibility.noteLeader(effect.leader);
        this.#notifier.leaderChange({ leader: effect.leader, term: effect.term });
        return;
      case 'stateChange': {
        const { from, to, term, reason } = effect;
        this.#ledTerm = to === 'LEADER' ? term : undefined;
        // close() reports CLOSED itself, after the log was released: a listener may start a new node on the same log.
        if (to === 'CLOSED') return;
        if (from === 'LEADER') {
          this.#leaderTasks.abort(`leadership of term ${term} is over: ${reason}`);
          this.#eligibility.update();
        }
        if (to === 'LEADER') this.#leaderTasks.renew();
        this.#notifier.stateChange({ from, to, term, reason });
        this.#trace.stateChange(effect);
        // A listener of the change may have blocked until the lease was over.
        if (to === 'LEADER' && this.fencingToken === term) this.#leaderTasks.begin(term);
        return;
      }
      default:
        effect satisfies never;
    }
  }
}

/** Shows a node to its user in another thread. */
export interface NodeHost {
  /**
   * Called when the elector has taken an input, before any of its effects is carried out. When a leader gives up, the
   * user's thread must see that before a message leaves that lets another node lead (rule 9, leadership transfer).
   */
  readonly shown: (elector: Elector, delay: EventLoopDelay) => void;
}

/** A node, and the functions that only its host may call. */
export interface HostedNode {
  readonly node: Node;
  readonly settings: Settings;
  /**
   * Notes whether the host could do a leader's work: its thread shows life, and its log can be written. If not, a leader
   * hands over at once.
   */
  readonly setHostAlive: (isAlive: boolean) => void;
  /**
   * Lets this node stand for election though its work has failed, or has not ended yet. It knows something that the others
   * have to learn from it first. When it no longer may, it hands over.
   */
  readonly setNeeded: (isNeeded: boolean) => void;
  /** Notes which directories of the replicas count. A lease rests on these alone (rule 22, lost disk). */
  readonly setSeats: (seats: Seats) => void;
  /** Lists the voters that could take over from this leader, the best first. */
  readonly heirs: () => readonly NodeId[];
  /** Has each planned handover wait until the host has made an heir ready. */
  readonly prepareHeirsBy: (prepare: PrepareHeir) => void;
  /** Notes the state of the work under `lead()`, which runs in that thread. Resolves when the node has acted on it. */
  readonly noteWork: (work: WorkStatus) => Promise<void>;
  /** Adds the state of a replicated log to the status of this node. */
  readonly showReplica: (status: () => ReplicaStatus) => void;
  /** Reports an error as if it were the node's own. */
  readonly report: (error: GraftError) => void;
  /** Ends leadership at once, without a handover, and closes the node. `error` is reported, and `lead()` rejects with it. */
  readonly fail: (error: GraftError) => void;
  /** Calls `listener` when the node has begun to close by itself. It has reported the error by then. */
  readonly onFailure: (listener: (error: GraftError) => void) => void;
}

/** The time that a closing node waits for its driver, and then for its log, if they do not answer. */
const LIMIT_MS = 2000;

/** The parts of a node that have to be closed with it. */
export interface NodeResources {
  readonly loop: Loop;
  readonly rpc: RpcDriver;
  readonly log: TermLog;
  readonly report: (error: GraftError) => void;
}

/**
 * Closes the driver, then the log. Errors are reported. A driver or a log that hangs is reported too, and left behind.
 * Never rejects.
 */
export async function releaseResources({ loop, rpc, log, report }: NodeResources): Promise<void> {
  const written = await within(loop, LIMIT_MS, loop.finished());
  const driverFailed = (text: string, cause?: unknown): void =>
    report(new GraftError('DRIVER_FAILED', `closing, the driver ${text}`, { cause }));
  const driverClosed = attempt(() => rpc.close()).catch((cause) => driverFailed(`failed: ${causeText(cause)}`, cause));
  if (!(await within(loop, LIMIT_MS, driverClosed))) driverFailed(`did not end within ${LIMIT_MS} ms`);

  const logFailed = (text: string, cause?: unknown): void =>
    report(new GraftError('LOG_WRITE_FAILED', `closing, the log ${text}`, { cause }));
  const logClosed = attempt(() => log.close()).catch((cause) => logFailed(`failed: ${causeText(cause)}`, cause));
  // If a write hangs, the wait for it is over already. The log stays locked until that write ends.
  if (!written || !(await within(loop, LIMIT_MS, logClosed))) logFailed(`did not answer within ${LIMIT_MS} ms`);
}

/** Calls a function of the user's. Turns an error that it throws at once into a rejection. */
export async function attempt(call: () => Promise<unknown>): Promise<void> {
  await call();
}
