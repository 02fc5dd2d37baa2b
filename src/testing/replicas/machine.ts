import { causeText, GraftError } from '../../base/errors.ts';
import { parseClusterName, parseNodeId } from '../../base/names.ts';
import type { Rng } from '../../base/random.ts';
import type { ReplicationOptions } from '../../replica/options.ts';
import type { Replica } from '../../replica/replica.ts';
import type { LogOwner, LogStorage } from '../../replica/storage/log-storage.ts';
import type { Clock } from '../../runtime/clock.ts';
import { timePassed } from '../../runtime/timeouts.ts';
import { openSimulatedLog } from '../disk/simulated-log-storage.ts';
import type { Note } from '../engine/coverage.ts';
import { DiskMachine, type MachineDeps, type Program, type SimulatedProcess } from '../engine/machine.ts';
import type { EngineEvent } from '../engine/simulation.ts';
import type { WorkWatch } from '../engine/work-watch.ts';
import type { ReplicaFault, ReplicaPlan } from './plan.ts';

/** An event in a world of replicas. `by` is the id of a machine. */
export type ReplicaEvent =
  | EngineEvent<ReplicaFault>
  | Note
  /** `promoted`: a replica that lost its disk has become a voter again. */
  | { readonly kind: 'diskLost' | 'promoted' | 'transferred'; readonly by: string }
  | {
      readonly kind: 'sent' | 'delivered' | 'lost';
      readonly from: string;
      readonly to: string;
      readonly bytes: number;
    };

/** A `Replica`, or something built on one, such as a `ReplicatedMap`. */
export interface ReplicaProgram extends Program {
  readonly replica: Pick<Replica<never, unknown>, 'id' | 'election' | 'lead'>;
}

/** What the replicas of a world hold, and what their clients do. */
export interface Workload<Runs extends ReplicaProgram> {
  /** False once the clients should stop. */
  readonly hasClients: boolean;
  readonly workWatch: WorkWatch;
  startReplica(options: ReplicationOptions & { readonly storage: LogStorage }): Promise<Runs>;
  /** Performs one client operation. Failures are expected under faults, so it must not reject for them. */
  operate(program: Runs, random: Rng): Promise<void>;
}

export const REPLICA_CLUSTER_NAME = 'world';
/** How often a client starts three operations at once, so that their commands share a log entry. */
const BURST_PROBABILITY = 0.1;
const MAX_THINK_TIME_MS = 300;
/** The maximum duration of a read from the log. */
const MAX_READ_MS = 40;
const REQUEST_TIMEOUT_MS = 3_000;
const VOTER_POLL_MS = 50;

/** A machine that runs a replica and its clients. It only uses the replica's public API. */
export class ReplicaMachine<Runs extends ReplicaProgram> extends DiskMachine<Runs, ReplicaPlan, ReplicaEvent> {
  /** Whether a replica on the current disk has been a voter. It stays true while the process is down. */
  isVoter = false;
  /** False for a spare or a retired machine, which nothing starts and nobody waits for. */
  isInService = true;
  readonly #workload: Workload<Runs>;
  #hasLostDisk = false;

  constructor(
    plan: ReplicaPlan['machines'][number],
    workload: Workload<Runs>,
    deps: MachineDeps<ReplicaPlan, ReplicaEvent>,
  ) {
    super(plan, deps);
    this.#workload = workload;
  }

  override get isReady(): boolean {
    return super.isReady || !this.isInService;
  }

  override start(): void {
    if (this.isInService) super.start();
  }

  /** The log on this machine's disk, for an operator's tool while no process runs. It has no delays and no faults. */
  get offlineStorage(): LogStorage {
    const fs = this.drive.mount(async (_step, apply) => apply());
    return { format: 2, open: (ports) => openSimulatedLog({ fs, owner: this.#owner }, ports) };
  }

  get #owner(): LogOwner {
    return { cluster: parseClusterName(REPLICA_CLUSTER_NAME), id: parseNodeId(this.id) };
  }

  /** Kills the process, and replaces the disk with an empty one. */
  loseDisk(): void {
    this.crash('kill');
    this.drive.replace();
    this.isVoter = false;
    this.#hasLostDisk = true;
    this.deps.emit({ kind: 'diskLost', by: this.id });
  }

  /**
   * Transfers leadership to `to`, or steps down if that is this machine.
   * @returns false if this machine is not the leader.
   */
  transfer(to: string): boolean {
    const election = this.program?.replica.election;
    if (election?.isLeader() !== true) return false;
    const transferred = (): void => this.deps.emit({ kind: 'transferred', by: this.id });
    // A paused process does it when it resumes.
    this.process?.clock.admit(() => {
      (to === this.id ? election.stepDown() : election.transfer({ to }).then(transferred)).catch(() => undefined);
    });
    return true;
  }

  protected async run(process: SimulatedProcess<Runs>): Promise<void> {
    const { machines, reads, snapshotAfterBytes, clientsPerReplica, worksAlone } = this.deps.plan;
    const { clock, driver, rng, isAlive } = process;
    const program = await this.#workload.startReplica({
      cluster: { name: REPLICA_CLUSTER_NAME, voters: machines.map(({ id }) => id) },
      id: this.id,
      rpc: driver,
      storage: this.#storageOf(process),
      clock,
      rng,
      timeoutMs: REQUEST_TIMEOUT_MS,
      reads,
      snapshotAfterBytes,
      handler: { asyncError: (error) => this.reportError(process, error) },
    });
    if (!isAlive()) return;
    process.program = program;
    if (worksAlone !== undefined) {
      const work = () => (worksAlone === this.id ? undefined : Promise.reject(new Error('the work has failed')));
      program.replica.lead(this.#workload.workWatch.forProcess(this.id)(work)).catch(() => undefined);
    }
    const clients = Array.from({ length: clientsPerReplica }, () => this.#runClient(program, process));
    await Promise.all([this.#awaitPromotion(program, clock), ...clients]);
  }

  async #runClient(program: Runs, { clock, rng }: SimulatedProcess<Runs>): Promise<void> {
    while (this.#workload.hasClients) {
      const length = rng.next() < BURST_PROBABILITY ? 3 : 1;
      await Promise.all(Array.from({ length }, () => this.#workload.operate(program, rng)));
      await timePassed(clock, rng.next() * MAX_THINK_TIME_MS);
    }
  }

  async #awaitPromotion({ replica }: Runs, clock: Clock): Promise<void> {
    if (this.isVoter) return;
    while (replica.election.status().replica?.counts !== true) await timePassed(clock, VOTER_POLL_MS);
    this.isVoter = true;
    if (this.#hasLostDisk) this.deps.emit({ kind: 'promoted', by: this.id });
  }

  /** The real segmented log on this machine's disk, with slow syncs and slow reads. */
  #storageOf(process: SimulatedProcess<Runs>): LogStorage {
    const delay = (maxMs: number): Promise<void> => timePassed(process.clock, process.rng.next() * maxMs);
    const passage = this.passageOf(process);
    const fs = this.drive.mount(async (step, apply) => {
      if (step.startsWith('sync')) await delay(this.deps.plan.maxSyncMs);
      await passage(step, apply);
    });
    const owner = this.#owner;
    return {
      format: this.deps.plan.format === 2 ? 2 : undefined,
      async open(ports) {
        const log = await openSimulatedLog({ fs, owner }, ports).catch((cause: unknown) => {
          // As `DirectoryLogStorage` does, so that the process is restarted.
          throw cause instanceof GraftError ? cause : new GraftError('LOG_READ_FAILED', causeText(cause), { cause });
        });
        const read = log.read.bind(log);
        // The delay comes after the read, so that the log can change before the result is used.
        log.read = async (range) => {
          const entries = await read(range);
          await delay(MAX_READ_MS);
          return entries;
        };
        return log;
      },
    };
  }
}
