import type {
  BucketAction,
  BucketAnswer,
  ElectionRecord,
  IdentityRecord,
  ObservedWrite,
  Revision,
  SessionRecord,
} from '../../../../../src/pool/core/jetstream/records.ts';
import type { Weather } from '../../../../verification/simulation/cores/links.ts';
import type { Timeline } from '../../../../verification/simulation/cores/timeline.ts';
import type { BucketFault } from './faults.ts';

type StoredRecord = IdentityRecord | SessionRecord | ElectionRecord;
type WriteAction = Extract<BucketAction, { readonly record: unknown }>;

interface Version {
  readonly revision: Revision;
  readonly record: StoredRecord | undefined;
  readonly sinceMs: number;
}

export interface SimulatedBucketOptions {
  readonly timeline: Timeline;
  readonly weather: Weather<BucketFault>;
  readonly random: () => number;
  readonly location?: string | undefined;
  /** Makes it like PostgreSQL, where members learn of a write only once it is stored, mostly with its revision. */
  readonly publish?: ((write: ObservedWrite, revision: Revision) => void) | undefined;
}

/** The longest time for which a replaced server answers with old states. */
const STALE_MS = 10_000;
const STALE_RATE = 0.1;

/**
 * A bucket on three servers, as its clients see it. It copies one write of a key at a time to the other servers, and
 * refuses any other write of that key meanwhile, as nats-server does (error 10164).
 */
export class SimulatedBucket {
  readonly #options: SimulatedBucketOptions;
  readonly #keys = new Map<string, Version[]>();
  /** The writes that are being copied to the other servers. */
  readonly #inProcess = new Map<string, WriteAction>();
  #newest: Revision = 0;
  #downUntilMs = 0;
  #frozenUntilMs = 0;
  writes = 0;

  constructor(options: SimulatedBucketOptions) {
    this.#options = options;
  }

  get isTransactional(): boolean {
    return this.#options.publish !== undefined;
  }

  /** The server that leads the stream dies. Another one takes its place after `forMs`. */
  goDown(forMs: number): void {
    this.#downUntilMs = this.#options.timeline.nowMs + forMs;
    // A write that was being copied counts if the other servers have it. Its writer hears nothing either way.
    for (const action of this.#inProcess.values()) if (this.#options.random() < 0.5) this.#commit(action);
    this.#inProcess.clear();
  }

  freeze(forMs: number): void {
    this.#frozenUntilMs = this.#options.timeline.nowMs + forMs;
  }

  /**
   * Loses the confirmed writes of the last `sinceMs`, as when servers come back with old disks. Their revisions are
   * used again.
   */
  forget(sinceMs: number): void {
    this.#dropVersions(sinceMs);
    this.#newest = Math.max(0, ...[...this.#keys.values()].map((versions) => versions.at(-1)?.revision ?? 0));
  }

  /**
   * Loses the confirmed writes of the last `sinceMs` as PostgreSQL does, when a standby is promoted or a dump is restored.
   * No revision is used again, and the driver sees to it that the pool's id is gone.
   */
  rollBack({ sinceMs, downMs, keepsId = false }: { sinceMs: number; downMs: number; keepsId?: boolean }): void {
    this.#dropVersions(sinceMs);
    this.#inProcess.clear();
    if (!keepsId) this.purge({ kind: 'readIdentity' });
    this.#downUntilMs = this.#options.timeline.nowMs + downMs;
  }

  /** The bucket is deleted, and an empty one replaces it after `forMs`. Its revisions start from 1 again. */
  lose(forMs: number): void {
    this.#keys.clear();
    this.#inProcess.clear();
    this.#newest = 0;
    this.#downUntilMs = this.#options.timeline.nowMs + forMs;
  }

  /** Stores a record as if an earlier process had written it. */
  seed(action: BucketAction, record: StoredRecord): void {
    this.#store(keyOf(action), record);
  }

  /** Removes one key without a trace, as a purge of its subject does. */
  purge(action: BucketAction): void {
    this.#keys.delete(keyOf(action));
  }

  heal(): void {
    this.#downUntilMs = 0;
  }

  /** Takes a request, and answers it now, later or never. */
  take(action: BucketAction, answer: (answer: BucketAnswer) => void, sentMs = this.#options.timeline.nowMs): void {
    const { timeline } = this.#options;
    if (timeline.nowMs < this.#downUntilMs) return;
    if (timeline.nowMs < this.#frozenUntilMs) {
      timeline.in(this.#frozenUntilMs - timeline.nowMs, () => this.take(action, answer, sentMs));
      return;
    }
    if ('record' in action) this.#write(action, answer, sentMs);
    else answer(this.#read(action));
  }

  #dropVersions(sinceMs: number): void {
    const { nowMs } = this.#options.timeline;
    for (const [key, versions] of this.#keys) {
      this.#keys.set(
        key,
        versions.filter((version) => version.sinceMs <= nowMs - sinceMs),
      );
    }
  }

  #read(action: BucketAction): BucketAnswer {
    const { timeline, weather, random } = this.#options;
    const isStale = weather.brings('staleRead') && random() < STALE_RATE;
    const asOfMs = isStale ? timeline.nowMs - random() * STALE_MS : timeline.nowMs;
    const version = this.#keys.get(keyOf(action))?.findLast(({ sinceMs }) => sinceMs <= asOfMs);
    const { revision, record } = version ?? { revision: 0, record: undefined };
    return {
      kind: 'value',
      revision,
      session: record !== undefined && 'renewal' in record ? record : undefined,
      election: record !== undefined && 'term' in record ? record : undefined,
      bucket:
        record !== undefined && 'id' in record
          ? { ...record, location: this.#options.location ?? 'graft-pools' }
          : undefined,
    };
  }

  #write(action: WriteAction, answer: (answer: BucketAnswer) => void, sentMs: number): void {
    const { timeline, weather, random } = this.#options;
    const key = keyOf(action);
    const { revision = 0, sinceMs = 0 } = this.#keys.get(key)?.at(-1) ?? {};
    // A write that is older than the revision that it expects has been in flight since a former bucket, and matches by
    // chance. Real servers would take it. The rules do not cover that (docs/internals/pools.md, rule J12).
    const matchesByChance = sinceMs > sentMs;
    if (this.#inProcess.has(key) || revision !== action.expected || matchesByChance) {
      answer({ kind: 'refused' });
      return;
    }
    this.#inProcess.set(key, action);
    this.writes += 1;
    const takesMs = !weather.calm && random() < 0.01 ? random() * 500 : 0.5 + random() * 3;
    timeline.in(takesMs, () => {
      if (this.#inProcess.get(key) !== action) return;
      this.#inProcess.delete(key);
      answer({ kind: 'written', revision: this.#commit(action) });
    });
  }

  #commit(action: WriteAction): Revision {
    const revision = this.#store(keyOf(action), action.record);
    if (action.kind !== 'writeIdentity') this.#options.publish?.(action, revision);
    return revision;
  }

  #store(key: string, record: StoredRecord): Revision {
    this.#newest += 1;
    const version = { revision: this.#newest, record, sinceMs: this.#options.timeline.nowMs };
    this.#keys.set(key, [...(this.#keys.get(key) ?? []).slice(-50), version]);
    return this.#newest;
  }
}

function keyOf(action: BucketAction): string {
  if ('session' in action) return `session ${action.session}`;
  return 'election' in action ? `election ${action.election}` : 'identity';
}
