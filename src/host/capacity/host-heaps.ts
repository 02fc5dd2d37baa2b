import type { GraftError } from '../../base/errors.ts';
import { UNLIMITED_BYTES } from '../../base/host-vitals.ts';
import type { NodeId } from '../../base/names.ts';
import type { GroupsStatus } from '../../base/states.ts';
import { HEAP_SHORTAGE, type HeapShortage, type Heaps, heapFull } from '../../replica/limits/limits.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Reporter } from '../../runtime/reporter.ts';
import type { CacheSweeper } from './cache-sweeper.ts';
import { HeapGauge, type HeapReading } from './heap-gauge.ts';

/**
 * The live part of the heap at which each shortage can begin. Growth has to end below 80%: from there, V8 aborts a process that
 * spends most of its time on garbage collection. The heap grows by a few percent between two measurements.
 */
const USAGE = { tight: 0.6, full: 0.68, exhausted: 0.76, max: 0.9 } as const;
/**
 * Groups that take less than this share of the free heap are not what fills it, so refusing them would only break the program.
 * Their size is an estimate, which is not trusted from `USAGE.max`.
 */
const SMALL_GROUPS_SHARE = 1 / 4;
/** The groups may take this many times their estimate, as when short commands create many objects. */
const MAX_UNDERESTIMATE = 4;
/** A snapshot may copy the whole state, which may not fit if the group takes more than this share of the free heap. */
const SNAPSHOT_SHARE = 1 / 2;
/** Moves leave this share of the heap below the first shortage, for growth and for errors of the estimates. */
const HEADROOM = 0.05;
/** The bounds for correcting a machine's estimate before a move. Too high a guess only delays it, but too low a one stops writes. */
const MACHINE_SCALE = { min: 1 / 4, max: 16 } as const;
/** A host with a full heap may pause for several beats, but a dead one must not block growth for good. */
const FORGET_AFTER_MS = 10_000;

/**
 * Knows which hosts are short of heap (docs/internals/groups.md, rule G12, bounds). A follower has to apply whatever is
 * committed, so each host sends its shortage with its beats, and the proposer refuses for all members.
 */
export class HostHeaps implements Heaps {
  readonly #clock: Clock;
  readonly #groups: Pick<CacheSweeper, 'heapBytes' | 'refineEstimate'>;
  /** At most one entry for each other host. */
  readonly #ofPeers = new Map<NodeId, HeapShortage & { readonly atMs: number }>();
  #own: HeapShortage | undefined;
  /** The usage that is attributed to the rest of the program. It rises only by what the groups cannot account for. */
  #baseUsage = 0;
  #reading: HeapReading | undefined;
  /** The last reading, or the one at the start, with the estimate for the groups at that time. */
  #reference: (HeapReading & { readonly all: number; readonly machines: number }) | undefined;
  #lowestUsage = 1;
  #gauge: HeapGauge | undefined;

  constructor(clock: Clock, groups: Pick<CacheSweeper, 'heapBytes' | 'refineEstimate'>) {
    this.#groups = groups;
    this.#clock = clock;
  }

  get ownLevel(): number {
    return this.#own?.level ?? HEAP_SHORTAGE.none;
  }

  get status(): Pick<GroupsStatus, 'heapUsage'> {
    return this.#reading === undefined ? {} : { heapUsage: Math.floor(100 * this.#reading.usage) / 100 };
  }

  /** Starts to measure the heap, except in simulated time, where only the seed may determine an outcome. */
  start(id: NodeId, reporter: Pick<Reporter, 'log'>): void {
    if (this.#clock.isSimulated) return;
    const onUsage = (reading: HeapReading): void => {
      const before = this.ownLevel;
      this.measured(id, reading);
      if (this.ownLevel === before) return;
      const text = `the heap is ${Math.floor(100 * reading.usage)}% full`;
      const refusing = this.ownLevel === HEAP_SHORTAGE.tight ? 'maps with the default maxBytes' : 'groups';
      if (this.#own === undefined) reporter.log('info', `${text}, and has room again`);
      else reporter.log('warn', `${text}, so the ${refusing} of this host refuse to grow`);
    };
    const isHigh = (reading: HeapReading): boolean => this.#levelOf(reading) > HEAP_SHORTAGE.none;
    this.#gauge = new HeapGauge({ clock: this.#clock, isHigh, onUsage });
    const reading = this.#gauge.read();
    this.#baseUsage = reading.usage;
    this.#setReference(reading);
  }

  close(): void {
    this.#gauge?.close();
  }

  /** Records the live part of this host's own heap. */
  measured(host: NodeId, reading: HeapReading): void {
    this.#reading = reading;
    this.#setReference(reading);
    this.#updateBase();
    const level = this.#levelOf(reading);
    this.#own = level === HEAP_SHORTAGE.none ? undefined : { host, level };
    if (reading.usage < USAGE.tight || !this.#hasGrown(reading)) return;
    const freeBytes = (1 - reading.usage) * reading.limitBytes;
    // Other data may have grown while the logs were long. A group that is refused would never take the snapshot that shows it.
    void this.#groups.refineEstimate(SNAPSHOT_SHARE * freeBytes).then(() => this.#updateBase());
  }

  #updateBase(): void {
    if (this.#reading === undefined) return;
    const { usage, limitBytes } = this.#reading;
    const unexplained = usage - (MAX_UNDERESTIMATE * this.#groups.heapBytes.all) / limitBytes;
    this.#baseUsage = Math.max(unexplained, Math.min(this.#baseUsage, usage));
  }

  /** A counter with a long log has a large estimate too, so the heap must really have grown. */
  #hasGrown(reading: HeapReading, groups = this.#groups.heapBytes): boolean {
    const { usage } = reading;
    return !isSmall(groups.all, reading) && usage - this.#baseUsage >= (1 - usage) / 2;
  }

  #levelOf(reading: HeapReading, groups = this.#groups.heapBytes): number {
    const { usage } = reading;
    if (usage < USAGE.tight) return HEAP_SHORTAGE.none;
    if (usage >= USAGE.max) return HEAP_SHORTAGE.exhausted;
    const hasGrown = this.#hasGrown(reading, groups);
    if (hasGrown && usage >= USAGE.exhausted) return HEAP_SHORTAGE.exhausted;
    const { defaultMaps, largestGrowing } = groups;
    const mayOutgrowSnapshot = largestGrowing > SNAPSHOT_SHARE * (1 - usage) * reading.limitBytes;
    if (hasGrown && (usage >= USAGE.full || mayOutgrowSnapshot)) return HEAP_SHORTAGE.full;
    return isSmall(defaultMaps, reading) ? HEAP_SHORTAGE.none : HEAP_SHORTAGE.tight;
  }

  /**
   * Returns how much further copies may take without causing a shortage, and the factor by which the heap's growth corrects
   * the estimates of machines. Collections can be minutes apart, so the growth since the last one is estimated too.
   */
  capacity(): { readonly roomBytes: number; readonly machineScale: number } {
    const before = this.#reference;
    if (before === undefined) return { roomBytes: UNLIMITED_BYTES, machineScale: 1 };
    const { limitBytes } = before;
    const groups = this.#groups.heapBytes;
    const scaleAt = (usage: number, { all, machines }: Pick<typeof before, 'all' | 'machines'>): number => {
      const scale =
        machines > 0 ? ((usage - this.#lowestUsage) * limitBytes - (all - machines)) / machines : MACHINE_SCALE.max;
      return Math.min(MACHINE_SCALE.max, Math.max(MACHINE_SCALE.min, scale));
    };
    const grownBytes =
      groups.all - before.all + (scaleAt(before.usage, before) - 1) * (groups.machines - before.machines);
    // The live part is at most what is in use now, garbage included.
    const usage = Math.min(before.usage + grownBytes / limitBytes, this.#gauge?.read().usage ?? 1);
    const machineScale = scaleAt(usage, groups);
    let roomBytes = 0;
    for (let step = Math.floor(limitBytes / 2); step >= 1_024; step = Math.floor(step / 2)) {
      const bytes = roomBytes + step;
      const reading = { usage: usage + HEADROOM + bytes / limitBytes, limitBytes };
      const after = { ...groups, all: groups.all + bytes, defaultMaps: groups.defaultMaps + bytes };
      if (this.#levelOf(reading, after) === HEAP_SHORTAGE.none) roomBytes = bytes;
    }
    return { roomBytes, machineScale };
  }

  #setReference(reading: HeapReading): void {
    this.#reference = { ...reading, ...this.#groups.heapBytes };
    this.#lowestUsage = Math.min(this.#lowestUsage, reading.usage);
  }

  /** Records the shortage in a beat of another host. */
  received(host: NodeId, level: number = HEAP_SHORTAGE.none): void {
    if (level === HEAP_SHORTAGE.none) this.#ofPeers.delete(host);
    else this.#ofPeers.set(host, { host, level, atMs: this.#clock.nowMs() });
  }

  shortageOf(isMember: (host: NodeId) => boolean): HeapShortage | undefined {
    let worst = this.#own !== undefined && isMember(this.#own.host) ? this.#own : undefined;
    if (this.#ofPeers.size === 0) return worst;
    for (const known of this.#ofPeers.values()) {
      if (this.#clock.nowMs() - known.atMs >= FORGET_AFTER_MS) this.#ofPeers.delete(known.host);
      else if (known.level > (worst?.level ?? HEAP_SHORTAGE.none) && isMember(known.host)) worst = known;
    }
    return worst;
  }

  /**
   * Call it before a group is created on or restored to `hosts`, where undefined stands for all.
   * @param what names the operation in the error, as in `the new group "a"`.
   * @returns `BUSY` if one of them is short of heap.
   */
  refusal(what: string, hosts: readonly NodeId[] | undefined): GraftError | undefined {
    const shortage = this.shortageOf((host) => hosts?.includes(host) ?? true);
    return shortage && heapFull('BUSY', what, shortage);
  }
}

function isSmall(bytes: number, { usage, limitBytes }: HeapReading): boolean {
  return bytes < SMALL_GROUPS_SHARE * (1 - usage) * limitBytes;
}
