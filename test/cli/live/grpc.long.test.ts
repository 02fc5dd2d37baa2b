// graft kv over gRPC with mutual TLS and a secret, and the commands that administer it.
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { Authority } from '../../transport/http/certificates.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess } from '../graft-process.ts';

const LIMIT = { timeout: 60_000, interval: 100 };

test('a replica joins, moves, takes over, gives a backup and outlives the founder, all at grpcs:// addresses', async () => {
  const write = await temporaryFiles();
  const secret = await write('secret', 'the-secret-of-the-cluster');
  const folder = dirname(secret);
  await using authority = await Authority.create();
  await using ports = await ReservedPorts.reserve(5);
  const [first, second, moved, servedA, servedB] = ports.all;
  await ports[Symbol.asyncDispose]();
  const at = (port: number | undefined) => `grpcs://127.0.0.1:${port}`;
  const credentials = async (name: string) => {
    const parts = Object.entries(await authority.issue([name]));
    const files = await Promise.all(parts.map(async ([part, pem]) => [`--tls${part}`, await write(name + part, pem)]));
    return ['--cluster', 'flags', '--secret-file', secret, ...files.flat()];
  };
  const start = async (id: string, line: string) => {
    const common = `kv --id ${id} --tls-members kv-* --allow-admin --allow-step-down --election-timeout-min 1s`;
    const args = [...`${common} ${line}`.split(' '), '--dir', join(folder, id), ...(await credentials(id))];
    const node = await GraftProcess.start(args);
    onTestFinished(() => node[Symbol.asyncDispose]());
    return node;
  };
  const operator = await credentials('operator');
  const graft = (args: readonly string[], expected: RegExp) =>
    vi.waitFor(async () => {
      const endpoints = ['--endpoints', `${at(first)},${at(moved)}`];
      const { code, stdout, stderr } = await graftHere([...args, ...endpoints, ...operator]);
      expect({ code, said: stdout + stderr }).toEqual({ code: 0, said: expect.stringMatching(expected) });
    }, LIMIT);

  const founder = await start('kv-a', `--voters kv-a --address ${at(first)} --serve ${servedA}`);
  const joining = `--join ${at(first)} --serve ${servedB}`;
  const joiner = await start('kv-b', `${joining} --address ${at(second)}`);
  await graft(['members'], new RegExp(`kv-b +voter .*${at(second)}`));
  expect(await joiner.end('SIGTERM')).toBe(0);
  await start('kv-b', `${joining} --address ${at(moved)} --listen ${at(moved)}`);
  await graft(['members'], new RegExp(`kv-b +voter .*${at(moved)}`));

  const put = () => fetch(`http://127.0.0.1:${servedB}/kv/colour`, { method: 'PUT', body: 'blue' });
  await vi.waitFor(async () => expect((await put()).ok).toBe(true), LIMIT);
  await graft(['step-down'], /kv-/);
  await graft(['snapshot', 'save', join(folder, 'backup')], /backup/);
  expect((await graftHere(['snapshot', 'verify', join(folder, 'backup')])).code).toBe(0);
  await graft(['members', 'remove', 'kv-a'], /kv-b +voter/);
  expect(await founder.end()).toBe(0);
  await graft(['status'], /kv-b leads/);
}, 180_000);
