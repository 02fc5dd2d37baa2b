import { parseNodeId } from '../../base/names.js';
import type { Rng } from '../../base/random.js';
import type { State } from '../../base/states.js';
import type { Handler } from '../../node/handler.js';
import { checkHandler } from '../../node/handler.js';
import { Node } from '../../node/node.js';
import type { Clock } from '../../runtime/clock.js';
import type { LogFileSystem } from '../../storage/files/file-system.js';
import { TermFile } from '../../storage/vote-file/file-log.js';
import { decodeLog, encodeLog } from '../../storage/vote-file/format.js';
import type { DurableState, TermLog } from '../../storage/vote-file/term-log.js';
import { NEW_STATE } from '../../storage/vote-file/term-log.js';
import { SimulatedDisk, type WriteStep } from '../disk/simulated-disk.js';
import { WriteFaults } from '../disk/write-faults.js';
import { ProcessHost, type SimulatedProcess, type WorldPorts } from '../engine/machine.js';
import { derivedRng } from '../random.js';
import type { MemberView, WorldEvent } from './events.js';
import type { Death, MachinePlan, Plan } from './plan.js';

/** The parts of a world that its machines need. */
export interface MachinePorts extends WorldPorts {
  readonly plan: Plan;
  readonly service: ServiceFactory;
  readonly tell: (event: WorldEvent) => void;
}

/** The steps of a write after which new bytes may be durable. */
const SYNCS: ReadonlySet<WriteStep> = new Set(['sync', 'syncData', 'syncDirectory']);

/** One machine of a cluster. Its disk and the speed of its clocks stay the same from one process to the next. */
export class Machine implements MemberView {
  readonly plan: MachinePlan;
  readonly writes: WriteFaults;
  /** The application's position (rule 13, application position). */
  position: number;
  disk = 1;
  readonly #ports: MachinePorts;
  readonly #host: ProcessHost<Node>;
  readonly #disk: SimulatedDisk;
  #durable: DurableState = NEW_STATE;
  #survivor: Uint8Array | undefined;

  constructor(plan: MachinePlan, ports: MachinePorts) {
    const { seed, disk } = ports.plan;
    this.plan = plan;
    this.position = plan.position;
    this.#ports = ports;
    this.#host = new ProcessHost({
      ...ports,
      id: plan.id,
      seed,
      rate: plan.rate,
      run: (process) => this.#run(process),
      ended: () => this.writes.reset(),
    });
    this.#disk = new SimulatedDisk(derivedRng(seed, `disk ${plan.id}`));
    if (plan.logTerm !== undefined && !plan.observer) {
      const state: DurableState = {
        term: plan.logTerm,
        votedFor: undefined,
        nodeId: parseNodeId(plan.id),
        isNew: false,
      };
      this.#disk.install(LOG_PATH, encodeLog(state));
      this.#durable = state;
    }
    this.writes = new WriteFaults(disk, derivedRng(seed, `writes ${plan.id}`));
  }

  // ---------------------------------------------------------------- questions

  get id(): string {
    return this.plan.id;
  }

  get observer(): boolean {
    return this.plan.observer;
  }

  get life(): number {
    return this.#host.life;
  }

  get condition(): MemberView['condition'] {
    return this.#host.condition;
  }

  /** The node of the running process, once it has started. */
  get node(): Node | undefined {
    return this.#host.program;
  }

  get isClosing(): boolean {
    return this.#host.isClosing;
  }

  /** The number of timers of the service, while its process runs. */
  get serviceTimers(): number {
    return this.#host.serviceTimers;
  }

  get state(): State {
    return this.node?.state ?? 'FOLLOWER';
  }

  get term(): number {
    return this.node?.term ?? this.#durable.term;
  }

  get leader(): string | undefined {
    return this.node?.leader;
  }

  isLeader(): boolean {
    return this.node?.isLeader() ?? false;
  }

  // ---------------------------------------------------------------- processes

  /** Starts a process, unless there is one. */
  start(): void {
    this.#host.start();
  }

  /** Ends the process at once. It sends nothing more, and its write stays half done. */
  crash(how: Death): void {
    const isGone = this.#host.crash(() => {
      if (how === 'powerCut') this.#disk.powerCut();
    });
    if (isGone) this.#look();
  }

  /** {@inheritDoc ProcessHost.close} */
  close(): Promise<void> {
    return this.#host.close();
  }

  /** Replaces the disk by an empty one. A process that still runs dies. */
  replaceDisk(): void {
    this.crash('kill');
    this.#disk.replace();
    this.disk += 1;
    this.#durable = NEW_STATE;
    this.#survivor = undefined;
    this.#ports.tell({ kind: 'diskReplaced', by: this.id });
  }

  /** Drops the process, since the world has ended. */
  abandon(): void {
    this.#host.abandon();
  }

  // ---------------------------------------------------------------- clocks

  /** {@inheritDoc ProcessHost.stop} */
  stop(how: 'pause' | 'suspend'): () => void {
    return this.#host.stop(how);
  }

  /** {@inheritDoc ProcessHost.jumpWall} */
  jumpWall(byMs: number): void {
    this.#host.jumpWall(byMs);
  }

  // ---------------------------------------------------------------- implementation

  async #run(process: SimulatedProcess<Node>): Promise<void> {
    const { plan, tell, service: serviceOf } = this.#ports;
    const { id, observer, priority } = this.plan;
    const { clock, serviceClock, driver, rng, isAlive } = process;
    const service = serviceOf({
      id,
      life: this.life,
      clock: serviceClock,
      random: rng,
      position: () => this.position,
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
      firstTerm: Math.max(1, Math.floor(this.#ports.clock.nowMs())),
      timings: plan.timings,
      drainTimeoutMs: service.drainTimeoutMs,
    });
    if (!isAlive()) return;
    process.program = node;
    node.on('leaderChange', ({ leader, term }) => {
      if (isAlive()) tell({ kind: 'leaderChange', by: id, leader, term });
    });
    await service.run?.(node);
  }

  #handlerOf(own: Handler | undefined, isAlive: () => boolean): Handler {
    const { tell, plan, broken } = this.#ports;
    const by = this.id;
    return {
      stateChange: (change) => {
        if (isAlive()) tell({ kind: 'stateChange', by, ...change });
        own?.stateChange?.(change);
      },
      asyncError: (error) => {
        if (isAlive()) tell({ kind: 'error', by, code: error.code, text: error.message });
        own?.asyncError?.(error);
        if (error.code === 'HANDLER_FAILED') broken(error.cause);
      },
      currentState: () => own?.currentState?.() ?? (plan.comparesPositions ? Uint8Array.of(this.position) : undefined),
      grantVote: (position) => {
        const isBehind = plan.comparesPositions && (position[0] ?? 0) < this.position;
        if (isBehind && isAlive()) tell({ kind: 'positionRefused', by });
        return !isBehind && (own?.grantVote?.(position) ?? true);
      },
    };
  }

  #logOf({ clock, isAlive }: SimulatedProcess<Node>): SimulatedLog {
    const passage = this.writes.passageFor(clock, () => !isAlive());
    const disk = this.#disk;
    return new SimulatedLog({
      fs: disk.mount(async (step, apply) => {
        try {
          await passage(step, apply);
        } finally {
          if (SYNCS.has(step)) this.#look();
        }
      }),
      writing: () => this.writes.begin(),
      written: () => this.writes.end(),
      failed: () => this.#ports.tell({ kind: 'saveFailed', by: this.id }),
    });
  }

  /** Reports the state that would survive a crash, if it has changed. */
  #look(): void {
    const survivor = this.#disk.survivor(LOG_PATH);
    if (survivor === undefined || survivor === this.#survivor) return;
    // A process that starts writes down again what it has found. That need not be decoded once more.
    const isKnown = this.#survivor !== undefined && Buffer.compare(survivor, this.#survivor) === 0;
    this.#survivor = survivor;
    if (!isKnown) this.#durable = decodeLog(survivor, LOG_PATH);
    const found = this.condition !== 'down' && this.node === undefined;
    this.#ports.tell({ kind: 'durable', by: this.id, state: this.#durable, found });
  }
}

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
   * An error that it throws ends the world: the call that lets time pass rejects with it. The same holds for an error
   * of the handler or of the work under `lead()`. If work should fail in your test, give `lead()` the option `retry`. A
   * GraftError that faults can cause, such as `NO_HEIR`, ends only the process, which is then started again.
   */
  run?(node: Node): Promise<void> | void;
}

/** Makes the service for each process that starts. */
export type ServiceFactory = (context: ServiceContext) => Service;

/** The path of the log on every simulated disk. */
export const LOG_PATH = '/graft.log';

/** The disk of a machine, as one process uses it. */
export interface LogDisk {
  readonly fs: LogFileSystem;
  /** A save begins. */
  writing(): void;
  /** The save has succeeded. The process may end here. */
  written(): Promise<void>;
  /** The save has failed, and its leftovers are removed. */
  failed(): void;
}

/**
 * The log of a simulated process. The bytes and steps of a save are those of `FileLog`, since they share their code.
 * Symbolic links and the lock are left out: they need a real machine, and a simulated machine runs one process at a
 * time.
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
