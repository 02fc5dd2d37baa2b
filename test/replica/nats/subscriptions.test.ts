// The subject for hellos must not exceed a subscription limit, need a wildcard permission, or be required by a
// cluster whose members never change.
import { join } from 'node:path';
import { connect } from 'nats';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { ReplicatedMap } from '../../../src/host/index.js';
import { NatsLink, NatsRpcDriver } from '../../../src/transport/nats/index.js';
import { scratchDirectory } from '../../storage/scratch.js';
import { CLIENTS } from '../../transport/nats/clients.js';

async function prepare(config: string, onLink = false) {
  const server = await NatsServer.start({ config });
  onTestFinished(() => server.stop());
  const directory = await scratchDirectory();
  const errors: string[] = [];
  const start = async (id: string, voters?: string[], source = { servers: server.url }) => {
    const map = await ReplicatedMap.start({
      ...{ id, cluster: { name: 'm', voters }, directory: join(directory, id) },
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
  ['eight subscriptions and one per voter', 'max_subscriptions: 11', false],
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

test.each(CLIENTS)('running replicas make room for another on their connection ($name)', async (client) => {
  const { server, start, errors } = await prepare('max_subscriptions: 33');
  const connection = await client.connect({ servers: server.url });
  onTestFinished(() => connection.close());
  const voters = ['a', 'b', 'c'];
  await start('a', voters, connection);
  await start('b', voters, connection);
  await (await start('c', voters, connection)).set('key', 1);
  expect(await (await start('d')).get('key')).toBe(1);
  expect(errors).toEqual([]);
});

test('a replica that meets the limit only after a reconnect warns once, and admits a learner', async () => {
  const emitWarning = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => emitWarning.mockRestore());
  const warnings = () => emitWarning.mock.calls.filter(([text]) => `${text}`.includes('max_subscriptions'));
  const { server, start } = await prepare('');
  await (await start('a', ['a'])).set('key', 1);
  expect(warnings()).toEqual([]);
  await server.configure('max_subscriptions: 9');
  await server.restart();
  expect(await (await start('b', undefined, new NatsLink({ servers: server.url }))).get('key')).toBe(1);
  expect(warnings()).toEqual([[expect.stringContaining('graft.m.*'), expect.anything()]]);
});

test.each([
  ['too low', 'max_subscriptions: 8'],
  ['reached, and the wildcard is denied', `max_subscriptions: 9\n${allowingOnly('join')}`],
])('the start fails if the limit is %s', async (_, config) => {
  const { start } = await prepare(config);
  await expect(start('a', ['a'])).rejects.toThrow('raise max_subscriptions');
});
