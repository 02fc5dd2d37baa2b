import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { ReservedPorts } from '../../scripts/harness/ports.mjs';
import { LIMIT, Threads } from './threads.ts';

test('a secret that is replaced in its file counts for a node in a thread of its own, too', async () => {
  const threads = await Threads.create();
  const secretFile = join(threads.directory, 'secret');
  const [former, next] = ['the-secret-of-last-year', 'the-secret-of-this-year'];
  await writeFile(secretFile, former);
  await using ports = await ReservedPorts.reserve(1);
  const [port = 0] = ports.all;
  await ports.take(port);
  const address = `http://127.0.0.1:${port}`;
  await threads.start({ rpc: { http: { peers: { a: address }, secretFile } } });
  const statusFor = async (secret: string) =>
    (await fetch(`${address}/cluster/id`, { headers: { authorization: `Bearer ${secret}` } })).status;
  expect([await statusFor(former), await statusFor(next)]).toEqual([200, 401]);
  await writeFile(secretFile, next);
  await vi.waitUntil(async () => (await statusFor(next)) === 200, LIMIT);
  expect(await statusFor(former)).toBe(401);
});
