import type { Timers } from '../../runtime/clock.js';
import type { ScheduleStore } from '../../runtime/schedule/options.js';
import type { Waiting } from '../../runtime/timeouts.js';
import type { BucketReply, OpenBucket } from '../../transport/bucket-driver.js';
import { scheduleKey } from '../../wire/pool/bucket-json.js';

/** A request is lost if the connection or the stream's leader changes. A conditional write is safe to send twice. */
const RESEND_MS = 1_000;

interface KnownValue {
  readonly revision: number;
  readonly text: string | undefined;
}

/**
 * Keeps the records of a pool's schedules in its bucket. It shares the open bucket with the elections.
 */
export class BucketScheduleStore implements ScheduleStore {
  readonly #pool: string;
  readonly #timers: Timers;
  readonly #nextRequest: () => number;
  readonly #pending = new Map<number, (reply: BucketReply) => void>();
  /** The latest value of each key, whose revision a write has to name. */
  readonly #known = new Map<string, KnownValue>();
  #bucket: OpenBucket | undefined;

  constructor(pool: string, timers: Timers, nextRequest: () => number) {
    this.#pool = pool;
    this.#timers = timers;
    this.#nextRequest = nextRequest;
  }

  use(bucket: OpenBucket): void {
    this.#bucket = bucket;
  }

  receive(request: number, reply: BucketReply): void {
    this.#pending.get(request)?.(reply);
  }

  async read(name: string, waiting: Waiting): Promise<string | undefined> {
    const reply = await this.#request((request) => this.#bucket?.read(request, this.#keyOf(name)), waiting);
    if (reply.kind !== 'entry') throw new Error(`the bucket has answered a read with "${reply.kind}"`);
    const text = reply.value && new TextDecoder().decode(reply.value);
    this.#known.set(name, { revision: reply.revision, text });
    return text;
  }

  async replace(name: string, expected: string | undefined, record: string, waiting: Waiting): Promise<boolean> {
    const known = this.#known.get(name);
    if (known === undefined || known.text !== expected) return false;
    const write = { key: this.#keyOf(name), expected: known.revision, value: new TextEncoder().encode(record) };
    const reply = await this.#request((request) => this.#bucket?.write(request, write), waiting);
    if (reply.kind !== 'written') return false;
    this.#known.set(name, { revision: reply.revision, text: record });
    return true;
  }

  #keyOf(name: string): string {
    return `${this.#pool}.${scheduleKey(name)}`;
  }

  #request(send: (request: number) => void, { signal }: Waiting): Promise<BucketReply> {
    const request = this.#nextRequest();
    return new Promise((resolve, reject) => {
      const resend = (): void => {
        timer = this.#timers.setTimer(RESEND_MS, resend);
        send(request);
      };
      let timer = this.#timers.setTimer(RESEND_MS, resend);
      const end = (): void => {
        timer.cancel();
        this.#pending.delete(request);
      };
      this.#pending.set(request, (reply) => {
        end();
        resolve(reply);
      });
      signal?.addEventListener('abort', () => {
        end();
        reject(signal.reason);
      });
      send(request);
    });
  }
}
