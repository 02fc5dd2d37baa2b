import type { SeatNotice } from '../../../src/replica/core/messages.js';
import { has } from '../../../src/replica/core/seats/seat-lists.js';
import { decodeReplicaMessage } from '../../../src/replica/wire/messages.js';
import { checkRegisters, MemoryNetwork, type RegisterOperation, SimulatedClock } from '../../../src/testing/index.js';
import { publishedIn } from '../../../src/testing/network/memory-channel.js';
import { seededRng } from '../../../src/testing/random.js';
import type { Breach } from '../../../src/testing/simulation/watch/watch.js';
import { InvariantViolation } from '../../../src/testing/simulation/watch/watched-time.js';
import { KEYS, ReplicaMachine } from './replica-machine.js';
import type { ReplicaFault, ReplicaPlan } from './replica-plan.js';

const HEALING_LIMIT_MS = 20_000;
/** The first bytes of a `SnapshotProgress` and of a `SeatNotice` (proto/replica.proto). */
const WATCHED: readonly number[] = [0x4a, 0x52];
/** Errors that no world may bring about. */
const NEVER = /INTERNAL|ENTRIES_LOST|HANDLER_FAILED|SECOND_LEADER/;

/** Things that should happen in some worlds. Otherwise the worlds test nothing. */
const SOMETIMES = [
  'a write returns',
  'a read returns',
  'a compareAndSet returns',
  'a follower installs a snapshot of the leader',
  'a disk is lost',
  'a lost disk has its seat again',
  'a disk refuses a write',
] as const;

/** Whole replicas of a map on simulated clocks, disks and a network, with clients. The plan decides everything. */
export class ReplicaWorld {
  readonly happened = new Map<string, number>(SOMETIMES.map((name) => [name, 0]));
  readonly harms: readonly string[] = [];
  steps = 0;
  readonly #plan: ReplicaPlan;
  readonly #write: (line: string) => void;
  readonly #clock = new SimulatedClock();
  readonly #network: MemoryNetwork;
  readonly #machines: readonly ReplicaMachine[];
  readonly #history: RegisterOperation[] = [];
  #forbidden: string | undefined;
  /** All directories that have ever counted, by their storage ids. */
  readonly #seats = new Set<number>();
  /** The machine that has lost its disk, until the new one counts. */
  #withoutSeat: string | undefined;

  /** @param write receives a line for each event. */
  constructor(plan: ReplicaPlan, write: (line: string) => void = () => undefined) {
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
    network.tap(({ kind, bytes }) => {
      this.#step(`${kind} ${bytes.length} bytes`);
      if (kind === 'delivered' && bytes.length >= 3) this.#watch(bytes);
    });
    this.#network = network;
    const surroundings = {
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
      if (isCut()) return;
      this.#strike(fault);
    }
    this.#network.heal();
    this.#network.setConditions({ dropProbability: 0, repeatProbability: 0 });
    for (const machine of this.#machines) machine.heal();
    const seen = this.#machines.map(() => new Map<string, string | undefined>());
    await this.#clock.advance(1_000);
    for (const machine of this.#machines) machine.endClients();
    for (const [at, machine] of this.#machines.entries()) {
      for (const key of KEYS) void machine.read(key).then((value) => seen[at]?.set(key, value));
    }
    await this.#clock
      .advanceUntil(() => seen.every(({ size }) => size === KEYS.length), HEALING_LIMIT_MS)
      .catch(() => {
        const silent = this.#machines.filter((_, at) => seen[at]?.size !== KEYS.length).map(({ id }) => id);
        const text = `${silent.join(', ')} could not be read for ${HEALING_LIMIT_MS} ms after the last fault`;
        this.#break({ kind: 'liveness', invariant: 'all is well after healing', source: 'rule 16', text });
      });
    this.#judge();
  }

  /** Has nothing to give back: the simulated time just stops. */
  abandon(): void {}

  #judge(): void {
    const violation = checkRegisters(this.#history);
    if (violation !== undefined) {
      const text = `${JSON.stringify(violation.operation)} does not fit: possible were ${violation.possible}`;
      this.#break({ kind: 'safety', invariant: 'linearizable', source: 'rules 17 to 26', text });
    }
    if (this.#forbidden !== undefined) {
      this.#break({ kind: 'safety', invariant: 'no impossible error', source: 'rule 14', text: this.#forbidden });
    }
  }

  #break(breach: Omit<Breach, 'step' | 'atMs'>): never {
    throw new InvariantViolation({ ...breach, step: this.steps, atMs: this.nowMs });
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
      default:
        kind satisfies never;
    }
  }

  /** Empties a disk, unless another one is still empty: a majority has to know everything. */
  #loseDisk(machine: ReplicaMachine): void {
    if (this.#withoutSeat !== undefined || this.#seats.size < this.#machines.length) return;
    this.#withoutSeat = machine.id;
    this.#note('a disk is lost');
    machine.restart('lostDisk');
  }

  #watch(frame: Uint8Array): void {
    const { subject, payload } = publishedIn(frame);
    if (!subject.endsWith('.replica') || !WATCHED.includes(payload[0] ?? 0)) return;
    const message = decodeReplicaMessage(payload);
    if (message.kind === 'seatNotice') this.#watchSeats(message);
    if (message.kind !== 'snapshotProgress' || message.offset === 0) return;
    this.#note('a follower installs a snapshot of the leader');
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
    if (NEVER.test(error)) this.#forbidden ??= error;
  }

  #note(name: string): void {
    this.happened.set(name, (this.happened.get(name) ?? 0) + 1);
    this.#step(name);
  }

  #step(line: string): void {
    this.steps += 1;
    this.#write(`${this.steps} ${this.nowMs.toFixed(3)} ${line}`);
  }
}
