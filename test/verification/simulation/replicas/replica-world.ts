import { AssertionError } from 'node:assert';
import { has } from '../../../../src/core/membership/configuration.js';
import type { AppendRequest, SeatNotice } from '../../../../src/core/replication/messages.js';
import type { Breach } from '../../../../src/testing/engine/monitor.js';
import { InvariantViolation } from '../../../../src/testing/engine/simulation.js';
import {
  checkRegisters,
  MemoryNetwork,
  type RegisterOperation,
  SimulatedClock,
} from '../../../../src/testing/index.js';
import { seededRng } from '../../../../src/testing/random.js';
import { decodeCommandBatch, decodeReplicaMessage } from '../../../../src/wire/replica/codec.js';
import { LogWatch } from './log-watch.js';
import { REPLICA_INVARIANTS, type ReplicaInvariant } from './replica-invariants.js';
import { KEYS, ReplicaMachine } from './replica-machine.js';
import type { ReplicaFault, ReplicaPlan } from './replica-plan.js';

const HEALING_LIMIT_MS = 20_000;
/** The first bytes of an `AppendRequest` and of an `Acknowledgement` (proto/replica.proto). */
const WATCHED_LEAVING: readonly number[] = [0x0a, 0x12];
/** Those of a `SnapshotProgress` and of a `SeatNotice`. */
const WATCHED_ARRIVING: readonly number[] = [0x4a, 0x52];
/** Errors that no world may bring about. */
const NEVER = /INTERNAL|ENTRIES_LOST|HANDLER_FAILED|SECOND_LEADER/;

/** Things that should happen in some worlds. Otherwise the worlds test nothing. */
const SOMETIMES = [
  'a write returns',
  'a read returns',
  'a compareAndSet returns',
  'a follower installs a snapshot of the leader',
  'commands share an entry',
  'a disk is lost',
  'a lost disk has its seat again',
  'a disk refuses a write',
  'a leader hands over',
] as const;

/** Whole replicas of a map on simulated clocks, disks and a network, with clients. The plan decides everything. */
export class ReplicaWorld {
  readonly happened = new Map<string, number>(SOMETIMES.map((name) => [name, 0]));
  readonly harms: readonly string[] = [];
  steps = 0;
  readonly #plan: ReplicaPlan;
  readonly #write: ((line: string) => void) | undefined;
  readonly #logs: LogWatch;
  readonly #clock = new SimulatedClock();
  readonly #network: MemoryNetwork;
  readonly #machines: readonly ReplicaMachine[];
  readonly #history: RegisterOperation[] = [];
  /** The first invariant that was broken. */
  #breach: Breach | undefined;
  /** The machines that have lost a disk, and have neither led nor acknowledged as a voter since. */
  readonly #uncounted = new Set<string>();
  /** All directories that have ever counted, by their storage ids. */
  readonly #seats = new Set<number>();
  /** The machine that has lost its disk, until the new one counts. */
  #withoutSeat: string | undefined;

  /** @param write receives a line for each event. */
  constructor(plan: ReplicaPlan, write?: (line: string) => void) {
    const { seed, voters, snapshotAfterBytes, longestDelayMs, longestSyncMs, dropProbability, reorder } = plan;
    this.#plan = plan;
    this.#write = write;
    const network = new MemoryNetwork({
      clock: this.#clock,
      rng: seededRng(seed * 16 + 1),
      delayMs: [0, longestDelayMs],
      dropProbability,
      repeatProbability: dropProbability / 2,
      reorder,
    });
    network.tap(({ kind, bytes, cluster }) => {
      this.#step(write === undefined ? '' : `${kind} ${bytes.length} bytes`);
      // The frames of the election have the name of the cluster.
      if (cluster === 'world' || kind === 'dropped') return;
      this.#watch(bytes, kind === 'sent' ? WATCHED_LEAVING : WATCHED_ARRIVING);
    });
    this.#network = network;
    const broken = this.#broken.bind(this);
    this.#logs = new LogWatch(voters.length, broken);
    const surroundings = {
      ...{ worksAlone: plan.worksAlone, logs: this.#logs, broken },
      ...{ clock: this.#clock, network, voters, snapshotAfterBytes, longestSyncMs, history: this.#history },
      reads: plan.reads,
      tell: (event: { readonly error: string } | { readonly returned: RegisterOperation | undefined }): void => {
        if ('returned' in event) this.#note(`a ${event.returned?.kind} returns`);
        else this.#hear(event.error);
      },
    };
    this.#machines = voters.map((id, at) => new ReplicaMachine(id, seededRng(seed * 16 + 2 + at), surroundings));
  }

  get nowMs(): number {
    return this.#clock.nowMs();
  }

  /**
   * Lives through the faults, and then without any.
   * @param isCut tells whether to end now.
   * @throws InvariantViolation
   */
  async play(isCut: () => boolean): Promise<void> {
    for (const machine of this.#machines) machine.start();
    for (const fault of this.#plan.schedule) {
      await this.#clock.advance(fault.atMs - this.nowMs);
      if (this.#breach !== undefined) throw new InvariantViolation(this.#breach);
      if (isCut()) return;
      this.#strike(fault);
    }
    this.#network.heal();
    this.#network.setConditions({ dropProbability: 0, repeatProbability: 0 });
    for (const machine of this.#machines) machine.heal();
    await this.#clock.advance(1_000);
    for (const machine of this.#machines) machine.endClients();
    const lasting = this.#history.flatMap(({ key, value, returnedAt }) =>
      key === value && returnedAt !== undefined ? key : [],
    );
    const silent = new Set(this.#machines.map(({ id }) => id));
    for (const machine of this.#machines) void this.#readAll(machine, lasting).then(() => silent.delete(machine.id));
    const isOver = (): boolean => this.#breach !== undefined || (silent.size === 0 && this.#uncounted.size === 0);
    await this.#clock.advanceUntil(isOver, HEALING_LIMIT_MS).catch((error) => {
      if (!(error instanceof AssertionError)) throw error;
      const long = `for ${HEALING_LIMIT_MS} ms after the last fault`;
      if (silent.size > 0)
        this.#broken('all is well after healing', `${[...silent].join(', ')} could not be read ${long}`);
      else this.#broken('a lost disk counts again', `${[...this.#uncounted].join(', ')} did not count ${long}`);
    });
    this.#judge();
  }

  /** Reads the shared keys. Then the machine has to have each of the `lasting` keys, which were acknowledged before. */
  async #readAll(machine: ReplicaMachine, lasting: readonly string[]): Promise<void> {
    const calledAt = this.nowMs;
    const reads = KEYS.map(async (key) => {
      const value = await machine.read(key);
      this.#history.push({ kind: 'read', key, value, calledAt, returnedAt: this.nowMs });
    });
    await Promise.all(reads);
    const lost = lasting.find((key) => machine.peek(key) !== key);
    if (lost !== undefined)
      this.#broken('acknowledged for ever', `${machine.id} lacks ${lost}, which was acknowledged`);
  }

  /** Has nothing to give back: the simulated time just stops. */
  abandon(): void {}

  #judge(): void {
    const violation = checkRegisters(this.#history);
    if (violation !== undefined) {
      const text = `${JSON.stringify(violation.operation)} does not fit: possible were ${violation.possible}`;
      this.#broken('linearizable', text);
    }
    if (this.#breach !== undefined) throw new InvariantViolation(this.#breach);
  }

  #broken(invariant: ReplicaInvariant, text: string): void {
    this.#breach ??= { ...REPLICA_INVARIANTS[invariant], invariant, text, step: this.steps, atMs: this.nowMs };
  }

  #strike({ kind, at, forMs }: ReplicaFault): void {
    const machine = this.#machines.find(({ id }) => id === at);
    const other = this.#machines.find(({ id }) => id !== at);
    if (machine === undefined || other === undefined) return;
    this.#step(`${kind} at ${at}`);
    switch (kind) {
      case 'kill':
      case 'powerCut':
        machine.restart(kind);
        return;
      case 'blackout':
        for (const each of this.#machines) each.restart('powerCut');
        return;
      case 'lostDisk':
        this.#loseDisk(machine);
        return;
      case 'pause':
      case 'suspension':
        machine.pause(forMs, { isSuspended: kind === 'suspension' });
        return;
      case 'fullDisk':
      case 'hangingDisk':
        machine.breakDisk(kind === 'fullDisk' ? 'full' : 'hanging', forMs);
        return;
      case 'isolation':
        this.#network.isolate(at);
        return;
      case 'partition':
        this.#network.partition([at]);
        return;
      case 'oneWayCut':
        this.#network.cut({ from: at, to: other.id });
        return;
      case 'healedNetwork':
        this.#network.heal();
        return;
      case 'handover':
        this.#handOver(at, this.nowMs + forMs);
        return;
      default:
        kind satisfies never;
    }
  }

  /** Has the leader hand over. Looks for one until `untilMs`, since faults leave the replicas without one for long. */
  #handOver(to: string, untilMs: number): void {
    if (this.#machines.some((machine) => machine.handOver(to, () => this.#note('a leader hands over')))) return;
    if (this.nowMs < untilMs) this.#clock.setTimer(500, () => this.#handOver(to, untilMs));
  }

  /** Empties a disk, unless another one is still empty: a majority has to know everything. */
  #loseDisk(machine: ReplicaMachine): void {
    if (this.#withoutSeat !== undefined || this.#seats.size < this.#machines.length) return;
    // Nobody would be left to stand for election.
    if (machine.id === this.#plan.worksAlone) return;
    this.#uncounted.add(machine.id);
    this.#withoutSeat = machine.id;
    this.#note('a disk is lost');
    machine.restart('lostDisk');
  }

  #watch(frame: Uint8Array, watched: readonly number[]): void {
    // The payload follows the subject and its length. `publishedIn` would also decode the subject, for every frame.
    const start = 2 + (frame[0] ?? 0) * 256 + (frame[1] ?? 0);
    if (!watched.includes(frame[start] ?? 0)) return;
    const message = decodeReplicaMessage(frame.subarray(start));
    if (message.kind === 'appendRequest') {
      this.#logs.onRequest(message);
      this.#watchBatches(message);
      this.#uncounted.delete(message.leader);
    }
    if (message.kind === 'acknowledgement') {
      this.#logs.onAcknowledgement(message);
      if (message.isSeated) this.#uncounted.delete(message.voter);
    }
    if (message.kind === 'seatNotice') this.#watchSeats(message);
    if (message.kind !== 'snapshotProgress' || message.offset === 0) return;
    this.#note('a follower installs a snapshot of the leader');
  }

  #watchBatches({ entries }: AppendRequest): void {
    const name = 'commands share an entry';
    if (this.happened.get(name) !== 0) return;
    if (entries.some(({ payload }) => decodeCommandBatch(payload).commands.length > 1)) this.#note(name);
  }

  #watchSeats({ voter, storageId, voters }: SeatNotice): void {
    if (!voters?.isInForce || !has(voters, { voter, storageId }) || this.#seats.has(storageId)) return;
    this.#seats.add(storageId);
    if (this.#withoutSeat !== voter) return;
    this.#withoutSeat = undefined;
    this.#note('a lost disk has its seat again');
  }

  #hear(error: string): void {
    this.#step(error);
    if (error.includes('LOG_WRITE_FAILED')) this.#note('a disk refuses a write');
    if (NEVER.test(error)) this.#broken('no impossible error', error);
  }

  #note(name: string): void {
    this.happened.set(name, (this.happened.get(name) ?? 0) + 1);
    this.#step(name);
  }

  #step(line: string): void {
    this.steps += 1;
    this.#write?.(`${this.steps} ${this.nowMs.toFixed(3)} ${line}`);
  }
}
