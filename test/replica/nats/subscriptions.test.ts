// The subject for hellos must not cost a subscription, or be required by a cluster whose members never change.
import { join } from 'node:path';
import { connect } from 'nats';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ReplicatedMap } from '../../../src/replica/index.js';
import { NatsLink, NatsRpcDriver } from '../../../src/transport/nats/index.js';
import { scratchDirectory } from '../../storage/scratch.js';
import { NatsServer } from '../../support/nats-server.js';

async function prepare(config: string, onLink = false) {
  const server = await NatsServer.start({ config });
  onTestFinished(() => server.stop());
  const directory = await scratchDirectory();
  const errors: string[] = [];
  const start = async (id: string, voters?: string[]) => {
    const source = { servers: server.url };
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

function allowingOnly(...more: string[]): string {
  const toAll = ['heartbeat', 'vote_request', 'pre_vote_request', 'status'];
  const allowed = JSON.stringify([...toAll, '*.>', ...more].map((tail) => `graft.m.${tail}`));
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
