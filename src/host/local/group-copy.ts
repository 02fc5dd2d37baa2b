import { causeText, GraftError, type GraftErrorCode } from '../../base/errors.ts';
import { describe, type GroupNumber, type NodeId } from '../../base/names.ts';
import { type Advice, advise } from '../../base/remedies.ts';
import { CLOSE_TIMEOUT_MS } from '../../election/node/shell.ts';
import type { MembershipView } from '../../replica/core/membership/membership-view.ts';
import type { DatabaseLocation, ResumeDatabase } from '../../replica/machine/persistent/managed-database.ts';
import type { PersistentStateMachine } from '../../replica/machine/persistent/persistent-state-machine.ts';
import type { ReplicaControl } from '../../replica/replica-control.ts';
import { untilAborted, within } from '../../runtime/timeouts.ts';
import { type HostTask, RANK, type Rank } from '../capacity/rationed-queue.ts';
import type { Catalogue } from '../catalogue/catalogue.ts';
import type { Reconciler } from '../catalogue/reconciler.ts';
import type { CopyLabel, CopyPhase, Retry, StartEffect } from '../core/host-io.ts';
import type { FinalState } from '../core/stop-confirmations.ts';
import { votersAmong } from '../core/target.ts';
import type { GroupOptions } from '../options.ts';
import type { SharedLog } from '../storage/host-storage.ts';
import type { DatabaseCopy, GroupDatabases } from './group-databases.ts';
import { ALL_HOSTS } from './group-driver.ts';
import { GroupRun, type RunContext, type RunListener } from './group-run.ts';
import { MachineProbe } from './machine-probe.ts';
import { DATABASES_GUIDE, explainStartFailure, StartCheck, type StartContext, wrongStart } from './start-check.ts';

/** What all copies of a host share. */
export interface CopyContext<Group> extends RunContext, StartContext {
  readonly log: SharedLog;
  readonly catalogue: Catalogue;
  readonly reconciler: Reconciler;
  readonly timeoutMs: number;
  /** The options that are the same for all groups. */
  readonly options: Pick<GroupOptions, 'cluster' | 'id'> & Partial<GroupOptions>;
  readonly groups: {
    readonly copies: ReadonlyMap<GroupNumber, unknown>;
    readonly databases: GroupDatabases;
    lastStopMs(name: string): number;
    noteStart(number: GroupNumber, outcome: 'started' | 'failed'): void;
    noteStop(name: string, number: GroupNumber, final: FinalState | undefined): void;
  };
  start(options: GroupOptions, name: string): Promise<Group>;
  report(name: string, error: GraftError): void;
}

/** A catch-up keeps its slot this long at most, since one that never ends must not block the others. */
const CATCH_UP_MS = 60_000;
/** Any other failure is retried with a backoff. */
const RETRIES: Readonly<Partial<Record<GraftErrorCode, Retry>>> = {
  // The shared log is being reopened, or a stalled write of the previous replica keeps the copy open.
  LOG_READ_FAILED: 'soon',
  LOG_WRITE_FAILED: 'soon',
  LOG_LOCKED: 'soon',
  LOG_CORRUPT: 'onRequest',
  COMMAND_UNREADABLE: 'onRequest',
  MACHINE_TOO_OLD: 'onRequest',
  CLUSTER_REPLACED: 'onRequest',
  REPLICA_DIVERGED: 'never',
  ENTRIES_LOST: 'never',
};

/**
 * A host's copy of one group. It calls the user's `start` function and closes the replica when the core says so, and keeps what
 * a pure core cannot: the user's object, and the last error.
 */
export class GroupCopy<Group> implements DatabaseCopy, HostTask, RunListener {
  readonly number: GroupNumber;
  readonly name: string;
  readonly turn: number;
  /** Set from the start of a replica until it has closed. */
  run: GroupRun | undefined;
  /** Why the last replica failed, until another one has started. */
  failure: unknown;
  /** Why the copy could not be created or deleted, while that is being retried. */
  storeFailure: unknown;
  lastMachine: StartCheck['accepted'];
  readonly #context: CopyContext<Group>;
  /** The result of `start`. */
  #handle: Group | undefined;
  #starting: { readonly aborts: AbortController; readonly ended: Promise<unknown> } | undefined;
  #catchUpEndsAtMs: number | undefined;
  /** Set from the end of the replica's election until it has closed. */
  #final: FinalState | undefined;

  constructor(context: CopyContext<Group>, number: GroupNumber, { name, turn }: CopyLabel) {
    this.#context = context;
    this.number = number;
    this.name = name;
    this.turn = turn;
  }

  /** Undefined once it is deleted. */
  get phase(): CopyPhase['kind'] | undefined {
    // After a refill, another copy has this number.
    if (this.#context.groups.copies.get(this.number) !== this) return undefined;
    const copies = this.#context.reconciler.core.names.get(this.name)?.copies;
    return copies?.find(({ number }) => number === this.number)?.phase.kind;
  }

  /** Whether it is deleted, or certain to be. */
  get isDeleted(): boolean {
    return (this.phase ?? 'deleting') === 'deleting';
  }

  get hasDiverged(): boolean {
    return retryAfter(this.failure) === 'never';
  }

  /** The user's object, while the replica serves. */
  get handle(): Group | undefined {
    return this.replica?.isOpen === true ? this.#handle : undefined;
  }

  /** Undefined until `start` has returned, and while a restore is pending. */
  get replica(): ReplicaControl | undefined {
    return this.#handle === undefined || this.run?.isWithheld ? undefined : this.run?.replica;
  }

  /** Also during `start`, which may be waiting for a leader or for a member. */
  get view(): MembershipView | undefined {
    const replica = this.run?.replica;
    if (!replica?.isOpen || !replica.hasJoined) return undefined;
    return { isStarting: this.#handle === undefined && !replica.hasCallers, ...replica.view() };
  }

  /** Resolves when the replica serves. One that has failed is started again, unless it has diverged. */
  async open(signal: AbortSignal | undefined): Promise<Group> {
    const handle = await this.tryOpen(signal);
    if (handle === undefined) throw stopped(this.name);
    return handle;
  }

  /** Like {@link open}, but returns undefined if the copy is deleted or the host closes. */
  async tryOpen(signal: AbortSignal | undefined): Promise<Group | undefined> {
    const { reconciler, timeoutMs } = this.#context;
    while (this.handle === undefined && !reconciler.isStopped) {
      if (this.isDeleted) return undefined;
      reconciler.post({ kind: 'opened', name: this.name });
      this.prioritize(RANK.awaited);
      const isDecided = (): boolean => this.handle !== undefined || this.phase === 'failed' || this.isDeleted;
      const isInTime = await reconciler.until(this.name, isDecided, { signal, timeoutMs });
      if (this.phase === 'failed') throw this.failure;
      // A start may take any time.
      if (!isInTime && this.phase === 'stopped' && !reconciler.isStopped) throw notReady(this.name, timeoutMs);
    }
    return this.handle;
  }

  // ---------------------------------------------------------------- the queue

  queue(): void {
    const unlessAwaited = this.failure === undefined ? RANK.normal : RANK.last;
    this.#context.work.request(this, this.#context.reconciler.isAwaited(this.name) ? RANK.awaited : unlessAwaited);
  }

  /** Moves the copy forward in the queue, if it is waiting to start. */
  prioritize(rank: Rank): void {
    if (this.phase === 'queued') this.#context.work.request(this, rank);
  }

  begin(): void {
    this.#context.reconciler.post({ kind: 'slot', name: this.name, number: this.number });
    if (this.run === undefined) this.#releaseSlot();
  }

  get isAdvancing(): boolean {
    const replica = this.run?.replica;
    const isLed = replica?.hasJoined !== true || replica.hasLeader;
    return isLed && this.#context.clock.nowMs() < (this.#catchUpEndsAtMs ?? 0);
  }

  #releaseSlot(): void {
    this.#catchUpEndsAtMs = undefined;
    this.#context.work.release(this);
  }

  // ---------------------------------------------------------------- starting and stopping

  start(effect: StartEffect): void {
    const context = this.#context;
    const run = new GroupRun(context, this, context.groups.lastStopMs(this.name));
    const aborts = new AbortController();
    run.isWithheld = effect.isWithheld;
    // A restore that replaces a group keeps the wait of rule 43. With `force`, nothing else outlasts the old leader's lease.
    run.hasNoPredecessor = effect.isWithheld && !context.catalogue.machine.listings.has(this.name);
    this.run = run;
    this.#catchUpEndsAtMs = context.clock.nowMs() + CATCH_UP_MS;
    this.#starting = { aborts, ended: this.#start(run, effect, aborts) };
  }

  /** Never rejects. */
  async stop({ transfers }: { readonly transfers: boolean }): Promise<void> {
    const { run } = this;
    if (!transfers && run?.replica?.hasJoined) this.#final = endElectionOf(run.replica);
    // Only an abort ends a restore() of the state machine that never returns.
    this.#starting?.aborts.abort();
    if (this.#starting !== undefined) await this.#starting.ended;
    await run?.replica?.close();
  }

  /** @returns the error if the start has failed. Its driver is closed then. */
  async #start(run: GroupRun, { role, rejoin }: StartEffect, aborts: AbortController): Promise<unknown> {
    const context = this.#context;
    const options = { ...this.#optionsFor(run.driver, aborts.signal), role, rejoin };
    try {
      run.startCheck = new StartCheck(options, context);
      const handle = await this.#callStart(options, aborts.signal);
      if (run.replica === undefined) throw wrongStart('has returned without starting a replica on its options');
      if (handle === undefined) throw wrongStart('has returned nothing');
      if (!run.replica.isOpen) throw run.replica.failure ?? wrongStart('has returned a closed replica');
      this.#handle = handle;
      this.failure = undefined;
      run.isServing = true;
      context.groups.noteStart(this.number, 'started');
      context.links.deliverEarly(this.number);
      this.onChange();
      return undefined;
    } catch (cause) {
      const explained = run.replica === undefined ? explainStartFailure(cause) : cause;
      const failure = aborts.signal.aborted ? undefined : this.#reportFailedStart(explained);
      // A replica that `start` has not waited for would keep the group's log open.
      aborts.abort(explained);
      await run.replica?.close();
      await run.driver.close();
      return failure;
    } finally {
      this.lastMachine = run.startCheck?.accepted ?? this.lastMachine;
      run.startCheck = undefined;
      this.#starting = undefined;
    }
  }

  /** Calls the user's `start` function only to get a new machine for this copy. Undefined if that has no database. */
  async findMachine(): Promise<PersistentStateMachine<unknown, unknown> | undefined> {
    const { clock, reconciler, timeoutMs } = this.#context;
    if (reconciler.isStopped) throw stopped(this.name);
    const aborts = new AbortController();
    const probe = new MachineProbe((started) => {
      check.checkOptions(started);
      aborts.abort(stopped(this.name));
    });
    const options = this.#optionsFor(probe, aborts.signal);
    const check = new StartCheck(options, this.#context);
    const timer = clock.setTimer(timeoutMs, () => aborts.abort(wrongStart(`has given no machine in ${timeoutMs} ms`)));
    const ended = this.#callStart(options, aborts.signal).then(
      () => wrongStart('has returned without starting a replica on its options'),
      (error: unknown) => error,
    );
    this.#starting = { aborts, ended };
    const failure = await ended;
    this.#starting = undefined;
    timer.cancel();
    if (check.accepted === undefined) throw failure;
    return check.accepted.persistent;
  }

  #optionsFor(rpc: GroupOptions['rpc'], signal: AbortSignal): GroupOptions {
    const context = this.#context;
    const handler = {
      asyncError: (error: GraftError) => context.report(this.name, advise(error, groupAdvice(this.name))),
    };
    const own = { rpc, storage: context.log.storageOf(this.number), handler, signal };
    // Without `cluster.voters` no copy can found a cluster. One that is no member joins (rule G3, new groups).
    return { ...context.options, ...own, join: ALL_HOSTS };
  }

  /** The user's function may ignore the signal. Waiting for it would block `close()` and the removal of the group. */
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

  /** @returns the error for callers. */
  #reportFailedStart(thrown: unknown): unknown {
    const cause = advise(thrown, groupAdvice(this.name));
    const text = `it could not be started: ${causeText(cause)}`;
    const reported = cause instanceof GraftError ? cause : new GraftError('HANDLER_FAILED', text, { cause });
    if (this.failure === undefined) this.#context.groups.noteStart(this.number, 'failed');
    // The retries of thousands of groups would repeat it for ever.
    if (this.failure === undefined || causeText(this.failure) !== causeText(cause))
      this.#context.report(this.name, reported);
    return cause ?? reported;
  }

  // ---------------------------------------------------------------- RunListener

  get preferredLeader(): NodeId | undefined {
    const listing = this.#context.catalogue.machine.listings.get(this.name);
    return listing?.number === this.number ? listing.leader : undefined;
  }

  admits(id: NodeId): boolean {
    return this.#context.reconciler.core.admits(this.name, this.number, id);
  }

  promotes(id: NodeId): boolean {
    return this.#context.reconciler.core.promotes(this.name, this.number, id, this.#context.clock.nowMs());
  }

  mayBeOn(host: NodeId): boolean {
    // The other copies of a pending restore are joining too, and cannot admit this one.
    const pending = this.#context.catalogue.machine.pendingOf(this.name);
    if (pending?.number === this.number) return host === pending.by;
    const { number, voters, report } = this.#context.catalogue.machine.listings.get(this.name) ?? {};
    if (number !== this.number || voters === undefined || report === undefined) return true;
    return voters.includes(host) || report.members.some(({ id }) => id === host);
  }

  openDatabase(location: DatabaseLocation | undefined, resume: ResumeDatabase): Promise<void> {
    return this.#context.groups.databases.open(this, location, resume);
  }

  onStep(replica: ReplicaControl): void {
    // Each recovered group is a cluster of one, and would take writes beside its working original (rule G19).
    replica.setYielding(this.#context.catalogue.control.isYielding);
    if (this.#catchUpEndsAtMs !== undefined && replica.isResting) this.#releaseSlot();
  }

  onChange(): void {
    this.#context.reconciler.viewChanged(this.name);
  }

  async onClosing(run: GroupRun): Promise<void> {
    const { name, number } = this;
    this.#context.groups.noteStop(name, number, this.#final);
    this.#releaseSlot();
    const startFailure = await this.#starting?.ended;
    await run.replica?.close();
    const ownFailure = run.replica?.failure;
    this.run = undefined;
    this.#final = undefined;
    this.#handle = undefined;
    this.failure = startFailure ?? advise(ownFailure, groupAdvice(name));
    // `start` may have wrapped the replica's error.
    const retry = retryAfter(ownFailure ?? startFailure);
    this.#context.reconciler.post({
      kind: 'closed',
      name,
      number,
      isRemoved: run.replica?.view().isRemoved === true,
      retry,
    });
  }
}

function endElectionOf(replica: ReplicaControl): FinalState {
  const { leaderTerm, isChanging, members } = replica.view();
  const term = replica.endElection();
  return { term, ledVoters: leaderTerm === undefined || isChanging ? undefined : votersAmong(members) };
}

function retryAfter(failure: unknown): Retry | undefined {
  if (failure === undefined) return undefined;
  return (failure instanceof GraftError && RETRIES[failure.code]) || 'withBackoff';
}

export function notReady(name: string, timeoutMs: number): GraftError {
  const text = `group ${describe(name)} is being restored, refilled or re-created, and was not ready within ${timeoutMs} ms`;
  return new GraftError('BUSY', `${text}: try again later`);
}

/** The remedies for a single replica concern its directory. On a host they would discard or recover all groups. */
function groupAdvice(name: string): Advice {
  return {
    replaceData: `If the group has a leader elsewhere, call refill(${describe(name)}) on this host, which replaces only this copy`,
    replaceDatabase: `Name each database after the id that open() is given. Move this one away only if no group uses it, not even one that is being replaced, and keep it: it may be the last copy (${DATABASES_GUIDE})`,
    recoverCluster:
      'If a majority is lost for good, restore the group with replace: true (docs/operations/recovery.md#hosts)',
  };
}

function stopped(name: string): GraftError {
  return new GraftError('NODE_CLOSED', `group ${describe(name)} was removed from this host, or the host has closed`);
}
