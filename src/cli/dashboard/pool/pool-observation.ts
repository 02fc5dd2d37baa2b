import type { PoolOverview } from '../../../pool/client/pool-overview.js';
import type { PastChange, PoolRow, PoolSnapshot } from '../page-protocol.js';
import { electionRows, keeperRows, poolCounts, poolHeadline } from './pool-views.js';
import { ShardMoves } from './shard-moves.js';

/** The most changes that are remembered. */
const MOST_CHANGES = 100;
const KINDS = { good: 'state', warn: 'trouble', bad: 'silent', unseen: 'obstacle' } as const;

/** Everything that has been seen of a pool: the last look, and the changes before it. */
export class PoolObservation {
  readonly #sinceMs: number;
  #overview: PoolOverview;
  #seenMs: number;
  #moves: ReadonlyMap<string, ShardMoves> = new Map();
  #changes: readonly PastChange[] = [];
  /** The reason why nobody can be asked now. */
  #obstacle: string | undefined;

  constructor(first: PoolOverview, atMs: number) {
    this.#sinceMs = atMs;
    this.#seenMs = atMs;
    this.#overview = first;
    this.take(first, atMs);
  }

  get snapshot(): PoolSnapshot {
    const overview = this.#overview;
    const spreads = [...this.#moves.values()].map((moves) => moves.view(this.#seenMs));
    const isSeen = this.#obstacle === undefined;
    return {
      sinceMs: this.#sinceMs,
      headline: isSeen ? poolHeadline(overview, spreads) : { tone: 'unseen', text: 'Out of sight' },
      counts: isSeen ? poolCounts(overview) : '',
      troubles: isSeen ? overview.troubles : [`Nobody can be asked, so this is what was known last: ${this.#obstacle}`],
      spreads,
      isOnJetstream: overview.servers !== undefined,
      keepers: keeperRows(overview),
      elections: electionRows(overview),
      changes: this.#changes,
    };
  }

  take(overview: PoolOverview, atMs: number): void {
    if (overview.isUnreachable === true) {
      this.lose('neither JetStream nor a member answers', atMs);
      return;
    }
    if (this.#obstacle !== undefined) this.#note([{ atMs, kind: 'troubleOver', text: 'in sight again' }]);
    for (const rowsOf of [keeperRows, electionRows]) this.#note(newsIn(rowsOf(this.#overview), rowsOf(overview), atMs));
    const all = new Map<string, ShardMoves>();
    for (const spread of overview.spreads) {
      const moves = this.#moves.get(spread.group) ?? new ShardMoves(spread);
      this.#note(moves.take(spread, atMs));
      all.set(spread.group, moves);
    }
    this.#moves = all;
    this.#overview = overview;
    this.#seenMs = atMs;
    this.#obstacle = undefined;
  }

  /** Notes that nobody could be asked. */
  lose(obstacle: string, atMs: number): void {
    if (this.#obstacle === undefined) this.#note([{ atMs, kind: 'obstacle', text: 'out of sight' }]);
    this.#obstacle = obstacle;
  }

  #note(changes: readonly PastChange[]): void {
    this.#changes = [...this.#changes, ...changes].slice(-MOST_CHANGES);
  }
}

function newsIn(before: readonly PoolRow[], after: readonly PoolRow[], atMs: number): readonly PastChange[] {
  const known = new Map(before.map(({ name, text }) => [name, text]));
  return after
    .filter(({ name, text }) => known.get(name) !== text)
    .map(({ name, tone, text }) => ({ atMs, kind: KINDS[tone], text: `${name} ${text}` }));
}
