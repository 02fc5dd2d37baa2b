import { parseNodeId } from '../../../base/names.js';
import type { JournalId } from '../../../core/pool/ids.js';
import type { VoterStatus } from '../../../core/pool/status.js';
import { VoterDurableState } from '../../../core/pool/voter/journal.js';
import { Voter } from '../../../pool/voter/voter.js';
import type { LogFileSystem } from '../../../storage/files/log-file-system.js';
import { decodeJournal, encodeEverything } from '../../../storage/journal/journal-file.js';
import { encodeBatchFile } from '../../../storage/wal/batches.js';
import type { FaultyMachine } from '../../simulation/faults/common-faults.js';
import { ProcessHost, type SimulatedProcess } from '../../simulation/machine/process-host.js';
import { SimulatedDisk, type WriteStep } from '../../simulation/machine/simulated-disk.js';
import { WriteFaults } from '../../simulation/machine/write-faults.js';
import { derivedRng } from '../../simulation/plan/derived-rng.js';
import type { Death } from '../../simulation/plan/plan.js';
import type { PoolPlan, VoterPlan } from '../plan/pool-plan.js';
import type { PoolVoterView } from '../pool-events.js';
import type { PoolMachinePorts } from './pool-machine-ports.js';
import { JOURNAL_PATH, JOURNAL_ROOM_BYTES, SimulatedJournal } from './simulated-journal.js';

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
