import { GraftError } from '../../base/errors.ts';
import { isClusterName } from '../../base/names.ts';
import { type Clock, calendarMs } from '../../runtime/clock.ts';
import { forEachAtOnce } from '../../runtime/concurrency.ts';
import { onAbort, sleepUnlessAborted, untilAborted, type Waiting } from '../../runtime/timeouts.ts';
import { MAX_RECORD_LENGTH, parseScheduleRecord } from '../../schedule/core/record-json.ts';
import { isRolledBack } from '../../schedule/core/schedule-rules.ts';
import { MAX_BYTES, type WatchedScheduleStore } from '../../schedule/options.ts';
import type { BucketEntry, BucketReply, OpenBucket } from '../buckets/bucket-driver.ts';
import { decodeIdentity, IDENTITY_KEY, scheduleKey } from '../wire/bucket-json.ts';

/** A request is lost if the connection or the stream's leader changes. A conditional write is safe to send twice. */
const RESEND_MS = 1_000;
/** Lets the bucket store a write that was only observed, and limits the reads for a busy schedule. */
const REFRESH_DELAY_MS = 200;
/** Unless the driver sends its requests in batches. */
const READS_AT_ONCE = 32;
/** A failover loses only the latest writes, so the oldest record that is not watched makes room beyond this. */
export const MAX_UNWATCHED = 20_000;

type Bucket = Pick<OpenBucket, 'read' | 'write' | 'scan' | 'longestValue' | 'marksDeletions'>;

interface KnownValue {
  readonly revision: number;
  readonly text: string | undefined;
  /** The id that the bucket was last known to have. */
  readonly bucketId: number | undefined;
}

/**
 * Keeps the records of a pool's schedules in its bucket. It shares the open bucket with the elections.
 *
 * A bucket can lose acknowledged writes, or be recreated. So every member that has a schedule remembers its newest
 * record, and any read that shows such a loss writes that record back. Only a shard's owner watches the records of a group, and
 * it may die in the same failover. So members also remember those that they watched earlier, or that a poll has delivered.
 */
export class BucketScheduleStore implements WatchedScheduleStore {
  readonly #pool: string;
  readonly #clock: Clock;
  readonly #nextRequest: () => number;
  readonly #pending = new Map<number, (reply: BucketReply) => void>();
  /** The latest value of each schedule, whose revision a write has to name. */
  readonly #known = new Map<string, KnownValue>();
  /** The known schedules that are not watched, the least recently written first. */
  readonly #unwatched = new Set<string>();
  readonly #watched = new Map<string, (text: string | undefined) => void>();
  /** The schedules whose record is to be read again, unless it is known to be the observed value by then. */
  readonly #outdated = new Map<string, Uint8Array | undefined>();
  readonly #closed = new AbortController();
  #isRefreshing = false;
  #readsAtOnce = READS_AT_ONCE;
  #bucket: Bucket | undefined;
  #bucketId: number | undefined;

  constructor(pool: string, clock: Clock, nextRequest: () => number) {
    this.#pool = pool;
    this.#clock = clock;
    this.#nextRequest = nextRequest;
  }

  get [MAX_BYTES](): number {
    return Math.min(this.#bucket?.longestValue ?? MAX_RECORD_LENGTH, MAX_RECORD_LENGTH);
  }

  use(bucket: Bucket, readsAtOnce: number = READS_AT_ONCE): void {
    this.#readsAtOnce = readsAtOnce;
    this.#bucket = bucket;
  }

  close(): void {
    this.#closed.abort();
  }

  receive(request: number, reply: BucketReply): void {
    this.#pending.get(request)?.(reply);
  }

  watch(name: string, onValue: (text: string | undefined) => void): () => void {
    this.#watched.set(name, onValue);
    this.#unwatched.delete(name);
    this.#readSoon(name, undefined);
    return () => {
      if (this.#watched.delete(name) && this.#known.has(name)) this.#unwatched.add(name);
    };
  }

  /**
   * Receives a write to any key. One that comes with its revision is stored, and needs no read unless it shows that a newer
   * record was lost. The bucket may still reject any other.
   */
  observe(key: string, value: Uint8Array, revision?: number): void {
    if (!key.startsWith(this.#keyOf(''))) return;
    const name = key.slice(this.#keyOf('').length);
    const newest = this.#known.get(name);
    if (newest === undefined ? revision === undefined && !this.#watched.has(name) : newest.revision === revision)
      return;
    const stored = { revision: revision ?? 0, text: textOf(value), bucketId: this.#bucketId };
    if (revision === undefined || (newest && this.#isRolledBack(stored, newest))) this.#readSoon(name, value);
    else this.#remember(name, stored);
  }

  /** Call this when writes may have been missed or lost. */
  refreshAll(): void {
    for (const name of [...this.#watched.keys(), ...this.#known.keys()]) this.#readSoon(name, undefined);
  }

  noteBucketId(id: number): void {
    if (id !== this.#bucketId) this.refreshAll();
    this.#bucketId = id;
  }

  async read(name: string, waiting: Waiting): Promise<string | undefined> {
    this.#outdated.delete(name);
    const before = this.#known.get(name);
    const { revision, value } = await this.#readKey(this.#keyOf(name), waiting);
    const stored = { revision, text: textOf(value), bucketId: this.#bucketId };
    const newest = this.#known.get(name);
    // The poll in the same round trip may have shown a later write.
    if (newest !== undefined && newest !== before && newest.revision > revision) return newest.text;
    if (newest?.text !== undefined) {
      const isLost = revision === 0 ? await this.#isKeyLost(newest, waiting) : this.#isRolledBack(stored, newest);
      if (isLost) {
        // This is rejected if the read was stale, or another member was quicker. The leader's next write finds out.
        await this.#write(name, revision, newest.text, waiting);
        return newest.text;
      }
    }
    this.#remember(name, stored);
    return stored.text;
  }

  async peek(name: string, waiting: Waiting): Promise<string | undefined> {
    return textOf((await this.#readKey(this.#keyOf(name), waiting)).value);
  }

  async scan(visit: (name: string, text: string) => boolean, { signal }: Waiting): Promise<void> {
    const scanning = this.#bucket?.scan(this.#keyOf(''), (name, value) => {
      return !signal?.aborted && (value === undefined || !isClusterName(name) || visit(name, textOf(value) ?? ''));
    });
    if (scanning !== undefined && (await untilAborted(scanning, signal))) return;
    throw new GraftError('NO_ANSWER', 'the records of the schedules were not listed: try again');
  }

  async replace(name: string, expected: string | undefined, record: string, waiting: Waiting): Promise<boolean> {
    const known = this.#known.get(name);
    if (known === undefined || known.text !== expected) return false;
    return await this.#write(name, known.revision, record, waiting);
  }

  #readSoon(name: string, observed: Uint8Array | undefined): void {
    // After a gap, the record is read whatever is observed.
    const isForced = this.#outdated.has(name) && this.#outdated.get(name) === undefined;
    if (!isForced) this.#outdated.set(name, observed);
    if (!this.#isRefreshing) void this.#readOutdated();
  }

  async #readOutdated(): Promise<void> {
    const { signal } = this.#closed;
    this.#isRefreshing = true;
    while (this.#outdated.size > 0 && !signal.aborted) {
      await sleepUnlessAborted(this.#clock, REFRESH_DELAY_MS, signal);
      await forEachAtOnce([...this.#outdated.keys()], this.#readsAtOnce, async (name) => {
        const [observed, known] = [textOf(this.#outdated.get(name)), this.#known.get(name)?.text];
        if (!this.#outdated.delete(name) || (observed !== undefined && observed === known)) return;
        // A request is repeated until it is answered, or the pool closes.
        await this.read(name, { signal }).catch(() => undefined);
      });
    }
    this.#isRefreshing = false;
  }

  #remember(name: string, value: KnownValue): void {
    const before = this.#known.get(name);
    this.#known.set(name, value);
    this.#watched.get(name)?.(value.text);
    // A failover ends all leases at once. Reading and restoring their records must not displace any.
    if (before !== undefined && before.text === value.text) return;
    this.#unwatched.delete(name);
    if (!this.#watched.has(name)) this.#unwatched.add(name);
    if (this.#unwatched.size <= MAX_UNWATCHED) return;
    const [oldest = ''] = this.#unwatched;
    this.#unwatched.delete(oldest);
    this.#known.delete(oldest);
  }

  /** Without markers, a key that is missing from the same bucket was deleted. The id is read now, since the rules notice a new one later. */
  async #isKeyLost({ bucketId }: KnownValue, waiting: Waiting): Promise<boolean> {
    if (this.#bucket?.marksDeletions) return true;
    const { value } = await this.#readKey(`${this.#pool}.${IDENTITY_KEY}`, waiting);
    return decodeIdentity(value, '')?.id !== bucketId;
  }

  #isRolledBack(stored: KnownValue, newest: KnownValue): boolean {
    const [earlier, later] = [stored, newest].map(({ text }) => parseScheduleRecord(text ?? ''));
    return earlier !== undefined && later !== undefined && isRolledBack(earlier, later, calendarMs(this.#clock));
  }

  async #readKey(key: string, waiting: Waiting): Promise<BucketEntry> {
    const reply = await this.#request((request) => this.#bucket?.read(request, key), waiting);
    if (reply.kind !== 'entry') throw new Error(`the bucket has answered a read with "${reply.kind}"`);
    return reply;
  }

  async #write(name: string, expected: number, text: string, waiting: Waiting): Promise<boolean> {
    const write = { key: this.#keyOf(name), expected, value: new TextEncoder().encode(text) };
    const reply = await this.#request((request) => this.#bucket?.write(request, write), waiting);
    if (reply.kind !== 'written') return false;
    this.#remember(name, { revision: reply.revision, text, bucketId: this.#bucketId });
    return true;
  }

  #keyOf(name: string): string {
    return `${this.#pool}.${scheduleKey(name)}`;
  }

  #request(send: (request: number) => void, { signal }: Waiting): Promise<BucketReply> {
    signal?.throwIfAborted();
    const request = this.#nextRequest();
    return new Promise((resolve, reject) => {
      const resend = (): void => {
        timer = this.#clock.setTimer(RESEND_MS, resend);
        send(request);
      };
      let timer = this.#clock.setTimer(RESEND_MS, resend);
      const end = (): void => {
        timer.cancel();
        stopListening();
        this.#pending.delete(request);
      };
      this.#pending.set(request, (reply) => {
        end();
        resolve(reply);
      });
      const stopListening = onAbort(signal, () => {
        end();
        reject(signal?.reason);
      });
      send(request);
    });
  }
}

function textOf(value: Uint8Array | undefined): string | undefined {
  return value && new TextDecoder().decode(value);
}
