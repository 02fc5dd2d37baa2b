// graft dashboard on a pool of the largest size. It runs alone (vitest.config.ts): a voter gives reports a share of its wall
// time, so one that gets a fifth of a processor cannot serve both the page and the command.
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { Pool } from '../../../src/pool/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess } from '../graft-process.ts';
import { TestBrowser } from './browser.ts';
import { find, LIMIT, shows, work } from './pool-page.ts';

vi.setConfig({ testTimeout: 300_000 });

test('with 100,000 shards, the page stays small and live, and finds the leader of any shard', async () => {
  const folder = scratchDirectory();
  const [server, browser] = await Promise.all([NatsServer.start(), TestBrowser.start()]);
  onTestFinished(() => server.stop());
  onTestFinished(() => browser[Symbol.asyncDispose]());
  const shards = 100_000;
  const voter = '--id v --voters v --initial-cluster-state new --promise 10s'.split(' ');
  const where = ['--dir', join(folder, 'large'), '--server', server.url];
  const query = ['--pool', 'large', '--timeout', '5s', '--server', server.url];
  const pool = await Pool.join({ name: 'large', member: 'web-1', rpc: new NatsRpcDriver({ servers: server.url }) });
  onTestFinished(() => pool.close());
  pool.on('asyncError', () => undefined);
  pool.lead({ shards }, work).catch(() => undefined);
  await using _voter = await GraftProcess.start(['voters', ...voter, ...where]);
  await vi.waitUntil(() => pool.isLeader('shard.99999'), LIMIT);
  await using dashboard = await GraftProcess.start(['dashboard', '--listen', '0', ...query]);
  await dashboard.says(/^http:\S+\n/);
  await using visit = await browser.visit(dashboard.stdout.trim());
  await shows(visit, '#spreads h2', /100,000 shards over one member, evenly spread/);
  const before = await visit.page.textContent('#changes');
  for (let shard = 99_999; shard > 0; shard -= 5_000) {
    await find(visit, `${shard}`);
    await shows(visit, 'output', new RegExp(`shard\\.${shard} was led by web-1`));
  }
  // Voters drop queries that come too often, which neither the command nor the page may take for an outage.
  for (let repeat = 0; repeat < 2; repeat++) {
    const status = await graftHere(['status', ...query]);
    expect(status).toMatchObject({ stderr: '', stdout: expect.stringContaining('100000 elections') });
  }
  const uptime = await visit.page.textContent('#keepers');
  await vi.waitFor(async () => expect(await visit.page.textContent('#keepers')).not.toBe(uptime), LIMIT);
  expect(await visit.page.textContent('#changes')).toBe(before);
  expect((await visit.page.content()).length).toBeLessThan(30_000);
});
