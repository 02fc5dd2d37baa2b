import { type Clock, calendarMs } from '../../runtime/clock.js';
import { onAbort, sleepUnlessAborted, type Waiting } from '../../runtime/timeouts.js';
import { parseScheduleRecord } from '../../schedule/core/schedule.js';
import { isRolledBack } from '../../schedule/core/schedule-rules.js';
import type { WatchedScheduleStore } from '../../schedule/options.js';
import type { BucketEntry, BucketReply, OpenBucket } from '../buckets/bucket-driver.js';
import { decodeIdentity, IDENTITY_KEY, scheduleKey } from '../wire/bucket-json.js';

/** A request is lost if the connection or the stream's leader changes. A conditional write is safe to send twice. */
const RESEND_MS = 1_000;
/** Lets the bucket store a write that was only observed, and limits the reads for a busy schedule. */
const REFRESH_DELAY_MS = 200;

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
 * record, and any read that shows such a loss writes that record back.
 */
export class BucketScheduleStore implements WatchedScheduleStore {
  readonly #pool: string;
  readonly #clock: Clock;
  readonly #nextRequest: () => number;
  readonly #pending = new Map<number, (reply: BucketReply) => void>();
  /** The latest value of each schedule, whose revision a write has to name. */
  readonly #known = new Map<string, KnownValue>();
  /** The names of this member's schedules, by key. */
  readonly #watched = new Map<string, string>();
  /** The schedules whose record is to be read again. */
  readonly #outdated = new Set<string>();
  readonly #closed = new AbortController();
  #isRefreshing = false;
  #readsAtOnce = 1;
  #bucket: OpenBucket | undefined;
  #bucketId: number | undefined;

  constructor(pool: string, clock: Clock, nextRequest: () => number) {
    this.#pool = pool;
    this.#clock = clock;
    this.#nextRequest = nextRequest;
  }

  use(bucket: OpenBucket, readsAtOnce = 1): void {
    this.#readsAtOnce = readsAtOnce;
    this.#bucket = bucket;
  }

  close(): void {
    this.#closed.abort();
  }

  receive(request: number, reply: BucketReply): void {
    this.#pending.get(request)?.(reply);
  }

  watch(name: string): () => void {
    const key = this.#keyOf(name);
    this.#watched.set(key, name);
    this.refresh(key);
    return () => this.#watched.delete(key);
  }

  /** A write that comes with its revision is stored. It needs no read, unless it shows that a newer record was lost. */
  observe(key: string, value: Uint8Array, revision: number | undefined): void {
    const name = this.#watched.get(key);
    if (name === undefined) return;
    const stored = { revision: revision ?? 0, text: new TextDecoder().decode(value), bucketId: this.#bucketId };
    const newest = this.#known.get(name);
    if (revision === undefined || (newest !== undefined && this.#isRolledBack(stored, newest))) this.refresh(key);
    else this.#known.set(name, stored);
  }

  /** Reads a key soon, if it is that of a watched record. An observed value would not do: the bucket may reject it. */
  refresh(key: string): void {
    const name = this.#watched.get(key);
    if (name === undefined) return;
    this.#outdated.add(name);
    if (!this.#isRefreshing) void this.#readOutdated();
  }

  /** Call this when writes may have been missed or lost. */
  refreshAll(): void {
    for (const key of this.#watched.keys()) this.refresh(key);
  }

  noteBucketId(id: number): void {
    if (id !== this.#bucketId) this.refreshAll();
    this.#bucketId = id;
  }

  async read(name: string, waiting: Waiting): Promise<string | undefined> {
    const before = this.#known.get(name);
    const { revision, value } = await this.#readKey(this.#keyOf(name), waiting);
    const stored = { revision, text: value && new TextDecoder().decode(value), bucketId: this.#bucketId };
    const newest = this.#known.get(name);
    // The poll in the same round trip may have shown a later write.
    if (newest !== undefined && newest !== before && newest.revision > revision) return newest.text;
    if (newest?.text !== undefined) {
      const isLost = revision === 0 ? await this.#isRecreated(newest, waiting) : this.#isRolledBack(stored, newest);
      if (isLost) {
        // This is rejected if the read was stale, or another member was quicker. The leader's next write finds out.
        await this.#write(name, revision, newest.text, waiting);
        return newest.text;
      }
    }
    this.#known.set(name, stored);
    return stored.text;
  }

  async replace(name: string, expected: string | undefined, record: string, waiting: Waiting): Promise<boolean> {
    const known = this.#known.get(name);
    if (known === undefined || known.text !== expected) return false;
    return await this.#write(name, known.revision, record, waiting);
  }

  /** Has one round trip in flight, however many schedules there are. */
  async #readOutdated(): Promise<void> {
    const { signal } = this.#closed;
    this.#isRefreshing = true;
    while (this.#outdated.size > 0 && !signal.aborted) {
      await sleepUnlessAborted(this.#clock, REFRESH_DELAY_MS, signal);
      for (const names = [...this.#outdated]; names.length > 0;) {
        const batch = names.splice(0, this.#readsAtOnce);
        for (const name of batch) this.#outdated.delete(name);
        // A request is repeated until it is answered, or the pool closes.
        await Promise.allSettled(batch.map((name) => this.read(name, { signal })));
      }
    }
    this.#isRefreshing = false;
  }

  /** A key that is missing from the same bucket was deleted. The id is read now, since the rules notice a new one later. */
  async #isRecreated({ bucketId }: KnownValue, waiting: Waiting): Promise<boolean> {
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
    this.#known.set(name, { revision: reply.revision, text, bucketId: this.#bucketId });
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
