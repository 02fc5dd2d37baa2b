// The answers of `graft kv` that have many lines: listings, and the change streams of watchers. No reader has a buffer or a
// copy of its own. It pulls lines from an immutable view of the map, and then from the history that all readers share.
import type { ServerResponse } from 'node:http';
import type { ChangeCursor, VersionedChange } from '../../replica/map/change-history.js';
import { type MapView, RetentionMeter } from '../../replica/map/map-state.js';
import type { MapStore } from '../../replica/map/map-store.js';
import { pause } from '../../runtime/timeouts.js';
import { KvError } from './kv-error.js';
import { answerIfUnmodified } from './kv-preconditions.js';
import type { KvStreamRequest } from './kv-request.js';
import { LineWriter, lineOf, Turns } from './line-writer.js';

/** nginx buffers a response unless it has the second header, and would hold changes back. */
const STREAM_HEADERS = { 'content-type': 'application/x-ndjson', 'x-accel-buffering': 'no' } as const;
/** The share of the size limit that a view may keep alive after the map has dropped it, and the least that it may. */
const RETAINED_SHARE = 1 / 8;
const MIN_RETAINED_BYTES = 1_048_576;
/** Each reader has its own list of the keys that a snapshot from the leader has changed. */
const MAX_SUMMARY_CHANGES = 10_000;
/** Half of what the head of a request may have, and more than any key that was written over HTTP needs. */
const MAX_AFTER_LENGTH = 4_096;

export interface KvStreamLimits {
  readonly maxListings: number;
  readonly maxWatchers: number;
  /** How often a change stream confirms that it is up to date. */
  readonly confirmEveryMs: number;
}

/** The streams of one kind. Each kind has its own limit and its own turns, so that watchers cannot crowd out a listing. */
interface StreamGroup {
  readonly name: string;
  readonly max: number;
  readonly open: Set<KvStream>;
  readonly turns: Turns;
}

/** Admits listings and watchers, and answers them. */
export class KvStreams {
  readonly #store: MapStore<string>;
  readonly #confirmEveryMs: number;
  readonly #groups: Readonly<Record<KvStreamRequest['kind'], StreamGroup>>;

  constructor(store: MapStore<string>, { maxListings, maxWatchers, confirmEveryMs }: KvStreamLimits) {
    this.#store = store;
    this.#confirmEveryMs = confirmEveryMs;
    this.#groups = {
      list: { name: 'listings', max: maxListings, open: new Set(), turns: new Turns() },
      changes: { name: 'change streams', max: maxWatchers, open: new Set(), turns: new Turns() },
    };
  }

  /**
   * @param closed aborts when the response has ended or the client has disconnected.
   * @throws KvError, or an error of the replica.
   */
  async answer(request: KvStreamRequest, response: ServerResponse, closed: AbortSignal): Promise<void> {
    const { name, max, open, turns } = this.#groups[request.kind];
    if (open.size >= max) {
      throw new KvError('BUSY', `${max} ${name} are open, which is the maximum`, { headers: { 'retry-after': '1' } });
    }
    const writer = new LineWriter(response, turns, closed);
    const stream = new KvStream({
      store: this.#store,
      request,
      response,
      writer,
      confirmEveryMs: this.#confirmEveryMs,
    });
    const { listeners } = this.#store.machine.history;
    const listener = (): void => stream.onChange();
    open.add(stream);
    listeners.add(listener);
    try {
      await stream.run();
      // A reader that does not take the last lines still occupies a connection.
      while (!closed.aborted) await pause(Number.POSITIVE_INFINITY, closed);
    } finally {
      listeners.delete(listener);
      open.delete(stream);
    }
  }

  close(): void {
    const error = new KvError('NODE_CLOSED', 'this node is shutting down: use another one');
    for (const stream of this.#groups.changes.open) stream.endAfterChanges(error);
  }
}

interface KvStreamParts {
  readonly store: MapStore<string>;
  readonly request: KvStreamRequest;
  readonly response: ServerResponse;
  readonly writer: LineWriter;
  readonly confirmEveryMs: number;
}

/** One listing or change stream. */
class KvStream {
  readonly #parts: KvStreamParts;
  /** Measures the view that is being listed. */
  #meter: RetentionMeter<string> | undefined;
  /** A version that a linearizable read has confirmed. `current` is written once the reader has reached it. */
  #confirmed: number | undefined;
  #lastError: KvError | undefined;

  constructor(parts: KvStreamParts) {
    this.#parts = parts;
  }

  /** Rejects only before the response has begun. Later errors become its last line. */
  async run(): Promise<void> {
    const { request, response, writer } = this.#parts;
    try {
      const cursor = await (request.since === undefined ? this.#list() : this.#resume(request.since));
      if (cursor !== undefined) await this.#follow(cursor);
      response.end();
    } catch (cause) {
      if (!response.headersSent) throw cause;
      const { code, message } = KvError.of(cause);
      const isMissed = code === 'VERSION_TOO_OLD' && request.kind === 'changes' && request.since === undefined;
      const line = lineOf({ kind: 'error', ...(isMissed ? MISSED : { error: code, message }) });
      if (request.kind === 'changes') response.end(line);
      else writer.cutAfter(line);
    }
  }

  onChange(): void {
    const { store, writer } = this.#parts;
    writer.wake();
    if (this.#meter === undefined) return;
    if (this.#meter.bytes <= Math.max(MIN_RETAINED_BYTES, RETAINED_SHARE * store.usage.maxBytes)) return;
    writer.abort(new KvError('VERSION_TOO_OLD', 'too much has changed since the listing began: read it in pages'));
  }

  endAfterChanges(error: KvError): void {
    this.#lastError ??= error;
    this.#parts.writer.wake();
  }

  /** Returns the cursor of the changes after the listing, if they are wanted. */
  async #list(): Promise<ChangeCursor<string> | undefined> {
    const { store, request, response, writer } = this.#parts;
    const { prefixes } = request;
    const meter = new RetentionMeter<string>();
    store.machine.meters.add(meter);
    try {
      const view = request.isStale ? store.machine.view(meter) : await store.view({ signal: writer.signal }, meter);
      this.#meter = meter;
      response.setHeader('graft-version', view.version);
      const next = endOfPage(view, request);
      if (next !== undefined) response.setHeader('link', `<${request.urlAfter(next)}>; rel="next"`);
      // nginx speaks HTTP/1.0 by default, which has no chunks. Without a length, a cut listing would look complete.
      if (request.kind === 'list' && !request.isHead && response.req.httpVersion === '1.0')
        response.setHeader('content-length', await writer.measure(entryLines(view, request, next)));
      if (!this.#begin()) return undefined;
      await writer.write(entryLines(view, request, next));
      if (request.kind === 'list') return undefined;
      this.#confirmed = view.version;
      return store.machine.history.cursor({ after: view.version, prefixes, acceptsGaps: true });
    } finally {
      this.#meter = undefined;
      store.machine.meters.delete(meter);
    }
  }

  async #resume(after: number): Promise<ChangeCursor<string> | undefined> {
    const { store, request, writer } = this.#parts;
    const cursor = await store.follow({ after, prefixes: request.prefixes }, { signal: writer.signal });
    this.#confirmed = store.machine.version;
    return this.#begin() ? cursor : undefined;
  }

  /** Writes the head of the response, and returns whether lines follow. */
  #begin(): boolean {
    const { request, response } = this.#parts;
    if (answerIfUnmodified(request.preconditions, 'unversioned', response)) return false;
    response.writeHead(200, STREAM_HEADERS);
    return !request.isHead;
  }

  async #follow(cursor: ChangeCursor<string>): Promise<never> {
    const { writer } = this.#parts;
    void this.#keepConfirming();
    for (;;) {
      await writer.write(this.#changeLines(cursor));
      await writer.untilWoken();
    }
  }

  /** Ends the stream if the replica is partitioned. Its reader would mistake the silence for an unchanged map. */
  async #keepConfirming(): Promise<void> {
    const { store, writer, confirmEveryMs } = this.#parts;
    const { signal } = writer;
    try {
      while (!signal.aborted) {
        await pause(confirmEveryMs, signal);
        await store.catchUp({ signal });
        this.#confirmed ??= store.machine.version;
        writer.wake();
      }
    } catch (error) {
      this.endAfterChanges(KvError.of(error));
    }
  }

  /** Yields lines until the reader has caught up. */
  *#changeLines(cursor: ChangeCursor<string>): Generator<string, undefined> {
    const isResumable = this.#parts.request.since !== undefined;
    for (;;) {
      if (this.#confirmed !== undefined && cursor.version >= this.#confirmed) {
        this.#confirmed = undefined;
        yield lineOf({ kind: 'current', version: isResumable ? cursor.version : undefined });
      }
      const batch = cursor.next();
      if (batch === undefined && this.#confirmed === undefined) break;
      if (batch === undefined) continue;
      const { version, changes } = batch;
      if (changes.length > MAX_SUMMARY_CHANGES) throw new KvError('VERSION_TOO_OLD', MISSED.message);
      // A transaction is one line, so that a reader never resumes from its version with only a part of it.
      if (isResumable) yield lineOf({ kind: 'commit', version, changes: changes.map((each) => changeOf(each)) });
      else for (const change of changes) yield lineOf(changeOf(change, change.version));
    }
    if (this.#lastError !== undefined) throw this.#lastError;
  }
}

/** What a reader without `since` gets instead of `VERSION_TOO_OLD`. */
const MISSED = { error: 'CHANGES_MISSED', message: 'too many changes were left unread: reconnect and start over' };

/**
 * Returns the last key of the page, if more follow. A `ReplicatedMap` member can store keys that do not fit into the URL
 * of the next page, so a page continues past those.
 */
function endOfPage(view: MapView<string>, { prefixes, after, limit }: KvStreamRequest): string | undefined {
  let last = limit === undefined ? undefined : view.page({ prefixes, after, limit }).next;
  while (last !== undefined && (/\p{Surrogate}/u.test(last) || encodeURIComponent(last).length > MAX_AFTER_LENGTH))
    last = view.page({ prefixes, after: last, limit: 1 }).next;
  return last;
}

function* entryLines(
  view: MapView<string>,
  { prefixes, after }: KvStreamRequest,
  last: string | undefined,
): Generator<string, undefined> {
  for (const { key, value, version, expiresAtMs } of view.entries(prefixes, after)) {
    yield lineOf({ kind: 'set', key, value, version, expiresAtMs });
    if (key === last) return;
  }
}

function changeOf({ key, value, expired }: VersionedChange<string>, version?: number): object {
  return value === undefined ? { kind: 'delete', key, expired } : { kind: 'set', key, value, version };
}
