// Keeps one client's writes of each key in the order of the calls (docs/internals/commands.md, the order of writes).
//
// Requests can overtake each other, so a write waits until the earlier ones of its keys have ended. To save round trips it may
// instead follow them into a batch that is not sent yet. A node proposes the calls of a batch in order, but may refuse or
// repeat any of them, so a follower adds two rules: see `isOvertaken` and `checkOrder`.
import { GraftError } from '../../base/errors.ts';
import { type StopSignal, untilAborted } from '../../runtime/timeouts.ts';
import type { KvFailure } from '../protocol/kv-protocol.ts';

/** What the order needs to know of a write. */
export interface OrderedWrite<Result> {
  /** The keys that it changes. */
  readonly keys: readonly string[];
  /** Returns undefined if a condition has failed. A write that can be applied without a version has no such function. */
  readonly versionOf?: ((result: Result) => number | undefined) | undefined;
}

/** A node in the list of one key's pending writes. */
export interface KeyLink {
  readonly key: string;
  readonly turn: WriteTurn;
  previous: KeyLink | undefined;
  next: KeyLink | undefined;
}

/** The place of one write among the pending writes of its keys. */
export class WriteTurn {
  /** Why an earlier write was given up. That also explains the timeout of one that has only waited. */
  earlierFailures: ReadonlyMap<string, KvFailure> | undefined;
  readonly #lastLinks: Map<string, KeyLink>;
  readonly #links: KeyLink[];
  readonly #hasVersion: boolean;
  /** Cleared by the first try, since a batch that a write has missed takes no more calls. */
  #mayFollow: boolean;
  /** The batch of its first copy, if others may follow it there. */
  #batch: object | undefined;
  #followers: WriteTurn[] | undefined;
  /** Only for a follower: whether its first copy is known to be applied. */
  #isApplied: PromiseWithResolvers<boolean> | undefined;
  #isOvertaken: Promise<boolean> | undefined;
  /** The highest version of this write, and of those that it has followed. */
  #version = 0;
  #change: PromiseWithResolvers<void> | undefined;

  /** @param lastLinks shared by the writes of a client. It has only keys with a pending write. */
  constructor(lastLinks: Map<string, KeyLink>, { keys, versionOf }: OrderedWrite<never>) {
    this.#lastLinks = lastLinks;
    this.#hasVersion = versionOf !== undefined;
    this.#mayFollow = this.#hasVersion;
    this.#links = keys.map((key) => {
      const link: KeyLink = { key, turn: this, previous: lastLinks.get(key), next: undefined };
      if (link.previous !== undefined) link.previous.next = link;
      lastLinks.set(key, link);
      return link;
    });
  }

  /** Whether all earlier writes of its keys have ended. */
  get isFirst(): boolean {
    return this.#links.every(({ previous }) => previous === undefined);
  }

  get isFollower(): boolean {
    return this.#isApplied !== undefined;
  }

  /** Resolves when it is first, or should try to follow. */
  async wait(stop: StopSignal): Promise<void> {
    const isBatched = ({ previous }: KeyLink): boolean => previous === undefined || previous.turn.#batch !== undefined;
    while (!this.isFirst && !(this.#mayFollow && this.#links.every(isBatched))) {
      this.#change ??= Promise.withResolvers();
      await untilAborted(this.#change.promise, stop);
    }
  }

  /**
   * Returns whether the write may be sent.
   * @param batch the unsent batch that it would join, before any other code runs.
   */
  tryToFollow(batch: object | undefined): boolean {
    this.#mayFollow = false;
    const earlier = this.#links.flatMap(({ previous }) => previous?.turn ?? []);
    if (earlier.some((turn) => batch === undefined || turn.#batch !== batch)) return false;
    for (const turn of earlier) {
      turn.#followers ??= [];
      turn.#followers.push(this);
      this.#isApplied ??= Promise.withResolvers();
    }
    return true;
  }

  /** Lets the next writes follow this one. */
  onBatched(batch: object | undefined): void {
    if (!this.#hasVersion) return;
    this.#batch = batch;
    for (const { next } of this.#links) if (next !== undefined) next.turn.#wake();
  }

  /** @param version undefined unless the write is known to be applied. */
  onResponse(version: number | undefined): void {
    this.#isApplied?.resolve(version !== undefined);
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
   * @throws GraftError `OUTCOME_UNKNOWN` if a write that it has followed was applied after it.
   */
  checkOrder(version: number | undefined): void {
    if (version === undefined) return;
    const text = 'the write was applied, but an earlier one of this client was delayed, and may have replaced it';
    if (version < this.#version) throw new GraftError('OUTCOME_UNKNOWN', `${text}. Read the key before you repeat it`);
    this.#version = version;
  }

  /**
   * Call it once, however the write has ended.
   * @param failures the last one of each endpoint, if the write was given up.
   */
  end(failures: ReadonlyMap<string, KvFailure> | undefined): void {
    this.onResponse(undefined);
    for (const { key, previous, next } of this.#links) {
      if (previous !== undefined) previous.next = next;
      if (next !== undefined) {
        next.previous = previous;
        if (next.turn.isFollower) next.turn.#version = Math.max(next.turn.#version, this.#version);
        next.turn.earlierFailures = failures;
        next.turn.#wake();
      } else if (previous === undefined) this.#lastLinks.delete(key);
      else this.#lastLinks.set(key, previous);
    }
    // The dead tables of the map still refer to this turn, and would drag the batch into V8's old generation.
    this.#batch = undefined;
  }

  #wake(): void {
    this.#change?.resolve();
    this.#change = undefined;
  }
}
