import { fieldsOf, type JsonObject, parseJsonObject, tryParseJson } from '../../base/json.ts';
import { Cancellation, type StopSignal } from '../../runtime/timeouts.ts';
import { KvFailure, responseFailure, silenceFailure } from '../protocol/kv-protocol.ts';
import { kvClock } from './kv-clock.ts';
import { connectionFailure, type KvHttpRequest, type KvHttpResponse, type KvTransport } from './kv-transport.ts';

/** The limit of a body that is read as a whole, and of one line of a stream. */
const MAX_TEXT_BYTES = 64 * 1_048_576;
const LINE_FEED = 10;

/** Whether a read ends at the first line feed of a chunk, or at its last. */
type LineSearch = 'indexOf' | 'lastIndexOf';

export interface KvAttempt {
  readonly silenceMs: number;
  readonly stop: StopSignal;
  /** Whether the request may outlive every call, and so must not keep the process alive. */
  readonly isBackground?: boolean | undefined;
}

export interface KvOperation<Result> extends KvHttpRequest {
  /** Reads the response to its end, or returns the exchange to a caller that will abort it. */
  readonly read: (exchange: KvExchange) => Promise<Result>;
}

/** One request to one node, and its response. Its methods reject with a {@link KvFailure}. */
export class KvExchange {
  readonly endpoint: string;
  /** How long the node may be silent. Only waiting counts, so a slow consumer does not make a node look frozen. */
  silenceMs: number;
  readonly #isBackground: boolean;
  readonly #stop = new Cancellation();
  #response: KvHttpResponse | undefined;
  #rejectWait: ((failure: KvFailure) => void) | undefined;
  #unread: Uint8Array | undefined;

  constructor(endpoint: string, { silenceMs, isBackground = false }: Omit<KvAttempt, 'stop'>) {
    this.endpoint = endpoint;
    this.silenceMs = silenceMs;
    this.#isBackground = isBackground;
  }

  get status(): number {
    return this.#response?.status ?? 0;
  }

  /** Whether it is a success with a line of JSON for each result. */
  get hasLines(): boolean {
    return this.status === 200 && this.header('content-type').startsWith('application/x-ndjson');
  }

  /** Also reads an ETag, which a compressing gateway changes from `"7"` to `W/"7"` or `"7-gzip"`. */
  numberHeader(name: string): number | undefined {
    const digits = /^(?:W\/)?"?(\d+)(?:[-;]+(?:gzip|br|zstd|deflate))*"?$/.exec(this.header(name))?.[1];
    return digits === undefined ? undefined : Number(digits);
  }

  header(name: string): string {
    return this.#response?.header(name) ?? '';
  }

  async send(request: KvHttpRequest, transport: KvTransport): Promise<void> {
    const options = { stop: this.#stop, isBackground: this.#isBackground };
    this.#response = await this.#wait(transport.send(this.endpoint, request, options));
  }

  /** Keeps a byte order mark, which `Response.text()` would drop from a value. */
  async text(): Promise<string> {
    return (await this.#readThrough(undefined)).toString();
  }

  /** Returns the body of a success, or of one of the `expected` errors. */
  async json(...expected: readonly string[]): Promise<JsonObject> {
    const body = parseJsonObject(await this.#readThrough(undefined));
    if (body !== undefined && (this.status === 200 || expected.some((code) => code === body['error']))) return body;
    throw responseFailure(this.status, body);
  }

  /** Returns the next complete line of a stream, or undefined at its end. */
  async line(): Promise<JsonObject | undefined> {
    const bytes = await this.#readLines('indexOf');
    if (bytes.length === 0) return undefined;
    const line = parseJsonObject(bytes);
    if (line === undefined || line['kind'] === 'error') throw responseFailure(this.status, line);
    return line;
  }

  /** Returns the complete lines that have arrived, and none only at the end. A line that is no JSON object has no fields. */
  async lines(): Promise<JsonObject[]> {
    const lines = (await this.#readLines('lastIndexOf')).toString().split('\n');
    return lines.slice(0, -1).map((line) => fieldsOf(tryParseJson(line)));
  }

  /** Closes the connection, unless the response is complete. */
  abort(): void {
    this.#rejectWait?.(silenceFailure());
    this.#stop.abort();
  }

  async #readLines(findEnd: LineSearch): Promise<Buffer> {
    if (!this.hasLines) throw responseFailure(this.status, await this.json());
    const bytes = await this.#readThrough(findEnd);
    if (bytes.length === 0 || bytes.at(-1) === LINE_FEED) return bytes;
    throw new KvFailure('transient', 'DRIVER_FAILED', 'the response was cut short');
  }

  async #readThrough(findEnd: LineSearch | undefined): Promise<Buffer> {
    const parts: Uint8Array[] = [];
    for (let length = 0; length <= MAX_TEXT_BYTES;) {
      const chunk = this.#unread ?? (this.#response && (await this.#wait(this.#response.read())));
      if (chunk === undefined) return Buffer.concat(parts);
      const end = findEnd === undefined ? 0 : chunk[findEnd](LINE_FEED) + 1;
      this.#unread = end > 0 ? chunk.subarray(end) : undefined;
      if (end > 0) return Buffer.concat([...parts, chunk.subarray(0, end)]);
      parts.push(chunk);
      length += chunk.length;
    }
    throw responseFailure(this.status);
  }

  /** Does not rely on the signal, which a mock of `fetch` or an abandoned read may ignore. */
  #wait<Result>(pending: Promise<Result>): Promise<Result> {
    const limit = kvClock[this.#isBackground ? 'setBackgroundTimer' : 'setTimer'](this.silenceMs, () => this.abort());
    return new Promise<Result>((resolve, reject) => {
      this.#rejectWait = reject;
      if (this.#stop.aborted) this.abort();
      pending.then(resolve, (error) => reject(connectionFailure(error)));
    }).finally(limit.cancel);
  }
}
