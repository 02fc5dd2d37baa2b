import { parseClusterName, parseNodeId } from '../../../../src/base/names.js';
import type { Rng } from '../../../../src/base/random.js';
import { ReplicatedMap } from '../../../../src/replica/index.js';
import { SimulatedLogStorage } from '../../../../src/testing/disk/simulated-log-storage.js';
import {
  type MemoryNetwork,
  MockRpcDriver,
  NodeClock,
  type RegisterOperation,
  type SimulatedClock,
} from '../../../../src/testing/index.js';
import type { LogWatch } from './log-watch.js';
import type { Broken } from './replica-invariants.js';
import { withSlowReads } from './slow-reads.js';

export const KEYS = ['x', 'y'] as const;
const CLIENTS = 2;
/** The share of operations that set a key of their own. Nothing overwrites it, so it has to be there in the end. */
const LASTING_SHARE = 0.15;
/** The share of a client's turns in which it begins three operations at once. Their commands share an entry. */
const BURST_SHARE = 0.1;
/** The most milliseconds that a read of the log takes. */
const LONGEST_READ_MS = 40;

/** A process with a replica. */
interface Life {
  readonly clock: NodeClock;
  readonly rpc: MockRpcDriver;
  map: ReplicatedMap<string> | undefined;
}

/** The parts of a world that its machines share. */
export interface MachineSurroundings {
  readonly clock: SimulatedClock;
  readonly network: MemoryNetwork;
  readonly voters: readonly string[];
  readonly snapshotAfterBytes: number;
  readonly longestSyncMs: number;
  readonly reads: 'lease' | 'quorum';
  readonly worksAlone: string | undefined;
  readonly logs: LogWatch;
  readonly broken: Broken;
  /** The operations of all clients. */
  readonly history: RegisterOperation[];
  /** Hears of errors that a replica reports, and of operations that have succeeded. */
  readonly tell: (event: { readonly error: string } | { readonly returned: RegisterOperation | undefined }) => void;
}

/** A machine: its disk outlives the processes. */
export class ReplicaMachine {
  readonly id: string;
  readonly #rng: Rng;
  readonly #world: MachineSurroundings;
  #storage: SimulatedLogStorage;
  #life: Life | undefined;
  /** `full` refuses each write, and `hanging` ends none. */
  #diskFault: 'full' | 'hanging' | undefined;
  #areClientsDone = false;
  #values = 0;

  constructor(id: string, rng: Rng, world: MachineSurroundings) {
    this.id = id;
    this.#rng = rng;
    this.#world = world;
    this.#storage = this.#newStorage();
  }

  #newStorage(): SimulatedLogStorage {
    return new SimulatedLogStorage({
      owner: { cluster: parseClusterName('world'), id: parseNodeId(this.id) },
      rng: this.#rng,
      passage: async (step, land) => {
        // Only steps that wait for the disk take time.
        if (/sync/i.test(step)) await this.#pause(this.#world.longestSyncMs);
        while (this.#diskFault === 'hanging') {
          await new Promise<void>((resolve) => this.#world.clock.setTimer(50, resolve));
        }
        if (this.#diskFault === 'full' && step !== 'close')
          throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
        land();
      },
    });
  }

  async #pause(longestMs: number): Promise<void> {
    await new Promise<void>((resolve) => this.#world.clock.setTimer(this.#rng.next() * longestMs, resolve));
  }

  start(): void {
    const clock = new NodeClock(this.#world.clock, { rate: 0.97 + this.#rng.next() * 0.06 });
    const life: Life = { clock, rpc: new MockRpcDriver(this.#world.network, { clock }), map: undefined };
    this.#life = life;
    void ReplicatedMap.start<string>({
      cluster: { name: 'world', voters: this.#world.voters },
      id: this.id,
      rpc: life.rpc,
      storage: withSlowReads(this.#world.logs.watching(this.id, this.#storage), () => this.#pause(LONGEST_READ_MS)),
      clock,
      rng: this.#rng,
      timeoutMs: 3_000,
      reads: this.#world.reads,
      snapshotAfterBytes: this.#world.snapshotAfterBytes,
      handler: { asyncError: ({ code, message }) => this.#world.tell({ error: `${this.id}: ${code} ${message}` }) },
    }).then(
      (map) => {
        life.map = map;
        void this.#watchChanges(map);
        if ((this.#world.worksAlone ?? this.id) !== this.id) {
          map.replica.lead(() => Promise.reject(new Error('the work has failed'))).catch(() => undefined);
        }
        for (let client = 0; client < CLIENTS; client++) void this.#useMap(life, map);
      },
      // A disk that is full at the start.
      () => {
        clock.setTimer(500, () => {
          if (this.#life === life) this.restart();
        });
      },
    );
  }

  /** Every value is proposed once, so no process may see it come twice. */
  async #watchChanges(map: ReplicatedMap<string>): Promise<void> {
    const seen = new Set<string | undefined>();
    for await (const { key, value } of map.changes()) {
      if (seen.has(value)) this.#world.broken('applied at most once', `${this.id} sets ${key} to ${value} again`);
      seen.add(value);
    }
  }

  /** Hands over to `to`, or to the heir if that is this machine. Returns false if this machine does not lead. */
  handOver(to: string, succeeded: () => void): boolean {
    const life = this.#life;
    const election = life?.map?.replica.election;
    if (life === undefined || election?.isLeader() !== true) return false;
    // A process that stands still does it when it goes on.
    life.clock.admit(() => {
      if (to === this.id) void election.stepDown();
      else election.transfer({ to }).then(succeeded, () => undefined);
    });
    return true;
  }

  peek(key: string): string | undefined {
    return this.#life?.map?.peek(key);
  }

  /** Ends the process, and starts another one a little later. */
  restart(how: 'kill' | 'powerCut' | 'lostDisk' = 'kill'): void {
    const life = this.#life;
    this.#life = undefined;
    life?.clock.kill();
    void life?.rpc.close();
    if (how === 'powerCut') this.#storage.cutPower();
    else this.#storage.kill();
    if (how === 'lostDisk') this.#storage = this.#newStorage();
    // Otherwise it is going to start anyway.
    if (life !== undefined) this.#world.clock.setTimer(this.#rng.next() * 2_000, () => this.start());
  }

  /** Lets the process stand still; with `isSuspended`, together with its machine. */
  pause(forMs: number, { isSuspended }: { readonly isSuspended: boolean }): void {
    const clock = this.#life?.clock;
    if (isSuspended) clock?.suspend();
    else clock?.pause();
    // A leader then wakes with a lease that seems to hold.
    if (isSuspended && this.#world.reads === 'quorum') clock?.stepWall(-forMs);
    this.#world.clock.setTimer(forMs, () => clock?.resume());
  }

  breakDisk(fault: 'full' | 'hanging', forMs: number): void {
    this.#diskFault = fault;
    this.#world.clock.setTimer(forMs, () => {
      this.#diskFault = undefined;
    });
  }

  heal(): void {
    this.#diskFault = undefined;
    this.#life?.clock.resume();
  }

  endClients(): void {
    this.#areClientsDone = true;
  }

  /** Reads a key when the replica is there, however often it takes. */
  async read(key: string): Promise<string | undefined> {
    for (;;) {
      try {
        const map = this.#life?.map;
        if (map !== undefined) return await map.get(key);
      } catch {
        // Nobody led for a while.
      }
      await new Promise<void>((resolve) => this.#world.clock.setTimer(50, resolve));
    }
  }

  async #useMap({ clock }: Life, map: ReplicatedMap<string>): Promise<void> {
    while (!this.#areClientsDone) {
      const length = this.#rng.next() < BURST_SHARE ? 3 : 1;
      await Promise.all(Array.from({ length }, () => this.#operate(map)));
      await new Promise<void>((resolve) => clock.setTimer(this.#rng.next() * 300, resolve));
    }
  }

  /** Carries out an operation. It is in the history from its call on, since the process may die before it returns. */
  async #operate(map: ReplicatedMap<string>): Promise<void> {
    const { history, clock } = this.#world;
    const chance = this.#rng.next();
    this.#values += 1;
    // Every value is written once, so each can be told from all others.
    const value = `${this.id}${this.#values}`;
    const key = chance < LASTING_SHARE ? value : (KEYS[Math.floor(this.#rng.next() * KEYS.length)] ?? '');
    const at = history.length;
    const call = { key, calledAt: clock.nowMs() };
    history.push({ ...call, kind: 'write', value, returnedAt: undefined });
    try {
      if (chance < 0.45) {
        await map.set(key, value);
        history[at] = { ...call, kind: 'write', value, returnedAt: clock.nowMs() };
      } else if (chance < 0.75) {
        history[at] = { ...call, kind: 'read', value: undefined, returnedAt: undefined };
        const found = await map.get(key);
        history[at] = { ...call, kind: 'read', value: found, returnedAt: clock.nowMs() };
      } else {
        let expected: string | undefined;
        await map.update(key, (now) => {
          expected = now;
          return value;
        });
        history[at] = { ...call, kind: 'compareAndSet', expected, value, succeeded: true, returnedAt: clock.nowMs() };
      }
      this.#world.tell({ returned: history[at] });
    } catch {
      // It may take effect later, which is what the history says.
    }
  }
}
