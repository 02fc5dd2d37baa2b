import type { Rng } from '../../../../src/base/random.ts';
import { ReplicatedMap } from '../../../../src/map/replicated-map.ts';
import type { AppendRequest, SnapshotPart } from '../../../../src/replica/core/replication/messages.ts';
import type { ReplicationOptions } from '../../../../src/replica/options.ts';
import type { LogStorage } from '../../../../src/replica/storage/log-storage.ts';
import { decodeCommandBatch, decodeReplicaMessage, machineVersionIn } from '../../../../src/replica/wire/codec.ts';
import { timingsOf } from '../../../../src/testing/engine/process-timings.ts';
import { checkRegisters, type RegisterOperation } from '../../../../src/testing/index.ts';
import { REPLICA_CLUSTER_NAME, type ReplicaEvent } from '../../../../src/testing/replicas/machine.ts';
import type { ReplicaPlan } from '../../../../src/testing/replicas/plan.ts';
import { MAX_RECOVERY_MS, type ReplicaObservers, ReplicaWorld } from '../../../../src/testing/replicas/world.ts';
import { GrantWatch } from '../unequal-timings/grant-watch.ts';
import { FeatureClients, type FeatureWorld } from './feature-clients.ts';
import { LogWatch } from './log-watch.ts';
import type { MemberPlan } from './member-plan.ts';
import { REPLICA_INVARIANTS, type ReplicaInvariant } from './replica-invariants.ts';

export const KEYS = ['x', 'y'] as const;
/** The share of operations that set a unique key. Nothing overwrites it, so it must still be there at the end. */
const UNIQUE_KEY_SHARE = 0.15;
/** The share of operations that use expiry, transactions and listing, in the worlds that have them. */
const FEATURE_SHARE = 0.75;
/** The first bytes of an `AppendRequest`, an `Acknowledgement` and a `SnapshotPart` (proto/replica.proto). */
const WATCHED_WHEN_SENT: readonly number[] = [0x0a, 0x12, 0x42];
/** The first byte of a `SnapshotProgress`. */
const WATCHED_WHEN_DELIVERED: readonly number[] = [0x4a];

export type StringMap = ReplicatedMap<string>;

/**
 * The library's own workload for replicas: a `ReplicatedMap` whose history must be linearizable. It also inspects log
 * writes and messages, which finds most bugs long before a client would.
 */
export class MapWorld extends ReplicaWorld<StringMap> implements FeatureWorld {
  declare readonly plan: ReplicaPlan &
    Pick<MemberPlan, 'features' | 'slowLink' | 'longestPayload' | 'timings' | 'processTimings'>;
  protected readonly features = this.plan.features && new FeatureClients(this);
  protected readonly logs = new LogWatch((invariant, text) => this.violate(invariant, text));
  /** The keys that all clients share. */
  protected keys: readonly string[] = KEYS;
  /** The unique keys that were acknowledged. */
  protected acknowledged: string[] = [];
  /** The machines that have lost a disk, and have neither led nor acknowledged as a voter since. */
  protected readonly learners = new Set<string>();
  /** The machine that has led each term. */
  protected readonly leaders = new Map<number, string>();
  readonly #history: RegisterOperation[] = [];
  /** The last part with data of each snapshot, by its term and index. */
  readonly #lastParts = new Map<string, { part: SnapshotPart; atMs: number }>();
  readonly #grants = this.plan.processTimings && new GrantWatch(this);
  #values = 0;
  #hasSeenBatch = false;

  constructor(plan: ReplicaPlan, observers?: ReplicaObservers) {
    super(plan, observers);
    this.logs.onAppended = (entry) => this.features?.onAppended(entry);
    const { slowLink } = this.plan;
    for (const { id: from } of slowLink === undefined ? [] : plan.machines) {
      this.network.setLinkConditions({ from, to: slowLink.to }, { bytesPerSecond: slowLink.bytesPerSecond });
    }
    this.network.tap(({ kind, bytes, cluster, from, to, message }) => {
      if (kind === 'sent' && message !== undefined) this.#grants?.onSent(0, from, to, message);
      if (kind === 'sent' && message?.kind === 'heartbeat') this.#checkLease(from);
      // Election frames carry the cluster's name. Log messages travel on a channel.
      if (cluster === REPLICA_CLUSTER_NAME || kind === 'dropped') return;
      this.#inspect(bytes, kind === 'sent' ? WATCHED_WHEN_SENT : WATCHED_WHEN_DELIVERED);
    });
  }

  async startReplica(options: ReplicationOptions & { readonly storage: LogStorage }): Promise<StringMap> {
    const { longestPayload } = this.plan;
    if (longestPayload !== undefined) {
      options.rpc.hasDedicatedConnection = true;
      const openChannel = options.rpc.openChannel.bind(options.rpc);
      options.rpc.openChannel = async (...args) => ({ ...(await openChannel(...args)), longestPayload });
    }
    const storage = this.logs.watching(options.id, options.storage);
    const timings = timingsOf(this.plan, this.machine(options.id));
    const map = await this.startMap({ ...options, ...this.plan.features?.limits, storage, timings });
    map.replica.election.on('stateChange', ({ to, term }) => to === 'LEADER' && this.#onLeader(options.id, term));
    this.#watchChanges(map).catch((cause) => this.abort(cause));
    return map;
  }

  /** An operation is in the history from its call on, since the process may die before it returns. */
  async operate(map: StringMap, random: Rng): Promise<void> {
    if (this.features !== undefined && this.mayUseFeatures(map) && random.next() < FEATURE_SHARE) {
      return await this.features.operate(map, random);
    }
    const history = this.#history;
    const chance = random.next();
    this.#values += 1;
    // Values are unique, so that every read identifies the write that it saw.
    const value = `${map.replica.id}${this.#values}`;
    const key = chance < UNIQUE_KEY_SHARE ? value : (this.keys[Math.floor(random.next() * KEYS.length)] ?? '');
    const at = history.length;
    const call = { key, calledAt: this.nowMs };
    history.push({ ...call, kind: 'write', value, returnedAt: undefined });
    try {
      if (chance < 0.45) {
        await map.set(key, value);
        history[at] = { ...call, kind: 'write', value, returnedAt: this.nowMs };
        if (key === value) this.acknowledged.push(key);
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
      this.note(`a ${history[at]?.kind} returns`);
    } catch {
      // It may still take effect later, which is what its entry in the history says.
    }
  }

  /** After reading the shared keys, the replica must have every unique key that was acknowledged before. */
  protected async readFinalState(map: StringMap): Promise<void> {
    await this.features?.readFinalState(map);
    const calledAt = this.nowMs;
    const acknowledged = [...this.acknowledged];
    const reads = this.keys.map(async (key) => {
      const value = await map.get(key);
      this.#history.push({ kind: 'read', key, value, calledAt, returnedAt: this.nowMs });
    });
    await Promise.all(reads);
    const lost = acknowledged.find((key) => map.peek(key) !== key);
    if (lost === undefined) return;
    this.violate('acknowledged for ever', `${map.replica.id} lacks ${lost}, which was acknowledged`);
  }

  protected get hasConverged(): boolean {
    return this.learners.size === 0;
  }

  protected verify(): void {
    if (!this.hasConverged) {
      const text = `${[...this.learners].join(', ')} did not become a voter within ${MAX_RECOVERY_MS} ms after the last fault`;
      this.violate('a lost disk counts again', text);
    }
    this.features?.verify();
    const violation = checkRegisters(this.#history);
    if (violation === undefined) return;
    const text = `${JSON.stringify(violation.operation)} cannot be explained: the possible values were ${violation.possible}`;
    this.violate('linearizable', text);
  }

  protected override emit(event: ReplicaEvent): void {
    if (event.kind === 'diskLost') this.learners.add(event.by);
    super.emit(event);
  }

  note(text: string): void {
    this.emit({ kind: 'note', text });
  }

  machine(id: string) {
    return this.machines.find((machine) => machine.id === id);
  }

  onFeatureUsed(): void {}

  protected mayUseFeatures(_map: StringMap): boolean {
    return this.nowMs >= (this.plan.features?.fromMs ?? 0);
  }

  protected startMap(options: ReplicationOptions): Promise<StringMap> {
    return ReplicatedMap.start<string>(options);
  }

  #onLeader(id: string, term: number): void {
    const [first = id, latest] = [this.leaders.get(term), Math.max(...this.leaders.keys())];
    if (first !== id) this.violate('one leader per term', `${first} and ${id} both lead term ${term}`);
    this.leaders.set(term, id);
    // In the other worlds clocks stand still, and no lease can be trusted.
    if (this.plan.reads !== 'lease') return;
    if (term < latest) this.violate('tokens rise', `${id} leads with token ${term}, after token ${latest}`);
    const other = this.machines.find((each) => each.id !== id && each.program?.replica.election.isLeader());
    if (other !== undefined) this.violate('leases never overlap', `${id} begins to lead while ${other.id} does`);
  }

  #checkLease(leader: string): void {
    if (this.#grants === undefined || this.plan.reads !== 'lease') return;
    const { term, voters, leaseLeftMs = 0 } = this.machine(leader).program?.replica.election.status() ?? {};
    const untilMs = this.nowMs + leaseLeftMs / this.plan.machines.find(({ id }) => id === leader).rate;
    if (leaseLeftMs > 0) this.#grants.checkLease(0, { leader, term, voters, untilMs });
  }

  /** Every value is proposed once, so no process may see it twice. */
  async #watchChanges(map: StringMap): Promise<void> {
    const seen = new Set<string>();
    for await (const { key, value } of map.changes()) {
      if (value === undefined) continue;
      if (seen.has(value)) this.violate('applied at most once', `${map.replica.id} sets ${key} to ${value} again`);
      seen.add(value);
    }
  }

  #inspect(frame: Uint8Array, watched: readonly number[]): void {
    // The payload follows the subject and its length. `publishedIn` would also decode the subject, for every frame.
    const start = 2 + (frame[0] ?? 0) * 256 + (frame[1] ?? 0);
    if (!watched.includes(frame[start] ?? 0)) return;
    const message = decodeReplicaMessage(frame.subarray(start));
    if (message.kind === 'appendRequest') {
      this.logs.onRequest(message);
      this.#noteBatch(message);
      this.learners.delete(message.leader);
    } else if (message.kind === 'acknowledgement') {
      this.logs.onAcknowledgement(message);
      if (message.isSeated) this.learners.delete(message.voter);
    } else if (message.kind === 'snapshotPart' && message.data.length > 0) {
      this.#notePart(message);
    } else if (message.kind === 'snapshotProgress') {
      if (message.offset !== this.#lastParts.get(`${message.term} ${message.lastIndex}`)?.part.length) return;
      this.note('a follower installs a snapshot of the leader');
      if (message.voter === this.plan.slowLink?.to) this.note('a snapshot crosses a slow link');
    }
  }

  #notePart(part: SnapshotPart): void {
    const key = `${part.term} ${part.last.index}`;
    const last = this.#lastParts.get(key);
    this.#lastParts.set(key, { part, atMs: this.nowMs });
    if (last === undefined || part.offset === 0 || !(part.serial > last.part.serial)) return;
    if (part.offset < last.part.offset) this.note('a part from the middle of a snapshot is sent again');
    else if (last.atMs === this.nowMs) this.note('a snapshot has several parts in flight');
  }

  #noteBatch({ entries }: AppendRequest): void {
    if (this.#hasSeenBatch) return;
    this.#hasSeenBatch = entries.some(
      ({ payload }) => machineVersionIn(payload) === undefined && decodeCommandBatch(payload).commands.length > 1,
    );
    if (this.#hasSeenBatch) this.note('commands share an entry');
  }

  violate(name: ReplicaInvariant, text: string): void {
    this.fail({ name, ...REPLICA_INVARIANTS[name] }, text);
  }
}
