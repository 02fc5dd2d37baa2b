// Named shards, leaderOf, draining and the tools that show them, over one real server and on each backend.
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { MemoryJournal, Pool, Voter } from '../../../../src/pool/index.ts';
import { NatsRpcDriver } from '../../../../src/transport/nats/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { STURDY_PROMISE_MS } from '../../../support/machine-delays.ts';
import { POOL_BACKENDS, usePoolBackends } from '../../../support/pool-backends.ts';
import { Tenants } from '../../member/tenants.ts';

const LIMIT = { timeout: 40_000, interval: 100 };
const NAMES = ['9', '10', '17', 'acme'];

let server: JetstreamCluster;
let voter: Voter;
beforeAll(async () => {
  server = await JetstreamCluster.start(1);
  const rpc = new NatsRpcDriver({ servers: server.urls });
  voter = await Voter.start({
    id: 'v1',
    voters: ['v1'],
    directory: new MemoryJournal(),
    rpc,
    promiseMs: STURDY_PROMISE_MS,
  });
});
afterAll(async () => {
  await voter.close();
  await server[Symbol.asyncDispose]();
});

const backends = usePoolBackends(() => server.urls);

describe.each(POOL_BACKENDS)('on %s', (backend) => {
  async function join(name: string, member: string): Promise<Pool> {
    const servers = server.urls;
    const keeper =
      backend === 'voters'
        ? { rpc: new NatsRpcDriver({ servers }) }
        : { ...backends.options(backend), promiseMs: STURDY_PROMISE_MS };
    const pool = await Pool.join({ name, member, metadata: { address: `http://${member}` }, ...keeper });
    onTestFinished(() => pool.close());
    return pool;
  }

  const graft = (pool: string, ...words: readonly string[]) =>
    graftHere([...words, '--pool', pool, ...backends.flags(backend)]);

  test('graft drain moves the shards of a member, and a gateway follows them', async () => {
    const name = `drained-${backend}`;
    const tenants = new Tenants();
    const [a, b, gateway] = await Promise.all([join(name, 'a'), join(name, 'b'), join(name, 'gateway')]);
    const routes = new Map<string, string | undefined>();
    void (async () => {
      for await (const { election, leader } of gateway.watchLeaders(NAMES.map((each) => `tenant.${each}`))) {
        routes.set(election, leader?.metadata['address']);
      }
    })();
    const untilRouted = (...addresses: readonly (string | undefined)[]) =>
      vi.waitFor(() => expect([...routes.values()].sort()).toEqual(addresses), LIMIT);
    for (const pool of [a, b]) tenants.lead(pool, NAMES);
    await untilRouted('http://a', 'http://a', 'http://b', 'http://b');

    expect(await graft(name, 'drain', '--member', 'a')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^a is drained/),
    });
    expect([a.isDraining, tenants.on('a')]).toEqual([true, []]);
    await untilRouted('http://b', 'http://b', 'http://b', 'http://b');
    await vi.waitFor(async () => {
      const stdout = expect.stringMatching(
        /draining: a\n.*tenant: 4 shards over one member \(and 1 draining\), evenly spread: 4 each/s,
      );
      expect(await graft(name, 'status')).toMatchObject({ code: 0, stdout });
    }, LIMIT);
    await vi.waitFor(async () => {
      expect(await graft(name, 'drain', '--member', 'c', '--timeout', '300ms')).toMatchObject({
        code: 2,
        stderr: expect.stringContaining('has no member c: it has a, b, gateway'),
      });
    }, LIMIT);

    await b.close();
    await untilRouted(undefined, undefined, undefined, undefined);
    await vi.waitFor(async () => {
      const stdout = expect.stringMatching(/tenant.9 +no leader\ntenant.10 +no leader\ntenant.17 +no leader\n/);
      expect(await graft(name, 'status', '--timeout', '300ms')).toMatchObject({ code: 3, stdout });
    }, LIMIT);
    expect(await graft(name, 'drain', '--member', 'a', '--resume')).toMatchObject({ code: 0 });
    a.setShards('tenant', ['9', '10', 'acme']);
    await untilRouted('http://a', 'http://a', 'http://a', undefined);
    await vi.waitFor(async () => {
      expect(await gateway.leaderOf('tenant.acme')).toMatchObject({ member: 'a', isSelf: false });
    }, LIMIT);
  });

  test('graft status names a failing shard with the opening words of its last error', async () => {
    const name = `failing-${backend}`;
    const tenants = new Tenants();
    tenants.errors.set('17', 'cannot reach\npostgres://app:hunter2@db/17 \u001b[2J');
    const pool = await join(name, 'a');
    pool.on('asyncError', () => undefined);
    tenants.lead(pool, NAMES);
    const error = 'ago on a: cannot reach ...\n';
    await vi.waitFor(async () => {
      const { stdout } = await graft(name, 'status', '--timeout', '300ms');
      expect(stdout).toMatch(/tenant.17 +failing, no leader/);
      expect(stdout).toContain(error);
    }, LIMIT);
    await vi.waitFor(async () => {
      expect((await graft(name, 'status', '--election', 'tenant.17', '--timeout', '300ms')).stdout).toContain(error);
    }, LIMIT);
    await vi.waitFor(async () => {
      const { code, stdout } = await graft(name, 'status', '--election', 'tenant.acme', '--json', '--timeout', '300ms');
      expect([code, JSON.parse(stdout)]).toMatchObject([0, { leader: 'a', metadata: { address: 'http://a' } }]);
    }, LIMIT);
  });
});
