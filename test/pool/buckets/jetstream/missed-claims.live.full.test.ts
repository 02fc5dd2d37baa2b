// A leader misses the claim for a purged key, on a real server (docs/internals/pools.md, rule J14).
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { electionKey } from '../../../../src/pool/wire/bucket-json.ts';
import { NatsLink } from '../../../../src/transport/nats/index.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { STURDY_PROMISE_MS } from '../../../support/machine-delays.ts';
import { CLIENTS } from '../../../transport/nats/clients.ts';
import { TcpProxy } from '../../../transport/nats/tcp-proxy.ts';
import { joinAndLead } from './members.ts';

const LIMIT = { timeout: 15_000, interval: 10 };

let cluster: JetstreamCluster;
beforeAll(async () => {
  cluster = await JetstreamCluster.start(1);
});
afterAll(() => cluster[Symbol.asyncDispose]());

const SOURCES = [
  ['its own connection', (options) => options],
  ['a NatsLink', (options) => new NatsLink(options)],
  ...CLIENTS.map(({ name, connect }) => [
    `a connection of ${name}`,
    async (options) => {
      const connection = await connect(options);
      onTestFinished(() => connection.close());
      return connection;
    },
  ]),
];

/** Gives `nightly` a second leader, while the proxy holds back all messages to the first. */
async function withTwoLeaders(title, sourceOf) {
  const direct = { name: title.replace(/\W/g, ''), jetstream: { servers: cluster.urls } };
  const elect = async (options, election) => {
    // By default, no renewal or routine read is due during the test.
    const member = await joinAndLead({ ...direct, promiseMs: 60_000, ...options }, election);
    await vi.waitUntil(() => member.pool.isLeader(election), LIMIT);
    return member;
  };
  // Members that read a key of this founder need not wait for the leases of an earlier bucket.
  const founders = await Promise.all(
    ['nightly', 'other'].map((election) => elect({ promiseMs: STURDY_PROMISE_MS }, election)),
  );
  await Promise.all(founders.map(({ pool }) => pool.close()));
  const proxy = await TcpProxy.start(cluster.servers[0].port);
  onTestFinished(() => proxy[Symbol.asyncDispose]());
  const rival = await elect({}, 'other');
  const leader = await elect({ jetstream: await sourceOf({ servers: proxy.url, reconnectTimeWait: 20 }) }, 'nightly');

  proxy.hold();
  const filter = `$KV.graft-pools.${direct.name}.${electionKey('nightly')}`;
  await cluster.ask('$JS.API.STREAM.PURGE.KV_graft-pools', { filter });
  void rival.pool.lead('nightly', ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)));
  await vi.waitUntil(() => rival.pool.isLeader('nightly'), LIMIT);
  expect(leader.pool.isLeader('nightly')).toBe(true);
  return { proxy, leader, rival };
}

test.each(SOURCES)('a leader on %s finds its rival after a reconnect', async (title, sourceOf) => {
  const { proxy, leader, rival } = await withTwoLeaders(title, sourceOf);
  proxy.cut();
  proxy.release();

  await vi.waitFor(() => expect(leader.codes).toContain('SECOND_LEADER'), LIMIT);
  expect([leader, rival].map(({ pool }) => pool.isLeader('nightly'))).toEqual([false, true]);
});

test('a leader finds its rival after the server has revoked its subscription to writes', async () => {
  const { proxy, leader } = await withTwoLeaders('denied', (options) => options);
  // The client ends the subscription, and so drops the claim that follows.
  proxy.inject(`-ERR 'Permissions Violation for Subscription to "$KV.graft-pools.denied.>"'\r\n`);
  proxy.release();
  await vi.waitFor(() => expect(leader.codes).toEqual(['DRIVER_FAILED', 'SECOND_LEADER']), LIMIT);
});
