import { parseNodeId } from '../../base/names.ts';
import type { Rng } from '../../base/random.ts';
import type { JournalId, Session } from '../../pool/core/ids.ts';
import type { VoterStatus } from '../../pool/core/status.ts';
import { VoterDurableState } from '../../pool/core/voter/journal.ts';
import { Pool } from '../../pool/member/pool.ts';
import type { MembershipStatus } from '../../pool/member/status.ts';
import {
  DirectoryJournal,
  decodeJournal,
  encodeEverything,
  type JournalLocation,
} from '../../pool/storage/directory-journal.ts';
import { Voter } from '../../pool/voter/voter.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { LogFileSystem } from '../../storage/files/file-system.ts';
import { encodeBatchFile } from '../../storage/wal/batch-file.ts';
import { SimulatedDisk } from '../disk/simulated-disk.ts';
import { DiskMachine, Machine, type MachineDeps, type SimulatedProcess } from '../engine/machine.ts';
import { derivedRng } from '../random.ts';
import type { PoolMemberView, PoolVoterView, PoolWorldEvent } from './events.ts';
import type { MemberPlan, PoolPlan, VoterPlan } from './plan.ts';
import type { SimulatedScheduleRecords } from './schedule-records.ts';

export type PoolDeps = MachineDeps<PoolPlan, PoolWorldEvent>;

/** The process that an instance of the application runs in. */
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

/** The code of a user's application, which runs in each instance. */
export interface PoolService {
  /** The option of `Pool.join` with the same name. */
  readonly drainTimeoutMs?: number;
  /**
   * Called when the instance has joined the pool.
   *
   * An error that it throws ends the world: the call that advances time rejects with it. The same holds for an error of
   * the work under `lead()`. If work should fail in your test, give `lead()` the option `retry`.
   */
  run?(pool: Pool): Promise<void> | void;
}

/** Creates the service for each process that starts. */
export type PoolServiceFactory = (context: PoolServiceContext) => PoolService;

/** A machine without a disk, which runs an instance of the application and its `Pool`. */
export class MemberMachine extends Machine<Pool, PoolPlan, PoolWorldEvent> implements PoolMemberView {
  readonly #service: PoolServiceFactory;
  readonly #records: SimulatedScheduleRecords;
  #session: Session | undefined;

  constructor(plan: MemberPlan, service: PoolServiceFactory, records: SimulatedScheduleRecords, deps: PoolDeps) {
    super(plan, deps);
    this.#service = service;
    this.#records = records;
  }

  get session(): Session | undefined {
    return this.program === undefined ? undefined : this.#session;
  }

  status(): MembershipStatus | undefined {
    return this.program?.status();
  }

  isLeader(election: string): boolean {
    return this.program?.isLeader(election) ?? false;
  }

  /** Steps down from every election that it leads, or only from the given one. `stepDown()` cannot reject then. */
  stepDown(only: string | undefined): void {
    const pool = this.program;
    if (pool === undefined || this.condition !== 'running') return;
    for (const { election, role } of pool.status().elections) {
      if (role === 'leading' && (only === undefined || only === election)) void pool.stepDown(election);
    }
  }

  protected async run(process: SimulatedProcess<Pool>): Promise<void> {
    const { plan, emit } = this.deps;
    const { clock, serviceClock, rng, driver, isAlive } = process;
    const by = this.id;
    const service = this.#service({ id: by, life: this.life, clock: serviceClock, random: rng });
    const { drainTimeoutMs } = service;
    const pool = await Pool.join({ name: plan.pool, member: by, rpc: driver, clock, rng, drainTimeoutMs });
    if (!isAlive()) return;
    this.#records.attach(pool, clock);
    process.program = pool;
    this.#session = pool.status().session;
    pool.on('elected', (leadership) => {
      if (isAlive()) emit({ kind: 'elected', by, ...leadership });
    });
    pool.on('deposed', (leadership) => {
      if (isAlive()) emit({ kind: 'deposed', by, ...leadership });
    });
    pool.on('asyncError', (error) => this.reportError(process, error));
    await service.run?.(pool);
  }
}

/** The creation time of the journals, in worlds whose voters have started before. */
const CREATED_MS = 1_000;

/** A machine that runs a `Voter`. */
export class VoterMachine extends DiskMachine<Voter, PoolPlan, PoolWorldEvent> implements PoolVoterView {
  /** The name of its voter. A machine that replaces another one has the same name and a different id. */
  readonly name: string;
  journal: JournalId | undefined;
  isRetired = false;
  /** Whether the machine was added after the world began. */
  readonly #isLate: boolean;
  #disksLost = 0;
  #survivor: Uint8Array | undefined;

  constructor(plan: VoterPlan, deps: PoolDeps, name = plan.id) {
    super(plan, deps);
    this.name = name;
    this.#isLate = !deps.plan.voters.some(({ id }) => id === plan.id);
    if (!deps.plan.hasBegun || this.#isLate) return;
    const records = encodeEverything(begunJournal(deps.plan, plan.id));
    this.drive.install(JOURNAL_PATH, encodeBatchFile(records, JOURNAL_ROOM_BYTES).bytes);
  }

  /** Whether its disk would make it a voter after any crash at this instant. */
  get isVoter(): boolean {
    const survivor = this.drive.survivor(JOURNAL_PATH);
    if (survivor === undefined || survivor.length === 0) return false;
    const { hasBegun, isListed } = decodeJournal(survivor, JOURNAL_PATH);
    return hasBegun && isListed;
  }

  status(): VoterStatus | undefined {
    return this.program?.status();
  }

  /** Kills the process, and replaces the disk with an empty one. */
  loseDisk(): void {
    this.#disksLost += 1;
    this.drive = new SimulatedDisk(derivedRng(this.deps.plan.seed, `disk ${this.id} ${this.#disksLost}`));
    this.crash('kill');
    this.#survivor = undefined;
    this.journal = undefined;
  }

  protected async run(process: SimulatedProcess<Voter>): Promise<void> {
    const { plan } = this.deps;
    const { clock, rng, driver, isAlive } = process;
    const voter = await Voter.start({
      id: this.name,
      voters: [...new Set([...plan.voters.map(({ id }) => id), this.name])],
      directory: new SimulatedJournal(this.drive.mount(this.passageOf(process))),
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
    voter.on('asyncError', (error) => this.reportError(process, error));
  }

  protected override checkDurable(): void {
    const survivor = this.drive.survivor(JOURNAL_PATH);
    if (survivor === undefined || survivor.length === 0 || survivor === this.#survivor) return;
    this.#survivor = survivor;
    const state = decodeJournal(survivor, JOURNAL_PATH);
    this.journal = state.journal.id;
    this.deps.emit({ kind: 'durable', by: this.id, state });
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

/** The path of the journal on the disk of every simulated voter. */
const JOURNAL_PATH = '/journal';
/** The size of the journal. It only has room for four writes, so that worlds also exercise compaction. */
const JOURNAL_ROOM_BYTES = 16_384;

/** The production journal on a simulated disk. It has no lock, since a simulated machine runs one process at a time. */
class SimulatedJournal extends DirectoryJournal {
  constructor(fs: LogFileSystem) {
    super('/', { fs, roomBytes: JOURNAL_ROOM_BYTES });
  }

  protected override async acquire(): Promise<JournalLocation> {
    return { path: JOURNAL_PATH };
  }
}
