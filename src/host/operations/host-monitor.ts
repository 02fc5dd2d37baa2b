import { type Footprint, type HostVitals, type SizedGroup, UNLIMITED_BYTES } from '../../base/host-vitals.ts';
import type { Incarnation } from '../../base/messages.ts';
import { describe, type GroupNumber, type NodeId } from '../../base/names.ts';
import { SHORTAGE } from '../../replica/core/replication/disk-budget.ts';
import type { SpaceDemand } from '../../replica/limits/database-space.ts';
import { warn } from '../../runtime/warnings.ts';
import type { HostLimits } from '../capacity/host-limits.ts';
import { reportedVoters } from '../core/catalogue-records.ts';
import { DISK_TIMEOUT_MS, faultOf, preventsVoting, type Symptoms } from '../core/condition.ts';
import { CopyDiagnosis, type CopySymptoms, stuckAmong } from '../core/copy-diagnosis.ts';
import type { Beat } from '../core/covers/messages.ts';
import type { Readiness } from '../core/readiness.ts';
import { footprintOf, NO_FOOTPRINT, roomAfter, subtract, summarizeSizes } from '../core/room.ts';
import type { HostParts } from '../host-parts.ts';
import type { VitalsExchange } from '../links/host-links.ts';
import type { GroupCopy } from '../local/group-copy.ts';
import type { SharedLog } from '../storage/host-storage.ts';

interface MonitoredHost extends HostParts<unknown> {
  readonly log: SharedLog;
  readonly limits: HostLimits;
  readonly readiness: Readiness;
  /** Reconciles every group. */
  allChanged(): void;
}

/** Its times are those of {@link HostMonitor.responsiveMs}. */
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
  #copies: Symptoms['copies'] = 'none';
  #lastCheck: { readonly atMs: number; readonly responsiveMs: number } | undefined;
  #hasFoundGroups: boolean | undefined;
  #hasBeenReady = false;
  #hasWarnedOfZone = false;

  constructor(host: MonitoredHost) {
    this.#host = host;
  }

  /**
   * The clock that times writes. It pauses while a check is overdue, because a blocked event loop also delays the
   * completion of a write, and an overloaded host would declare its disk failed.
   */
  get responsiveMs(): number {
    if (this.#lastCheck === undefined) return 0;
    const { clock, settings } = this.#host;
    const { atMs, responsiveMs } = this.#lastCheck;
    return responsiveMs + Math.min(clock.nowMs() - atMs, settings.catalogue.settings.timings.heartbeatIntervalMs);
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
    const { clock, facts, groups } = this.#host;
    const nowMs = clock.nowMs();
    this.#lastCheck = { atMs: nowMs, responsiveMs: this.responsiveMs };
    const symptoms = this.#symptoms();
    const before = this.#own;
    if (faultOf(symptoms) === before?.fault && nowMs < this.#measureAtMs) return false;
    this.#measureAtMs = nowMs + Math.max(MEASURE.minIntervalMs, MEASURE.intervalMsPerCopy * groups.copies.size);
    const copies = Array.from(groups.copies.values(), (copy) => symptomsOf(copy, nowMs));
    this.#copies = new CopyDiagnosis(facts).stateOf(copies);
    const fault = faultOf({ ...symptoms, copies: this.#copies });
    this.#own = { fault, writeMs: Math.ceil(symptoms.writeMs), stuck: stuckAmong(copies), ...this.#capacity() };
    this.#informed.clear();
    this.#checkZone();
    this.#announce(before, this.#own);
    return true;
  }

  #announce(before: HostVitals | undefined, after: HostVitals | undefined): void {
    if (before?.fault === after?.fault && JSON.stringify(before?.stuck) === JSON.stringify(after?.stuck)) return;
    this.#host.facts.noteConditions();
    if (preventsVoting(before?.fault) === preventsVoting(after?.fault)) this.#host.reconciler.changed(undefined);
    else this.#host.allChanged();
  }

  /** Runs for every beat, so it takes the state of the copies from the last measurement. */
  #symptoms(): Symptoms {
    const { catalogue, disk, groups } = this.#host;
    if (catalogue.isCurrent) this.#hasFoundGroups ??= catalogue.machine.listings.size > 0;
    return {
      writeMs: this.#writeMs(this.responsiveMs),
      isDiskExhausted: disk.budget?.shortage === SHORTAGE.exhausted,
      copies: this.#copies,
      failedStarts: groups.failedStarts.size,
      isNewcomer: !groups.hasStartedCopy && (this.#hasFoundGroups ?? catalogue.machine.listings.size > 0),
    };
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

  #capacity(): Omit<HostVitals, 'fault' | 'writeMs' | 'stuck'> {
    const { catalogue, disk, facts, groups, limits, readiness } = this.#host;
    const { roomBytes, machineScale } = limits.heaps.capacity();
    let room: Footprint = {
      heap: roomBytes,
      log: roomIn(disk.budget),
      database: roomIn(limits.databases.tighterOf(undefined)),
    };
    const sizes: SizedGroup[] = [];
    let stored: ReadonlySet<GroupNumber> | undefined;
    // While every group is on all hosts, no move can add a copy to any of them.
    const needsSizes = catalogue.machine.loads.placed > 0;
    for (const { name, number, run } of needsSizes ? groups.copies.values() : []) {
      const footprint = run?.replica?.footprint(machineScale);
      const { heap, log, database } = footprint ?? NO_FOOTPRINT;
      // A disk also needs space for the next snapshot, or for a backup of the database.
      const size = { heap, log: 2 * log, database: limits.databases.open.size > 0 ? 2 * database : 0 };
      if (footprint?.isFilled) {
        sizes.push({ group: number, size });
        continue;
      }
      const listing = catalogue.machine.listings.get(name);
      if (listing?.number !== number) continue;
      stored ??= groupsWithData(this.#host.log);
      // A stopped voter has its data on the disk already, and only needs its heap when it starts again.
      const isOnDisk = !run?.replica?.isOpen && stored.has(number) && reportedVoters(listing).includes(facts.id);
      const needed = footprintOf(facts, listing);
      room = roomAfter(room, needed && subtract(needed, isOnDisk ? { ...needed, heap: 0 } : size));
    }
    const { largest, others } = summarizeSizes(sizes);
    // A copy votes before it has applied its log, so the bound waits for one more measurement.
    const isSized = needsSizes && (this.#hasBeenReady || this.#hasFoundGroups === false);
    this.#hasBeenReady ||= readiness.isReady();
    const catalogueIndex = catalogue.isCurrent ? catalogue.machine.index : 0;
    return { room, catalogueIndex, largest, others: isSized ? others : undefined };
  }

  /** Merging such zones would move copies, and a replay of the catalogue would choose differently. */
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

function symptomsOf(
  { name, number, handle, failure, hasDiverged, run }: GroupCopy<unknown>,
  nowMs: number,
): CopySymptoms {
  return {
    name,
    number,
    isServing: handle !== undefined,
    hasFailed: failure !== undefined,
    hasDiverged,
    ageMs: run && nowMs - run.startedAtMs,
    replica: run?.replica,
  };
}

function groupsWithData({ volume }: SharedLog): ReadonlySet<GroupNumber> {
  const sizes = volume?.sizes() ?? [];
  return new Set(
    sizes.filter(({ entryBytes, snapshotBytes }) => entryBytes + snapshotBytes > 0).map(({ group }) => group),
  );
}

function roomIn(demand: SpaceDemand | undefined): number {
  if (demand === undefined) return UNLIMITED_BYTES;
  const bytes = Math.floor((1 - DISK_HEADROOM) * demand.usableBytes - demand.neededBytes);
  return Math.min(UNLIMITED_BYTES, Math.max(0, bytes));
}
