import type { Rng } from '../../../../src/base/random.ts';
import { DEADLINE_BYTES } from '../../../../src/map/map-size.ts';
import type { LogEntry } from '../../../../src/replica/index.ts';
import { decodeCommandBatch, machineVersionIn } from '../../../../src/replica/wire/codec.ts';
import {
  checkMapHistory,
  type MapAnswer,
  type MapCall,
  type MapOperation,
  writesOf,
} from '../../histories/map-history.ts';
import { carryOut, listAll, type MapClient, operateOn, WITHOUT_EFFECT } from '../../histories/map-workload.ts';
import { checkWatchers } from '../../histories/watch-history.ts';
import type { StringMap } from './map-world.ts';
import type { Broken } from './replica-invariants.ts';
import { RoamingWatcher } from './roaming-watcher.ts';

/** The part of a world that its clients report to. */
export interface FeatureWorld {
  readonly nowMs: number;
  readonly violate: Broken;
  note(text: string): void;
  /** A call that needs machine version 2 has been carried out. */
  onFeatureUsed(): void;
}

/** Clients go on to new keys this often, which keeps each history short. */
const GROUP_LASTS_MS = 4_000;
/** The share of operations on an earlier group, in which no key may come back. */
const EARLIER_GROUP_SHARE = 0.1;
const MAX_CLOCK_RATE = 1.03;

/** Clients that use expiry, transactions, listing and watchers, and the checks of what they have seen. */
export class FeatureClients {
  readonly #world: FeatureWorld;
  readonly #history: (MapOperation | undefined)[] = [];
  readonly #watchers: readonly RoamingWatcher[];
  /** The time that a leader has given to each entry, and the true time at which it did. */
  readonly #stamps: { readonly atMs: number; readonly timeMs: number }[] = [];
  /** The values that were written with a ttl. */
  readonly #expiring = new Set<string | undefined>();
  /** The processes that have seen the map within its limit at machine version 2. From then on the limit is exact. */
  readonly #withinLimit = new WeakSet<StringMap>();
  #groups = new Set<string>();
  #recoveries = 0;
  #values = 0;

  constructor(world: FeatureWorld) {
    this.#world = world;
    this.#watchers = ['', 'g'].map((prefix) => new RoamingWatcher(prefix, world));
  }

  async operate(map: StringMap, random: Rng): Promise<void> {
    for (const watcher of this.#watchers) watcher.offer(map, random);
    const atMs = this.#world.nowMs * (random.next() < EARLIER_GROUP_SHARE ? random.next() : 1);
    const group = `g${this.#recoveries}.${Math.floor(atMs / GROUP_LASTS_MS)}/`;
    this.#groups.add(group);
    await operateOn(group, this.#clientOf(map, random));
  }

  /** Takes in an entry as its leader appends it. */
  onAppended({ payload }: LogEntry): void {
    if (payload.length === 0 || machineVersionIn(payload) !== undefined) return;
    const { timeMs } = decodeCommandBatch(payload);
    if (timeMs < (this.#stamps.at(-1)?.timeMs ?? 0) - 2_000)
      this.#world.note("a leader's clock is behind the log's time");
    this.#stamps.push({ atMs: this.#world.nowMs, timeMs });
  }

  /** A recovery may lose writes, so the clients go on to new keys. */
  onRecovery(): void {
    this.#recoveries += 1;
    this.#groups = new Set();
    for (const watcher of this.#watchers) watcher.onRecovery();
  }

  /** Rejects until all keys with a ttl are gone. No read has touched them, so the leader's timer has to remove them. */
  async readFinalState(map: StringMap): Promise<void> {
    if (map.peekAll().some(([, value]) => this.#expiring.has(value))) throw new Error('a key has yet to expire');
    const client = this.#clientOf(map, { next: () => 0 });
    const answers = await Promise.all([...this.#groups].map((group) => listAll(group, client)));
    if (answers.includes(undefined)) throw new Error('a listing has failed');
  }

  verify(): void {
    const history = this.#history.filter((operation) => operation !== undefined);
    const problem = checkMapHistory(history, { dueAt: (operation, ttlMs) => this.#dueAtMs(operation, ttlMs) });
    if (problem !== undefined) this.#world.violate('linearizable', problem);
    const watched = this.#watchers.flatMap(({ histories }) => histories);
    const missed = checkWatchers(watched, history);
    if (missed !== undefined) this.#world.violate('watchers miss nothing', missed);
  }

  /**
   * The entry of a write is among those that were appended during its call, and only a later one can make its key due.
   * While the log's time stands still, leaders may add whole seconds that have really passed (rule 49, expiry).
   */
  #dueAtMs({ calledAt, returnedAt = Infinity }: MapOperation, ttlMs: number): number {
    let [writtenMs, newestMs, passedMs, hasStalled] = [Infinity, 0, 0, false];
    for (const { atMs, timeMs } of this.#stamps) {
      const isStalled = timeMs <= newestMs;
      newestMs = Math.max(newestMs, timeMs);
      if (atMs < calledAt) continue;
      hasStalled ||= isStalled;
      passedMs = Math.max(passedMs, timeMs - writtenMs);
      const countedMs = hasStalled ? 1_000 * Math.floor(((atMs - calledAt) * MAX_CLOCK_RATE) / 1_000) : 0;
      if (passedMs + countedMs >= ttlMs) return atMs;
      if (atMs <= returnedAt) writtenMs = Math.min(writtenMs, timeMs);
    }
    return Infinity;
  }

  #clientOf(map: StringMap, random: Rng): MapClient {
    return { random, newValue: () => `${map.replica.id}.${++this.#values}`, call: (call) => this.#call(map, call) };
  }

  /** An operation is in the history from its call on, since the process may die before it returns. */
  async #call(map: StringMap, call: MapCall): Promise<MapAnswer | undefined> {
    const world = this.#world;
    const calledAt = world.nowMs;
    const at = this.#history.push({ call, calledAt, returnedAt: undefined }) - 1;
    for (const { value, ttlMs } of writesOf(call)) if (ttlMs !== undefined) this.#expiring.add(value);
    try {
      const answer = await carryOut(map, call);
      this.#history[at] = { call, calledAt, returnedAt: world.nowMs, answer };
      this.#onAnswer(map, call, answer);
      return answer;
    } catch (error) {
      if (WITHOUT_EFFECT.includes(error?.code)) this.#history[at] = undefined;
      else if (error?.code !== 'OUTCOME_UNKNOWN') world.violate('no impossible error', `${call.kind}: ${error}`);
      world.note(`a call fails with ${error?.code}`);
      return undefined;
    }
  }

  #onAnswer(map: StringMap, call: MapCall, { succeeded, next }: MapAnswer): void {
    const world = this.#world;
    if (next !== undefined) world.note('a listing has another page');
    if (succeeded !== undefined) world.note(`a ${call.kind} ${succeeded ? 'succeeds' : 'fails'}`);
    if (call.kind !== 'transaction' || !succeeded) return;
    world.onFeatureUsed();
    const { keys, bytes, maxBytes } = map.usage();
    if (bytes <= maxBytes) this.#withinLimit.add(map);
    else if (this.#withinLimit.has(map) && bytes > maxBytes + keys * DEADLINE_BYTES) {
      world.violate('the size limit holds', `${map.replica.id} has grown to ${bytes} bytes, of ${maxBytes}`);
    }
  }
}
