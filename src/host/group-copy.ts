import { causeText, GraftError } from '../base/errors.js';
import { describe, type GroupNumber } from '../base/names.js';
import { type Advice, advise } from '../base/remedies.js';
import type { GroupProblem } from '../base/states.js';
import { CLOSE_TIMEOUT_MS } from '../node/shell.js';
import type { HostedReplica } from '../replica/environment.js';
import { untilAborted, within } from '../runtime/timeouts.js';
import type { SharedLog } from '../storage/shared/host-storage.js';
import { ALL_HOSTS } from './group-driver.js';
import { GroupRun, type RunContext, type RunListener } from './group-run.js';
import type { GroupOptions } from './options.js';
import { RANK, type Rank } from './rationed-queue.js';
import { explainStartFailure, StartCheck, wrongStart } from './start-check.js';
import { type HostTask, Upkeep, type UpkeepContext } from './upkeep.js';

/** What a host stores with each copy, so that it can start the group without the catalogue. */
export interface CopyLabel {
  readonly name: string;
  readonly turn: number;
  /** Set in a copy that was filled from a backup. It may run only once the catalogue lists it. */
  readonly isRestored?: true | undefined;
}

/** What all copies of a host share. */
export interface CopyContext<Group> extends RunContext, UpkeepContext {
  readonly log: SharedLog;
  /** The options that are the same for all groups. */
  readonly options: Pick<GroupOptions, 'cluster' | 'id'> & Partial<GroupOptions>;
  /** The state machines that its replicas have had. */
  readonly usedMachines: WeakSet<object>;
  start(options: GroupOptions, name: string): Promise<Group>;
  report(name: string, error: GraftError): void;
  /** How a copy asks to become a member, if it is none. */
  joiningOf(copy: GroupCopy<Group>): Pick<GroupOptions, 'role' | 'rejoin'>;
  /** The copy could not be read, perhaps because the shared log was being reopened. */
  retryLater(copy: GroupCopy<Group>): void;
  /** The leader of a group has said that this host is not a member. The replica has closed. */
  onRemoved(): void;
}

/** A catch-up keeps its slot this long at most, since one that never ends must not block the others. */
const CATCH_UP_MS = 60_000;
/**
 * How a start fails while the shared log is being reopened, if a write of another group fails during it, or while a stalled
 * write of the previous replica keeps the copy open.
 */
const SHARED_LOG_FAILURES: ReadonlySet<string> = new Set(['LOG_READ_FAILED', 'LOG_WRITE_FAILED', 'LOG_LOCKED']);

/** A host's copy of one group. It keeps a replica running on that copy, until the host stops it. */
export class GroupCopy<Group> implements HostTask, RunListener {
  readonly number: GroupNumber;
  readonly name: string;
  readonly turn: number;
  /** Set from the start of a replica until it has closed. */
  run: GroupRun | undefined;
  /** Set while this host leads the group. */
  upkeep: Upkeep | undefined;
  /** Why the replica does not run. It is started again only on request. */
  failure: unknown;
  /** Set when the leader has said that this copy is not a member. */
  isRemoved = false;
  /** Set while the replica asks to be added even if it was removed, which it does until it is a member. */
  isInsisting = false;
  /** When this host's last replica of this name has stopped (rule G3, new groups). */
  stoppedAtMs: number;
  readonly #context: CopyContext<Group>;
  #running: { readonly handle: Group } | undefined;
  /** Settles when the replica has started, or could not. Exists only while somebody waits. */
  #started: Deferred<Group> | undefined;
  /** Resolves when the last start or close has ended. */
  #busy: Promise<void> | undefined;
  #abortStart: AbortController | undefined;
  #catchUpEndsAtMs: number | undefined;
  #isStopped = false;

  constructor(context: CopyContext<Group>, number: GroupNumber, { name, turn }: CopyLabel, stoppedAtMs: number) {
    this.#context = context;
    this.number = number;
    this.name = name;
    this.turn = turn;
    this.stoppedAtMs = stoppedAtMs;
  }

  /** The user's object, while the replica runs. */
  get handle(): Group | undefined {
    return this.replica?.isOpen === true ? this.#running?.handle : undefined;
  }

  get replica(): HostedReplica | undefined {
    return this.#running === undefined ? undefined : this.run?.replica;
  }

  get problem(): GroupProblem | undefined {
    const { replica } = this;
    if (replica === undefined) return this.failure === undefined ? 'starting' : 'failed';
    const { elector, isSettled } = replica.group;
    const { heartbeats, electorate, settings, leader } = elector;
    if (leader === undefined) return 'noLeader';
    if (heartbeats === undefined) return isSettled ? undefined : 'catchingUp';
    return electorate.voters?.some((id) => id !== settings.id && heartbeats.isSilent(id)) ? 'voterSilent' : undefined;
  }

  /** Starts the replica when its turn has come, unless it runs. */
  queueStart(rank: Rank): void {
    if (this.run !== undefined || this.#isStopped) return;
    this.failure = undefined;
    this.#context.work.request(this, rank);
  }

  /** Resolves when the replica runs. One that has failed is started again. */
  async open(signal: AbortSignal | undefined): Promise<Group> {
    if (this.#running !== undefined && this.replica?.isOpen === true) return this.#running.handle;
    if (this.#isStopped) throw stopped(this.name);
    this.#started ??= deferred();
    this.queueStart(RANK.awaited);
    return await untilAborted(this.#started.promise, signal);
  }

  /** Closes the replica once it has started, so that it is started again. */
  restart(): void {
    this.isInsisting = false;
    void this.#busy?.then(() => this.replica?.close());
  }

  /** Closes the replica for good. Never rejects. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#context.work.release(this);
    this.#started?.reject(stopped(this.name));
    // Only an abort ends a restore() of the state machine that never returns.
    this.#abortStart?.abort();
    await this.#busy;
    await this.replica?.close();
    await this.#busy;
  }

  // ---------------------------------------------------------------- HostTask

  begin(): void {
    this.#catchUpEndsAtMs = this.#context.clock.nowMs() + CATCH_UP_MS;
    this.#busy = this.#start();
  }

  get isAdvancing(): boolean {
    const isLed = this.replica === undefined || this.replica.elector.leader !== undefined;
    return isLed && this.#context.clock.nowMs() < (this.#catchUpEndsAtMs ?? 0);
  }

  async #start(): Promise<void> {
    const context = this.#context;
    const run = new GroupRun(context, this, this.stoppedAtMs);
    const aborts = new AbortController();
    const storage = context.log.storageOf(this.number);
    const handler = {
      asyncError: (error: GraftError) => context.report(this.name, advise(error, groupAdvice(this.name))),
    };
    // Without `cluster.voters` no copy can found a cluster. One that has no seat joins (rule G3, new groups).
    const joining = { join: ALL_HOSTS, ...context.joiningOf(this) };
    this.run = run;
    this.isRemoved = false;
    this.isInsisting = joining.rejoin === true;
    this.#abortStart = aborts;
    try {
      const options = { ...context.options, ...joining, rpc: run.driver, storage, handler, signal: aborts.signal };
      run.startCheck = new StartCheck(options, context.usedMachines);
      const handle = await this.#callStart(options, aborts.signal);
      if (run.replica === undefined) throw wrongStart('has returned without starting a replica on its options');
      if (handle === undefined) throw wrongStart('has returned nothing');
      this.#running = { handle };
      run.isServing = true;
      context.links.deliverEarly(this.number);
      if (run.replica.isOpen) this.#started?.resolve(handle);
      this.#started = run.replica.isOpen ? undefined : this.#started;
    } catch (cause) {
      const failure = run.replica === undefined ? explainStartFailure(cause) : cause;
      // A replica that `start` has not waited for would keep the group's log open.
      aborts.abort(failure);
      if (!this.#isStopped) this.#fail(advise(failure, groupAdvice(this.name)));
      await run.replica?.close();
      await run.driver.close();
    }
    run.startCheck = undefined;
    this.#abortStart = undefined;
  }

  /** The user's function may ignore the signal. Waiting for it would block `close()` and every later change of the copies. */
  async #callStart(options: GroupOptions, signal: AbortSignal): Promise<Group> {
    const starting = Promise.resolve(this.#context.start(options, this.name));
    try {
      return await untilAborted(starting, signal);
    } catch (error) {
      // An aborted replica needs time to close its log.
      if (signal.aborted) await within(this.#context.clock, CLOSE_TIMEOUT_MS, Promise.allSettled([starting]));
      throw error;
    }
  }

  #fail(cause: unknown): void {
    const text = `it could not be started: ${causeText(cause)}`;
    this.failure = cause ?? new GraftError('HANDLER_FAILED', text);
    this.#started?.reject(this.failure);
    this.#started = undefined;
    this.#context.report(
      this.name,
      cause instanceof GraftError ? cause : new GraftError('HANDLER_FAILED', text, { cause }),
    );
  }

  // ---------------------------------------------------------------- RunListener

  onStep(replica: HostedReplica): void {
    const { elector, isRemoved } = replica.group;
    // The host's next tick is too late for a group of one that is starting, which elects itself at once (rule G19).
    if (this.#context.catalogue.shell.group.isHeld) replica.eligibility.setAvailable(false);
    if (elector.isResting && this.#catchUpEndsAtMs !== undefined) this.#endCatchUp();
    if (elector.isResting) this.isInsisting = false;
    if (isRemoved && !this.isRemoved) {
      this.isRemoved = true;
      void Promise.resolve().then(() => replica.close());
    }
    if (elector.state === 'LEADER') {
      this.upkeep ??= new Upkeep(this.#context, this, replica);
      this.upkeep.onStep();
    } else if (this.upkeep !== undefined) this.#endUpkeep();
  }

  onClosing(run: GroupRun): void {
    this.stoppedAtMs = this.#context.clock.nowMs();
    this.#endCatchUp();
    this.#endUpkeep();
    this.#busy = this.#afterClose(run, this.#busy);
  }

  /** A replica that the user has closed is started again, since the group would otherwise lack a copy unnoticed. */
  async #afterClose({ replica }: GroupRun, starting: Promise<void> | undefined): Promise<void> {
    const context = this.#context;
    await starting;
    await replica?.close();
    this.run = undefined;
    this.#running = undefined;
    this.failure ??= advise(replica?.failure, groupAdvice(this.name));
    if (this.#isStopped) return;
    if (this.isRemoved) context.onRemoved();
    if (this.#started !== undefined) this.queueStart(RANK.awaited);
    else if (this.failure === undefined && !this.isRemoved) this.queueStart(RANK.normal);
    else if (this.failure instanceof GraftError && SHARED_LOG_FAILURES.has(this.failure.code)) context.retryLater(this);
  }

  #endCatchUp(): void {
    this.#catchUpEndsAtMs = undefined;
    this.#context.work.release(this);
  }

  #endUpkeep(): void {
    this.upkeep?.stop();
    this.upkeep = undefined;
  }
}

interface Deferred<Value> {
  readonly promise: Promise<Value>;
  resolve(value: Value): void;
  reject(reason: unknown): void;
}

function deferred<Value>(): Deferred<Value> {
  const settle: Omit<Deferred<Value>, 'promise'> = { resolve: () => undefined, reject: () => undefined };
  const promise = new Promise<Value>((resolve, reject) => Object.assign(settle, { resolve, reject }));
  // Every caller may have been aborted.
  promise.catch(() => undefined);
  return { promise, ...settle };
}

/** The remedies for a single replica concern its directory. On a host they would discard or recover all groups. */
function groupAdvice(name: string): Advice {
  return {
    replaceData: `If the group has a leader elsewhere, call refill(${describe(name)}) on this host, which replaces only this copy`,
    recoverCluster:
      'If a majority is lost for good, restore the group with replace: true (docs/operations/recovery.md#hosts)',
  };
}

function stopped(name: string): GraftError {
  return new GraftError('NODE_CLOSED', `group ${describe(name)} was removed from this host, or the host has closed`);
}
