import type { Rng } from '../../../../src/base/random.js';
import type { AppendRequest } from '../../../../src/core/replication/messages.js';
import { ReplicatedMap } from '../../../../src/replica/map/replicated-map.js';
import type { ReplicationOptions } from '../../../../src/replica/options.js';
import type { LogStorage } from '../../../../src/storage/segments/log-storage.js';
import { noted } from '../../../../src/testing/engine/coverage.js';
import { checkRegisters, type RegisterOperation } from '../../../../src/testing/index.js';
import { REPLICA_CLUSTER_NAME, type ReplicaEvent } from '../../../../src/testing/replicas/machine.js';
import type { ReplicaPlan } from '../../../../src/testing/replicas/plan.js';
import {
  MAX_RECOVERY_MS,
  type ReplicaObservers,
  ReplicaWorld,
  replicaScenario,
} from '../../../../src/testing/replicas/world.js';
import { decodeCommandBatch, decodeReplicaMessage } from '../../../../src/wire/replica/codec.js';
import { LogWatch } from './log-watch.js';
import { REPLICA_INVARIANTS, type ReplicaInvariant } from './replica-invariants.js';

export const KEYS = ['x', 'y'] as const;
/** The share of operations that set a unique key. Nothing overwrites it, so it must still be there at the end. */
const UNIQUE_KEY_SHARE = 0.15;
/** The first bytes of an `AppendRequest` and of an `Acknowledgement` (proto/replica.proto). */
const WATCHED_WHEN_SENT: readonly number[] = [0x0a, 0x12];
/** The first byte of a `SnapshotProgress`. */
const WATCHED_WHEN_DELIVERED: readonly number[] = [0x4a];

type StringMap = ReplicatedMap<string>;

/**
 * The library's own workload for replicas: a `ReplicatedMap` whose history must be linearizable. It also inspects log
 * writes and messages, which finds most bugs long before a client would.
 */
export class MapWorld extends ReplicaWorld<StringMap> {
  readonly #logs = new LogWatch(this.plan.machines.length, (invariant, text) => this.#violate(invariant, text));
  readonly #history: RegisterOperation[] = [];
  /** The machines that have lost a disk, and have neither led nor acknowledged as a voter since. */
  readonly #learners = new Set<string>();
  #values = 0;
  #hasSeenBatch = false;

  constructor(plan: ReplicaPlan, observers?: ReplicaObservers) {
    super(plan, observers);
    this.network.tap(({ kind, bytes, cluster }) => {
      // Election frames carry the cluster's name. Log messages travel on a channel.
      if (cluster === REPLICA_CLUSTER_NAME || kind === 'dropped') return;
      this.#inspect(bytes, kind === 'sent' ? WATCHED_WHEN_SENT : WATCHED_WHEN_DELIVERED);
    });
  }

  async startReplica(options: ReplicationOptions & { readonly storage: LogStorage }): Promise<StringMap> {
    const storage = this.#logs.watching(options.id, options.storage);
    const map = await ReplicatedMap.start<string>({ ...options, storage });
    void this.#watchChanges(map);
    return map;
  }

  /** An operation is in the history from its call on, since the process may die before it returns. */
  async operate(map: StringMap, random: Rng): Promise<void> {
    const history = this.#history;
    const chance = random.next();
    this.#values += 1;
    // Values are unique, so that every read identifies the write that it saw.
    const value = `${map.replica.id}${this.#values}`;
    const key = chance < UNIQUE_KEY_SHARE ? value : (KEYS[Math.floor(random.next() * KEYS.length)] ?? '');
    const at = history.length;
    const call = { key, calledAt: this.nowMs };
    history.push({ ...call, kind: 'write', value, returnedAt: undefined });
    try {
      if (chance < 0.45) {
        await map.set(key, value);
        history[at] = { ...call, kind: 'write', value, returnedAt: this.nowMs };
      } else if (chance < 0.75) {
        history[at] = { ...call, kind: 'read', value: undefined, returnedAt: undefined };
        const found = await map.get(key);
        history[at] = { ...call, kind: 'read', value: found, returnedAt: this.nowMs };
      } else {
        let expected: string | undefined;
        await map.update(key, (now) => {
          expected = now;
          return value;
        });
        history[at] = { ...call, kind: 'compareAndSet', expected, value, succeeded: true, returnedAt: this.nowMs };
      }
      this.emit({ kind: 'note', text: `a ${history[at]?.kind} returns` });
    } catch {
      // It may still take effect later, which is what its entry in the history says.
    }
  }

  /** After reading the shared keys, the replica must have every unique key that was acknowledged before. */
  protected async readFinalState(map: StringMap): Promise<void> {
    const calledAt = this.nowMs;
    const acknowledged = this.#history.filter(
      ({ key, value, returnedAt }) => key === value && returnedAt !== undefined,
    );
    const reads = KEYS.map(async (key) => {
      const value = await map.get(key);
      this.#history.push({ kind: 'read', key, value, calledAt, returnedAt: this.nowMs });
    });
    await Promise.all(reads);
    const lost = acknowledged.find(({ key }) => map.peek(key) !== key);
    if (lost === undefined) return;
    this.#violate('acknowledged for ever', `${map.replica.id} lacks ${lost.key}, which was acknowledged`);
  }

  protected get hasConverged(): boolean {
    return this.#learners.size === 0;
  }

  protected verify(): void {
    if (!this.hasConverged) {
      const text = `${[...this.#learners].join(', ')} did not become a voter within ${MAX_RECOVERY_MS} ms after the last fault`;
      this.#violate('a lost disk counts again', text);
    }
    const violation = checkRegisters(this.#history);
    if (violation === undefined) return;
    const text = `${JSON.stringify(violation.operation)} cannot be explained: the possible values were ${violation.possible}`;
    this.#violate('linearizable', text);
  }

  protected override emit(event: ReplicaEvent): void {
    if (event.kind === 'diskLost') this.#learners.add(event.by);
    super.emit(event);
  }

  /** Every value is proposed once, so no process may see it twice. */
  async #watchChanges(map: StringMap): Promise<void> {
    const seen = new Set<string | undefined>();
    for await (const { key, value } of map.changes()) {
      if (seen.has(value)) this.#violate('applied at most once', `${map.replica.id} sets ${key} to ${value} again`);
      seen.add(value);
    }
  }

  #inspect(frame: Uint8Array, watched: readonly number[]): void {
    // The payload follows the subject and its length. `publishedIn` would also decode the subject, for every frame.
    const start = 2 + (frame[0] ?? 0) * 256 + (frame[1] ?? 0);
    if (!watched.includes(frame[start] ?? 0)) return;
    const message = decodeReplicaMessage(frame.subarray(start));
    if (message.kind === 'appendRequest') {
      this.#logs.onRequest(message);
      this.#noteBatch(message);
      this.#learners.delete(message.leader);
    } else if (message.kind === 'acknowledgement') {
      this.#logs.onAcknowledgement(message);
      if (message.isSeated) this.#learners.delete(message.voter);
    } else if (message.kind === 'snapshotProgress' && message.offset > 0) {
      this.emit({ kind: 'note', text: 'a follower installs a snapshot of the leader' });
    }
  }

  #noteBatch({ entries }: AppendRequest): void {
    if (this.#hasSeenBatch) return;
    this.#hasSeenBatch = entries.some(({ payload }) => decodeCommandBatch(payload).commands.length > 1);
    if (this.#hasSeenBatch) this.emit({ kind: 'note', text: 'commands share an entry' });
  }

  #violate(name: ReplicaInvariant, text: string): void {
    this.fail({ name, ...REPLICA_INVARIANTS[name] }, text);
  }
}

export const MAP_SCENARIO = replicaScenario(
  (plan, observers) => new MapWorld(plan, observers),
  [
    noted('a write returns'),
    noted('a read returns'),
    noted('a compareAndSet returns'),
    noted('a follower installs a snapshot of the leader', 'rule 28'),
    noted('commands share an entry'),
    { name: 'a disk is lost', source: 'rule 22', hears: ['diskLost'], matches: () => true },
    { name: 'a replica with a new disk is promoted', source: 'rule 22', hears: ['promoted'], matches: () => true },
    {
      name: 'a write to the log fails',
      source: 'rule 17',
      hears: ['error'],
      matches: (event) => event.kind === 'error' && event.code === 'LOG_WRITE_FAILED',
    },
    { name: 'leadership is transferred', source: 'rule 25', hears: ['transferred'], matches: () => true },
  ],
);
