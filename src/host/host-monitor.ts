import {
  type Footprint,
  type HostVitals,
  MAX_STUCK_GROUPS,
  type SizedGroup,
  UNLIMITED_BYTES,
} from '../base/host-vitals.js';
import type { Incarnation } from '../base/messages.js';
import { describe, type GroupNumber, type NodeId } from '../base/names.js';
import type { Beat } from '../core/covers/messages.js';
import { DISK_TIMEOUT_MS, faultOf, isBrokenGroup, type Symptoms } from '../core/host/condition.js';
import { reportedVoters } from '../core/host/placement-stalls.js';
import type { Readiness } from '../core/host/readiness.js';
import { footprintOf, NO_FOOTPRINT, roomAfter, subtract, summarizeSizes } from '../core/host/room.js';
import { SHORTAGE } from '../core/replication/disk-budget.js';
import type { SpaceDemand } from '../replica/persistent/database-space.js';
import { warn } from '../runtime/warnings.js';
import type { SharedLog } from '../storage/shared/host-storage.js';
import type { GroupCopy } from './group-copy.js';
import type { HostLimits } from './host-limits.js';
import type { VitalsExchange } from './host-links.js';
import type { HostParts } from './host-parts.js';

interface MonitoredHost extends HostParts<unknown> {
  readonly log: SharedLog;
  readonly limits: HostLimits;
  readonly readiness: Readiness;
  /** The fault of this host or of a peer has changed. */
  allChanged(): void;
}

interface WriteWatch {
  /** The number of completed writes. */
  writes: number;
  /** When the log was first seen waiting for the next one. */
  sinceMs: number | undefined;
  /** When it was last seen waiting, or to have completed a write. */
  activeAtMs: number;
}

/** A measurement passes over all copies, so a host with thousands of them measures less often. */
const MEASURE = { minIntervalMs: 1_000, intervalMsPerCopy: 1 } as const;
/** A copy that neither votes nor has found a leader for this long after its start is stuck. */
const STUCK_AFTER_MS = 10_000;
/** A `start` that has opened no replica for this long counts as failed. */
const START_TIMEOUT_MS = 60_000;
/** Moves leave this share of a disk for the groups to grow into. */
const DISK_HEADROOM = 0.05;

/**
 * Measures this host's vitals, and keeps those of its peers (docs/internals/groups.md, rule G33, condition). The core draws
 * the conclusions.
 */
export class HostMonitor implements VitalsExchange {
  readonly #host: MonitoredHost;
  readonly #ofPeers = new Map<
    NodeId,
    { readonly vitals: HostVitals; readonly incarnation: Incarnation; readonly number: number }
  >();
  /** The peers that have been sent the latest measurement. */
  readonly #informed = new Set<NodeId>();
  #own: HostVitals | undefined;
  #measureAtMs = Number.NEGATIVE_INFINITY;
  readonly #log: WriteWatch = { writes: 0, sinceMs: undefined, activeAtMs: 0 };
  #hasFoundGroups: boolean | undefined;
  #hasBeenReady = false;
  #hasWarnedOfZone = false;

  constructor(host: MonitoredHost) {
    this.#host = host;
  }

  vitalsOf(id: NodeId): HostVitals | undefined {
    return id === this.#host.id ? this.#own : this.#ofPeers.get(id)?.vitals;
  }

  /** Returns the vitals to send with a beat: each measurement once, and always to a peer that may have restarted. */
  vitalsFor(to: NodeId, beat: Beat): HostVitals | undefined {
    const isInformed = this.#informed.has(to) && beat.epoch !== undefined;
    this.#informed.add(to);
    return isInformed ? undefined : this.#own;
  }

  received(from: NodeId, { vitals, incarnation, number }: Beat): void {
    const known = this.#ofPeers.get(from);
    if (known?.incarnation === incarnation && (vitals === undefined || number < known.number)) return;
    if (vitals === undefined) this.#ofPeers.delete(from);
    else this.#ofPeers.set(from, { vitals, incarnation, number });
    this.#announce(known?.vitals, vitals);
  }

  forget(id: NodeId): void {
    this.#ofPeers.delete(id);
    this.#informed.delete(id);
  }

  /** Call it at least once in every heartbeat interval. @returns whether it has taken a new measurement. */
  check(): boolean {
    const { clock, groups } = this.#host;
    const nowMs = clock.nowMs();
    const symptoms = this.#symptoms(nowMs);
    const fault = faultOf(symptoms);
    const before = this.#own;
    if (fault === before?.fault && nowMs < this.#measureAtMs) return false;
    this.#measureAtMs = nowMs + Math.max(MEASURE.minIntervalMs, MEASURE.intervalMsPerCopy * groups.copies.size);
    this.#own = { fault, writeMs: Math.ceil(symptoms.writeMs), stuck: this.#stuckCopies(nowMs), ...this.#capacity() };
    this.#informed.clear();
    this.#checkZone();
    this.#announce(before, this.#own);
    return true;
  }

  #announce(before: HostVitals | undefined, after: HostVitals | undefined): void {
    if (before?.fault !== after?.fault) this.#host.allChanged();
    else if (JSON.stringify(before?.stuck) !== JSON.stringify(after?.stuck)) this.#host.reconciler.changed(undefined);
  }

  #symptoms(nowMs: number): Symptoms {
    const { catalogue, disk, groups } = this.#host;
    if (catalogue.isCurrent) this.#hasFoundGroups ??= catalogue.machine.listings.size > 0;
    return {
      writeMs: this.#writeMs(nowMs),
      isDiskExhausted: disk.budget?.shortage === SHORTAGE.exhausted,
      copies: this.#stateOfCopies(nowMs),
      failedStarts: groups.failedStarts.size,
      isNewcomer: !groups.hasStartedCopy && (this.#hasFoundGroups ?? catalogue.machine.listings.size > 0),
    };
  }

  #stateOfCopies(nowMs: number): Symptoms['copies'] {
    const { facts, groups } = this.#host;
    let state: Symptoms['copies'] = 'none';
    for (const { name, number, handle, failure, hasDiverged, run } of groups.copies.values()) {
      // A replica also votes while `start` is waiting for it.
      if (handle !== undefined || (failure === undefined && run?.replica?.isOpen)) return 'running';
      const hangs = run !== undefined && run.replica === undefined && nowMs - run.startedAtMs >= START_TIMEOUT_MS;
      if (state === 'failed' || (failure === undefined && !hangs)) continue;
      const listing = facts.catalogue.listings.get(name);
      // Without its diverged copies the host would look healthy, take others, and spoil those too.
      state = hasDiverged || (listing && isBrokenGroup(facts, number, reportedVoters(listing))) ? 'excused' : 'failed';
    }
    return state;
  }

  /**
   * Returns how long the current write has been tried, or the previous one if that took longer. A failing log is idle between
   * its attempts, so only a timely write or a long pause clears the result.
   */
  #writeMs(nowMs: number): number {
    const { writes = 0, lastWriteMs = 0, isWaiting = false } = this.#host.log.progress ?? {};
    const log = this.#log;
    const hasWritten = writes !== log.writes;
    if (hasWritten || isWaiting) log.activeAtMs = nowMs;
    const isIdle = nowMs - log.activeAtMs > DISK_TIMEOUT_MS;
    if (hasWritten || isIdle) log.sinceMs = undefined;
    if (isWaiting) log.sinceMs ??= nowMs;
    log.writes = writes;
    return isIdle ? 0 : Math.max(lastWriteMs, log.activeAtMs - (log.sinceMs ?? log.activeAtMs));
  }

  #stuckCopies(nowMs: number): HostVitals['stuck'] {
    const stuck: GroupNumber[] = [];
    for (const copy of this.#host.groups.copies.values()) if (isStuck(copy, nowMs)) stuck.push(copy.number);
    stuck.sort((one, other) => one - other);
    return stuck.slice(0, MAX_STUCK_GROUPS).map((group) => ({ group }));
  }

  #capacity(): Omit<HostVitals, 'fault' | 'writeMs' | 'stuck'> {
    const { catalogue, disk, facts, groups, limits, readiness } = this.#host;
    const { roomBytes, machineScale } = limits.heaps.capacity();
    let room: Footprint = {
      heap: roomBytes,
      log: roomIn(disk.budget),
      database: roomIn(limits.databases.tighterOf(undefined)),
    };
    const sizes: SizedGroup[] = [];
    for (const { name, number, run } of groups.copies.values()) {
      const { heap, log, database } = run?.replica?.footprint(machineScale) ?? NO_FOOTPRINT;
      // A disk also needs space for the next snapshot, or for a backup of the database.
      const size = { heap, log: 2 * log, database: limits.databases.open.size > 0 ? 2 * database : 0 };
      if (run?.replica?.isFilled) {
        sizes.push({ group: number, size });
        continue;
      }
      const listing = catalogue.machine.listings.get(name);
      if (listing?.number === number) room = roomAfter(room, subtract(footprintOf(facts, listing), size));
    }
    const { largest, others } = summarizeSizes(sizes);
    // A copy votes before it has applied its log, so the bound waits for one more measurement.
    const isLoaded = this.#hasBeenReady;
    this.#hasBeenReady ||= readiness.isReady();
    const catalogueIndex = catalogue.isCurrent ? catalogue.machine.index : 0;
    return { room, catalogueIndex, largest, others: isLoaded || this.#hasFoundGroups === false ? others : undefined };
  }

  /** Merging such zones would move copies, and the catalogue of an older release would choose differently. */
  #checkZone(): void {
    const { catalogue, id, settings } = this.#host;
    const { zone } = settings;
    if (this.#hasWarnedOfZone || !catalogue.isCurrent) return;
    const plain = (name: string): string => name.normalize('NFKC').toLowerCase().replace(/\s/g, '');
    const similar = [...catalogue.machine.profiles.values()].find(
      (other) => other.id !== id && other.zone !== zone && plain(other.zone) === plain(zone),
    );
    if (similar === undefined) return;
    this.#hasWarnedOfZone = true;
    const found = `host ${id} has the zone ${describe(zone)}, and host ${similar.id} has ${describe(similar.zone)}`;
    const message = `${found}. They count as different zones: if these hosts may fail together, spell their zones alike`;
    warn({ code: 'INVALID_OPTION', message });
  }
}

function isStuck({ failure, handle, run }: GroupCopy<unknown>, nowMs: number): boolean {
  if (failure !== undefined) return true;
  if (run === undefined || nowMs - run.startedAtMs < STUCK_AFTER_MS) return false;
  return run.replica?.isFilling ? !run.replica.hasLeader : handle === undefined;
}

function roomIn(demand: SpaceDemand | undefined): number {
  if (demand === undefined) return UNLIMITED_BYTES;
  const bytes = Math.floor((1 - DISK_HEADROOM) * demand.usableBytes - demand.neededBytes);
  return Math.min(UNLIMITED_BYTES, Math.max(0, bytes));
}
