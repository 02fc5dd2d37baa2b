// Two pools of one name in one account, each with its own bucket (rule J13, one bucket), on a real server.
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test, vi } from 'vitest';
import { builtRelease } from '../../../../scripts/build/built-release.mjs';
import { Pool } from '../../../../src/pool/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';

const LIMIT = { timeout: 30_000 };
const builds = { current: Pool };

beforeAll(async () => {
  builds['3.0'] = (await import(pathToFileURL(join(builtRelease(), 'dist/pool/index.js')).href)).Pool;
}, 900_000);

async function startLeader(server: JetstreamCluster, build: string, bucket: string): Promise<Pool> {
  const jetstream = { servers: server.urls };
  const pool = await builds[build].join({ name: 'orders', member: bucket, bucket, jetstream, promiseMs: 3_000 });
  void pool.lead('archive', ({ signal }) => once(signal, 'abort'));
  await vi.waitUntil(() => pool.isLeader('archive'), LIMIT);
  return pool;
}

test.concurrent.each([
  ['current', 'current'],
  ['current', '3.0'],
  ['3.0', 'current'],
])('a pool on %s and a later one on %s both lead, also after a restart', async (first, second) => {
  await using server = await JetstreamCluster.start(1);
  await using staging = await startLeader(server, first, 'staging');
  await using production = await startLeader(server, second, 'production');
  await staging.close();
  await using restarted = await startLeader(server, first, 'staging');
  await vi.waitFor(
    () => expect([production, restarted].map((pool) => pool.isLeader('archive'))).toEqual([true, true]),
    LIMIT,
  );
  expect(production.status().errors).not.toHaveProperty('SECOND_LEADER');
});

test.concurrent('graft status lists only the members of the given bucket, and reports the other pool', async () => {
  await using server = await JetstreamCluster.start(1);
  await using staging = await startLeader(server, 'current', 'staging');
  await using production = await startLeader(server, 'current', 'production');
  for (const { member } of [staging, production]) {
    const flags = ['--pool', 'orders', '--jetstream', '--bucket', member, '--server', server.urls.join(), '--json'];
    await vi.waitFor(async () => {
      const { code, stdout } = await graftHere(['status', ...flags]);
      expect(JSON.parse(stdout)).toMatchObject({ members: [{ member }], elections: [{ leader: member }] });
      expect([code, stdout]).toEqual([4, expect.stringContaining('each bucket has its own leaders')]);
    }, LIMIT);
  }
});
