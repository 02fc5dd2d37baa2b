// A real server comes back with an older copy of its store, as after a power cut, or with none.
import { cpSync, rmSync } from 'node:fs';
import { connect } from 'nats';
import { expect, test, vi } from 'vitest';
import { Pool } from '../../../../src/pool/index.ts';
import { DEFAULT_BUCKET } from '../../../../src/pool/member/options.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';

const WAIT = { timeout: 60_000, interval: 10 };

/** Two members with a job that is due every two seconds. */
async function startPool() {
  const cluster = await JetstreamCluster.start(1);
  const [server] = cluster.servers;
  const [pools, runs] = [[] as Pool[], [] as number[]];
  for (const member of ['a', 'b']) {
    const pool = await Pool.join({ name: 'orders', member, jetstream: { servers: cluster.urls } });
    pools.push(pool.on('asyncError', () => undefined));
    void pool.schedule('report', '*/2 * * * * *', ({ scheduledAt }) => runs.push(+scheduledAt / 2_000));
  }
  /** Returns a second after a run, when all members know its end. */
  const afterRuns = async (count: number): Promise<void> => {
    const total = runs.length + count;
    await vi.waitUntil(() => runs.length >= total && Date.now() - runs.at(-1) * 2_000 < 1_200, WAIT);
    await vi.waitUntil(() => Date.now() - runs.at(-1) * 2_000 >= 1_000, WAIT);
  };
  await afterRuns(1);
  const dispose = async (): Promise<void> => {
    await Promise.all(pools.map((pool) => pool.close()));
    await cluster[Symbol.asyncDispose]();
  };
  return { server, store: cluster.storeOf(server), pools, runs, afterRuns, [Symbol.asyncDispose]: dispose };
}

test.concurrent.each(['an older copy of its store', 'an empty store'])(
  'no run is repeated or lost if the leader goes down with a server that comes back with %s',
  { timeout: 120_000 },
  async (what) => {
    await using stage = await startPool();
    const { server, store, pools, runs, afterRuns } = stage;
    await server.freeze();
    cpSync(store, `${store}.synced`, { recursive: true });
    server.thaw();
    await afterRuns(2);
    const leader = pools.find((pool) => pool.isLeader('report'));
    await server.kill();
    await leader.close();
    rmSync(store, { recursive: true });
    if (what !== 'an empty store') cpSync(`${store}.synced`, store, { recursive: true });
    await server.restart();
    await afterRuns(1);
    expect(runs.map((run) => run - runs[0])).toEqual([...runs.keys()]);
  },
);

test.concurrent.each(['delete', 'purge'])(
  'a record starts afresh after a %s of its key',
  { timeout: 120_000 },
  async (how) => {
    await using stage = await startPool();
    const connection = await connect({ servers: stage.server.url });
    try {
      const bucket = await connection.jetstream().views.kv(DEFAULT_BUCKET, { bindOnly: true });
      const version = async () => (await bucket.get('orders.schedules.report')).json().version;
      await stage.afterRuns(2);
      const before = await version();
      await bucket[how]('orders.schedules.report');
      await stage.afterRuns(1);
      expect(await version()).toBeLessThan(before);
    } finally {
      await connection.close();
    }
  },
);

test.concurrent('a record that vanishes without a marker, as in a full account, is written back', {
  timeout: 120_000,
}, async () => {
  await using stage = await startPool();
  const connection = await connect({ servers: stage.server.url });
  try {
    const { streams } = await connection.jetstreamManager();
    await streams.purge(`KV_${DEFAULT_BUCKET}`, { filter: `$KV.${DEFAULT_BUCKET}.orders.schedules.report` });
    await stage.afterRuns(2);
    expect(await stage.pools[0].schedules.runs('report')).toHaveLength(stage.runs.length);
    expect(stage.runs.map((run) => run - stage.runs[0])).toEqual([...stage.runs.keys()]);
  } finally {
    await connection.close();
  }
});
