// The commands and metrics for hosts of many groups. The hosts run in this process, over HTTP and on real directories.
import { join } from 'node:path';
import * as prom from 'prom-client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NodeMetrics } from '../../../src/metrics/index.ts';
import { ReplicaHost, ReplicatedMap } from '../../../src/replica/index.ts';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { STEADY } from '../../client/inquirers.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { HttpCluster } from '../../transport/http/http-cluster.ts';
import { graftHere } from '../graft-here.ts';

const LIMIT = { timeout: 30_000, interval: 50 };

test('hosts are inspected, backed up, changed and recovered', async () => {
  const cluster = await HttpCluster.of(['a', 'b']);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const folder = scratchDirectory();
  const startGroup = async (options, name) => {
    if (name === 'broken') throw new Error('no schema');
    return await ReplicatedMap.start(options);
  };
  const start = async (id, options) => {
    await cluster.vacate(id);
    const host = await ReplicaHost.start({
      ...{
        id,
        initialClusterState: 'new',
        directory: join(folder, id),
        rpc: new HttpRpcDriver({ address: cluster.peers[id], allowAdmin: true }),
      },
      ...{
        timings: STEADY,
        timeoutMs: 60_000,
        handler: { asyncError: () => undefined },
        start: startGroup,
        ...options,
      },
    });
    onTestFinished(() => host.close());
    return host;
  };
  const graft = (...args) => graftHere([...args, '-c', 'shop', '--endpoints', cluster.peers['a']]);
  const until = (args, expected) => vi.waitFor(async () => expect(await graft(...args)).toMatchObject(expected), LIMIT);
  const printing = (code, text) => ({ code, stdout: expect.stringMatching(text) });
  const failing = (code, text) => ({ code, stderr: expect.stringMatching(text) });

  const a = await start('a', { cluster: { name: 'shop', voters: ['a'] } });
  await (await a.open('tenant')).set('plan', 'gold');
  const tenant = await a.open('tenant');
  expect(tenant.replica.election.status().replica?.map).toEqual({ keys: 1, bytes: tenant.usage().bytes });
  await until(['status'], printing(0, /1 of at most 5000 groups; these hosts lead 1\n\nhost +groups.*\na +1 +1 /));

  await expect(a.open('broken')).rejects.toThrow('no schema');
  await until(
    ['status'],
    printing(
      3,
      /a: 1 failed: "broken" \(HANDLER_FAILED\)\n\n! some groups have no leader.*\n! a has groups that have failed/,
    ),
  );
  const registry = new prom.Registry();
  new NodeMetrics({ prom, registry }).watch(a.election);
  expect((await registry.metrics()).split('\n')).toEqual(
    expect.arrayContaining([
      'graft_host_listed_groups{cluster="shop",id="a"} 2',
      'graft_host_unhealthy_groups{cluster="shop",id="a",problem="failed"} 1',
      'graft_host_group_failed{cluster="shop",id="a",group="broken",code="HANDLER_FAILED"} 1',
    ]),
  );
  await a.remove('broken');

  const file = join(folder, 'tenant.snapshot');
  await until(['snapshot', 'save', file], failing(2, /name one with --group/));
  await until(['snapshot', 'save', file, '--group', 'typo'], failing(5, /no group "typo"/));
  await until(['snapshot', 'save', file, '--group', 'tenant'], printing(0, /saved and verified/));
  await a.restore('copy', file);
  expect(await (await a.open('copy')).get('plan')).toBe('gold');

  const b = await start('b', { cluster: { name: 'shop' }, join: cluster.peers['a'] });
  await until(['members'], printing(0, /b +voter/));
  await b.open('far', { voters: ['b'] });
  await until(['snapshot', 'save', file, '--group', 'far', '--from', 'a'], printing(0, /saved and verified/));
  await until(['members', 'remove', 'b'], failing(5, /no other host has 1 of the groups \("far"\)/));

  const force = () => graftHere(['force-new-cluster', '--dir', join(folder, 'a')]);
  expect(await force()).toMatchObject({ code: 7 });
  await Promise.all([a.close(), b.close()]);
  expect(await force()).toMatchObject(printing(0, /only member a, and has 2 groups.*\n! lost .*: "far"\n$/s));
});
