import type { SpreadOverview } from '../../../pool/client/spread-overview.js';
import { spreadText } from '../../pool/spread-lines.js';
import type { PastChange, SpreadView } from '../page-protocol.js';
import { counted } from './pool-views.js';

/** The time for which gains and losses stay in the picture after a move has ended, in milliseconds. */
const SHOWN_FOR_MS = 10_000;
/** Shards have no leader for a moment while they are handed over. That is an alarm only after this many milliseconds. */
const ALARM_AFTER_MS = 1_000;

/**
 * Follows the moves in one shard group. A move lasts from one even spread to the next. Voters report only how many shards
 * each member leads, so two members that swap shards are not noticed.
 */
export class ShardMoves {
  #spread: SpreadOverview;
  /** The spread before the present or the last move. */
  #before: SpreadOverview;
  /** The end of the last move; `Infinity` during a move. */
  #endedMs: number;
  /** The time of the last look at which every shard had a leader. */
  #allLedMs = Number.NEGATIVE_INFINITY;

  constructor(spread: SpreadOverview) {
    this.#spread = spread;
    this.#before = spread;
    this.#endedMs = isEven(spread) ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  }

  /** Takes the next look, and returns what has changed. */
  take(spread: SpreadOverview, atMs: number): readonly PastChange[] {
    const last = this.#spread;
    this.#spread = spread;
    if (spread.leaderless === 0) this.#allLedMs = atMs;
    const change = (kind: PastChange['kind'], text: string): PastChange => ({
      atMs,
      kind,
      text: `${spread.group}: ${text}`,
    });
    const changes = [
      ...onlyIn(spread, last).map((member) => change('appeared', `${member} has joined`)),
      ...onlyIn(last, spread).map((member) => change('silent', `${member} is gone`)),
    ];
    // A whole move may lie between two looks.
    if (isEven(last) && (!isEven(spread) || gains(last, spread) > 0)) {
      this.#before = last;
      this.#endedMs = Number.POSITIVE_INFINITY;
      if (!isEven(spread)) changes.push(change('trouble', spreadText(spread)));
    }
    if (this.#endedMs === Number.POSITIVE_INFINITY && isEven(spread)) {
      this.#endedMs = atMs;
      const moved = gains(this.#before, spread);
      changes.push(change('leader', `${moved > 0 ? `${counted(moved, 'shard')} moved, ` : ''}${spreadText(spread)}`));
    }
    return changes;
  }

  view(atMs: number): SpreadView {
    const spread = this.#spread;
    const { group, shards, leaderless } = spread;
    const before = atMs < this.#endedMs + SHOWN_FOR_MS ? this.#before : spread;
    const holders = spread.holders.map((holder) => ({ ...holder, gained: holder.led - ledIn(before, holder.session) }));
    const tone = isEven(spread) ? 'good' : atMs >= this.#allLedMs + ALARM_AFTER_MS ? 'bad' : 'warn';
    return { group, shards, leaderless, holders, state: { tone, text: spreadText(spread) } };
  }
}

function isEven({ leaderless, toMove }: SpreadOverview): boolean {
  return leaderless + toMove === 0;
}

function ledIn({ holders }: SpreadOverview, session: number): number {
  return holders.find((holder) => holder.session === session)?.led ?? 0;
}

function gains(before: SpreadOverview, after: SpreadOverview): number {
  return after.holders.reduce((sum, { session, led }) => sum + Math.max(0, led - ledIn(before, session)), 0);
}

function onlyIn(one: SpreadOverview, other: SpreadOverview): readonly string[] {
  const known = new Set(other.holders.map(({ session }) => session));
  return one.holders.filter(({ session }) => !known.has(session)).map(({ member }) => member);
}
