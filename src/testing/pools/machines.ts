import { parseNodeId } from '../../base/names.js';
import type { Rng } from '../../base/random.js';
import type { JournalId, Session } from '../../core/pool/ids.js';
import type { VoterStatus } from '../../core/pool/status.js';
import { VoterDurableState } from '../../core/pool/voter/journal.js';
import type { MembershipStatus } from '../../pool/member/pool.js';
import { Pool } from '../../pool/member/pool.js';
import { Voter } from '../../pool/voter/voter.js';
import type { Clock } from '../../runtime/clock.js';
import type { LogFileSystem } from '../../storage/files/file-system.js';
import {
  DirectoryJournal,
  decodeJournal,
  encodeEverything,
  type JournalLocation,
} from '../../storage/journal/directory-journal.js';
import { encodeBatchFile } from '../../storage/wal/batch-file.js';
import { SimulatedDisk, type WriteStep } from '../disk/simulated-disk.js';
import { WriteFaults } from '../disk/write-faults.js';
import type { FaultyMachine } from '../engine/fault-injector.js';
import { ProcessHost, type SimulatedProcess, type WorldPorts } from '../engine/machine.js';
import type { Death } from '../nodes/plan.js';
import { derivedRng } from '../random.js';
import type { PoolMemberView, PoolVoterView, PoolWorldEvent } from './events.js';
import type { MemberPlan, PoolPlan, VoterPlan } from './plan.js';

/** The wall time at which the journals were created, in worlds whose voters have met before. */
const CREATED_MS = 1_000;

/** The first and the last steps of a write to the journal. It either writes over the file, or makes a new one. */
const FIRST_STEPS: ReadonlySet<WriteStep> = new Set(['open', 'overwrite']);
const LAST_STEPS: ReadonlySet<WriteStep> = new Set(['syncData', 'syncDirectory']);

/** A machine with a disk. It runs voters, one after the other. */
export class VoterMachine implements PoolVoterView, FaultyMachine {
  readonly id: string;
  /** The name of its voter. A machine that replaces another one has the same name, and another id. */
  readonly name: string;
  readonly writes: WriteFaults;
  journal: JournalId | undefined;
  isRetired = false;
  /** True if the machine has come after the world began. */
  readonly #isLate: boolean;
  readonly #ports: PoolMachinePorts;
  readonly #host: ProcessHost<Voter>;
  #disk: SimulatedDisk;
  #disksLost = 0;
  #survivor: Uint8Array | undefined;

  constructor({ id, rate }: VoterPlan, ports: PoolMachinePorts, name = id) {
    const { seed, disk, hasBegun } = ports.plan;
    this.id = id;
    this.name = name;
    this.#isLate = !ports.plan.voters.some((voter) => voter.id === id);
    this.#ports = ports;
    this.#host = new ProcessHost({
      ...ports,
      id,
      seed,
      rate,
      run: (process) => this.#run(process),
      ended: () => this.writes.reset(),
    });
    this.#disk = new SimulatedDisk(derivedRng(seed, `disk ${id}`));
    this.writes = new WriteFaults(disk, derivedRng(seed, `writes ${id}`));
    if (hasBegun && !this.#isLate) {
      this.#disk.install(
        JOURNAL_PATH,
        encodeBatchFile(encodeEverything(begunJournal(ports.plan, id)), JOURNAL_ROOM_BYTES).bytes,
      );
    }
  }

  get life(): number {
    return this.#host.life;
  }

  get condition(): PoolVoterView['condition'] {
    return this.#host.condition;
  }

  get isReady(): boolean {
    return this.#host.program !== undefined && !this.#host.isClosing;
  }

  /** The running voter, once it has started. */
  get voter(): Voter | undefined {
    return this.#host.program;
  }

  /** True if its disk makes it a voter after any crash at this instant. */
  get hasSeat(): boolean {
    const survivor = this.#disk.survivor(JOURNAL_PATH);
    if (survivor === undefined || survivor.length === 0) return false;
    const { hasBegun, isListed } = decodeJournal(survivor, JOURNAL_PATH);
    return hasBegun && isListed;
  }

  /** Ends the process at once, and takes the disk away. The next process finds an empty one. */
  loseDisk(): void {
    this.#host.crash();
    this.#disksLost += 1;
    this.#disk = new SimulatedDisk(derivedRng(this.#ports.plan.seed, `disk ${this.id} ${this.#disksLost}`));
    this.#survivor = undefined;
    this.journal = undefined;
  }

  status(): VoterStatus | undefined {
    return this.voter?.status();
  }

  start(): void {
    this.#host.start();
  }

  crash(how: Death): void {
    const isGone = this.#host.crash(() => {
      if (how === 'powerCut') this.#disk.powerCut();
    });
    if (isGone) this.#look();
  }

  close(): Promise<void> {
    return this.#host.close();
  }

  stop(how: 'pause' | 'suspend'): () => void {
    return this.#host.stop(how);
  }

  jumpWall(byMs: number): void {
    this.#host.jumpWall(byMs);
  }

  abandon(): void {
    this.#host.abandon();
  }

  async #run(process: SimulatedProcess<Voter>): Promise<void> {
    const { plan, tell, broken } = this.#ports;
    const { clock, rng, driver, isAlive } = process;
    const voter = await Voter.start({
      id: this.name,
      voters: [...new Set([...plan.voters.map(({ id }) => id), this.name])],
      directory: new SimulatedJournal(this.#mount(process)),
      // The network knows machines, so that it can cut off one of two voters with the same name.
      rpc: { openChannel: (context, signal) => driver.openChannel({ ...context, id: parseNodeId(this.id) }, signal) },
      replace: true,
      add: this.#isLate,
      promiseMs: plan.promiseMs,
      forgetAfterMs: plan.forgetAfterMs,
      clock,
      rng,
    });
    if (!isAlive()) return;
    process.program = voter;
    voter.on('asyncError', ({ code, message, cause }) => {
      if (isAlive()) tell({ kind: 'error', by: this.id, code, text: message });
      if (code === 'HANDLER_FAILED') broken(cause);
    });
  }

  #mount({ clock, isAlive }: SimulatedProcess<Voter>): LogFileSystem {
    const passage = this.writes.passageFor(clock, () => !isAlive());
    return this.#disk.mount(async (step, apply) => {
      if (FIRST_STEPS.has(step)) this.writes.begin();
      try {
        await passage(step, apply);
      } finally {
        if (LAST_STEPS.has(step)) this.#look();
      }
      if (LAST_STEPS.has(step)) await this.writes.end();
    });
  }

  /** Reports the state that would survive a crash, if it has changed. */
  #look(): void {
    const survivor = this.#disk.survivor(JOURNAL_PATH);
    if (survivor === undefined || survivor.length === 0 || survivor === this.#survivor) return;
    this.#survivor = survivor;
    const state = decodeJournal(survivor, JOURNAL_PATH);
    this.journal = state.journal.id;
    this.#ports.tell({ kind: 'durable', by: this.id, state });
  }
}

/** The journal of a voter that has met the others, and has not voted yet. */
function begunJournal({ voters }: PoolPlan, id: string): VoterDurableState {
  const seats = voters.map((voter, index) => ({ voter: parseNodeId(voter.id), journal: index + 1 }));
  const journal = seats.find(({ voter }) => voter === id)?.journal ?? 0;
  const durable = new VoterDurableState({ id: journal, createdMs: CREATED_MS });
  durable.apply({ kind: 'list', list: { number: CREATED_MS, seats } });
  durable.apply({ kind: 'begun' });
  return durable;
}

/** A machine without a disk. It runs copies of the service, one after the other. */
export class MemberMachine implements PoolMemberView, FaultyMachine {
  readonly id: string;
  readonly #ports: PoolMachinePorts;
  readonly #service: PoolServiceFactory;
  readonly #host: ProcessHost<Pool>;
  #session: Session | undefined;

  constructor({ id, rate }: MemberPlan, service: PoolServiceFactory, ports: PoolMachinePorts) {
    this.id = id;
    this.#ports = ports;
    this.#service = service;
    const { seed } = ports.plan;
    this.#host = new ProcessHost({ ...ports, id, seed, rate, run: (process) => this.#run(process) });
  }

  get life(): number {
    return this.#host.life;
  }

  get condition(): PoolMemberView['condition'] {
    return this.#host.condition;
  }

  get isReady(): boolean {
    return this.#host.program !== undefined && !this.#host.isClosing;
  }

  /** The pool as this copy sees it, once it has joined. */
  get pool(): Pool | undefined {
    return this.#host.program;
  }

  get session(): Session | undefined {
    return this.pool === undefined ? undefined : this.#session;
  }

  status(): MembershipStatus | undefined {
    return this.pool?.status();
  }

  isLeader(election: string): boolean {
    return this.pool?.isLeader(election) ?? false;
  }

  start(): void {
    this.#host.start();
  }

  /** Ends the process at once. A power cut does no more harm than a kill, since there is no disk. */
  crash(_how: Death): void {
    this.#host.crash();
  }

  close(): Promise<void> {
    return this.#host.close();
  }

  stop(how: 'pause' | 'suspend'): () => void {
    return this.#host.stop(how);
  }

  jumpWall(byMs: number): void {
    this.#host.jumpWall(byMs);
  }

  abandon(): void {
    this.#host.abandon();
  }

  async #run(process: SimulatedProcess<Pool>): Promise<void> {
    const { plan, tell, broken } = this.#ports;
    const { clock, serviceClock, rng, driver, isAlive } = process;
    const by = this.id;
    const service = this.#service({ id: by, life: this.life, clock: serviceClock, random: rng });
    const { drainTimeoutMs } = service;
    const pool = await Pool.join({ name: plan.pool, member: by, rpc: driver, clock, rng, drainTimeoutMs });
    if (!isAlive()) return;
    process.program = pool;
    this.#session = pool.status().session;
    pool.on('elected', (leadership) => {
      if (isAlive()) tell({ kind: 'elected', by, ...leadership });
    });
    pool.on('deposed', (leadership) => {
      if (isAlive()) tell({ kind: 'deposed', by, ...leadership });
    });
    pool.on('asyncError', ({ code, message, cause }) => {
      if (isAlive()) tell({ kind: 'error', by, code, text: message });
      if (code === 'HANDLER_FAILED') broken(cause);
    });
    await service.run?.(pool);
  }
}

/** The path of the journal on the disk of every simulated voter. */
export const JOURNAL_PATH = '/journal';
/** The size of the journal. It has room for four writes only, so that worlds also test how a new file is made. */
export const JOURNAL_ROOM_BYTES = 16_384;

/** The production journal on a simulated disk. It has no lock, since a simulated machine runs one process at a time. */
export class SimulatedJournal extends DirectoryJournal {
  constructor(fs: LogFileSystem) {
    super('/', { fs, roomBytes: JOURNAL_ROOM_BYTES });
  }

  protected override async acquire(): Promise<JournalLocation> {
    return { path: JOURNAL_PATH };
  }
}

/** The parts of a world that its machines need. */
export interface PoolMachinePorts extends WorldPorts {
  readonly plan: PoolPlan;
  readonly tell: (event: PoolWorldEvent) => void;
}

/** The process that a copy of the service runs in. */
export interface PoolServiceContext {
  /** The id of its machine. */
  readonly id: string;
  /** The number of this process on its machine, from 1. */
  readonly life: number;
  /** The clock of the process, which may drift and stop. The service must wait by this clock only. */
  readonly clock: Clock;
  /** The random generator of the process. The same seed gives the same numbers. */
  readonly random: Rng;
}

/** The code of a user's application, which runs in each copy. */
export interface PoolService {
  /** The option of `Pool.join` with the same name. */
  readonly drainTimeoutMs?: number;
  /**
   * Called when the copy has joined the pool.
   *
   * An error that it throws ends the world: the call that lets time pass rejects with it. The same holds for an error
   * of the work under `lead()`. If work should fail in your test, give `lead()` the option `retry`.
   */
  run?(pool: Pool): Promise<void> | void;
}

/** Makes the service for each process that starts. */
export type PoolServiceFactory = (context: PoolServiceContext) => PoolService;
