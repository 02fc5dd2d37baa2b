// The backup routes of tenants-service.mjs, in front of a stub. store.long.test.ts runs them on a real host.
import { once } from 'node:events';
import { request } from 'node:http';
import { expect, test } from 'vitest';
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
  await using server = serveBackups({ host: { backup: call, restoreAll: call }, directory: 'backups', port: 0 });
  await once(server, 'listening');
  const { address, port } = server.address();
  expect(address).toBe('127.0.0.1');
  // fetch() would resolve the dots before sending.
  const [response] = await once(request({ host: address, port, method, path, agent: false }).end(), 'response');
  expect(response.resume().statusCode).toBe(status);
});
