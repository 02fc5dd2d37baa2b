// A replica needs the documented number of subscriptions and no wildcard permission. A cluster whose members never
// change does not need the subject for hellos.
import { join } from 'node:path';
import { connect } from 'nats';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { NatsLink, NatsRpcDriver, RECOMMENDED_CONNECT_OPTIONS } from '../../../src/transport/nats/index.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { CLIENTS } from '../../transport/nats/clients.ts';

async function prepare(config: string, onLink = false) {
  const server = await NatsServer.start({ config });
  onTestFinished(() => server.stop());
  const directory = scratchDirectory();
  const errors: string[] = [];
  const start = async (id: string, voters?: string[], source = { servers: server.url }) => {
    const map = await ReplicatedMap.start({
      ...{ id, cluster: { name: 'm', voters }, initialClusterState: 'new', directory: join(directory, id) },
      ...(voters === undefined && { join: true, role: 'learner' }),
      rpc: new NatsRpcDriver(onLink ? new NatsLink(source) : source),
      handler: { asyncError: ({ code, message }) => code === 'DRIVER_FAILED' && errors.push(message) },
    });
    onTestFinished(() => map.close());
    return map;
  };
  return { server, start, errors };
}

function subjectsWith(...more: string[]): string {
  const toAll = ['heartbeat', 'vote_request', 'pre_vote_request', 'status'];
  return JSON.stringify([...toAll, '*.>', ...more].map((tail) => `graft.m.${tail}`));
}

function allowingOnly(...more: string[]): string {
  const allowed = subjectsWith(...more);
  return `no_auth_user: u\nauthorization { users: [{ user: u, password: p, permissions: { subscribe: ${allowed} } }] }`;
}

test.each([
  ['nine subscriptions and one per voter', 'max_subscriptions: 12', false],
  ['two subscriptions and one per voter, on a link', 'max_subscriptions: 5', true],
  ['permissions that deny the wildcard', allowingOnly('join'), false],
])('replicas write, admit a learner and serve their status with %s', async (_, config, onLink) => {
  const { server, start, errors } = await prepare(config, onLink);
  const voters = ['a', 'b', 'c'];
  const [map] = await Promise.all(voters.map((id) => start(id, voters)));
  await map.set('key', 1);
  expect(await (await start('d')).get('key')).toBe(1);
  const client = await connect({ servers: server.url });
  onTestFinished(() => client.close());
  const callback = vi.fn();
  client.subscribe('graft.m.client.answer', { callback });
  client.publish('graft.m.status', undefined, { reply: 'graft.m.client.answer' });
  await vi.waitFor(() => expect(callback).toHaveBeenCalledTimes(4), 10_000);
  expect(errors).toEqual([]);
});

test('replicas that may not subscribe to hellos work, and report it', async () => {
  const { start, errors } = await prepare(allowingOnly());
  const [a, b] = await Promise.all(['a', 'b'].map((id) => start(id, ['a', 'b'])));
  await a.set('key', 1);
  expect(await b.get('key')).toBe(1);
  // Each replica's channel is denied first, and then its node.
  expect(errors).toEqual(Array(4).fill(expect.stringContaining('subscribe to graft.m.join')));
});

test('status requests and hellos cross a route whose permissions list them', async () => {
  const [port] = await freePorts(1);
  const allowed = subjectsWith('join');
  const common = `name: c, permissions { import: ${allowed}, export: ${allowed} }`;
  const near = await prepare(`cluster { ${common}, listen: "127.0.0.1:${port}" }`);
  const far = await prepare(`cluster { ${common}, listen: "127.0.0.1:-1", routes: ["nats://127.0.0.1:${port}"] }`);
  await (await near.start('a', ['a'])).set('key', 1);
  const client = await connect({ servers: far.server.url });
  onTestFinished(() => client.close());
  const callback = vi.fn();
  client.subscribe('graft.m.client.answer', { callback });
  await vi.waitFor(() => {
    client.publish('graft.m.status', undefined, { reply: 'graft.m.client.answer' });
    // An empty message is the server's notice that nobody has subscribed.
    expect(callback.mock.lastCall?.[1].data.length).toBeGreaterThan(0);
  }, 10_000);
  expect(await (await far.start('b')).get('key')).toBe(1);
});

describe.each(CLIENTS)('max_subscriptions, with $name', (client) => {
  async function startLimited(config: string) {
    const { server, start, errors } = await prepare(config);
    const connection = await client.connect({ ...RECOMMENDED_CONNECT_OPTIONS, servers: server.url });
    onTestFinished(() => connection.close());
    return { server, errors, map: await start('a', ['a'], connection) };
  }

  test('fails the start if it is one too low', async () => {
    const message = expect.stringContaining('raise max_subscriptions');
    await expect(startLimited('max_subscriptions: 9')).rejects.toMatchObject({ code: 'DRIVER_FAILED', message });
  });

  test('is reported if a replica meets it only after a reconnect', async () => {
    const { server, errors, map } = await startLimited('max_subscriptions: 10');
    await map.set('key', 1);
    expect(errors).toEqual([]);
    await server.configure('max_subscriptions: 7');
    await server.restart();
    // Once by the replica's channel and once by its node, not once for each subscription.
    const reports = Array(2).fill(expect.stringContaining('raise max_subscriptions'));
    await expect.poll(() => errors, { timeout: 10_000 }).toEqual(reports);
  });
});
