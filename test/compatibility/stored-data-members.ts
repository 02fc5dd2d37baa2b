// What a new member finds in a stored pool, on any backend.
import { expect, vi } from 'vitest';
import { type Leadership, Pool, type PoolOptions } from '../../src/pool/index.ts';
import { EVENTUALLY, type PoolSample } from './stored-data-fixtures.ts';

/** Takes part in all elections and shards of the sample. Resolves when the pool has been closed. */
export async function leadAll(pool: Pool, { elections, shards, tenants }: PoolSample): Promise<void> {
  const work = ({ signal }: Leadership) =>
    new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
  await Promise.all([
    ...elections.map((name) => pool.lead(name, work)),
    pool.lead({ shards }, work),
    tenants && pool.lead({ name: 'tenant', shards: tenants }, work),
  ]);
}

/** Joins the pool as its only member, and returns the elections whose first token is greater than the stored one. */
export async function electionsWithGreaterToken(sample: PoolSample, backend: Partial<PoolOptions>): Promise<string[]> {
  await using pool = await Pool.join({ name: sample.pool, ...backend });
  const tokens = new Map<string, number>();
  pool.on('elected', ({ election, term }) => tokens.set(election, tokens.get(election) ?? term));
  const leading = leadAll(pool, sample);
  await vi.waitFor(() => expect([...tokens.keys()].sort()).toEqual(Object.keys(sample.tokens).sort()), EVENTUALLY);
  await Promise.all([pool.close(), leading]);
  return Object.entries(sample.tokens).flatMap(([name, stored]) => (Number(tokens.get(name)) > stored ? [name] : []));
}

/** Starts each schedule of the sample, and checks which run it begins with. */
export async function expectFirstRuns(pool: Pool, sample): Promise<void> {
  const checks = Object.entries(sample.schedules).map(async ([name, { pattern, timezone, firstRun }]) => {
    const stop = new AbortController();
    const { scheduledAt, attempt } = await new Promise((resolve, reject) => {
      pool.schedule(name, pattern, resolve, { timezone, catchUpMs: 2 * 86_400_000, signal: stop.signal }).catch(reject);
    });
    stop.abort();
    expect({ atMs: scheduledAt.getTime(), attempt }, name).toEqual(firstRun);
  });
  await Promise.all(checks);
}
