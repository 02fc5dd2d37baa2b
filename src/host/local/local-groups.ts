import { GraftError } from '../../base/errors.ts';
import { describe, type GroupNumber, type NodeId } from '../../base/names.ts';
import type { Rng } from '../../base/random.ts';
import { Permits } from '../../runtime/concurrency.ts';
import { sleepUnlessAborted } from '../../runtime/timeouts.ts';
import type { CopyEffect } from '../catalogue/reconciler.ts';
import { SUSPICIOUS_STARTS } from '../core/condition.ts';
import type { CopyLabel } from '../core/host-io.ts';
import type { FinalState } from '../core/stop-confirmations.ts';
import { CopyStore, type CopyStoreListener } from './copy-store.ts';
import { type CopyContext, GroupCopy } from './group-copy.ts';
import { type GroupDatabaseDeps, GroupDatabases } from './group-databases.ts';

/** What {@link LocalGroups} needs besides what it gives to its copies. */
export interface LocalGroupsOptions<Group> extends Omit<CopyContext<Group>, 'groups'>, GroupDatabaseDeps {
  readonly rng: Rng;
  /** The longest startup wait of a replica. */
  readonly waitMs: number;
  /** How long a lease grant of this process lasts. At most `waitMs`. */
  readonly grantMs: number;
}

interface Stop {
  readonly atMs: number;
  readonly number: GroupNumber;
  readonly final: FinalState | undefined;
}

/** The copies that a host has. It performs the core's effects on them, and posts the results. */
export class LocalGroups<Group> implements CopyStoreListener {
  readonly copies = new Map<GroupNumber, GroupCopy<Group>>();
  /** The first few groups that have failed to start since the last one succeeded. They stay when their copies are deleted. */
  readonly failedStarts = new Set<GroupNumber>();
  readonly databases: GroupDatabases;
  hasStartedCopy = false;
  readonly #context: CopyContext<Group> & LocalGroupsOptions<Group>;
  readonly #store: CopyStore;
  /** When the last replica of a name stopped, for as long as the next one has to wait for its lease grants (rule G3). */
  readonly #stops = new Map<string, Stop>();
  /** No replica of a former process has granted anything since, because this one holds the log. */
  readonly #openedAtMs: number;

  constructor(options: LocalGroupsOptions<Group>) {
    this.#context = { ...options, groups: this };
    this.#store = new CopyStore(options, this);
    this.databases = new GroupDatabases(options, this.copies);
    this.#openedAtMs = options.clock.nowMs();
  }

  /** Tells the core of the copies on the disk. It must be the core's first input. */
  start(): void {
    const { log, reconciler } = this.#context;
    const found = new Map<string, { number: GroupNumber; isRestored: boolean }[]>();
    for (const { group: number, label: text } of log.copies()) {
      const label: CopyLabel = JSON.parse(text);
      this.#add(number, label);
      found.getOrInsert(label.name, []).push({ number, isRestored: label.isRestored === true });
    }
    for (const copy of this.copies.values()) this.databases.addHolder(copy);
    for (const [name, copies] of found) reconciler.post({ kind: 'found', name, copies });
  }

  /** The copy of the group that has this name. Until the catalogue is current, that is the newest one. */
  get(name: string): GroupCopy<Group> | undefined {
    const { catalogue, reconciler } = this.#context;
    const group = catalogue.isCurrent
      ? catalogue.machine.listings.get(name)
      : reconciler.core.names.get(name)?.copies.at(-1);
    return group && this.copies.get(group.number);
  }

  perform(effect: CopyEffect): void {
    const { number } = effect;
    const copy = this.copies.get(number);
    switch (effect.kind) {
      case 'create':
        this.#add(number, effect.label);
        this.#store.create(number, effect.label, effect.founding);
        return;
      case 'queue':
        copy?.queue();
        return;
      case 'start':
        copy?.start(effect);
        return;
      case 'release':
        copy?.run?.release();
        return;
      case 'stop':
        void copy?.stop(effect);
        return;
      case 'delete':
        void this.#store.delete(number, copy && this.#context.deleteDatabase && (() => this.databases.delete(copy)));
        return;
      default:
        effect satisfies never;
    }
  }

  /** Creates the first copy of a restored group. The core deletes it unless the restore is committed. */
  async createRestored<Result>(number: GroupNumber, label: CopyLabel, fill: () => Promise<Result>): Promise<Result> {
    const { log, reconciler } = this.#context;
    this.#add(number, label);
    reconciler.post({ kind: 'filling', name: label.name, number });
    try {
      await log.create([this.#store.emptyCopy(number, { ...label, isRestored: true })]);
      return await fill();
    } finally {
      this.stored('created', number);
    }
  }

  stored(kind: 'created' | 'deleted', number: GroupNumber): void {
    const copy = this.copies.get(number);
    if (copy === undefined) return;
    copy.storeFailure = undefined;
    if (kind === 'deleted') {
      this.copies.delete(number);
      this.#context.work.release(copy);
    }
    this.#context.reconciler.post({ kind, name: copy.name, number });
  }

  storeFailed(number: GroupNumber, error: unknown): void {
    const copy = this.copies.get(number);
    if (copy === undefined) return;
    copy.storeFailure = error;
    this.#context.reconciler.wake(copy.name);
  }

  lastStopMs(name: string): number {
    return this.#stops.get(name)?.atMs ?? this.#openedAtMs;
  }

  /** When all lease grants of the stopped replicas of this name have expired, including those of a former process. */
  grantsEndMs(name: string): number {
    const { grantMs, catalogue } = this.#context;
    return Math.max(this.lastStopMs(name) + grantMs, this.#openedAtMs + (catalogue.control.longestGrantMs ?? 0));
  }

  /** Undefined unless that group's replica has stopped recently. */
  finalStateOf(name: string, number: GroupNumber): FinalState | undefined {
    const stop = this.#stops.get(name);
    return stop?.number === number ? stop.final : undefined;
  }

  noteStart(number: GroupNumber, outcome: 'started' | 'failed'): void {
    if (outcome === 'started') {
      this.hasStartedCopy = true;
      this.failedStarts.clear();
    } else if (this.failedStarts.size < SUSPICIOUS_STARTS) this.failedStarts.add(number);
  }

  noteStop(name: string, number: GroupNumber, final: FinalState | undefined): void {
    const { clock, waitMs } = this.#context;
    for (const [other, { atMs }] of this.#stops) {
      if (clock.nowMs() - atMs < waitMs) break;
      this.#stops.delete(other);
    }
    this.#stops.delete(name);
    this.#stops.set(name, { atMs: clock.nowMs(), number, final });
  }

  /** Drains the work of the groups that this host leads, and transfers them. The replicas go on voting. */
  async handOver(): Promise<void> {
    const { links, isReachable, id } = this.#context;
    const permits = new Permits(links.pace.slots);
    const transfers = [...this.copies.values()].map(async ({ replica }) => {
      if (replica?.isLeader) await replica.handOver(`host ${id} is closing`, permits, isReachable);
    });
    await Promise.all(transfers);
  }

  /** Waits for the outcomes of the commands that this host has sent, and refuses further ones. */
  async finishProposals(): Promise<void> {
    await Promise.all([...this.copies.values()].map(({ replica }) => replica?.finishProposals()));
  }

  /**
   * Transfers the groups that a closing host has won while it waited, or is about to win. Refusing them, as a single replica
   * does, would leave no leader for the last writes when all hosts close together, and announcing that would wake every group.
   * @param heartbeatIntervalMs a new leader needs one round of heartbeats to learn which voters have left for good.
   */
  async passOn(heartbeatIntervalMs: number, signal: AbortSignal): Promise<void> {
    const { clock, isReachable } = this.#context;
    while ([...this.copies.values()].some(({ replica }) => replica?.needsHandOver(isReachable))) {
      await sleepUnlessAborted(clock, heartbeatIntervalMs, signal);
      if (signal.aborted) return;
      await this.handOver();
    }
  }

  /** Closes all replicas. Stop the reconciler first. */
  async close(): Promise<void> {
    this.#store.close();
    await Promise.all([...this.copies.values()].map((copy) => copy.stop({ transfers: false })));
  }

  #add(number: GroupNumber, label: CopyLabel): void {
    this.copies.set(number, new GroupCopy(this.#context, number, label));
  }
}

export function notHere(name: string, placement: Iterable<NodeId>): GraftError {
  const hosts = [...placement];
  const text = `group ${describe(name)} is not on this host, but on ${hosts.join(', ')}`;
  return Object.assign(new GraftError('NOT_HERE', `${text}: open it there, or move it`), { hosts });
}
