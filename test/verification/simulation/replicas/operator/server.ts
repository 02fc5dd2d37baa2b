import { GraftError } from '../../../../../src/base/errors.ts';
import { clusterIdOf } from '../../../../../src/replica/core/membership/roster.ts';
import {
  type LogRecord,
  type LogStorage,
  ReplicatedMap,
  type ReplicationOptions,
  type SeatList,
} from '../../../../../src/replica/index.ts';
import { type Clock, steplessClock } from '../../../../../src/runtime/clock.ts';
import { timePassed } from '../../../../../src/runtime/timeouts.ts';
import { never } from '../../../../../src/testing/disk/write-faults.ts';
import { DiskMachine, type MachineDeps, type SimulatedProcess } from '../../../../../src/testing/engine/machine.ts';
import { derivedRng } from '../../../../../src/testing/random.ts';
import { REPLICA_CLUSTER_NAME, type ReplicaEvent } from '../../../../../src/testing/replicas/machine.ts';
import type { StringMap } from '../map-world.ts';
import type { Verdicts } from './invariants.ts';
import type { OperatorPlan } from './plan.ts';
import { Volume } from './volume.ts';

/** Observes the replicas of a world. */
export interface ServerListener extends Pick<Verdicts, 'violate'> {
  onError(server: Server, error: GraftError): void;
  onLeadership(server: Server, change: 'gained' | 'lost'): void;
  onConfiguration(server: Server, configuration: SeatList, state: 'appended' | 'committed'): void;
  /** A log that has lost its last writes was opened without an error. */
  onRollback(server: Server): void;
}

type Process = SimulatedProcess<StringMap>;

const REQUEST_TIMEOUT_MS = 2_000;
/** Heartbeats and repeated vote requests are most of the cost of a run, so both are rarer than by default. */
const TIMINGS = { heartbeatIntervalMs: 150, requestIntervalMs: 100 } as const;
const MAX_OPENS_PER_SECOND = 100;
const RESTART_MS = 700;
/** A replica that ends with one of these needs another directory. */
const REFUSALS = ['LOG_CORRUPT', 'ENTRIES_LOST', 'CLUSTER_REPLACED'];

/** A machine on which a supervisor runs a replica of a map, and restarts it whenever it ends. */
export class Server extends DiskMachine<StringMap, OperatorPlan, ReplicaEvent> {
  /** A machine that was replaced has the same replica id as its replacement. */
  readonly replicaId: string;
  volume: Volume;
  /** Without `join`, the replica is given the founders as its `voters`. */
  options: Pick<ReplicationOptions, 'join' | 'role' | 'rejoin'> = {};
  /** Whether the supervisor is enabled. */
  isInService = false;
  /** How far the wall clock is from true time. */
  clockErrorMs = 0;
  /** Whether the current process has been in a cluster, and then found its directory empty. */
  hasOutlivedDirectory = false;
  readonly #listener: ServerListener;
  #volumes = 0;

  constructor(id: string, replicaId: string, listener: ServerListener, deps: MachineDeps<OperatorPlan, ReplicaEvent>) {
    super({ id, rate: 1 }, deps);
    this.replicaId = replicaId;
    this.#listener = listener;
    this.attach();
  }

  /** Healing does not wait for processes, since some never start until the operator steps in. */
  override get isReady(): boolean {
    return true;
  }

  get isAlwaysNew(): boolean {
    return this.deps.plan.alwaysNew.includes(this.replicaId);
  }

  get isLeader(): boolean {
    return this.program?.replica.election.state === 'LEADER';
  }

  override start(): void {
    if (this.isInService) super.start();
  }

  enable(): void {
    this.isInService = true;
    this.start();
  }

  disable(): void {
    this.isInService = false;
    this.crash('kill');
  }

  override abandon(): void {
    if (this.isLeader) this.#listener.onLeadership(this, 'lost');
    super.abandon();
  }

  /** Gives the stopped machine another volume. Default: an empty one. */
  attach(volume?: Volume): void {
    this.#volumes += 1;
    const seed = 2 ** 31 * derivedRng(this.deps.plan.seed, `volume ${this.id} ${this.#volumes}`).next();
    this.volume = volume ?? new Volume({ cluster: REPLICA_CLUSTER_NAME, id: this.replicaId }, seed);
    this.drive = this.volume.disk;
  }

  override jumpWall(byMs: number): void {
    this.clockErrorMs += byMs;
    super.jumpWall(byMs);
  }

  protected async run(process: Process): Promise<void> {
    const { machines, snapshotAfterBytes } = this.deps.plan;
    const founders = machines.filter(({ startsAs }) => startsAs === 'founder').map(({ id }) => id);
    let isRefusal = false;
    const onError = (error: GraftError): void => {
      if (!process.isAlive()) return;
      isRefusal ||= REFUSALS.includes(error.code);
      this.volume.isRefused ||= isLogMissing(error);
      this.reportError(process, error);
      this.#listener.onError(this, error);
    };
    const exit = (): void => {
      if (!process.isAlive()) return;
      this.volume.isRefused ||= isRefusal;
      this.crash('kill');
      this.deps.clock.setTimer(RESTART_MS, () => this.start());
    };
    this.hasOutlivedDirectory = false;
    try {
      process.program = await ReplicatedMap.start<string>({
        ...this.options,
        cluster: { name: REPLICA_CLUSTER_NAME, voters: this.options.join ? undefined : founders },
        id: this.replicaId,
        initialClusterState: this.isAlwaysNew ? 'new' : undefined,
        rpc: process.driver,
        storage: this.#storageOf(process),
        clock: productionClock(process.clock),
        rng: process.rng,
        timeoutMs: REQUEST_TIMEOUT_MS,
        timings: TIMINGS,
        drainTimeoutMs: 500,
        snapshotAfterBytes,
        handler: { asyncError: onError },
      });
    } catch (error) {
      if (!(error instanceof GraftError)) throw error;
      onError(error);
      return exit();
    }
    const map = process.program;
    map.replica.election.on('stateChange', ({ from, to }) => {
      if (!process.isAlive()) return;
      if (from === 'LEADER' || to === 'LEADER') this.#listener.onLeadership(this, to === 'LEADER' ? 'gained' : 'lost');
      if (to === 'CLOSED') void map.close().then(() => process.clock.setTimer(0, exit));
    });
  }

  #storageOf(process: Process): LogStorage {
    const { volume } = this;
    const { maxSyncMs } = this.deps.plan;
    const passage = this.passageOf(process);
    const storage = volume.storage(
      async (step, apply) => {
        if (maxSyncMs > 0 && step.startsWith('sync')) await timePassed(process.clock, process.rng.next() * maxSyncMs);
        await passage(step, apply);
      },
      () => process.clock.nowMs(),
    );
    const openedAtMs: number[] = [];
    let hasOpened = false;
    const open: LogStorage['open'] = async (ports) => {
      if (process.clock.nowMs() - (openedAtMs.at(-MAX_OPENS_PER_SECOND) ?? -Infinity) < 1_000) {
        this.#listener.violate('reopening backs off', `${this.id} reopens its log in a busy loop`);
        // On a disk without delays, such a loop would stop the simulated clock.
        await never();
      }
      openedAtMs.push(process.clock.nowMs());
      const wasRolledBack = await volume.isRolledBack();
      const log = await storage.open(ports);
      if (wasRolledBack) this.#listener.onRollback(this);
      this.hasOutlivedDirectory ||= hasOpened && volume.clusterId !== 0 && log.storageId !== volume.storageId;
      hasOpened = true;
      if (log.storageId !== volume.storageId) volume.isRefused = false;
      volume.storageId = log.storageId;
      volume.clusterId = 0;
      if (log.voters !== undefined) this.#onRecord({ kind: 'voters', ...log.voters });
      const write = log.write.bind(log);
      log.write = (number, records) => {
        if (process.isAlive()) for (const record of records) this.#onRecord(record);
        write(number, records);
      };
      return log;
    };
    return { ...storage, open, foundingMark: this.isAlwaysNew ? undefined : volume.foundingMark };
  }

  #onRecord(record: LogRecord): void {
    if (record.kind === 'voters' && record.isInForce) {
      this.volume.clusterId = clusterIdOf(record);
      this.#listener.onConfiguration(this, record, 'committed');
    } else if (record.kind === 'entry' && record.voters !== undefined && this.isLeader) {
      this.#listener.onConfiguration(this, record.voters, 'appended');
    }
  }
}

/** Whether a replica has lost its log, and keeps running only because its memory may be the last copy. */
export function isLogMissing({ message }: GraftError): boolean {
  return message.includes('recovery.md#a-directory-vanishes');
}

/** Wraps a clock as the library wraps that of a Linux machine, which hides steps of the wall clock from leases. */
function productionClock(clock: Clock): Clock {
  return steplessClock({
    isSimulated: true,
    nowMs: () => clock.nowMs(),
    wallMs: () => clock.wallMs(),
    uptimeMs: () => clock.nowMs(),
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    afterPendingInput: (callback) => clock.afterPendingInput(callback),
  });
}
