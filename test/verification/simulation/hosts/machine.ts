import { causeText, GraftError } from '../../../../src/base/errors.ts';
import type { GroupNumber } from '../../../../src/base/names.ts';
import type { HostFacts } from '../../../../src/host/core/host-io.ts';
import { HostShell } from '../../../../src/host/host-shell.ts';
import type { HostStorage, SharedLog } from '../../../../src/host/storage/host-storage.ts';
import type { SharedVolume } from '../../../../src/host/storage/shared-volume.ts';
import { SHORTAGE, sharedBudgetOf } from '../../../../src/replica/core/replication/disk-budget.ts';
import { type HostOptions, ReplicaHost, ReplicatedMap } from '../../../../src/replica/index.ts';
import type { ReplicaShell } from '../../../../src/replica/replica-shell.ts';
import { timePassed } from '../../../../src/runtime/timeouts.ts';
import type { Passage } from '../../../../src/testing/disk/simulated-disk.ts';
import type { Note } from '../../../../src/testing/engine/coverage.ts';
import {
  DiskMachine,
  type MachineDeps,
  ServiceClock,
  type SimulatedProcess,
} from '../../../../src/testing/engine/machine.ts';
import { timingsOf } from '../../../../src/testing/engine/process-timings.ts';
import type { EngineEvent } from '../../../../src/testing/engine/simulation.ts';
import type { FrameFacts } from '../../../../src/testing/network/memory-network.ts';
import { derivedRng } from '../../../../src/testing/random.ts';
import { FiniteHostStorage } from './finite-storage.ts';
import type { HostReports } from './invariants.ts';
import { type HostFault, type HostPlan, LARGE_DISK_BYTES } from './plan.ts';

export type HostEvent =
  EngineEvent<HostFault> | Note | { readonly kind: 'sent' | 'delivered' | 'lost'; readonly frame: FrameFacts };

/** One run of a group's replica on a host: what `open` returns in these worlds. */
export interface Handle {
  readonly name: string;
  /** Tells namesakes apart. */
  readonly number: GroupNumber;
  readonly map: ReplicatedMap<string>;
  /** For the observers that run after every event, for which `status()` would be too slow. */
  readonly replica: ReplicaShell<unknown, unknown>;
  readonly machine: HostMachine;
  readonly process: HostProcess;
}

export interface HostProgram {
  readonly host: ReplicaHost<Handle>;
  /** For observers, since reading the catalogue through the host would send messages. */
  readonly facts: HostFacts;
  close(): Promise<void>;
}

export type HostProcess = SimulatedProcess<HostProgram>;

export interface MachineListener extends HostReports {
  /** Whether the world has provoked this error, although no fault of the network or a disk could. */
  isProvoked(error: GraftError): boolean;
  onReplica(handle: Handle): void;
  /** A removal of this group has succeeded without `force`. */
  onEnded(number: GroupNumber): void;
  /** The hosts' option of that name. */
  serve?(handle: Handle, request: number): Promise<number>;
  /** The durable state of a disk may have changed. */
  onSync?(machine: HostMachine): void;
  /** A host has closed although nobody has called `close()`. */
  onClosedItself(machine: HostMachine): void;
}

const HOSTS_CLUSTER_NAME = 'world';
const SEGMENT_BYTES = 16_384;
/** The default asks the system for its memory, which is slow. */
const MAP_BYTES = 1_048_576;
/** The timeout of calls, in election timeouts. */
export const CALL_TIMEOUT = 4;

/** What a failing `start` function throws. */
export class StartFailure extends Error {}

/** A machine that runs a `ReplicaHost`. */
export class HostMachine extends DiskMachine<HostProgram, HostPlan, HostEvent> {
  readonly rate: number;
  readonly zone: string | undefined;
  /** False for a spare or a removed host, which nothing starts and nobody waits for. */
  isInService: boolean;
  /** The groups whose `start` function throws, before or after it has started the replica. */
  readonly failingStarts = new Map<string, 'before' | 'after'>();
  readonly #world: MachineListener;
  readonly #storage: FiniteHostStorage;
  #log: SharedLog | undefined;
  #passage: Passage | undefined;
  #syncMs = 0;
  /** The groups that have had a copy with the storage id of the current disk, and no longer have it. */
  readonly #vacated = new Set<GroupNumber>();

  constructor(spec: HostPlan['machines'][number], world: MachineListener, deps: MachineDeps<HostPlan, HostEvent>) {
    super(spec, deps);
    const passageNow = (): Passage | undefined => this.#passage;
    this.rate = spec.rate;
    this.zone = spec.zone;
    this.isInService = deps.plan.founders.includes(spec.id);
    this.#world = world;
    this.#storage = new FiniteHostStorage({
      owner: { cluster: HOSTS_CLUSTER_NAME, id: spec.id },
      rng: derivedRng(deps.plan.seed, `disk ${spec.id}`),
      segmentBytes: SEGMENT_BYTES,
      cleaning: { afterBytes: 4 * SEGMENT_BYTES, snapshotBytes: 1_024, pieceBytes: 1_024 },
      get passage() {
        return passageNow();
      },
    });
    this.#storage.capacityBytes = deps.plan.diskBytes?.[spec.id];
    this.drive = this.#storage.disk;
  }

  get host(): ReplicaHost<Handle> | undefined {
    return this.program?.host;
  }

  /** The groups that are on the disk, whether or not they run. */
  get storedGroups(): readonly GroupNumber[] {
    return this.#log?.copies().map(({ group }) => group) ?? [];
  }

  override get isReady(): boolean {
    return super.isReady || !this.isInService;
  }

  override start(): void {
    if (this.isInService) super.start();
  }

  override abandon(): void {
    super.abandon();
    this.#storage.kill();
  }

  /** Kills the process, and replaces the disk with an empty one. */
  loseDisk(): void {
    this.crash('kill');
    this.drive.replace();
    this.#vacated.clear();
  }

  enlargeDisk(): void {
    this.#storage.shrinking = undefined;
    if (this.#storage.capacityBytes !== undefined) this.#storage.capacityBytes = LARGE_DISK_BYTES;
  }

  /**
   * Shrinks the disk until it has `roomBytes` left before it counts as full. A negative number takes from the reserve.
   * @returns a function that ends the fault.
   */
  shrinkDisk({ groupBytes, roomBytes }: { readonly groupBytes: number; readonly roomBytes: number }): () => void {
    const groups = this.storedGroups.filter((number) => number > 0).length;
    // Two groups count twice, for their next snapshots. The log takes two segments, and the rest is the reserve.
    const neededBytes = (groups + Math.min(groups, 2)) * groupBytes + 2 * SEGMENT_BYTES + roomBytes;
    const toBytes = Math.round(Math.max(0, neededBytes + 2 * SEGMENT_BYTES, (8 / 7) * neededBytes));
    // Taking the space before the log has freed its garbage would fail writes on a disk that is meant to have room.
    const keepsFreeBytes = Math.max(0, Math.min(groupBytes, 2 * roomBytes + groupBytes) + 2 * SEGMENT_BYTES);
    this.#storage.shrinking = { toBytes, keepsFreeBytes };
    return () => this.enlargeDisk();
  }

  /** Delays each sync. @returns a function that ends the fault. */
  slowDisk(syncMs: number): () => void {
    this.#syncMs = syncMs;
    return () => {
      this.#syncMs = 0;
    };
  }

  /** Switches the machine off for good. */
  retire(): void {
    this.isInService = false;
    this.crash('kill');
  }

  protected override checkDurable(): void {
    this.#world.onSync?.(this);
  }

  protected async run(process: HostProcess): Promise<void> {
    const { founders, timings, reads, balance, snapshotAfterBytes, compareChecksums } = this.deps.plan;
    const isFounder = founders.includes(this.id);
    const numbers = new WeakMap<object, GroupNumber>();
    const clock = new ServiceClock(process.clock);
    const passage = this.passageOf(process);
    this.#passage = (step, apply) =>
      this.#syncMs > 0 && step.startsWith('sync')
        ? timePassed(process.clock, this.#syncMs).then(() => passage(step, apply))
        : passage(step, apply);
    const { host, facts } = await startHost(this.#world, {
      ...{ id: this.id, rpc: process.driver, clock, rng: process.rng, reads, balance, snapshotAfterBytes },
      timings: timingsOf(this.deps.plan, this),
      cluster: isFounder ? { name: HOSTS_CLUSTER_NAME, voters: founders } : { name: HOSTS_CLUSTER_NAME },
      join: !isFounder,
      zone: this.zone,
      serve: this.#world.serve?.bind(this.#world),
      ...this.deps.plan.placement,
      compareChecksums,
      storage: this.#watchedStorage(numbers),
      timeoutMs: CALL_TIMEOUT * timings.electionTimeoutMinMs,
      drainTimeoutMs: timings.electionTimeoutMinMs,
      handler: {
        asyncError: (error) =>
          this.#world.isProvoked(error)
            ? this.#world.note(`${this.id}: ${error.message}`)
            : this.reportError(process, error),
      },
      start: async (options, name) => {
        this.#failStart(name, 'before');
        const map = await ReplicatedMap.start<string>({ ...options, maxBytes: MAP_BYTES });
        const replica = options.rpc.environment.replica.shell;
        const handle = { name, number: numbers.get(options.storage), map, replica, machine: this, process };
        this.#world.onReplica(handle);
        this.#failStart(name, 'after');
        return handle;
      },
    });
    if (!process.isAlive()) return;
    let isCloseCalled = false;
    host.election.on('stateChange', ({ to }) => {
      if (to === 'CLOSED' && !isCloseCalled && process.isAlive()) this.#world.onClosedItself(this);
    });
    const close = async (): Promise<void> => {
      isCloseCalled = true;
      await host.close();
      await timePassed(process.clock, 1);
      if (clock.pending > 0) this.#world.violate('close leaves no timer', `${this.id} has left ${clock.pending}`);
    };
    process.program = { host, facts, close };
  }

  #failStart(name: string, when: 'before' | 'after'): void {
    if (this.failingStarts.get(name) !== when) return;
    this.#world.note('a start function fails');
    throw new StartFailure(`the start function of ${name} has failed`);
  }

  /** Notes the group of each view in `numbers`, and watches the copies that come and go. */
  #watchedStorage(numbers: WeakMap<object, GroupNumber>): HostStorage {
    const open: HostStorage['open'] = async (ports) => {
      const needsSnapshot = (group: GroupNumber): void => {
        this.#world.note('cleaning asks for a snapshot');
        ports.needsSnapshot(group);
      };
      const log = await this.#storage.open({ ...ports, needsSnapshot }).catch((cause: unknown) => {
        // As `DirectoryHostStorage` does, so that the process is restarted.
        throw cause instanceof GraftError ? cause : new GraftError('LOG_READ_FAILED', causeText(cause), { cause });
      });
      const [storageOf, create, remove] = [log.storageOf.bind(log), log.create.bind(log), log.remove.bind(log)];
      log.storageOf = (group) => {
        const storage = storageOf(group);
        numbers.set(storage, group);
        return storage;
      };
      log.create = (copies) => {
        const again = copies.find(({ group, storageId }) => storageId === log.storageId && this.#vacated.has(group));
        if (again) this.#world.violate('a seat is taken once', `${this.id} begins group ${again.group} again`);
        return create(copies);
      };
      log.remove = async (group) => {
        await remove(group);
        this.#vacated.add(group);
        this.#world.note('a copy is deleted');
      };
      if (log.volume !== undefined) watchVolume(this.#world, log.volume);
      this.#log = log;
      return log;
    };
    return { open };
  }
}

/** Records for the coverage what the host finds on its disk, until the log is reopened. */
function watchVolume(world: HostReports, volume: SharedVolume): void {
  const [measure, reclaim] = [volume.measure.bind(volume), volume.reclaim.bind(volume)];
  volume.measure = async () => {
    const reading = await measure();
    if (reading !== undefined && sharedBudgetOf(reading).shortage > SHORTAGE.none) world.note('a disk is full');
    return reading;
  };
  volume.reclaim = () => {
    world.note('a tight disk is reclaimed');
    return reclaim();
  };
}

/** Does what `ReplicaHost.start` does, keeps the facts of the shell, and reports which group a removal has ended. */
async function startHost(world: MachineListener, options: HostOptions<Handle>): Promise<Omit<HostProgram, 'close'>> {
  const shell = await HostShell.start(options, options.start);
  const untilEnded = shell.removals.untilEnded.bind(shell.removals);
  shell.removals.untilEnded = async (removed, given) => {
    await untilEnded(removed, given);
    if (!given.force) world.onEnded(removed.number);
  };
  return { host: new ReplicaHost(shell), facts: shell.facts };
}
