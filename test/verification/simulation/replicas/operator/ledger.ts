import { clusterIdOf } from '../../../../../src/replica/core/membership/roster.ts';
import type { SeatList } from '../../../../../src/replica/index.ts';
import type { Excuse, Verdicts } from './invariants.ts';

/** Each write sets a key of its own, which nothing overwrites or deletes. */
export interface Write {
  readonly key: string;
  readonly calledAtMs: number;
  readonly ttlMs?: number | undefined;
}

/** A cluster id, and what is known about it. Each founding and each recovery makes a new one. */
export interface Cluster {
  readonly id: number;
  /** The writes that it has acknowledged or inherited. */
  readonly writes: Write[];
  /** The newest configuration that is known to be committed, and all that were appended after it. */
  configurations: readonly SeatList[];
  /** Why it may take the place of another cluster. */
  excuse?: Excuse;
  /** Why it may not, despite the excuse. */
  objection?: string;
  hasBegun: boolean;
  /** Whether messages of another cluster can have reached it. */
  hasHadRival?: boolean;
  /** Whether its recovered replica has stored that it will not lead (rule 43). */
  isHeld?: boolean;
}

/** A leader cannot tell for about this long that a member is gone or cannot write. */
const UNNOTICED_MS = 1_000;
/** A stepless clock ignores adjustments of up to 20 ms, on each of two leaders. */
const EXPIRY_TOLERANCE_MS = 50;

/** Records which writes each cluster owes its clients, and decides whether a loss is excused. */
export class Ledger {
  /** The cluster that clients rely on; undefined before the first election. */
  current: Cluster | undefined;
  readonly #verdicts: Verdicts;
  readonly #clusters = new Map<number, Cluster>();
  readonly #writes: Write[] = [];
  /** Why the last current cluster that had each write was replaced. */
  readonly #leftBehind = new Map<Write, Excuse>();
  /** The last time at which each directory was in service and not known to have failed, by storage id. */
  readonly #usableAtMs = new Map<number, number>();
  /** For each member id, its directories in the order in which they were first listed. */
  readonly #directories = new Map<string, Set<number>>();

  constructor(verdicts: Verdicts) {
    this.#verdicts = verdicts;
  }

  cluster(id: number): Cluster {
    const cluster = this.#clusters.get(id) ?? { id, writes: [], configurations: [], hasBegun: false };
    this.#clusters.set(id, cluster);
    return cluster;
  }

  // ---------------------------------------------------------------- writes

  acknowledged(clusterId: number, write: Write): void {
    this.#writes.push(write);
    this.cluster(clusterId).writes.push(write);
  }

  /** Call before a linearizable read. The returned function checks its result. */
  beginRead(): (clusterId: number, reader: string, keys: ReadonlySet<string>, kind?: 'backup') => void {
    const earlier = new Set(this.#writes);
    return (clusterId, reader, keys, kind) => {
      for (const write of this.cluster(clusterId).writes) {
        if (keys.has(write.key) || !earlier.has(write)) continue;
        const invariant = kind === 'backup' ? 'a backup is complete' : 'no acknowledged write is lost';
        if (write.ttlMs === undefined) this.#verdicts.violate(invariant, `${reader} lacks ${write.key}`);
        else this.#checkExpiry(write, reader);
      }
    };
  }

  #checkExpiry({ key, calledAtMs, ttlMs }: Write, reader: string): void {
    const ageMs = Math.round(this.#verdicts.nowMs - calledAtMs);
    if (ageMs >= ttlMs - EXPIRY_TOLERANCE_MS) this.#verdicts.note('a key expires');
    else this.#verdicts.violate('no key expires early', `${reader} lacks ${key} after ${ageMs} of its ${ttlMs} ms`);
  }

  // ---------------------------------------------------------------- clusters

  /** A recovery has made a cluster from a directory or a backup with these keys. */
  recovered(clusterId: number, excuse: Excuse, keys: ReadonlySet<string>): void {
    const writes = this.#writes.filter(({ key }) => keys.has(key));
    Object.assign(this.cluster(clusterId), { excuse, writes, objection: undefined });
  }

  elected(clusterId: number, leader: string): void {
    const cluster = this.cluster(clusterId);
    if (cluster.hasBegun) return;
    cluster.hasBegun = true;
    const objection = cluster.objection ?? (cluster.excuse === undefined ? 'nobody has asked for one' : undefined);
    if (this.current === undefined || objection === undefined) this.switchTo(cluster);
    else
      this.#verdicts.violate('no cluster is replaced by accident', `${leader} leads a new cluster, but ${objection}`);
  }

  /** @param excuse for the writes that only the current cluster has. */
  switchTo(cluster: Cluster, excuse = cluster.excuse): void {
    for (const write of this.current?.writes ?? []) this.#leftBehind.set(write, excuse);
    this.current = cluster;
  }

  /** Counts the excuses for the writes that the final cluster does not owe. */
  close(): void {
    for (const write of this.#writes) {
      if (write.ttlMs !== undefined || this.current.writes.includes(write)) continue;
      this.#verdicts.excuse(this.#leftBehind.get(write) ?? 'superseded');
    }
  }

  /** The latest recovery that has elected a leader, if it is later than this cluster (rule 43). */
  successorOf(clusterId: number): Cluster | undefined {
    const timeOf = ({ configurations }: Cluster): number => configurations[0]?.roster?.recoveredAtMs ?? 0;
    const own = this.cluster(clusterId);
    return [...this.#clusters.values()]
      .filter((each) => each !== own && each.hasBegun && timeOf(each) >= Math.max(1, timeOf(own)))
      .sort((one, other) => timeOf(other) - timeOf(one))[0];
  }

  // ---------------------------------------------------------------- configurations

  markUsable(storageId: number): void {
    this.#usableAtMs.set(storageId, this.#verdicts.nowMs);
  }

  /** Whether a new directory was listed under this id afterwards. An earlier one that comes back does not count. */
  hasSuccessor(id: string, storageId: number): boolean {
    return [...(this.#directories.get(id) ?? [])].slice(0, -1).includes(storageId);
  }

  committed(configuration: SeatList): void {
    for (const { id, storageId } of configuration.roster?.members ?? []) {
      if (storageId !== 0) this.#directories.set(id, (this.#directories.get(id) ?? new Set()).add(storageId));
    }
    const cluster = this.cluster(clusterIdOf(configuration));
    if (configuration.version < (cluster.configurations[0]?.version ?? 0)) return;
    const later = cluster.configurations.filter(({ version }) => version > configuration.version);
    cluster.configurations = [configuration, ...later];
  }

  /** A leader appends a configuration. */
  appended(configuration: SeatList, leader: string): void {
    const cluster = this.cluster(clusterIdOf(configuration));
    const before = cluster.configurations.findLast(({ version }) => version < configuration.version);
    cluster.configurations = [...cluster.configurations, configuration];
    const text = `${leader} makes ${configuration.seats.map(({ voter }) => voter).join(', ')} the voters`;
    this.#verdicts.note(text);
    const seemsUsable = (storageId: number): boolean =>
      this.#verdicts.nowMs < (this.#usableAtMs.get(storageId) ?? 0) + UNNOTICED_MS;
    if (before === undefined || !hasQuorum(before, seemsUsable) || hasQuorum(configuration, seemsUsable)) return;
    this.#verdicts.violate('a change keeps a quorum that can write', `${text}, of which no majority can write`);
  }
}

export function hasQuorum({ seats }: SeatList, counts: (storageId: number) => boolean): boolean {
  return 2 * seats.filter(({ storageId }) => counts(storageId)).length > seats.length;
}
