import { GraftError } from '../base/errors.ts';
import type { Backpressure } from '../replica/capacity/backpressure.ts';
import { jsonCodec, stringifyData } from '../replica/machine/json-codec.ts';
import { Replica } from '../replica/replica.ts';
import { type Clock, calendarMs } from '../runtime/clock.ts';
import { Runtime } from '../runtime/runtime.ts';
import { nextTurn, timePassed, untilAborted, type Waiting } from '../runtime/timeouts.ts';
import type { ChangeCursor, CursorOptions } from './change-history.ts';
import {
  type KeyCommand,
  type MapCommand,
  type MapOutcome,
  type MapResult,
  type MapWrite,
  TRANSACTIONS_VERSION,
  type WriteCommand,
} from './commands.ts';
import { DateProbe } from './date-probe.ts';
import { ExpiryTimer } from './expiry.ts';
import { MapMachine } from './map-machine.ts';
import { type MapOptions, parseMapOptions } from './map-options.ts';
import { DEADLINE_BYTES, defaultMaxBytes, type MapUsage, mapFull } from './map-size.ts';
import type { MapEntry, MapPage, MapView, PageRequest, RetentionMeter } from './map-state.ts';
import { WriteOrder } from './write-order.ts';

export type MapReplica<Value> = Replica<MapCommand<Value>, MapOutcome, MapMachine<Value>>;

interface MapStoreParts<Value> {
  readonly replica: Pick<MapReplica<Value>, 'propose' | 'read' | 'election'>;
  readonly machine: MapMachine<Value>;
  readonly clock: Clock;
  readonly maxBytes: number;
  /** Whether `maxBytes` is derived from the heap. A limit that the user has given is exact. */
  readonly isDefaultLimit?: boolean;
  readonly backpressure?: Pick<Backpressure, 'growthRefusal'> | undefined;
  readonly proposeUrgently?: MapReplica<Value>['propose'] | undefined;
}

/** A read whose result may have keys that are due. */
interface ExpiringQuery<Value, Found> {
  readonly run: (machine: MapMachine<Value>) => Found;
  /** The earliest `expiresAtMs` in a result. */
  readonly expiryOf: (found: Found) => number | undefined;
  /** The keys to remove ahead of others that are due. */
  readonly keys: readonly string[];
}

/** The leader asks the members for their versions once a second. */
const UPGRADE_TIMEOUT_MS = 3_000;
const UPGRADE_POLL_MS = 50;

/**
 * A replica of a map, with what lies between a caller and the log: the size limit, the machine version, and the removal of
 * keys that are due. `ReplicatedMap` and `graft kv` check their input, and then call this.
 */
export class MapStore<Value, Below extends MapStoreParts<Value>['replica'] = MapReplica<Value>> {
  readonly replica: Below;
  readonly machine: MapMachine<Value>;
  readonly #clock: Clock;
  readonly #baseBytes: number;
  readonly #isDefaultLimit: boolean;
  readonly #backpressure: MapStoreParts<Value>['backpressure'];
  readonly #proposeUrgently: MapStoreParts<Value>['proposeUrgently'];
  readonly #order = new WriteOrder((renewal) => this.#shortensLife(renewal));
  #caughtUpAt: number | undefined;
  /** Resolves when all writes that wait for this replica to catch up have been proposed. Undefined if none waits. */
  #lastWaiting: Promise<unknown> | undefined;
  /** The size at the first write of a lifetime since the map last had room for all deadlines. */
  #fullBytes: number | undefined;
  /** The growth from this replica's writes in flight. Counted only while `apply` does not enforce the limit. */
  #pendingBytes = 0;
  /** Whether such a write has ended without a result, and may have grown the map unseen. */
  #isSizeInDoubt = false;

  /** Rejects as `Replica.start` does. */
  static async start<Value>(options: MapOptions): Promise<MapStore<Value>> {
    const { replication, maxBytes, historyBytes } = parseMapOptions(options);
    // The replica checks `clock` and `rpc` before anything here uses them.
    const getClock = (): Clock => Runtime.of(replication.clock, replication.rpc.shared).clock;
    const machine = new MapMachine<Value>({ historyBytes, pause: () => nextTurn(getClock()) });
    const codec = jsonCodec<MapCommand<Value>>(stringifyData);
    const size = {
      get keys() {
        return machine.size;
      },
      get bytes() {
        return machine.bytes;
      },
      history: machine.history,
      // Compared by value, because a host without `start` passes the default explicitly.
      isDefaultMap: maxBytes === defaultMaxBytes(),
    };
    const { replica, backpressure } = await Replica.startMap<MapCommand<Value>, MapOutcome, MapMachine<Value>>(
      { codec, ...replication, machine },
      size,
    );
    machine.history.isHeapShort = () => !backpressure.mayHistoryGrow;
    return new MapStore({
      backpressure,
      proposeUrgently: (command, waiting) => Replica.proposeUrgently(replica, command, waiting?.signal),
      replica,
      machine,
      clock: getClock(),
      maxBytes,
      isDefaultLimit: options.maxBytes === undefined,
    });
  }

  constructor({
    replica,
    machine,
    clock,
    maxBytes,
    backpressure,
    proposeUrgently,
    isDefaultLimit = false,
  }: MapStoreParts<Value> & { readonly replica: Below }) {
    this.replica = replica;
    this.machine = machine;
    this.#clock = clock;
    this.#backpressure = backpressure;
    this.#proposeUrgently = proposeUrgently;
    this.#baseBytes = maxBytes;
    this.#isDefaultLimit = isDefaultLimit;
    const timer = new ExpiryTimer({ clock, machine, replica });
    const probe = new DateProbe({ clock, machine, replica });
    machine.onDeadline = () => {
      timer.update();
      probe.update();
    };
    replica.election.on('leaderChange', () => probe.leaderChanged());
    replica.election.on('stateChange', ({ to }) => {
      timer.update();
      if (to === 'CLOSED') machine.history.close();
    });
    timer.update();
    probe.update();
  }

  /** Shared names take no heap, but snapshots repeat them, so the allowance for them is bounded too. */
  get #maxBytes(): number {
    return this.#baseBytes + (this.#isDefaultLimit ? Math.min(this.machine.sharedBytes, this.#baseBytes) : 0);
  }

  /** On full disks no growth fits (rule 51, disk space), nor in a full heap (rule G12, bounds). */
  get #limit(): number {
    return this.#backpressure?.growthRefusal() === undefined ? this.#maxBytes : 0;
  }

  get usage(): MapUsage {
    return { keys: this.machine.size, bytes: this.machine.bytes, maxBytes: this.#maxBytes };
  }

  /** The version at this process's first linearizable read. The changes up to it were replayed from the log. */
  get caughtUpAt(): number | undefined {
    return this.#caughtUpAt;
  }

  /**
   * @throws GraftError as `Replica.propose` and `Replica.read`; `MAP_FULL`; `UPGRADE_NEEDED` for a transaction or an id;
   *   `VERSION_TOO_OLD` or `INVALID_OPTION` for an id.
   */
  write(command: WriteCommand<Value>, waiting?: Waiting): Promise<MapResult> {
    const growth = this.#uncheckedGrowth(command);
    const mustWait = this.#lastWaiting !== undefined || this.#mustCatchUp(command, growth);
    return mustWait ? this.#writeInTurn(command, waiting) : this.#propose(command, growth, waiting);
  }

  /**
   * A proposal from a replica that is far behind would count as too old (rule 26, exactly once), and readers of changes
   * would take it for a replayed one. And before this replica refuses a write, another one may have deleted keys.
   */
  #mustCatchUp(command: WriteCommand<Value>, growth: number | undefined): boolean {
    if (this.#caughtUpAt === undefined || this.#growthOverLimit(command) > 0) return true;
    if (command.id !== undefined && this.machine.fence === undefined) return true;
    return growth !== undefined && (this.#isSizeInDoubt || !this.#fits(growth));
  }

  /** Keeps the order of calls. Otherwise a delete could overtake the write of the same key that is catching up. */
  async #writeInTurn(command: WriteCommand<Value>, waiting: Waiting | undefined): Promise<MapResult> {
    const earlier = this.#lastWaiting;
    const { promise: ended, resolve: endTurn } = Promise.withResolvers<void>();
    const turn: Promise<unknown> = ended.then(async () => {
      await earlier;
      if (this.#lastWaiting === turn) this.#lastWaiting = undefined;
    });
    this.#lastWaiting = turn;
    try {
      // Catching up comes first, so that the waiting writes share one request to the leader.
      if (this.#mustCatchUp(command, this.#uncheckedGrowth(command))) {
        await this.catchUp(waiting);
        this.#isSizeInDoubt = false;
      }
      if (earlier !== undefined) await untilAborted(earlier, waiting?.signal);
      const growth = this.#growthOverLimit(command);
      if (growth > 0) throw mapFull(this.usage, growth);
      // Not awaited: the turn ends as soon as the command is proposed.
      return this.#propose(command, this.#uncheckedGrowth(command), waiting);
    } finally {
      endTurn();
    }
  }

  async #propose(
    command: WriteCommand<Value>,
    growth: number | undefined,
    waiting: Waiting | undefined,
  ): Promise<MapResult> {
    if (command.id !== undefined && this.machine.fence === undefined) throw refused('idsOff');
    const refusal = this.#backpressure?.growthRefusal();
    if (refusal?.allowsOnlyDeletes && writesOf(command).some(({ value }) => value !== undefined)) {
      throw refusal.toError();
    }
    const isRemoval = 'key' in command && command.value === undefined;
    const limited = isRemoval ? command : withLimit(command, this.#limitFor(command));
    const ticket = this.#order.add(command);
    let result: MapOutcome;
    try {
      if (growth !== undefined) result = await this.#proposeIfRoom(limited, growth, waiting);
      else if (ticket === 'urgent' && this.#proposeUrgently) result = await this.#proposeUrgently(limited, waiting);
      else result = await this.replica.propose(limited, waiting);
      if (result.outcome === 'unsupported' && (await this.#awaitUpgrade(waiting))) {
        result = await this.replica.propose(limited, waiting);
      }
    } finally {
      this.#order.remove(ticket);
    }
    if (result.outcome === 'unsupported' || result.outcome === 'idReused' || result.outcome === 'idTooOld')
      throw refused(result.outcome);
    if (result.outcome !== 'full') return result;
    throw refusal?.toError() ?? mapFull(this.usage, result.growth);
  }

  /**
   * A full map has room for a deadline on each key, since expiry is a way to shrink it. The allowance travels in the limit,
   * so that stored commands replay alike. It counts from a fixed size, or a key could grow without end by trading
   * its deadline for a longer value.
   */
  #limitFor(command: WriteCommand<Value>): number {
    const limit = this.#limit;
    if ('key' in command || command.writes.every(({ ttlMs }) => ttlMs === undefined)) return limit;
    const { bytes, size } = this.machine;
    const allowance = DEADLINE_BYTES * size;
    this.#fullBytes = bytes + allowance <= limit ? undefined : (this.#fullBytes ?? bytes);
    if (this.#fullBytes === undefined || command.writes.some((write) => this.#enlargesValue(write))) return limit;
    return Math.max(limit, this.#fullBytes) + allowance;
  }

  #shortensLife({ key, ttlMs = 0 }: MapWrite<unknown>): boolean {
    const entry = this.machine.get(key);
    const { clock } = this.machine;
    const idleMs = Math.max(0, calendarMs(this.#clock) - clock.logMs);
    return entry !== undefined && clock.deadlineAfter(idleMs + ttlMs) < (entry.expiresAtMs ?? Infinity) + clock.aheadMs;
  }

  #enlargesValue({ key, value }: MapWrite<Value>): boolean {
    if (value === undefined) return false;
    const hasDeadline = this.machine.get(key)?.expiresAtMs !== undefined;
    return this.machine.growthOf(key, value) + (hasDeadline ? DEADLINE_BYTES : 0) > 0;
  }

  /** Waits until this replica has every write that was acknowledged before the call. */
  catchUp(waiting?: Waiting): Promise<unknown> {
    return this.#read(() => undefined, waiting);
  }

  get(key: string, waiting?: Waiting): Promise<MapEntry<Value> | undefined> {
    return this.#readUnexpired(
      { run: (machine) => machine.get(key), expiryOf: (entry) => entry?.expiresAtMs, keys: [key] },
      waiting,
    );
  }

  list(request: PageRequest, waiting?: Waiting): Promise<MapPage<Value>> {
    const expiryOf = ({ entries }: MapPage<Value>): number =>
      entries.reduce((earliest, { expiresAtMs = Infinity }) => Math.min(earliest, expiresAtMs), Infinity);
    return this.#readUnexpired({ run: (machine) => machine.view().page(request), expiryOf, keys: [] }, waiting);
  }

  async view(waiting?: Waiting, meter?: RetentionMeter<Value>): Promise<MapView<Value>> {
    const run = (machine: MapMachine<Value>) => ({ view: machine.view(meter), expiryMs: machine.nextExpiryMs });
    return (await this.#readUnexpired({ run, expiryOf: ({ expiryMs }) => expiryMs, keys: [] }, waiting)).view;
  }

  /**
   * Opens a cursor once this replica has every version that another one may have given out.
   * @throws GraftError `VERSION_TOO_OLD`; as `Replica.read`.
   */
  follow(options: CursorOptions, waiting?: Waiting): Promise<ChangeCursor<Value>> {
    return this.#read(({ history }) => history.resume(options), waiting);
  }

  /** Gives the event loop a turn. */
  pause(): Promise<void> {
    return nextTurn(this.#clock);
  }

  #read<Found>(query: (machine: MapMachine<Value>) => Found, waiting: Waiting | undefined): Promise<Found> {
    return this.replica.read((machine) => {
      this.#caughtUpAt ??= machine.version;
      return query(machine);
    }, waiting);
  }

  /**
   * Only the log decides that a key has expired. Hiding it by this replica's clock would let a later read on another
   * replica see it again, so the clock only prompts a command that removes it (rule 49, expiry).
   */
  async #readUnexpired<Found>(query: ExpiringQuery<Value, Found>, waiting: Waiting | undefined): Promise<Found> {
    let found: Found = await this.#read(query.run, waiting);
    if ((query.expiryOf(found) ?? Infinity) === Infinity) return found;
    let dueMs = Math.max(calendarMs(this.#clock), this.machine.clock.logMs);
    while ((query.expiryOf(found) ?? Infinity) <= dueMs && (await this.#expire(query.keys, waiting))) {
      dueMs = Math.min(dueMs, this.machine.clock.logMs);
      found = query.run(this.machine);
    }
    return found;
  }

  /** Returns false on a follower that does not forward proposals, which has to leave the keys to the leader's timer. */
  async #expire(keys: readonly string[], waiting: Waiting | undefined): Promise<boolean> {
    try {
      await this.replica.propose({ expire: keys }, waiting);
      return true;
    } catch (cause) {
      if (!(cause instanceof GraftError) || waiting?.signal?.aborted) throw cause;
      if (cause.code === 'NOT_LEADER') return false;
      if (cause.code !== 'OUTCOME_UNKNOWN' && cause.code !== 'BUSY') throw cause;
      throw new GraftError('NO_ANSWER', 'the read has met an expired key, and could not remove it: retry', { cause });
    }
  }

  /**
   * The memory that a command would add to a map that is over its default limit. `apply` accepts any write that keeps the
   * size, so replacing records by strings of the same size would otherwise turn their allowance into real memory.
   */
  #growthOverLimit(command: WriteCommand<Value>): number {
    const { machine } = this;
    if (!this.#isDefaultLimit || machine.sharedBytes === 0 || machine.bytes <= this.#maxBytes) return 0;
    return writesOf(command).reduce((sum, write) => sum + machine.unsharedGrowthOf(write), 0);
  }

  /** The growth from a command whose limit `apply` ignores. Undefined for any other command. */
  #uncheckedGrowth(command: WriteCommand<Value>): number | undefined {
    if (this.machine.hasTransactions || !('key' in command)) return undefined;
    const { key, value } = command;
    return value === undefined ? 0 : Math.max(0, this.machine.growthOf(key, value));
  }

  #fits(growth: number): boolean {
    return growth === 0 || this.machine.bytes + this.#pendingBytes + growth <= this.#limit;
  }

  /** Enforces the limit at machine version 1, where `apply` accepts a write whatever its size. */
  async #proposeIfRoom(
    command: WriteCommand<Value>,
    growth: number,
    waiting: Waiting | undefined,
  ): Promise<MapOutcome> {
    if (!this.#fits(growth)) return { outcome: 'full', growth: this.#pendingBytes + growth };
    this.#pendingBytes += growth;
    try {
      return await this.replica.propose(command, waiting);
    } catch (error) {
      const isUnknown = waiting?.signal?.aborted || (error instanceof GraftError && error.code === 'OUTCOME_UNKNOWN');
      this.#isSizeInDoubt ||= growth > 0 && isUnknown;
      throw error;
    } finally {
      this.#pendingBytes -= growth;
    }
  }

  /** The leader may be about to raise the version for a transaction that was not applied. Returns whether it has. */
  async #awaitUpgrade(waiting: Waiting | undefined): Promise<boolean> {
    const { election } = this.replica;
    for (let waitedMs = 0; waitedMs < UPGRADE_TIMEOUT_MS; waitedMs += UPGRADE_POLL_MS) {
      waiting?.signal?.throwIfAborted();
      const { machineVersion = 1 } = election.status().replica ?? {};
      // The next proposal reports that the replica has closed.
      if (machineVersion >= TRANSACTIONS_VERSION || election.state === 'CLOSED') return true;
      await timePassed(this.#clock, UPGRADE_POLL_MS);
    }
    return false;
  }
}

/** A spread after another property is a call into V8's runtime, so the most frequent command lists its fields. */
function withLimit<Value>(command: WriteCommand<Value>, limit: number): WriteCommand<Value> {
  if (!('key' in command)) return { limit, ...command };
  const { key, value, version, only, keepsExpiry, id } = command;
  return { limit, key, value, version, only, keepsExpiry, id } satisfies Record<keyof KeyCommand<Value>, unknown>;
}

function writesOf<Value>(command: WriteCommand<Value>): readonly MapWrite<Value>[] {
  return 'key' in command ? [command] : command.writes;
}

const REFUSALS = {
  unsupported: [
    'UPGRADE_NEEDED',
    'transactions and expiry need all members, and one has not responded. Nothing was changed: start or remove that member',
  ],
  idsOff: [
    'UPGRADE_NEEDED',
    'write ids need all members, and one has not responded. Nothing was changed: leave out the id, or start or remove that member',
  ],
  idReused: [
    'INVALID_OPTION',
    'the id belongs to another write. Nothing was changed: give each write a new writer or a higher serial',
  ],
  idTooOld: [
    'VERSION_TOO_OLD',
    'the id has an outdated serial, or a fence that is too old or from another map. This copy was not applied, but an earlier one may have been: read the key, and take a new id',
  ],
} as const;

function refused(reason: keyof typeof REFUSALS): GraftError {
  const [code, text] = REFUSALS[reason];
  return new GraftError(code, text);
}
