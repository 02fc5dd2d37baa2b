import { GraftError } from '../../base/errors.ts';
import { parseNodeId } from '../../base/names.ts';
import type { Rng } from '../../base/random.ts';
import { areSameBytes } from '../../base/same-bytes.ts';
import type { State } from '../../base/states.ts';
import { checkHandler, type Handler } from '../../election/node/handler.ts';
import { Node } from '../../election/node/node.ts';
import { TermFile } from '../../election/storage/file-log.ts';
import { decodeLog, encodeLog } from '../../election/storage/format.ts';
import { type DurableState, NEW_STATE, type TermLog } from '../../election/storage/term-log.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { LogFileSystem } from '../../storage/files/file-system.ts';
import type { WriteStep } from '../disk/simulated-disk.ts';
import { DiskMachine, type MachineDeps, type SimulatedProcess } from '../engine/machine.ts';
import { timingsOf } from '../engine/process-timings.ts';
import type { MemberView, WorldEvent } from './events.ts';
import type { MachinePlan, Plan } from './plan.ts';

/** The process that a service runs in. */
export interface ServiceContext {
  /** The id of its machine. */
  readonly id: string;
  /** The number of this process on its machine, from 1. */
  readonly life: number;
  /** The clock of the process, which may drift and stop. The service must wait by this clock only. */
  readonly clock: Clock;
  /** The random generator of the process. The same seed gives the same numbers. */
  readonly random: Rng;
  /** The position that the plan gives the application at this moment (rule 13, application position). */
  readonly position: () => number;
}

/** The code of a user's application, which runs beside the node in each process of a world. */
export interface Service {
  readonly handler?: Handler;
  /** The option of `Node.start` with the same name. */
  readonly drainTimeoutMs?: number;
  /**
   * Called when the node has started.
   *
   * An error that it throws ends the world: the call that advances time rejects with it. The same holds for an error of
   * the handler or of the work under `lead()`. If work should fail in your test, give `lead()` the option `retry`. A
   * GraftError that faults can cause, such as `NO_HEIR`, ends only the process, which is then started again.
   */
  run?(node: Node): Promise<void> | void;
}

/** Creates the service for each process that starts. */
export type ServiceFactory = (context: ServiceContext) => Service;

/** The steps of a write after which new bytes may be durable. */
const SYNCS: ReadonlySet<WriteStep> = new Set(['sync', 'syncData', 'syncDirectory']);

/** A machine that runs a `Node`, and the application beside it. */
export class NodeMachine extends DiskMachine<Node, Plan, WorldEvent> implements MemberView {
  readonly plan: MachinePlan;
  disk = 1;
  readonly #service: ServiceFactory;
  /** The application's position (rule 13, application position). */
  #position: number;
  #durable: DurableState = NEW_STATE;
  #survivor: Uint8Array | undefined;

  constructor(plan: MachinePlan, service: ServiceFactory, deps: MachineDeps<Plan, WorldEvent>) {
    super(plan, deps);
    this.plan = plan;
    this.#service = service;
    this.#position = plan.position;
    if (plan.logTerm === undefined || plan.observer) return;
    // The log was written with the same timings. Otherwise the first grant would need a write, and change what a seed means.
    const grantMs = Math.floor(timingsOf(deps.plan, { id: plan.id, life: 1 }).electionTimeoutMinMs);
    this.#durable = { term: plan.logTerm, votedFor: undefined, nodeId: parseNodeId(plan.id), isNew: false, grantMs };
    this.drive.install(LOG_PATH, encodeLog(this.#durable));
  }

  get observer(): boolean {
    return this.plan.observer;
  }

  get state(): State {
    return this.program?.state ?? 'FOLLOWER';
  }

  get term(): number {
    return this.program?.term ?? this.#durable.term;
  }

  get leader(): string | undefined {
    return this.program?.leader;
  }

  isLeader(): boolean {
    return this.program?.isLeader() ?? false;
  }

  /** Kills the process, and replaces the disk with an empty one. */
  replaceDisk(): void {
    this.crash('kill');
    this.drive.replace();
    this.disk += 1;
    this.#durable = NEW_STATE;
    this.#survivor = undefined;
    this.deps.emit({ kind: 'diskReplaced', by: this.id });
  }

  /** @returns a function that restores the planned position. */
  setPosition(position: number): () => void {
    this.#position = position;
    return () => {
      this.#position = this.plan.position;
    };
  }

  /** Calls a method of the node, as an application would. Does nothing unless it is the leader and running. */
  call(call: 'transfer' | 'stepDown', to: string | undefined): void {
    const { program: node, id: by } = this;
    if (node === undefined || this.condition !== 'running' || !node.isLeader()) return;
    const ended = (outcome: string): void => this.deps.emit({ kind: 'callEnded', by, call, outcome });
    this.deps.emit({ kind: 'call', by, call, ...(to !== undefined && { to }) });
    (call === 'transfer' ? node.transfer({ to }) : node.stepDown()).then(
      (successor) => ended(successor ?? 'done'),
      (cause: unknown) => ended(cause instanceof GraftError ? cause.code : String(cause)),
    );
  }

  protected async run(process: SimulatedProcess<Node>): Promise<void> {
    const { plan, emit } = this.deps;
    const { id, observer, priority } = this.plan;
    const { clock, serviceClock, driver, rng, isAlive } = process;
    const service = this.#service({
      id,
      life: this.life,
      clock: serviceClock,
      random: rng,
      position: () => this.#position,
    });
    if (service.handler !== undefined) checkHandler(service.handler);
    const node = await Node.start({
      cluster: plan.cluster,
      id,
      rpc: driver,
      handler: this.#handlerOf(service.handler, isAlive),
      log: observer ? undefined : this.#logOf(process),
      clock,
      rng,
      observer,
      priority,
      preVote: plan.preVote,
      // As on a machine whose clock is right. The world begins at 0, so terms stay small.
      firstTerm: Math.max(1, Math.floor(this.deps.clock.nowMs())),
      timings: timingsOf(plan, this),
      drainTimeoutMs: service.drainTimeoutMs,
    });
    if (!isAlive()) return;
    process.program = node;
    node.on('leaderChange', ({ leader, term }) => {
      if (isAlive()) emit({ kind: 'leaderChange', by: id, leader, term });
    });
    await service.run?.(node);
  }

  #handlerOf(own: Handler | undefined, isAlive: () => boolean): Handler {
    const { emit, plan, abort } = this.deps;
    const by = this.id;
    return {
      stateChange: (change) => {
        if (isAlive()) emit({ kind: 'stateChange', by, ...change });
        own?.stateChange?.(change);
      },
      asyncError: (error) => {
        if (isAlive()) emit({ kind: 'error', by, code: error.code, text: error.message });
        own?.asyncError?.(error);
        if (error.code === 'HANDLER_FAILED') abort(error.cause);
      },
      currentState: () => own?.currentState?.() ?? (plan.comparesPositions ? Uint8Array.of(this.#position) : undefined),
      grantVote: (position) => {
        const isBehind = plan.comparesPositions && (position[0] ?? 0) < this.#position;
        if (isBehind && isAlive()) emit({ kind: 'positionRefused', by });
        return !isBehind && (own?.grantVote?.(position) ?? true);
      },
    };
  }

  #logOf({ clock, isAlive }: SimulatedProcess<Node>): SimulatedLog {
    const passage = this.writes.passageFor(clock, () => !isAlive());
    return new SimulatedLog({
      fs: this.drive.mount(async (step, apply) => {
        try {
          await passage(step, apply);
        } finally {
          if (SYNCS.has(step)) this.checkDurable();
        }
      }),
      writing: () => this.writes.begin(),
      written: () => this.writes.end(),
      failed: () => this.deps.emit({ kind: 'saveFailed', by: this.id }),
    });
  }

  protected override checkDurable(): void {
    const survivor = this.drive.survivor(LOG_PATH);
    if (survivor === undefined || survivor === this.#survivor) return;
    // A process that starts rewrites what it has read, which need not be decoded again.
    const isKnown = this.#survivor !== undefined && areSameBytes(survivor, this.#survivor);
    this.#survivor = survivor;
    if (!isKnown) this.#durable = decodeLog(survivor, LOG_PATH);
    const found = this.condition !== 'down' && this.program === undefined;
    this.deps.emit({ kind: 'durable', by: this.id, state: this.#durable, found });
  }
}

/** The path of the log on every simulated disk. */
export const LOG_PATH = '/graft.log';

/** The disk of a machine, as one process uses it. */
interface LogDisk {
  readonly fs: LogFileSystem;
  /** A save begins. */
  writing(): void;
  /** The save has succeeded. The process may end here. */
  written(): Promise<void>;
  /** The save has failed, and its leftovers are removed. */
  failed(): void;
}

/**
 * The log of a simulated process. It writes with the same code as `FileLog`. Symbolic links and the lock are left out:
 * they need a real machine, and a simulated machine runs one process at a time.
 */
export class SimulatedLog implements TermLog {
  readonly #disk: LogDisk;
  #termFile: TermFile | undefined;

  constructor(disk: LogDisk) {
    this.#disk = disk;
  }

  async open(): Promise<DurableState> {
    const { termFile, state } = await TermFile.open(this.#disk.fs, LOG_PATH);
    this.#termFile = termFile;
    return state;
  }

  async save(state: DurableState): Promise<void> {
    this.#disk.writing();
    try {
      await this.#termFile?.save(state);
    } catch (error) {
      this.#disk.failed();
      throw error;
    }
    await this.#disk.written();
  }

  async close(): Promise<void> {
    await this.#termFile?.close();
  }
}
