// The answers of `graft kv` that have many lines: listings, and the change streams of watchers. No reader has a buffer or a
// copy of its own. It pulls lines from an immutable view of the map, and then from the history that all readers share.
import type { ServerResponse } from 'node:http';
import type { VersionedChange } from '../../map/change-history.ts';
import { type MapView, RetentionMeter } from '../../map/map-state.ts';
import type { MapStore } from '../../map/map-store.ts';
import { Permits } from '../../runtime/concurrency.ts';
import { pause } from '../../runtime/timeouts.ts';
import type { UnsentBytes } from './client-bytes.ts';
import { Confirmations } from './confirmations.ts';
import { type IdleWatcher, IdleWatchers } from './idle-watchers.ts';
import type { KvAccess } from './kv-access.ts';
import { KvError, nodeBusy } from './kv-error.ts';
import type { KvLimits } from './kv-limits.ts';
import { answerIfUnmodified } from './kv-preconditions.ts';
import type { KvStreamRequest } from './kv-request.ts';
import { setStoreHeaders } from './kv-response.ts';
import { LineWriter, lineOf } from './line-writer.ts';
import type { Turns } from './turns.ts';

/** nginx buffers a response unless it has the second header, and would hold changes back. */
export const STREAM_HEADERS = { 'content-type': 'application/x-ndjson', 'x-accel-buffering': 'no' } as const;
/** The share of the size limit that a view may keep alive after the map has dropped it, and the least that it may. */
const RETAINED_SHARE = 1 / 8;
const MIN_RETAINED_BYTES = 1_048_576;
/** Each reader has its own list of the keys that a snapshot from the leader has changed. */
const MAX_SUMMARY_CHANGES = 10_000;
/** Half of what the head of a request may have, and more than any key that was written over HTTP needs. */
const MAX_AFTER_LENGTH = 4_096;

/** What the clients of a node share. */
export interface KvCapacity {
  readonly access: KvAccess;
  readonly limits: KvLimits;
  /** Each kind of work has its own time slice, so that none can crowd out another. */
  readonly turns: Readonly<Record<'requests' | 'responses' | 'listings' | 'changes', Turns>>;
  readonly unsent: UnsentBytes;
  /** Called when a client is refused for a limit that the operator can raise. */
  readonly onFull: (reason: string) => void;
}

/** What the streams of a node share. */
interface SharedParts {
  readonly store: MapStore<string>;
  readonly turns: KvCapacity['turns'];
  readonly idle: IdleWatchers;
  readonly confirmations: Confirmations;
  /** The streams that hold a view of the map. */
  readonly listing: Set<KvStream>;
  /** A view costs memory, and time in every write, so watchers queue for the listing with which they begin. */
  readonly watcherViews: Permits;
}

/** Admits listings and watchers, and answers them. */
export class KvStreams {
  readonly #capacity: KvCapacity;
  readonly #shared: SharedParts;
  readonly #open = { list: new Set<KvStream>(), changes: new Set<KvStream>() };
  #closed: KvError | undefined;

  constructor(store: MapStore<string>, capacity: KvCapacity) {
    this.#capacity = capacity;
    this.#shared = {
      store,
      turns: capacity.turns,
      idle: new IdleWatchers(store.machine.history),
      confirmations: new Confirmations(store, capacity.limits.confirmEveryMs),
      listing: new Set(),
      watcherViews: new Permits(capacity.limits.maxListings),
    };
  }

  /**
   * @param closed aborts when the response has ended or the client has disconnected.
   * @throws KvError, or an error of the replica.
   */
  async answer(request: KvStreamRequest, response: ServerResponse, closed: AbortSignal): Promise<void> {
    this.#checkRoom(request);
    const writer = new LineWriter(response, this.#capacity, closed);
    const stream = new KvStream({ request, response, writer, ...this.#shared });
    const { listeners } = this.#shared.store.machine.history;
    this.#open[request.kind].add(stream);
    listeners.add(this.#onChange);
    try {
      await stream.run();
      // A reader that does not take the last lines still occupies a connection.
      while (!closed.aborted) await pause(Number.POSITIVE_INFINITY, closed);
    } finally {
      this.#open[request.kind].delete(stream);
      if (this.#open.list.size + this.#open.changes.size === 0) listeners.delete(this.#onChange);
    }
  }

  /** Ends the change streams, and refuses new ones. */
  close(): void {
    this.#closed = new KvError('NODE_CLOSED', 'this node is shutting down: use another one');
    for (const stream of this.#open.changes) stream.endAfterChanges(this.#closed);
  }

  #checkRoom({ kind }: KvStreamRequest): void {
    const { limits, onFull } = this.#capacity;
    const { size } = this.#open[kind];
    if (kind === 'list') {
      if (size >= limits.maxListings) throw nodeBusy(`${size} listings are open, which is the maximum`);
      return;
    }
    if (this.#closed !== undefined) throw this.#closed;
    if (size < limits.maxWatchers) return;
    const reason = `${size} change streams are open, which is the maximum`;
    onFull(reason);
    throw nodeBusy(reason);
  }

  readonly #onChange = (): void => {
    this.#shared.idle.onChange();
    for (const stream of this.#shared.listing) stream.checkRetention();
  };
}

interface KvStreamParts extends SharedParts {
  readonly request: KvStreamRequest;
  readonly response: ServerResponse;
  readonly writer: LineWriter;
}

/** One listing or change stream. */
class KvStream implements IdleWatcher {
  readonly #parts: KvStreamParts;
  /** The version after which the next changes are looked for. */
  #after = 0;
  /** Measures the view that is being listed. */
  #meter: RetentionMeter<string> | undefined;
  /** A version that a linearizable read has confirmed. `current` is written once the reader has reached it. */
  #confirmed: number | undefined;
  #lastError: KvError | undefined;

  constructor(parts: KvStreamParts) {
    this.#parts = parts;
  }

  get prefixes(): readonly string[] {
    return this.#parts.request.prefixes;
  }

  /** Rejects only before the response has begun. Later errors become its last line. */
  async run(): Promise<void> {
    const { request, response, writer } = this.#parts;
    try {
      const after = await (request.since === undefined ? this.#list() : this.#resume(request.since));
      if (after !== undefined) await this.#follow(after);
      response.end();
    } catch (cause) {
      if (response.destroyed) return;
      if (!response.headersSent) throw cause;
      const { code, message } = KvError.of(cause);
      const isMissed = code === 'VERSION_TOO_OLD' && request.kind === 'changes' && request.since === undefined;
      const line = lineOf({ kind: 'error', ...(isMissed ? MISSED : { error: code, message }) });
      if (request.kind === 'changes') await this.#parts.turns.responses.run(() => response.end(line));
      else writer.cutAfter(line);
    }
  }

  checkRetention(): void {
    const { store, writer } = this.#parts;
    if (this.#meter === undefined) return;
    if (this.#meter.bytes <= Math.max(MIN_RETAINED_BYTES, RETAINED_SHARE * store.usage.maxBytes)) return;
    writer.abort(new KvError('VERSION_TOO_OLD', 'too much has changed since the listing began: read it in pages'));
  }

  endAfterChanges(error: KvError): void {
    this.#lastError ??= error;
    this.#parts.idle.wake(this);
  }

  confirm(version: number): void {
    this.#confirmed ??= version;
    this.#parts.idle.wake(this);
  }

  resumeAfter(version: number): void {
    this.#after = Math.max(this.#after, version);
    this.#parts.writer.wake();
  }

  /** Returns the version of the listing, if the changes after it are wanted. */
  async #list(): Promise<number | undefined> {
    const { store, request, response, writer, turns, listing, watcherViews } = this.#parts;
    // Without a leader all watchers fail together here, and not one timeout after another in the queue.
    const queue = () => store.catchUp({ signal: writer.signal }).then(() => watcherViews.acquire());
    const release = request.kind === 'list' ? undefined : (watcherViews.tryAcquire() ?? (await queue()));
    const meter = new RetentionMeter<string>();
    store.machine.meters.add(meter);
    try {
      const view = request.isStale ? store.machine.view(meter) : await store.view({ signal: writer.signal }, meter);
      this.#meter = meter;
      listing.add(this);
      response.setHeader('graft-version', view.version);
      const next = await turns.listings.run(() => endOfPage(view, request));
      if (next !== undefined) response.setHeader('link', `<${request.urlAfter(next)}>; rel="next"`);
      // nginx speaks HTTP/1.0 by default, which has no chunks. Without a length, a cut listing would look complete.
      if (request.kind === 'list' && !request.isHead && response.req.httpVersion === '1.0')
        response.setHeader('content-length', await writer.measure(entryLines(view, request, next), turns.listings));
      if (!this.#begin()) return undefined;
      await writer.write(entryLines(view, request, next), turns.listings);
      if (request.kind === 'list') return undefined;
      this.#confirmed = view.version;
      return view.version;
    } finally {
      this.#meter = undefined;
      store.machine.meters.delete(meter);
      listing.delete(this);
      release?.();
    }
  }

  async #resume(after: number): Promise<number | undefined> {
    const { store, request, writer } = this.#parts;
    await store.follow({ after, prefixes: request.prefixes }, { signal: writer.signal });
    this.#confirmed = store.machine.version;
    return this.#begin() ? after : undefined;
  }

  /** Writes the head of the response, and returns whether lines follow. */
  #begin(): boolean {
    const { request, response, store } = this.#parts;
    setStoreHeaders(response, store);
    if (answerIfUnmodified(request.preconditions, 'unversioned', response)) return false;
    response.writeHead(200, STREAM_HEADERS);
    return !request.isHead;
  }

  async #follow(after: number): Promise<never> {
    const { writer, turns, idle, confirmations } = this.#parts;
    this.#after = after;
    const stopConfirming = confirmations.add(this);
    try {
      for (;;) {
        await writer.write(this.#changeLines(), turns.changes);
        await writer.untilWoken();
      }
    } finally {
      stopConfirming();
      idle.wake(this);
    }
  }

  /** Yields lines until the reader has caught up. The stream is then idle. */
  *#changeLines(): Generator<string, undefined> {
    const { store, request, idle } = this.#parts;
    const isResumable = request.since !== undefined;
    const cursor = store.machine.history.cursor({
      after: this.#after,
      prefixes: this.prefixes,
      acceptsGaps: !isResumable,
    });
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
    this.#after = cursor.version;
    idle.add(this);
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
  while (last !== undefined && (!last.isWellFormed() || encodeURIComponent(last).length > MAX_AFTER_LENGTH))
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
