// A stream's info can list its keys, but only 100,000 at a time, in one message of any size. A leaf node drops its link at one
// above `max_payload`. A consumer would need further permissions, and an account may have none to spare. So the keys are read
// one by one, in the order of the stream.
import { fieldsOf } from '../../../base/json.ts';
import { MAX_NAME_LENGTH } from '../../../base/names.ts';
import type { KeyVisitor } from '../bucket-driver.ts';
import { type BucketSubjects, JETSTREAM_ERROR, type JetstreamResponse, valueOfMessage } from './jetstream-api.ts';

const READS_AT_ONCE = 100;
/** Of the attempts of one request. A server that counts 100,000 keys can need over a second. */
const TIMEOUTS_MS = [1_000, 2_000, 4_000] as const;
/** Each pass finds the keys that were rewritten during the one before it. */
const MAX_PASSES = 100;
/** More than the rest of a stream's info. */
const INFO_BYTES = 16_384;

export interface ScannedStream {
  readonly subjects: BucketSubjects;
  readonly longestPayload: number | undefined;
  request(subject: string, body: object, timeoutMs?: number): Promise<JetstreamResponse | undefined>;
}

/** Lists the keys below one prefix of a bucket, once. */
export class StreamScan {
  readonly #stream: ScannedStream;
  readonly #start: string;
  readonly #seen = new Set<string>();
  #reading = 0;
  #end: 'stopped' | 'failed' | undefined;

  constructor(stream: ScannedStream, prefix: string) {
    this.#stream = stream;
    this.#start = stream.subjects.keys + prefix;
  }

  /** See `ObservedBucket.keys`. If the names are sure to fit into one message, it reads no values. */
  async keys(): Promise<readonly string[] | undefined> {
    const { total } = await this.#info();
    if (this.#end !== undefined) return undefined;
    // Twice the room, since keys may be added meanwhile.
    if (2 * total * (this.#start.length + MAX_NAME_LENGTH) + INFO_BYTES > (this.#stream.longestPayload ?? 0)) {
      return (await this.scan(() => true)) ? [...this.#seen] : undefined;
    }
    const { subjects } = await this.#info(0);
    return this.#end === undefined ? subjects.map((each) => each.slice(this.#start.length)) : undefined;
  }

  /** See `OpenBucket.scan`. A key that is rewritten moves behind the end of the pass, so only the count shows that none is missing. */
  async scan(visit: KeyVisitor): Promise<boolean> {
    for (let pass = 0, from = 1; pass < MAX_PASSES && this.#end === undefined; pass++) {
      const { total, end } = await this.#info();
      await this.#walk(from, end, visit);
      if (this.#end === undefined && this.#seen.size >= total) return true;
      from = end;
    }
    return this.#end === 'stopped';
  }

  /** Reads the messages from `from` to before `end`. It gives half of them to another walk whenever there is room for one. */
  async #walk(from: number, end: number, visit: KeyVisitor): Promise<void> {
    const others: Promise<void>[] = [];
    this.#reading += 1;
    for (let [seq, until] = [from, end]; seq < until && this.#end === undefined;) {
      const { message } = await this.#request(this.#stream.subjects.read, { seq, next_by_subj: `${this.#start}>` });
      const found = fieldsOf(message);
      if (!(Number(found['seq']) < until) || this.#end !== undefined) break;
      const key = String(found['subject']).slice(this.#start.length);
      this.#seen.add(key);
      if (!visit(key, valueOfMessage(found))) this.#end = 'stopped';
      seq = Number(found['seq']) + 1;
      const middle = Math.ceil((seq + until) / 2);
      if (this.#reading >= READS_AT_ONCE || middle >= until) continue;
      others.push(this.#walk(middle, until, visit));
      until = middle;
    }
    this.#reading -= 1;
    await Promise.all(others);
  }

  /** @param offset by default beyond the last key, so that the response has their number, but no names. */
  async #info(offset = 2 ** 31 - 1): Promise<{ total: number; end: number; subjects: readonly string[] }> {
    const body = await this.#request(this.#stream.subjects.info, { subjects_filter: `${this.#start}>`, offset });
    const { last_seq: last, subjects } = fieldsOf(body['state']);
    return { total: Number(body['total']), end: Number(last) + 1, subjects: Object.keys(fieldsOf(subjects)) };
  }

  /** Resolves with no fields if there is no such message, or if the scan has failed. */
  async #request(subject: string, body: object): Promise<ReturnType<typeof fieldsOf>> {
    for (const timeoutMs of TIMEOUTS_MS) {
      const response = await this.#stream.request(subject, body, timeoutMs);
      if (response?.kind === 'ok') return response.body;
      if (response?.code === JETSTREAM_ERROR.noSuchMessage) return {};
    }
    this.#end ??= 'failed';
    return {};
  }
}
