// The state machine of `ReplicatedMap` and `graft kv`.
//
//   commands --> MapMachine --> MapState (two SortedTrees) --> MapView --> listings, snapshots
//                    +--------> ChangeHistory --> ChangeCursor --> readers of changes
//                    +--------> Receipts
import { ENTER_VERSION, MAP_VERSION, SKIP_TIME } from '../replica/machine/first-index.ts';
import type { Entry, StateMachine } from '../replica/state-machine.ts';
import { ChangeHistory, removalOf } from './change-history.ts';
import {
  type KeyCommand,
  type KeyVersion,
  type MapCommand,
  type MapOutcome,
  type MapResult,
  type MapWrite,
  TRANSACTIONS_VERSION,
  type TransactionCommand,
  WRITE_IDS_VERSION,
  type WriteCommand,
} from './commands.ts';
import { ExpiryClock } from './expiry.ts';
import { DEADLINE_BYTES, freezeAndMeasure } from './map-size.ts';
import { chunksOf, SnapshotLoader } from './map-snapshot.ts';
import {
  type EntryFields,
  type MapEntry,
  MapState,
  MapView,
  publish,
  type RetentionMeter,
  type StoredEntry,
  storedEntry,
} from './map-state.ts';
import { Receipts } from './receipts.ts';

export const DEFAULT_HISTORY_BYTES = 32 * 1_048_576;
/** How many keys one command removes when they are due. Replicas must agree on it. */
const MAX_EXPIRED_KEYS = 1_000;

type WriteOutcome = MapResult | Extract<MapOutcome, { outcome: 'full' }>;

interface MapMachineOptions {
  readonly historyBytes?: number | undefined;
  /** Gives the event loop a turn. */
  readonly pause?: (() => Promise<void>) | undefined;
}

/** The entry of a key before and after a write. */
interface Update<Value> {
  readonly former: StoredEntry<Value> | undefined;
  readonly next: StoredEntry<Value> | undefined;
}

/** The state of a replicated map. */
export class MapMachine<Value> implements StateMachine<MapCommand<Value>, MapOutcome> {
  readonly machineVersion = TRANSACTIONS_VERSION;
  readonly [MAP_VERSION] = WRITE_IDS_VERSION;
  readonly snapshotIsRepeatable = true;
  readonly history: ChangeHistory<Value>;
  /** Called when {@link nextExpiryMs} may have become earlier. Must not throw. */
  onDeadline: (() => void) | undefined;
  /** The meters that are told of dropped entries. A reader adds its own, and deletes it when it is done. */
  readonly meters = new Set<RetentionMeter<Value>>();
  readonly #pause: MapMachineOptions['pause'];
  #state = new MapState<Value>();
  #clock = new ExpiryClock();
  #receipts = new Receipts();
  #hasWriteIds = false;
  #hasTransactions = false;

  constructor({ historyBytes = DEFAULT_HISTORY_BYTES, pause }: MapMachineOptions = {}) {
    this.history = new ChangeHistory(historyBytes);
    this.#pause = pause;
  }

  /** Whether the last command was applied at the version that has transactions and enforces `limit`. */
  get hasTransactions(): boolean {
    return this.#hasTransactions;
  }

  /** The index of the last command. */
  get version(): number {
    return this.history.version;
  }

  /** The fence for the id of a new write. Undefined until this replica has applied the machine version that has ids. */
  get fence(): number | undefined {
    return this.#hasWriteIds ? this.version : undefined;
  }

  get size(): number {
    return this.#state.size;
  }

  get bytes(): number {
    return this.#state.bytes;
  }

  /** The part of {@link bytes} that takes no memory. It may differ between replicas. */
  get sharedBytes(): number {
    return this.#state.sharedNames.bytes;
  }

  get clock(): ExpiryClock {
    return this.#clock;
  }

  get aheadMs(): number {
    return this.#clock.aheadMs;
  }

  /** The earliest `expiresAtMs` of a key. */
  get nextExpiryMs(): number | undefined {
    const deadline = this.#state.nextDue?.deadline;
    return deadline === undefined ? undefined : deadline - this.aheadMs;
  }

  get(key: string): MapEntry<Value> | undefined {
    const stored = this.#state.get(key);
    return stored && publish(stored, { minVersion: this.#state.minVersion, aheadMs: this.aheadMs });
  }

  /** @param meter one of {@link meters}, which then measures this view. */
  view(meter?: RetentionMeter<Value>): MapView<Value> {
    const view = new MapView(this.#state, this);
    meter?.start(view);
    return view;
  }

  /** By how many bytes the map would grow if the key were set now. Freezes the value. */
  growthOf(key: string, value: Value): number {
    return freezeAndMeasure(key, value) - (this.#state.get(key)?.bytes ?? 0);
  }

  /** As {@link growthOf}, for any write, and without the shared property names. */
  unsharedGrowthOf({ key, value, ttlMs }: MapWrite<Value>): number {
    if (value === undefined && ttlMs !== undefined) return 0;
    const { sharedNames } = this.#state;
    const former = this.#state.get(key);
    const freed = (former?.bytes ?? 0) - sharedNames.bytesIn(former?.value);
    return (value === undefined ? 0 : freezeAndMeasure(key, value) - sharedNames.bytesIn(value)) - freed;
  }

  /** The index at which the write with this id was applied, for as long as its receipt is kept. */
  indexOfWrite(writer: string, serial: number): number | undefined {
    return this.#receipts.indexOf(writer, serial);
  }

  apply(command: MapCommand<Value>, entry: Entry): MapOutcome {
    this.#enter(entry);
    try {
      if ('key' in command) return this.#applyOnce(command, entry.index);
      if (!this.hasTransactions) return { outcome: 'unsupported' };
      if ('writes' in command) return this.#applyOnce(command, entry.index);
      if (command.stall !== undefined) this.#clock.tick(command.stall);
      this.#expire(command.expire, entry.index);
      return { outcome: 'changed', version: entry.index };
    } finally {
      this.history.commit(entry.index);
    }
  }

  [ENTER_VERSION](version: number): void {
    this.#hasWriteIds = version >= WRITE_IDS_VERSION;
  }

  [SKIP_TIME](skippedMs: number): void {
    this.#clock.skip(skippedMs);
  }

  /** Covers keys, versions, deadlines, and the size and floor of the receipts. A version names the command that has set the value. */
  stateChecksum(): number {
    return this.#state.checksum + this.aheadMs + this.#receipts.checksum;
  }

  /** A client may have seen a later version of any key, which was lost. Its version must not appear to go back. */
  recovered(entry: Entry): void {
    this.#enter(entry);
    this.#state.raiseVersions(entry.index);
    if (this.#hasWriteIds) this.#receipts.recovered(entry.index);
    this.history.skipTo(entry.index);
  }

  snapshot(): Iterable<Uint8Array> {
    const [view, clock, receipts] = [this.view(), this.#clock.state, this.#receipts.capture()];
    return { [Symbol.iterator]: () => chunksOf(view, clock, receipts) };
  }

  /** Replicas call {@link restoreStream}. Here the version after the snapshot is that of its newest key. */
  restore(chunks: Iterable<Uint8Array>): void {
    const loader = new SnapshotLoader(this.#state);
    for (const chunk of chunks) loader.add(chunk);
    for (const _step of loader.compare(loader.version));
    this.#replace(loader, { index: loader.version, timeMs: 0 });
  }

  /** The former state stays readable until the last step, so `peek()` never sees a part of a snapshot. */
  async restoreStream(chunks: AsyncIterable<Uint8Array>, entry: Entry): Promise<void> {
    const loader = new SnapshotLoader(this.#state);
    for await (const chunk of chunks) loader.add(chunk);
    // At a start there is nobody to tell what differs.
    if (this.version > 0 || this.history.listeners.size > 0) {
      for (const _step of loader.compare(entry.index)) await this.#pause?.();
    }
    this.#replace(loader, entry);
  }

  #replace({ state, clock, receipts, differences }: SnapshotLoader<Value>, entry: Entry): void {
    for (const meter of this.meters) meter.onRestored();
    this.#state = state;
    this.#receipts = receipts;
    this.#clock = new ExpiryClock(clock);
    this.#enter(entry);
    this.history.skipTo(entry.index, differences);
    this.onDeadline?.();
  }

  #enter({ timeMs, machineVersion = 1 }: Entry): void {
    this.#clock.logMs = timeMs;
    this.#hasTransactions = machineVersion >= TRANSACTIONS_VERSION;
  }

  #applyOnce(command: WriteCommand<Value>, index: number): MapOutcome {
    const id = this.#hasWriteIds ? command.id : undefined;
    const decided = id && this.#receipts.decide(id, index);
    if (decided !== undefined) return decided;
    const result = 'key' in command ? this.#applyToKey(command, index) : this.#transact(command, index);
    // A write that did not fit may be repeated when there is room.
    if (id !== undefined && result.outcome !== 'full') this.#receipts.record(id, index, result);
    return result;
  }

  #applyToKey({ key, value, version, only, keepsExpiry, limit }: KeyCommand<Value>, index: number): WriteOutcome {
    const former = this.#current(key, index);
    const found = former && this.#state.versionOf(former);
    const isMet =
      (version === undefined || version === (found ?? 0)) &&
      (only === undefined || only === found || only === (found === undefined ? 'absent' : 'present'));
    if (!isMet) return { outcome: 'conditionFailed', version: found };
    if (value === undefined && former === undefined) return { outcome: 'noSuchKey', version: undefined };
    const deadline = keepsExpiry === true ? former?.deadline : undefined;
    const next = value === undefined ? undefined : entryOf({ key, value, version: index, deadline }, former);
    return this.#write([{ former, next }], index, limit) ?? { outcome: 'changed', version: next?.version };
  }

  #transact({ conditions, writes, limit }: TransactionCommand<Value>, index: number): WriteOutcome {
    const conflicts: KeyVersion[] = [];
    for (const { key, version: wanted } of conditions) {
      const version = this.#state.versionOf(this.#current(key, index));
      if (wanted === 'present' ? version === 0 : version !== wanted) conflicts.push({ key, version });
    }
    if (conflicts.length > 0) return { outcome: 'conditionFailed', version: undefined, conflicts };
    const updates = writes.map((write) => this.#updateFor(write, index)).filter(({ former, next }) => former ?? next);
    if (updates.length === 0) return { outcome: 'noSuchKey', version: index };
    const refusal = this.#write(updates, index, limit);
    if (refusal !== undefined) return refusal;
    const only = updates.length === 1 ? updates[0]?.next : undefined;
    const version = only === undefined ? index : this.#state.versionOf(only);
    const deadline = updates.findLast(({ next }) => next?.deadline !== undefined)?.next?.deadline;
    if (deadline === undefined) return { outcome: 'changed', version };
    this.onDeadline?.();
    return { outcome: 'changed', version, expiresAtMs: deadline - this.aheadMs };
  }

  #updateFor({ key, value, ttlMs }: MapWrite<Value>, index: number): Update<Value> {
    const former = this.#current(key, index);
    const deadline = ttlMs === undefined ? undefined : this.#clock.deadlineAfter(ttlMs);
    if (value !== undefined) return { former, next: entryOf({ key, value, version: index, deadline }, former) };
    if (former === undefined || deadline === undefined) return { former, next: undefined };
    const { version, created } = former;
    const bytes = former.bytes + (former.deadline === undefined ? DEADLINE_BYTES : 0);
    return { former, next: { key: former.key, value: former.value, version, created, bytes, deadline } };
  }

  /** Makes all updates, or returns why it has made none. */
  #write(updates: readonly Update<Value>[], index: number, limit = Infinity): WriteOutcome | undefined {
    let growth = 0;
    for (const { former, next } of updates) growth += (next?.bytes ?? 0) - (former?.bytes ?? 0);
    if (growth > 0 && this.hasTransactions && this.bytes + growth > limit) return { outcome: 'full', growth };
    for (const { former, next } of updates) {
      if (next !== undefined) {
        this.#state.put(next);
        if (former !== undefined) for (const meter of this.meters) meter.onDropped(former, next);
        // A renewal keeps the version, and is no change.
        if (next.version === index) this.history.add(next);
      } else if (former !== undefined) this.#remove(former, index, 'deleted');
    }
    return undefined;
  }

  /** Returns the entry of a key. One that is due is removed first, so that no command depends on the leader's timer. */
  #current(key: string, index: number): StoredEntry<Value> | undefined {
    const stored = this.#state.get(key);
    if (stored === undefined || !this.#clock.isDue(stored.deadline)) return stored;
    this.#remove(stored, index, 'expired');
    return undefined;
  }

  #expire(keys: readonly string[], index: number): void {
    for (const key of keys) this.#current(key, index);
    for (let count = 0; count < MAX_EXPIRED_KEYS; count++) {
      const stored = this.#state.nextDue;
      if (stored === undefined || !this.#clock.isDue(stored.deadline)) return;
      this.#remove(stored, index, 'expired');
    }
  }

  #remove(stored: StoredEntry<Value>, index: number, cause: 'deleted' | 'expired'): void {
    this.#state.delete(stored);
    for (const meter of this.meters) meter.onDropped(stored);
    this.history.add(removalOf(stored.key, index, cause));
  }
}

function entryOf<Value>(
  write: Omit<EntryFields<Value>, 'created'>,
  former: StoredEntry<Value> | undefined,
): StoredEntry<Value> {
  const { value, version, deadline } = write;
  return storedEntry({ key: former?.key ?? write.key, value, version, created: former?.created ?? version, deadline });
}
