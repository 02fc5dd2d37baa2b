// The backup routes of tenants-service.mjs, in front of a stub. store.long.test.ts runs them on a real host.
import { once } from 'node:events';
import { request } from 'node:http';
import { expect, test, vi } from 'vitest';
import { serveBackups } from '../../../examples/kubernetes/backup-server.mjs';

test.each([
  ['POST', '/backup/2027-01-02', {}, 200],
  ['POST', '/backup/monday', { missing: [{ name: 'acme' }] }, 500],
  ['POST', '/restore/monday', { failed: [{ name: 'acme' }] }, 500],
  ['GET', '/backup/monday', {}, 404],
  ['POST', '/backup/', {}, 404],
  ['POST', '/backup/..', {}, 404],
  ['POST', '/backup/a/../../b', {}, 404],
])('%s %s with the result %j has status %i', async (method, path, result, status) => {
  const call = async () => ({ missing: [], ...result });
  await using server = serveBackups({
    host: { backup: call, restoreAll: call },
    directory: 'backups',
    port: 0,
    log: vi.fn(),
  });
  await once(server, 'listening');
  const { address, port } = server.address();
  expect(address).toBe('127.0.0.1');
  // fetch() would resolve the dots before sending.
  const [response] = await once(request({ host: address, port, method, path, agent: false }).end(), 'response');
  expect(response.resume().statusCode).toBe(status);
});

test('a call outlives its client, keeps others out meanwhile, and logs its result', async () => {
  let fail: (error: Error) => void;
  const backup = vi
    .fn(async () => ({ missing: [] }))
    .mockReturnValueOnce(
      new Promise((_, reject) => {
        fail = reject;
      }),
    );
  const log = vi.fn();
  await using server = serveBackups({ host: { backup }, directory: 'backups', port: 0, log });
  await once(server, 'listening');
  const post = () =>
    request(`http://127.0.0.1:${server.address().port}/backup/monday`, { method: 'POST', agent: false }).end();
  const nextStatus = async () => (await once(post(), 'response'))[0].resume().statusCode;
  const interrupted = post().on('error', () => undefined);
  await once(server, 'request');
  interrupted.destroy();
  expect(await nextStatus()).toBe(409);
  fail(new Error('no space'));
  expect(await nextStatus()).toBe(200);
  expect(log).toHaveBeenCalledWith('backup monday: 500 {"message":"no space"}');
});
