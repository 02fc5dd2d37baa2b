// Keeps one client's writes of each key in the order of the calls (docs/internals/commands.md, the order of writes).
//
// Requests can overtake each other, so a write waits until the earlier ones of its keys have ended. To save round trips, a write
// that enters a batch takes the waiting ones along, as its followers. A node proposes the calls of a batch in order, but may refuse
// or repeat any of them, so followers add two rules: see `isOvertaken` and `checkOrder`.
import { GraftError } from '../../base/errors.ts';
import { type StopSignal, untilAborted } from '../../runtime/timeouts.ts';
import { type KvFailure, MAX_BATCH_CALLS } from '../protocol/kv-protocol.ts';
import type { KvEndpoint } from './kv-endpoint.ts';

/** During an upgrade, only some nodes return the versions of deletes, and a load balancer may alternate between them. */
const VERSIONED_FOR_MS = 60_000;

/** What the order needs to know of a write. */
export interface OrderedWrite<Result> {
  /** The keys that it changes. */
  readonly keys: readonly string[];
  readonly isDelete?: boolean;
  /** Returns undefined if a condition has failed, and 0 for a delete without a version. A renewal has no such function. */
  readonly versionOf?: ((result: Result) => number | undefined) | undefined;
}

/** A node in the list of one key's pending writes. */
interface KeyLink {
  readonly key: string;
  readonly turn: WriteTurn;
  readonly list: { length: number };
  previous: KeyLink | undefined;
  next: KeyLink | undefined;
}

/** Adds a waiting write to the unsent batch of this endpoint, and returns true, unless there is no room. */
export type Follow = (endpoint: KvEndpoint) => boolean;

/** What the writes of one client share. */
export class KvWriteOrder {
  /** It has only keys with a pending write. */
  readonly lastLinks = new Map<string, KeyLink>();
  /** The number of pending writes for which {@link isBacklog} was true. */
  backlog = 0;
  readonly #lastDeleteMs = { versioned: -Infinity, unversioned: -Infinity };

  get haveDeletesVersions(): boolean {
    return this.#lastDeleteMs.versioned > this.#lastDeleteMs.unversioned + VERSIONED_FOR_MS;
  }

  onDelete(version: number): void {
    this.#lastDeleteMs[version > 0 ? 'versioned' : 'unversioned'] = performance.now();
  }

  /** Whether a new write would have a whole batch of earlier ones before it. */
  isBacklog({ keys }: OrderedWrite<never>): boolean {
    return keys.some((key) => (this.lastLinks.get(key)?.list.length ?? 0) >= MAX_BATCH_CALLS);
  }
}

/** The place of one write among the pending writes of its keys. */
export class WriteTurn {
  /** Why an earlier write was given up. That also explains the timeout of one that has only waited. */
  earlierFailures: ReadonlyMap<string, KvFailure> | undefined;
  readonly #order: KvWriteOrder;
  readonly #links: KeyLink[];
  readonly #isDelete: boolean;
  readonly #isBacklog: boolean;
  /** Set while it waits to be sent. */
  #follow: Follow | undefined;
  /** Whether it has ever followed a write, or was followed. */
  #hasShared = false;
  /** The batch of its last copy. The next three fields also describe that copy. */
  #batch: object | undefined;
  #followers: WriteTurn[] | undefined;
  /** Only for a follower: whether it is known to be applied. */
  #isApplied: PromiseWithResolvers<boolean> | undefined;
  #isOvertaken: Promise<boolean> | undefined;
  /** The highest version of this write, and of those that it has followed. */
  #version = 0;
  #change: PromiseWithResolvers<void> | undefined;

  constructor(order: KvWriteOrder, write: OrderedWrite<never>) {
    this.#order = order;
    this.#isDelete = write.isDelete === true;
    this.#isBacklog = order.isBacklog(write);
    if (this.#isBacklog) order.backlog += 1;
    this.#links = write.keys.map((key) => {
      const previous = order.lastLinks.get(key);
      const link: KeyLink = { key, turn: this, list: previous?.list ?? { length: 0 }, previous, next: undefined };
      link.list.length += 1;
      if (previous !== undefined) previous.next = link;
      order.lastLinks.set(key, link);
      return link;
    });
  }

  /** Whether all earlier writes of its keys have ended. */
  get isFirst(): boolean {
    return this.#links.every(({ previous }) => previous === undefined);
  }

  /** Without a version, its order could not be checked. */
  get #mayShare(): boolean {
    return !this.#isDelete || this.#order.haveDeletesVersions;
  }

  /** Resolves when it is first, or when `follow` has returned true. */
  async wait(stop: StopSignal, follow?: Follow): Promise<void> {
    const lastBatch = this.#batch;
    this.#follow = follow;
    while (!this.isFirst && (follow === undefined || this.#batch === lastBatch)) {
      this.#change ??= Promise.withResolvers();
      await untilAborted(this.#change.promise, stop);
    }
    this.#follow = undefined;
  }

  /** Call it when the write has just entered the unsent batch of an endpoint. Takes the waiting writes along. */
  lead(endpoint: KvEndpoint): void {
    if (!this.#mayShare) return;
    this.#enter(endpoint);
    const entered: WriteTurn[] = [this];
    for (const turn of entered)
      for (const next of turn.#links.flatMap((link) => link.next?.turn ?? []))
        if (next.#tryToFollow(endpoint)) entered.push(next);
  }

  /** @param version undefined unless the write is known to be applied. */
  onResponse(version: number | undefined): void {
    this.#isApplied?.resolve(version !== undefined);
    if (this.#isDelete && version !== undefined) this.#order.onDelete(version);
  }

  /** Resolves, once that is known, with whether a follower was applied. A repetition of this write would then replace it. */
  isOvertaken(): Promise<boolean> {
    const overtakes = async (turn: WriteTurn): Promise<boolean> =>
      (await turn.#isApplied?.promise) || (await turn.isOvertaken());
    this.#isOvertaken ??= Promise.all(this.#followers?.map(overtakes) ?? []).then((all) => all.includes(true));
    return this.#isOvertaken;
  }

  /**
   * Call it with the result, once the write is first. A node may have sent a lost proposal again after the next one, or a lost
   * response may have hidden that an earlier write was overtaken.
   * @throws GraftError `OUTCOME_UNKNOWN` if a write that it has followed was applied after it, or if it has no version to tell.
   */
  checkOrder(version: number | undefined): void {
    if (version === undefined || !this.#hasShared) return;
    if (version === 0 || version < this.#version) {
      const text = "the write was applied, but possibly not in the order of this client's calls";
      throw new GraftError('OUTCOME_UNKNOWN', `${text}. Read the key before you repeat it`);
    }
    this.#version = version;
  }

  /**
   * Call it once, however the write has ended.
   * @param failures the last one of each endpoint, if the write was given up.
   */
  end(failures: ReadonlyMap<string, KvFailure> | undefined): void {
    this.onResponse(undefined);
    if (this.#isBacklog) this.#order.backlog -= 1;
    const { lastLinks } = this.#order;
    for (const { key, list, previous, next } of this.#links) {
      list.length -= 1;
      if (previous !== undefined) previous.next = next;
      if (next !== undefined) {
        next.previous = previous;
        if (next.turn.#hasShared) next.turn.#version = Math.max(next.turn.#version, this.#version);
        next.turn.earlierFailures = failures;
        next.turn.#wake();
      } else if (previous === undefined) lastLinks.delete(key);
      else lastLinks.set(key, previous);
    }
    // The dead tables of the map still refer to this turn, and would drag the batch into V8's old generation.
    this.#batch = undefined;
  }

  #tryToFollow(endpoint: KvEndpoint): boolean {
    const earlier = this.#links.flatMap(({ previous }) => previous?.turn ?? []);
    const isNext = earlier.every((turn) => turn.#batch === endpoint.batches.unsentWrites);
    if (!isNext || !this.#mayShare || !this.#follow?.(endpoint)) return false;
    this.#enter(endpoint);
    this.#isApplied = Promise.withResolvers();
    this.#hasShared = true;
    for (const turn of earlier) {
      turn.#hasShared = true;
      turn.#followers ??= [];
      turn.#followers.push(this);
    }
    this.#wake();
    return true;
  }

  #enter({ batches }: KvEndpoint): void {
    this.#batch = batches.unsentWrites;
    this.#follow = this.#followers = this.#isOvertaken = undefined;
  }

  #wake(): void {
    this.#change?.resolve();
    this.#change = undefined;
  }
}
