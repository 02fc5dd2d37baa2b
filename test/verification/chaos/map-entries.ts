import { checkMapHistory, type MapAnswer, type MapCall, type MapOperation } from '../histories/map-history.ts';
import { WITHOUT_EFFECT } from '../histories/map-workload.ts';
import { checkWatchers, type SeenChanges, type WatchHistory } from '../histories/watch-history.ts';
import type { ChaosEntry } from './entries.ts';
import type { RecordedLife, RunRecord } from './record.ts';

/** What the clients that use expiry, transactions, listing and watchers tell. A failed call has a `failure` entry. */
export type MapEntry = { readonly atUs: number } & (
  | { readonly kind: 'mapCall'; readonly number: number; readonly call: MapCall }
  | { readonly kind: 'mapAnswer'; readonly number: number; readonly answer: MapAnswer }
  | ({ readonly kind: 'mapListing' } & Omit<WatchHistory, 'batches'>)
  | { readonly kind: 'mapChanges'; readonly batch: SeenChanges }
);

/** The log's time is in whole milliseconds, and wall clocks may be slewed. */
const CLOCK_ERROR_US = 5_000;
/** Writes of expiring keys that a pause keeps open for seconds can make the search of one group take millions of steps. */
const MAX_STEPS = 20_000_000;

/** Finds what those clients have seen, and no single map would have answered. */
export function featureViolations({ lives, faults }: RunRecord): readonly string[] {
  const history = lives.flatMap(({ entries }) => mapOperationsIn(entries));
  const steps = faults.filter(({ fault, skipped }) => fault.action.kind === 'clockStep' && skipped === undefined);
  // The log's time is that of the leaders' wall clocks, so it can jump while one of them is off.
  const dueAt = ({ calledAt }: MapOperation, ttlMs: number): number => {
    const jumps = steps.filter(({ untilUs }) => untilUs >= calledAt).map(({ fromUs }) => fromUs);
    return Math.min(calledAt + ttlMs * 1000 - CLOCK_ERROR_US, ...jumps);
  };
  const problem = checkMapHistory(history, { dueAt, maxSteps: MAX_STEPS });
  if (problem !== undefined) return [`the map is not linearizable: ${problem}`];
  const missed = checkWatchers(
    lives.flatMap(({ entries }) => watchersIn(entries)),
    history,
  );
  return missed === undefined ? [] : [missed];
}

export interface FeatureCounts {
  readonly transactions: number;
  readonly listings: number;
  readonly renewals: number;
  /** Keys that a watcher has seen expire. */
  readonly expiries: number;
}

export function featureCounts(lives: readonly Pick<RecordedLife, 'entries'>[]): FeatureCounts {
  const done = lives
    .flatMap(({ entries }) => mapOperationsIn(entries))
    .filter(({ answer }) => answer !== undefined && answer.succeeded !== false);
  const count = (kind: MapCall['kind']): number => done.filter(({ call }) => call.kind === kind).length;
  const expired = lives
    .flatMap(({ entries }) => watchersIn(entries).flatMap(({ batches }) => batches))
    .flatMap(({ version, changes }) => changes.flatMap(({ key, expired }) => (expired ? `${key} ${version}` : [])));
  return {
    transactions: count('transaction'),
    listings: count('list'),
    renewals: count('renew'),
    expiries: new Set(expired).size,
  };
}

function mapOperationsIn(entries: readonly ChaosEntry[]): readonly MapOperation[] {
  const operations = new Map<number, MapOperation>();
  for (const entry of entries) {
    if (entry.kind === 'mapCall') {
      operations.set(entry.number, { call: entry.call, calledAt: entry.atUs, returnedAt: undefined });
    } else if (entry.kind === 'mapAnswer') {
      const called = operations.get(entry.number);
      if (called) operations.set(entry.number, { ...called, returnedAt: entry.atUs, answer: entry.answer });
    } else if (entry.kind === 'failure' && WITHOUT_EFFECT.includes(entry.code)) operations.delete(entry.number);
  }
  return [...operations.values()];
}

function watchersIn(entries: readonly ChaosEntry[]): readonly WatchHistory[] {
  const watchers: WatchHistory[] = [];
  for (const entry of entries) {
    if (entry.kind === 'mapListing') watchers.push({ prefix: entry.prefix, listing: entry.listing, batches: [] });
    else if (entry.kind === 'mapChanges') watchers.at(-1)?.batches.push(entry.batch);
  }
  return watchers;
}
