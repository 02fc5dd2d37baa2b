/** The programs of store.yaml as real processes. The one on SQLite is in test/sqlite, which compiles better-sqlite3. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { createImage, editProgram, LIMIT } from './pods.ts';
import { startStorePod, visit } from './store.ts';

test.concurrent('three pods share a map once all have started, and one drains and restarts without VOTERS', async ({
  expect,
}) => {
  await using server = await NatsServer.start();
  await using image = await createImage();
  const start = (ordinal: number) => startStorePod(image, ordinal, { NATS_URL: server.url });
  await using first = await start(0);
  expect([await first.passes('livenessProbe'), await first.passes('readinessProbe')]).toEqual([true, false]);
  await using second = await start(1);
  await using third = await start(2);
  expect([await visit(first), await visit(second), await visit(third)]).toEqual(['1', '2', '3']);
  expect(await first.metrics()).toContain('graft_map_bytes{');

  const socket = connect(Number(first.environment['PORT']), '127.0.0.1');
  await once(socket, 'connect');
  socket.write('POST /visits HTTP/1.1\r\nHost: store\r\n');
  // After this later request, the server has read the incomplete one.
  expect(await visit(first)).toBe('4');
  const ended = first.end();
  await expect.poll(() => first.passes('livenessProbe'), LIMIT).toBe(false);
  socket.write('\r\n');
  expect(await text(socket)).toMatch(/^HTTP\/1.1 200 .*connection: close.*5$/s);
  expect(await ended, first.output).toBe(0);

  delete first.environment['VOTERS'];
  first.start();
  expect(await visit(first), first.output).toBe('6');
});

test.concurrent('a host of tenants serves a call, exports its metrics and exits on SIGTERM', async ({ expect }) => {
  await using server = await NatsServer.start();
  await using image = await createImage();
  await editProgram(image, 'tenants-service.mjs', 'copies: 3', 'copies: 1');
  await using pod = await startStorePod(image, 0, { NATS_URL: server.url, VOTERS: 'store-0' }, 'tenants-service.mjs');
  expect(await visit(pod), pod.output).toBe('1');
  expect(await pod.metrics()).toContain('graft_host_local_groups{');
  expect(await pod.end(), pod.output).toBe(0);
});

test.concurrent('a host of tenants takes a backup, which a new cluster restores', async ({ expect }) => {
  await using server = await NatsServer.start();
  await using image = await createImage();
  await editProgram(image, 'tenants-service.mjs', 'copies: 3', 'copies: 1');
  const port = await freePort();
  const common = { NATS_URL: server.url, BACKUP_DIR: image.folder, BACKUP_PORT: String(port) };
  const start = (ordinal: number) =>
    startStorePod(image, ordinal, { ...common, VOTERS: `store-${ordinal}` }, 'tenants-service.mjs');
  const post = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST' });
    return [response.status, await response.json()];
  };

  await using lost = await start(0);
  expect(await visit(lost), lost.output).toBe('1');
  expect((await lost.fetch('/backup/monday', { method: 'POST' })).status).toBe(404);
  expect(await post('/backup/monday')).toMatchObject([200, { groups: [{ name: 'acme' }], missing: [] }]);
  expect(await visit(lost)).toBe('2');
  expect(await post('/backup/monday')).toMatchObject([500, { code: 'DIRECTORY_NOT_EMPTY' }]);
  expect(await lost.end(), lost.output).toBe(0);

  await using fresh = await start(1);
  await fresh.untilPasses('readinessProbe');
  expect(await post('/restore/monday')).toMatchObject([200, { restored: ['acme'], existing: [] }]);
  expect(await visit(fresh), fresh.output).toBe('2');
});
