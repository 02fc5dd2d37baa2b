// Shards in a pool on JetStream, over one real server (rule J9, fair share, in docs/internals/pools.md).
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Pool, type ShardWork } from '../../../../src/pool/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { STURDY_PROMISE_MS } from '../../../support/machine-delays.ts';
import { BUCKET_BACKENDS, usePoolBackends } from '../../../support/pool-backends.ts';

const LIMIT = { timeout: 40_000 };
const SHARDS = 60;

let server: JetstreamCluster;
beforeAll(async () => {
  server = await JetstreamCluster.start(1);
});
afterAll(() => server[Symbol.asyncDispose]());
const backends = usePoolBackends(() => server.urls);

interface Copy {
  readonly pool: Pool;
  readonly shards: Set<number>;
}

async function start(backend: string): Promise<Copy> {
  const pool = await Pool.join({ name: 'sharded', ...backends.options(backend), promiseMs: STURDY_PROMISE_MS });
  onTestFinished(() => pool.close());
  const shards = new Set<number>();
  const work: ShardWork = async ({ shard, signal }) => {
    shards.add(shard);
    await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
    shards.delete(shard);
  };
  pool.lead({ shards: SHARDS }, work).catch(() => undefined);
  return { pool, shards };
}

test.each(BUCKET_BACKENDS)(
  'on %s, an instance leads all shards, a second one gets half of them, and all when the first one closes',
  async (backend) => {
    const first = await start(backend);
    await vi.waitFor(() => expect(first.shards.size).toBe(SHARDS), LIMIT);
    const second = await start(backend);
    await vi.waitFor(() => expect([first.shards.size, second.shards.size]).toEqual([SHARDS / 2, SHARDS / 2]), LIMIT);
    expect([...first.shards].filter((shard) => second.shards.has(shard))).toEqual([]);
    await vi.waitFor(async () => {
      const { stdout } = await graftHere(['status', '--pool', 'sharded', ...backends.flags(backend)]);
      expect(stdout).toContain('shard: 60 shards over 2 members, evenly spread: 30 each');
    }, LIMIT);
    await first.pool.close();
    await vi.waitFor(() => expect(second.shards.size).toBe(SHARDS), LIMIT);
  },
);

test.each(BUCKET_BACKENDS)('on %s, more than 1,000 shards are refused, with what to do', async (backend) => {
  const pool = await Pool.join({ name: 'large', ...backends.options(backend) });
  onTestFinished(() => pool.close());
  await expect(pool.lead({ shards: 1_001 }, () => undefined)).rejects.toMatchObject({
    code: 'INVALID_OPTION',
    message: expect.stringMatching(new RegExp(`^shards is 1001: a pool on ${backend}\\w* has 1000 at most`, 'i')),
  });
});
