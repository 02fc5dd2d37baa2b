import type { GroupNumber } from '../../base/names.ts';
import type { Rng } from '../../base/random.ts';
import { listOf } from '../../replica/core/membership/roster.ts';
import type { LogRecord } from '../../replica/core/replication/log.ts';
import { drawStorageId } from '../../replica/log/replica-log.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { Permits } from '../../runtime/concurrency.ts';
import type { Catalogue } from '../catalogue/catalogue.ts';
import type { Listing } from '../core/catalogue-records.ts';
import type { CopyLabel } from '../core/host-io.ts';
import type { NewCopy, SharedLog } from '../storage/host-storage.ts';

export interface CopyStoreListener {
  stored(kind: 'created' | 'deleted', number: GroupNumber): void;
  /** The shared log has reported the error, and the write is retried. */
  storeFailed(number: GroupNumber, error: unknown): void;
}

export interface CopyStoreDeps {
  readonly log: SharedLog;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly catalogue: Pick<Catalogue, 'control'>;
}

const RETRY_AFTER_MS = 1_000;
const DELETED_AT_ONCE = 128;

/** Creates and deletes copies in the shared log, and retries until that has succeeded. It decides nothing. */
export class CopyStore {
  readonly #deps: CopyStoreDeps;
  readonly #listener: CopyStoreListener;
  /** The copies that are not durable yet. A write is in progress, or is waiting for its retry, while there are any. */
  readonly #unwritten = new Set<NewCopy>();
  readonly #deletions = new Permits(DELETED_AT_ONCE);
  readonly #retries: (() => void)[] = [];
  #backoff: Timer | undefined;
  #isClosed = false;

  constructor(deps: CopyStoreDeps, listener: CopyStoreListener) {
    this.#deps = deps;
    this.#listener = listener;
  }

  create(number: GroupNumber, label: CopyLabel, founding: Listing | undefined): void {
    const { storageId } = this.#deps.log;
    if (this.#unwritten.size === 0) void this.#write();
    const records = founding && [this.#hardState(founding.firstTerm), firstVoters(founding)];
    const first = records && { storageId, records, raisesMark: true };
    this.#unwritten.add({ ...this.emptyCopy(number, label), ...first });
  }

  /** It has a storage id of its own, like a directory after a lost disk. */
  emptyCopy(group: GroupNumber, label: CopyLabel): NewCopy {
    return {
      group,
      label: JSON.stringify(label),
      storageId: drawStorageId(this.#deps.rng),
      records: [this.#hardState(0)],
      raisesMark: false,
    };
  }

  /** Never rejects. @param prepare must succeed before the log is removed. */
  async delete(number: GroupNumber, prepare?: () => Promise<void>): Promise<void> {
    const { log } = this.#deps;
    const release = await this.#deletions.acquire();
    try {
      await log.ready();
      if (this.#isClosed) return;
      if (prepare !== undefined) await prepare();
      await log.remove(number);
      this.#listener.stored('deleted', number);
    } catch (error) {
      this.#listener.storeFailed(number, error);
      this.#retryLater(() => void this.delete(number, prepare));
    } finally {
      release();
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#backoff?.cancel();
  }

  /** A removed or replaced group of this name may rely on a grant from before a restart with shorter timings (rule G3). */
  #hardState(term: number): LogRecord {
    return { kind: 'hardState', term, votedFor: undefined, grantMs: this.#deps.catalogue.control.longestGrantMs };
  }

  async #write(): Promise<void> {
    const { log } = this.#deps;
    try {
      await log.ready();
      if (this.#isClosed) return;
      // In this order, a crash cannot leave the high-water mark above a founding voter that is still missing (rule G3).
      const batch = [...this.#unwritten].sort((one, other) => one.group - other.group);
      const missing = batch.filter(({ group }) => !log.has(group));
      if (missing.length > 0) await log.create(missing);
      for (const copy of batch) this.#unwritten.delete(copy);
      if (this.#unwritten.size > 0) void this.#write();
      for (const { group } of batch) this.#listener.stored('created', group);
    } catch (error) {
      for (const { group } of this.#unwritten) this.#listener.storeFailed(group, error);
      this.#retryLater(() => void this.#write());
    }
  }

  #retryLater(retry: () => void): void {
    if (this.#isClosed) return;
    this.#retries.push(retry);
    this.#backoff ??= this.#deps.clock.setTimer(RETRY_AFTER_MS, () => {
      this.#backoff = undefined;
      for (const each of this.#retries.splice(0)) each();
    });
  }
}

/** The configuration with which every host begins a new group, instead of the first start of rule 22. */
function firstVoters({ number, seats }: Listing): LogRecord {
  const members = seats.map(
    ({ voter: id, storageId }) => ({ id, storageId, role: 'voter', address: undefined }) as const,
  );
  const roster = { clusterId: number, recoveredAtMs: 0, members, removed: [], isChanged: false };
  return { kind: 'voters', ...listOf(1, roster) };
}
