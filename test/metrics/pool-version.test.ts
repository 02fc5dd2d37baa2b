import * as prom from 'prom-client';
import { expect, test } from 'vitest';
import { PoolMetrics } from '../../src/metrics/index.ts';
import { Pool } from '../../src/pool/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import { VERSION } from '../../src/version.ts';

test('a pool member shows its version in its status and its metrics', async () => {
  await using pool = await Pool.join({ name: 'p', member: 'm', rpc: new MockRpcDriver(new MemoryNetwork()) });
  const registry = new prom.Registry();
  new PoolMetrics({ prom, registry }).watchMember(pool);
  expect(pool.status().version).toBe(VERSION);
  expect(await registry.metrics()).toContain(`graft_pool_info{pool="p",member="m",version="${VERSION}"} 1`);
});
