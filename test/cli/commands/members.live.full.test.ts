// graft members and the client, against replicas in this process, over both transports.
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { STEADY } from '../../client/inquirers.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { HttpCluster } from '../../transport/http/http-cluster.ts';
import { graftHere } from '../graft-here.ts';

const LIMIT = { timeout: 30_000, interval: 50 };

const TRANSPORTS = {
  async HTTP() {
    const cluster = await HttpCluster.of(['a', 'b', 'c']);
    onTestFinished(() => cluster[Symbol.asyncDispose]());
    const { a: first = '' } = cluster.peers;
    const driver = async (id: string, allowAdmin: boolean) => {
      await cluster.vacate(id);
      return new HttpRpcDriver({ address: cluster.peers[id], allowAdmin });
    };
    return { driver, target: first, flags: ['--endpoints', first] };
  },
  async NATS() {
    const server = await NatsServer.start();
    onTestFinished(() => server.stop());
    const driver = async (_id: string, allowAdmin: boolean) =>
      new NatsRpcDriver({ servers: server.url }, { allowAdmin });
    return { driver, target: true, flags: ['--server', server.url] };
  },
};

test.each(['HTTP', 'NATS'] as const)('over %s, the one member with allowAdmin takes every change', async (name) => {
  const { driver, target, flags } = await TRANSPORTS[name]();
  const folder = scratchDirectory();
  const start = async (id: string, allowAdmin: boolean, options: object) => {
    const map = await ReplicatedMap.start({
      ...{
        id,
        cluster: { name: 'flags' },
        initialClusterState: 'new',
        directory: join(folder, id),
        rpc: await driver(id, allowAdmin),
      },
      ...{ timings: STEADY, handler: { asyncError: () => undefined }, ...options },
    });
    onTestFinished(() => map.close());
  };
  const members = (...args: readonly string[]) => graftHere(['members', ...args, '-c', 'flags', ...flags]);
  const rolesAfter = async (...args: readonly string[]) => {
    const { code, stdout, stderr } = await members(...args, '--json');
    expect(code, stderr).toBe(0);
    return JSON.parse(stdout)
      .members.map(({ id, role }) => `${id} ${role}`)
      .join(', ');
  };
  const until = (roles: string) => vi.waitFor(async () => expect(await rolesAfter()).toBe(roles), LIMIT);

  await start('a', false, { cluster: { name: 'flags', voters: ['a'] } });
  await until('a voter');
  expect(await members('add', 'b')).toMatchObject({ code: 5, stderr: expect.stringContaining('--allow-admin') });
  await start('b', true, { join: target });
  await until('a voter, b voter');
  await start('c', false, { join: target, role: 'learner' });
  await until('a voter, b voter, c learner');
  expect((await members()).stdout).toMatch(/^flags: [ab] leads\n.*◌ +c +learner /s);

  expect(await rolesAfter('promote', 'c')).toBe('a voter, b voter, c voter');
  expect(await rolesAfter('demote', 'c')).toBe('a voter, b voter, c learner');
  expect(await rolesAfter('add', 'd', '--learner')).toBe('a voter, b voter, c learner, d learner');
  expect(await members('promote', 'x')).toMatchObject({ code: 5, stderr: expect.stringContaining('no member "x"') });
  expect(await members('remove', 'a', 'b')).toMatchObject({ code: 5, stderr: expect.stringContaining('no voter') });
  expect(await rolesAfter('remove', 'a', 'd')).toBe('b voter, c learner');
});

test.each([
  ['members delete d', '"delete" is not a verb'],
  ['members remove', 'needs the id of a member'],
  ['members remove d,e', 'an id is "d,e"'],
  ['members update d', '--address URL is missing'],
  ['members promote d --learner', '--learner is for graft members add'],
  ['members add d e --address http://d:7400', 'with one id'],
  ['kv --id d --dir d --serve 0', '--voters IDS is missing'],
  ['kv --id d --dir d --serve 0 --join http://a:7400', 'needs --address'],
  ['kv --id d --dir d --serve 0 --join nats --address http://d:7400', 'give the URL of a member'],
  ['kv --id d --dir d --serve 0 --voters d --tls-members d', '--tls-members is for nodes over HTTP'],
])('graft %s is a usage error', async (line, text) => {
  const result = await graftHere([...line.split(' '), '-c', 'flags']);
  expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining(text) });
});
