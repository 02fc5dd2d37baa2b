import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { Writable } from 'node:stream';
import { describe } from '../../base/names.js';
import { pause } from '../../runtime/timeouts.js';
import { answerJson } from '../../transport/http/server.js';
import type { KvChange, KvCommand, KvMachine, KvReplica } from './kv-machine.js';
import { KvRefusal, type KvRequest, type KvStreamRequest } from './kv-request.js';

export interface KvRoutesStart {
  readonly replica: KvReplica;
  /** The state machine of `replica`. */
  readonly machine: KvMachine;
  /** The most lists and streams of changes at a time. */
  readonly mostStreams: number;
  /** The milliseconds after which a stream of changes makes sure again that it misses nothing. */
  readonly confirmEveryMs: number;
}

/** Answers the requests of `graft kv` from a replica. */
export class KvRoutes {
  readonly #start: KvRoutesStart;
  readonly #streams = new Set<KvStream>();
  #hasCaughtUp = false;

  constructor(start: KvRoutesStart) {
    this.#start = start;
  }

  /**
   * @param signal aborts when the answer has ended, or the client has gone.
   * @throws KvRefusal; the errors of the replica.
   */
  async answer(request: KvRequest, response: ServerResponse, signal: AbortSignal): Promise<void> {
    if (request.kind === 'change') return await this.#change(request.command, response, signal);
    if (request.kind !== 'get') return await this.#stream(request, response, signal);
    const found = await this.#read(request, signal, ({ values }) => values.get(request.key));
    if (found === undefined) throw noSuchKey(request.key);
    const body = Buffer.from(found.value);
    const content = { 'content-type': 'text/plain; charset=utf-8', 'content-length': body.length };
    response.writeHead(200, { ...content, etag: `"${found.version}"` }).end(body);
  }

  /** Ends all streams, since this replica closes. */
  close(): void {
    for (const stream of this.#streams)
      stream.end({ code: 'NODE_CLOSED', message: 'this node closes: ask another one' });
  }

  async #change(command: KvCommand, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const { key } = command;
    // A proposal of a replica that is far behind counts as too old, and its outcome as unknown (rule 26, exactly once).
    this.#hasCaughtUp ||= await this.#start.replica.read(() => true, { signal });
    const { outcome, version } = await this.#start.replica.propose(command, { signal });
    if (version !== undefined) response.setHeader('etag', `"${version}"`);
    if (outcome === 'noSuchKey') throw noSuchKey(key);
    if (outcome === 'conditionFailed') {
      const state = version === undefined ? 'is not there' : `has version ${version}`;
      throw new KvRefusal('CONDITION_FAILED', `the key ${state}`);
    }
    answerJson(response, { key, version });
  }

  async #stream(request: KvStreamRequest, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const { machine, mostStreams } = this.#start;
    if (this.#streams.size >= mostStreams)
      throw new KvRefusal('BUSY', `${mostStreams} streams are open, which is the most`);
    const stream = new KvStream();
    const listener = (change: KvChange): void => {
      if (change.key.startsWith(request.prefix)) stream.push(change);
    };
    this.#streams.add(stream);
    try {
      // Takes the values and begins to listen in one turn, so that no change falls between the two.
      const present = await this.#read(request, signal, () => {
        if (request.kind === 'list') stream.end();
        else {
          stream.push({ kind: 'current' });
          machine.listeners.add(listener);
        }
        return valuesWith(request.prefix, machine);
      });
      if (request.kind === 'changes') void this.#keepConfirming(stream, signal);
      await stream.writeTo(response.writeHead(200, { 'content-type': 'application/x-ndjson' }), present, signal);
    } finally {
      machine.listeners.delete(listener);
      this.#streams.delete(stream);
    }
  }

  /** Ends the stream of a replica that is cut off. Its reader would take the silence for a map that does not change. */
  async #keepConfirming(stream: KvStream, signal: AbortSignal): Promise<void> {
    const { replica, confirmEveryMs } = this.#start;
    try {
      while (!signal.aborted) {
        await pause(confirmEveryMs, signal);
        await replica.read(() => stream.push({ kind: 'current' }), { signal });
      }
    } catch (error) {
      stream.end(KvRefusal.of(error));
    }
  }

  async #read<Found>(
    { isStale }: { readonly isStale: boolean },
    signal: AbortSignal,
    query: (machine: KvMachine) => Found,
  ): Promise<Found> {
    return isStale ? query(this.#start.machine) : await this.#start.replica.read(query, { signal });
  }
}

function valuesWith(prefix: string, { values }: KvMachine): readonly KvChange[] {
  const found: KvChange[] = [];
  for (const [key, { value, version }] of values) {
    if (key.startsWith(prefix)) found.push({ kind: 'set', key, value, version });
  }
  return found;
}

function noSuchKey(key: string): KvRefusal {
  return new KvRefusal('NO_SUCH_KEY', `there is no key ${describe(key)}`);
}

/** The most characters of changes that wait for one reader. All readers share the texts themselves. */
const MOST_WAITING = 16 * 1_048_576;
/** A line counts as so many characters beside its key and value. That bounds the number of short ones. */
const LINE_WEIGHT = 128;

/** A line of a stream. `current` says that the reader has everything up to a moment ago. `error` is the last one. */
export type KvLine =
  | KvChange
  | { readonly kind: 'current' }
  | { readonly kind: 'error'; readonly error: string; readonly message: string };

/** Writes lines of JSON as quickly as their reader takes them. A slow reader holds up nobody, and loses its stream. */
export class KvStream {
  #waiting: KvLine[] = [];
  #weight = 0;
  #isEnded = false;
  #wake: (() => void) | undefined;

  push(line: KvLine): void {
    if (this.#isEnded) return;
    this.#waiting.push(line);
    this.#weight += weightOf(line);
    this.#wake?.();
    if (this.#weight <= MOST_WAITING) return;
    this.#waiting = [];
    this.end({ code: 'CHANGES_MISSED', message: 'too many changes waited to be read: ask again, and begin anew' });
  }

  /** Ends the stream after the lines that wait, with an error or without. */
  end(error?: { readonly code: string; readonly message: string }): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    if (error !== undefined) this.#waiting.push({ kind: 'error', error: error.code, message: error.message });
    this.#wake?.();
  }

  /**
   * Writes `first`, however long that is, and then the lines that are pushed, until the end.
   * @param gone aborts when the reader has gone. That ends the writing, perhaps with a rejection.
   */
  async writeTo(out: Writable, first: readonly KvLine[], gone: AbortSignal): Promise<void> {
    gone.throwIfAborted();
    gone.addEventListener('abort', () => this.end(), { once: true });
    for (const line of first) await write(out, line, gone);
    while (!this.#isEnded || this.#waiting.length > 0) {
      if (this.#waiting.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
      for (const line of this.#waiting.splice(0)) {
        await write(out, line, gone);
        this.#weight -= weightOf(line);
      }
    }
    out.end();
  }
}

async function write(out: Writable, line: KvLine, signal: AbortSignal): Promise<void> {
  if (out.write(`${JSON.stringify(line)}\n`)) return;
  await once(out, 'drain', { signal });
  // A quick reader drains within the same turn of the event loop. A long list would then keep heartbeats waiting.
  await new Promise((resolve) => setImmediate(resolve));
}

function weightOf(line: KvLine): number {
  return LINE_WEIGHT + ('key' in line ? line.key.length : 0) + ('value' in line ? line.value.length : 0);
}
