import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { Writable } from 'node:stream';
import { describe } from '../../base/names.js';
import { pause } from '../../runtime/timeouts.js';
import { answerJson } from '../../transport/http/server.js';
import type { KvChange, KvMachine, KvReplica, KvResult } from './kv-machine.js';
import { asOneCondition, failedPrecondition, type Preconditions } from './kv-preconditions.js';
import { type KvChangeRequest, KvError, type KvRequest, type KvStreamRequest } from './kv-request.js';

/** How often a write with a list of ETags is proposed, while other writes keep changing its key. */
const MAX_ATTEMPTS = 8;
/** nginx buffers a response unless it has the second header, and would hold changes back. */
const STREAM_HEADERS = { 'content-type': 'application/x-ndjson', 'x-accel-buffering': 'no' } as const;

interface KvRoutesOptions {
  readonly replica: KvReplica;
  /** The state machine of `replica`. */
  readonly machine: KvMachine;
  /** The maximum number of concurrent listings and change streams. */
  readonly maxStreams: number;
  /** How often a change stream confirms that it is up to date. */
  readonly confirmEveryMs: number;
}

/** Answers the requests of `graft kv` from a replica. */
export class KvRoutes {
  readonly #options: KvRoutesOptions;
  readonly #streams = new Set<KvStream>();
  #hasCaughtUp = false;

  constructor(options: KvRoutesOptions) {
    this.#options = options;
  }

  /**
   * @param signal aborts when the response has ended or the client has disconnected.
   * @throws KvError, or an error of the replica.
   */
  async answer(request: KvRequest, response: ServerResponse, signal: AbortSignal): Promise<void> {
    if (request.kind === 'change') return await this.#change(request, response, signal);
    if (request.isStale) await this.#checkLocalState(response, signal);
    if (request.kind !== 'get') return await this.#stream(request, response, signal);
    const found = await this.#read(request, signal, ({ map }) => map.get(request.key));
    if (found === undefined) throw noSuchKey(request.key);
    response.setHeader('etag', `"${found.version}"`);
    if (answerIfUnmodified(request.preconditions, found.version, response)) return;
    const body = Buffer.from(found.value);
    const content = { 'content-type': 'text/plain; charset=utf-8', 'content-length': body.length };
    response.writeHead(200, content).end(body);
  }

  close(): void {
    for (const stream of this.#streams)
      stream.end({ code: 'NODE_CLOSED', message: 'this node is shutting down: use another one' });
  }

  /**
   * A node applies its log only once a leader says what is committed. Without one, a restarted node has just its last
   * snapshot, or nothing, and that must not pass for an empty map.
   */
  async #checkLocalState(response: ServerResponse, signal: AbortSignal): Promise<void> {
    const { replica, machine } = this.#options;
    // A new node has no local state to serve, so it waits for a leader as any request does. At a first start, clients
    // of release 03c27d7 expect an empty map, not an error.
    if (replica.election.status().replica?.lastIndex === 0)
      await replica.read(() => true, { signal }).catch(() => false);
    const { leader, replica: log } = replica.election.status();
    const { appliedIndex = 0, lastIndex = 0 } = log ?? {};
    const unapplied = Math.max(0, lastIndex - appliedIndex);
    response.setHeader('graft-unapplied-entries', unapplied);
    if (machine.map.size > 0 || (appliedIndex > 0 && (unapplied === 0 || leader !== undefined))) return;
    const text = `this node has no values yet: it needs a leader to apply the ${unapplied} entries in its log, or to fill it`;
    throw new KvError('NO_LEADER', `${text}. If a majority is lost for good, see graft force-new-cluster --help`);
  }

  async #change(request: KvChangeRequest, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const { key } = request;
    // A proposal from a replica that is far behind would count as too old, with an unknown outcome (rule 26, exactly
    // once).
    this.#hasCaughtUp ||= await this.#options.replica.read(() => true, { signal });
    const { outcome, version } = await this.#propose(request, signal);
    if (version !== undefined) response.setHeader('etag', `"${version}"`);
    if (outcome === 'noSuchKey') throw noSuchKey(key);
    if (outcome === 'conditionFailed') throw conditionFailed(version);
    answerJson(response, { key, version });
  }

  /**
   * A command in the log has at most one condition: replicas of release 03c27d7 would apply any other differently. Other
   * preconditions are evaluated here, and the command then requires the version that they were evaluated for.
   */
  async #propose({ key, value, preconditions }: KvChangeRequest, signal: AbortSignal): Promise<KvResult> {
    const { replica } = this.#options;
    const simple = asOneCondition(preconditions);
    if (simple !== undefined) return await replica.propose({ key, value, ...simple }, { signal });
    let version = await replica.read(({ map }) => map.get(key)?.version, { signal });
    for (let attempt = 1; failedPrecondition(preconditions, version) === undefined; attempt++) {
      if (attempt > MAX_ATTEMPTS) throw new KvError('BUSY', 'the key changes too often to evaluate the ETags: retry');
      const result = await replica.propose({ key, value, only: version ?? 'absent' }, { signal });
      if (result.outcome !== 'conditionFailed') return result;
      version = result.version;
    }
    return { outcome: 'conditionFailed', version };
  }

  async #stream(request: KvStreamRequest, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const { machine, maxStreams } = this.#options;
    if (this.#streams.size >= maxStreams)
      throw new KvError('BUSY', `${maxStreams} streams are open, which is the maximum`);
    const stream = new KvStream();
    const listener = (change: KvChange): void => {
      if (hasPrefix(change.key, request.prefixes)) stream.push(change);
    };
    this.#streams.add(stream);
    try {
      // Read the values and subscribe in the same tick, so that no change falls between the two.
      const present = await this.#read(request, signal, () => {
        if (request.kind === 'list') stream.end();
        else {
          stream.push({ kind: 'current' });
          machine.listeners.add(listener);
        }
        return valuesWith(request.prefixes, machine);
      });
      if (answerIfUnmodified(request.preconditions, 'unversioned', response)) return;
      if (request.isHead) return void response.writeHead(200, STREAM_HEADERS).end();
      if (request.kind === 'changes') void this.#keepConfirming(stream, signal);
      // nginx speaks HTTP/1.0 by default, which has no chunks. Without a length, a cut listing would look complete.
      else if (response.req.httpVersion === '1.0')
        response.setHeader('content-length', await lengthOf(present, signal));
      await stream.writeTo(response.writeHead(200, STREAM_HEADERS), present, signal);
    } finally {
      machine.listeners.delete(listener);
      this.#streams.delete(stream);
    }
  }

  /** Ends the stream if the replica is partitioned. Its reader would mistake the silence for an unchanged map. */
  async #keepConfirming(stream: KvStream, signal: AbortSignal): Promise<void> {
    const { replica, confirmEveryMs } = this.#options;
    try {
      while (!signal.aborted) {
        await pause(confirmEveryMs, signal);
        await replica.read(() => stream.push({ kind: 'current' }), { signal });
      }
    } catch (error) {
      stream.end(KvError.of(error));
    }
  }

  async #read<Found>(
    { isStale }: { readonly isStale: boolean },
    signal: AbortSignal,
    query: (machine: KvMachine) => Found,
  ): Promise<Found> {
    return isStale ? query(this.#options.machine) : await this.#options.replica.read(query, { signal });
  }
}

/**
 * Evaluates the preconditions of a read, and returns whether it has answered with 304.
 * @throws KvError `CONDITION_FAILED`.
 */
function answerIfUnmodified(
  preconditions: Preconditions,
  version: number | 'unversioned',
  response: ServerResponse,
): boolean {
  const failed = failedPrecondition(preconditions, version);
  if (failed === 'match') throw conditionFailed(version);
  if (failed === 'noneMatch') response.writeHead(304).end();
  return failed !== undefined;
}

function conditionFailed(version: number | 'unversioned' | undefined): KvError {
  if (version === 'unversioned') return new KvError('CONDITION_FAILED', 'a listing has no ETag');
  return new KvError(
    'CONDITION_FAILED',
    `the key ${version === undefined ? 'does not exist' : `has version ${version}`}`,
  );
}

function hasPrefix(key: string, prefixes: readonly string[]): boolean {
  return prefixes.some((prefix) => key.startsWith(prefix));
}

function valuesWith(prefixes: readonly string[], { map }: KvMachine): readonly KvChange[] {
  return Array.from(map.view().entries(prefixes), (entry) => ({ kind: 'set', ...entry }));
}

function noSuchKey(key: string): KvError {
  return new KvError('NO_SUCH_KEY', `there is no key ${describe(key)}`);
}

/** The maximum number of characters buffered for one reader. All readers share the strings themselves. */
const MAX_BUFFERED = 16 * 1_048_576;
/** The overhead counted for each line, which bounds the number of short ones. */
const LINE_WEIGHT = 128;

/** `current` means that the reader has all changes up to a moment ago. `error` is always the last line. */
type KvLine =
  | KvChange
  | { readonly kind: 'current' }
  | { readonly kind: 'error'; readonly error: string; readonly message: string };

/** Writes JSON lines with backpressure. A slow reader delays no other, and loses its stream when the buffer is full. */
export class KvStream {
  #buffered: KvLine[] = [];
  #weight = 0;
  #isEnded = false;
  #wake: (() => void) | undefined;

  push(line: KvLine): void {
    if (this.#isEnded) return;
    this.#buffered.push(line);
    this.#weight += weightOf(line);
    this.#wake?.();
    if (this.#weight <= MAX_BUFFERED) return;
    this.#buffered = [];
    this.end({ code: 'CHANGES_MISSED', message: 'too many changes were left unread: reconnect and start over' });
  }

  /** Ends the stream after the buffered lines, optionally with an error. */
  end(error?: { readonly code: string; readonly message: string }): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    if (error !== undefined) this.#buffered.push({ kind: 'error', error: error.code, message: error.message });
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
    while (!this.#isEnded || this.#buffered.length > 0) {
      if (this.#buffered.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
      for (const line of this.#buffered.splice(0)) {
        await write(out, line, gone);
        this.#weight -= weightOf(line);
      }
    }
    out.end();
  }
}

/** How many bytes are measured in one turn of the event loop, so that a long listing delays no heartbeat. */
const BYTES_PER_TURN = 262_144;

async function lengthOf(lines: readonly KvLine[], signal: AbortSignal): Promise<number> {
  let [bytes, yieldAt] = [0, BYTES_PER_TURN];
  for (const line of lines) {
    bytes += Buffer.byteLength(lineText(line));
    if (bytes < yieldAt) continue;
    yieldAt = bytes + BYTES_PER_TURN;
    await new Promise((resolve) => setImmediate(resolve));
    signal.throwIfAborted();
  }
  return bytes;
}

function lineText(line: KvLine): string {
  return `${JSON.stringify(line)}\n`;
}

async function write(out: Writable, line: KvLine, signal: AbortSignal): Promise<void> {
  if (out.write(lineText(line))) return;
  await once(out, 'drain', { signal });
  // A fast reader drains within the same turn of the event loop, so a long listing would delay heartbeats.
  await new Promise((resolve) => setImmediate(resolve));
}

function weightOf(line: KvLine): number {
  return LINE_WEIGHT + ('key' in line ? line.key.length : 0) + ('value' in line ? line.value.length : 0);
}
