// Members of release 3.0 and of the current code in one pool. They share a process, so no overlap of their work is missed.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test, vi } from 'vitest';
import { builtRelease } from '../../../../scripts/build/built-release.mjs';
import { Pool } from '../../../../src/pool/index.ts';
import { startPostgres } from '../../../support/pool-backends.ts';
import { closedAfterTest, LIMIT, PROMISE_MS } from './members.ts';

const SHARDS = ['shard.0', 'shard.1', 'shard.2', 'shard.3'];

const pools = { current: Pool, release: Pool };
beforeAll(async () => {
  pools.release = (await import(pathToFileURL(`${builtRelease()}/dist/pool/index.js`).href)).Pool;
}, 600_000);

test('a pool of 3.0 upgrades member by member and back, with handovers both ways and no overlap', async () => {
  const { url } = closedAfterTest(await startPostgres());
  const leaders = new Map<string, { pool: Pool; build: string; token: number; isWorking: boolean }>();
  const [handovers, problems] = [new Set<string>(), [] as string[]];
  const workOf = (pool: Pool) =>
    [...leaders].filter(([, leader]) => leader.pool === pool && leader.isWorking).map(([election]) => election);

  async function join(build: keyof typeof pools, member: string): Promise<Pool> {
    const options = { name: 'orders', member, postgres: url, promiseMs: PROMISE_MS, initTimeoutMs: LIMIT.timeout };
    const pool = closedAfterTest(await pools[build].join(options));
    pool.on('asyncError', ({ code, message }) => code !== 'EVENT_LOOP_BLOCKED' && problems.push(message));
    const work = async (election: string, { signal, lost, term: token }) => {
      const [former, leader] = [leaders.get(election), { pool, build, token, isWorking: true }];
      if (former?.isWorking) problems.push(`${member} begins ${election} beside its former leader`);
      if (former && token <= former.token) problems.push(`the token of ${election} has not risen`);
      if (former && former.build !== build) handovers.add(`${election.split('.')[0]} to ${build}`);
      leaders.set(election, leader);
      await once(signal, 'abort');
      // Longer than a poll, so a successor that did not wait would begin meanwhile.
      await sleep(400);
      if (lost.aborted) problems.push(`${member} has lost ${election} without a handover`);
      leader.isWorking = false;
    };
    void pool.lead('nightly', (leadership) => work('nightly', leadership));
    void pool.lead({ shards: SHARDS.length }, (leadership) => work(SHARDS[leadership.shard], leadership));
    return pool;
  }
  const untilLeadsAll = (pool: Pool) =>
    vi.waitFor(() => expect(workOf(pool).sort()).toEqual(['nightly', ...SHARDS]), LIMIT);

  const [a, b] = await Promise.all([join('release', 'a'), join('release', 'b')]);
  await vi.waitUntil(() => workOf(a).length + workOf(b).length === 1 + SHARDS.length, LIMIT);
  let [first, second] = [a, b];
  for (const build of ['current', 'release'] as const) {
    await first.close();
    await untilLeadsAll(second);
    first = await join(build, 'a');
    await vi.waitFor(() => expect([workOf(first).length, workOf(second).length]).toEqual([2, 3]), LIMIT);
    await second.close();
    await untilLeadsAll(first);
    second = await join(build, 'b');
  }
  expect(problems).toEqual([]);
  expect([...handovers]).toEqual(['shard to current', 'nightly to current', 'shard to release', 'nightly to release']);
}, 240_000);
