import { BackOff, type BackOffOptions } from '../../../base/backoff.ts';
import type { FitnessState } from '../fitness.ts';
import type { ElectionName } from '../ids.ts';
import {
  DEFAULT_MAX_MOVES,
  MAX_REFUSED,
  type ShardGroup,
  type ShardKey,
  type ShardOffer,
  splitShard,
} from '../shards.ts';
import type { Surplus } from './group-ledger.ts';
import { ShardList } from './shard-list.ts';

const DEFAULT_BACKOFF: BackOffOptions = Object.freeze({ firstMs: 1_000, maxMs: 60_000, resetAfterMs: 60_000 });
/** How long balancing waits for pinned shards. Their runs may overlap, so that they are never idle. */
const MAX_PIN_WAIT_MS = 900_000;
/** A shorter gap does not restart that wait, since any change of a group voids the voters' advice for a moment. */
const PIN_WAIT_GAP_MS = 60_000;

export interface OwnShard {
  readonly own: OwnGroup;
  readonly key: ShardKey;
}

/** The shard groups that a member has joined, on voters or on JetStream. */
export class OwnGroups {
  readonly #groups = new Map<string, OwnGroup>();

  get size(): number {
    return this.#groups.size;
  }

  /** The number of shards in all groups. */
  get shards(): number {
    return [...this.all()].reduce((sum, { list }) => sum + list.size, 0);
  }

  all(): Iterable<OwnGroup> {
    return this.#groups.values();
  }

  get(group: ElectionName): OwnGroup | undefined {
    return this.#groups.get(group);
  }

  /** `undefined` unless the election is on the list of one of these groups. */
  find(election: ElectionName): OwnShard | undefined {
    const place = this.#groups.size === 0 ? undefined : splitShard(election);
    const own = place && this.#groups.get(place.group);
    return place !== undefined && own?.list.has(place.key) === true ? { own, key: place.key } : undefined;
  }

  /** Joins a group, or changes its list and settings. */
  join(given: ShardGroup): OwnGroup {
    const own = this.#groups.get(given.group) ?? new OwnGroup(given);
    own.update(given);
    this.#groups.set(given.group, own);
    return own;
  }

  pin(election: ElectionName, isPinned: boolean): void {
    const shard = this.find(election);
    shard?.own.pin(shard.key, isPinned);
  }

  leave(group: ElectionName): void {
    this.#groups.delete(group);
  }

  clear(): void {
    this.#groups.clear();
  }

  /** One for each group that has shards, without the names. */
  offers(nowMs: number, fitness: FitnessState = 'fit'): readonly ShardOffer[] {
    let maxRefused = MAX_REFUSED;
    return [...this.all()]
      .filter(({ list }) => list.size > 0)
      .map((own) => {
        const offer = own.offer(nowMs, maxRefused);
        maxRefused -= offer.refused?.length ?? 0;
        if (fitness === 'fit' || offer.isPaused === true) return offer;
        return { ...offer, isPaused: true, ...(fitness === 'unsteady' && { isUnsteady: true }) };
      });
  }
}

/** A member's side of one shard group: what it leads, what it can take, and what it hands over (rule P12). */
export class OwnGroup {
  readonly group: ElectionName;
  list = new ShardList({ shards: 0 });
  #isDraining = false;
  #maxMoves = DEFAULT_MAX_MOVES;
  /** Shards that this member will not take, because its work on them has failed or is still stopping. */
  readonly #refused = new Map<ShardKey, 'failed' | 'stopping'>();
  /** The shards that this member leads and keeps, longest-held first, each with the time at which it was won. */
  readonly #kept = new Map<ShardKey, number>();
  /** The shards that this member leads until their work has drained. */
  readonly #handedOver = new Set<ShardKey>();
  /** The shards that this member leads, and whose work should not be interrupted for the sake of balance. */
  readonly #pinned = new Set<ShardKey>();
  /** When balancing began to wait for pinned shards, and when it last did. */
  readonly #pinWait = { fromMs: 0, lastMs: Number.NEGATIVE_INFINITY };
  readonly #probation: Probation;

  constructor({ group, backoff = DEFAULT_BACKOFF }: ShardGroup) {
    this.group = group;
    this.#probation = new Probation(backoff);
  }

  /** The runtime ends the work on shards that have left the list, and then leaves their elections. */
  update(given: ShardGroup): void {
    this.list = new ShardList(given);
    this.#isDraining = given.isDraining === true;
    this.#maxMoves = given.maxMoves ?? DEFAULT_MAX_MOVES;
    for (const keys of [this.#refused, this.#kept, this.#handedOver, this.#pinned]) {
      for (const key of keys.keys()) if (!this.list.has(key)) keys.delete(key);
    }
  }

  get maxMoves(): number {
    return this.#maxMoves;
  }

  wants(key: ShardKey): boolean {
    return !this.#isDraining && this.list.has(key) && !this.#refused.has(key);
  }

  isHandingOver(key: ShardKey): boolean {
    return this.#handedOver.has(key);
  }

  offer(nowMs: number, maxRefused: number): ShardOffer {
    const { group, list } = this;
    const [failed, stopping]: [string[], string[]] = [[], []];
    for (const [key, reason] of this.#refused) {
      if (failed.length + stopping.length === maxRefused) break;
      (reason === 'failed' ? failed : stopping).push(String(key));
    }
    const refused = [...failed, ...stopping];
    const limit = this.#probation.limit(this.#kept, nowMs);
    // Others cannot steer around more refusals than the offer lists.
    const refusesMost = this.#refused.size > Math.max(refused.length, this.#kept.size);
    return {
      group,
      shards: list.size,
      ...(list.digest !== undefined && { digest: list.digest }),
      ...(refused.length > 0 && { refused }),
      ...(stopping.length > 0 && { stopping: stopping.length }),
      ...((this.#isDraining || limit === 0 || refusesMost) && { isPaused: true }),
      ...(this.#isDraining && { isDraining: true }),
      ...(limit !== undefined && limit > 0 && { limit }),
    };
  }

  win(key: ShardKey, nowMs: number): void {
    this.#kept.set(key, nowMs);
  }

  lose(key: ShardKey): void {
    this.#kept.delete(key);
    this.#handedOver.delete(key);
    this.#pinned.delete(key);
  }

  pin(key: ShardKey, isPinned: boolean): void {
    if (isPinned && this.#kept.has(key)) this.#pinned.add(key);
    else this.#pinned.delete(key);
  }

  /**
   * Takes the shard no more until {@link accept}. If this member leads it, its work has failed.
   * @param isFailingElsewhere whether another member has refused it too. The fault then lies with the shard.
   */
  refuse(key: ShardKey, nowMs: number, isFailingElsewhere: boolean): void {
    const wonMs = this.#kept.get(key);
    if (!this.#refused.has(key)) this.#refused.set(key, wonMs === undefined ? 'stopping' : 'failed');
    this.#kept.delete(key);
    if (wonMs !== undefined && !isFailingElsewhere) this.#probation.fail({ key, wonMs, nowMs }, this.#kept.size);
  }

  accept(key: ShardKey): void {
    this.#refused.delete(key);
  }

  /**
   * Chooses the shards to hand over, so that at most `maxMoves` drain at a time. The longest-held go first; otherwise a
   * shard that has just come back, because nobody else could take it, would be handed over again and again. Pinned shards
   * go last, and only in a drain or after a long wait.
   */
  handOver(surplus: Surplus | undefined, maxMoves: number, nowMs: number): readonly ShardKey[] {
    const { share = Number.POSITIVE_INFINITY, movable } = this.#isDraining ? { share: 0 } : (surplus ?? {});
    const count = Math.min(this.#kept.size - share, maxMoves - this.#handedOver.size);
    const chosen: ShardKey[] = [];
    const choose = (isPinned: boolean): void => {
      for (const key of movable ?? this.#kept.keys()) {
        if (chosen.length >= count) break;
        if (this.#pinned.has(key) !== isPinned || !this.#kept.delete(key)) continue;
        this.#handedOver.add(key);
        chosen.push(key);
      }
    };
    choose(false);
    if (chosen.length >= count || this.#pinned.size === 0) return chosen;
    if (nowMs > this.#pinWait.lastMs + PIN_WAIT_GAP_MS) this.#pinWait.fromMs = nowMs;
    this.#pinWait.lastMs = nowMs;
    if (this.#isDraining || nowMs >= this.#pinWait.fromMs + MAX_PIN_WAIT_MS) choose(true);
    return chosen;
  }
}

interface Failure {
  readonly key: ShardKey;
  readonly wonMs: number;
  readonly nowMs: number;
}

/**
 * Backs a member off as a whole when its work fails on most of its shards. Healthy members would otherwise give up one
 * shard after another for it. After a pause it takes a single shard, and gets its share again once that one keeps
 * running. If that one fails too, the next pause is longer.
 */
class Probation {
  readonly #backoff: BackOff;
  /** The shards that have failed since {@link #failingSinceMs}. */
  readonly #failed = new Set<ShardKey>();
  #failingSinceMs = Number.NEGATIVE_INFINITY;
  /** How long work must run to count as healthy: well beyond the time it took to fail. */
  #proofMs = 0;
  /** When the latest pause began and ends; `undefined` unless the member is on probation. */
  #pause: { readonly fromMs: number; readonly untilMs: number } | undefined;
  #healthySinceMs = Number.NEGATIVE_INFINITY;

  constructor(options: BackOffOptions) {
    this.#backoff = new BackOff(options);
  }

  fail({ key, wonMs, nowMs }: Failure, stillLed: number): void {
    const { firstMs, maxMs } = this.#backoff.options;
    this.#proofMs = Math.min(maxMs, Math.max(firstMs, 2 * (nowMs - wonMs)));
    if (this.#pause === undefined) {
      if (nowMs >= this.#failingSinceMs + maxMs) {
        this.#failed.clear();
        this.#failingSinceMs = nowMs;
      }
      if (this.#failed.add(key).size <= Math.max(1, stillLed)) return;
    } else if (nowMs < this.#pause.untilMs) {
      return;
    }
    const healthyMs = this.#pause === undefined ? nowMs - this.#healthySinceMs : 0;
    this.#pause = { fromMs: nowMs, untilMs: nowMs + this.#backoff.next(healthyMs) };
    this.#failed.clear();
  }

  /** How many shards the member may lead: 0 for no more, `undefined` for any number. */
  limit(kept: ReadonlyMap<ShardKey, number>, nowMs: number): number | undefined {
    if (this.#pause === undefined) return undefined;
    const { fromMs, untilMs } = this.#pause;
    let older = 0;
    for (const wonMs of kept.values()) {
      if (wonMs <= fromMs) older += 1;
      else if (nowMs >= wonMs + this.#proofMs) {
        this.#pause = undefined;
        this.#healthySinceMs = nowMs;
        return undefined;
      }
    }
    return nowMs < untilMs ? 0 : older + 1;
  }
}
