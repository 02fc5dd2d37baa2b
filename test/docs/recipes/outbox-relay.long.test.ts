// examples/recipes/outbox-relay.ts as real processes, on a real PostgreSQL with the tables of the guide.
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import pg from 'pg';
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { PostgresServer } from '../../../scripts/harness/postgres-server.mjs';
import { ensurePostgres } from '../../../scripts/install/ensure-postgres.mjs';
import { Link } from '../../verification/chaos/link.ts';
import { codeBlocks } from '../code-blocks.ts';
import { readPage } from '../pages.ts';
import { RunningService } from '../running-service.ts';
import { UserProject } from '../user-project.ts';

const WAIT = { timeout: 30_000, interval: 50 };
const guide = await readPage('docs/guide/recipes.md');
const tables = codeBlocks(guide.path, guide.text).find(({ mark }) => mark === 'runs: outbox tables')?.code ?? '';

let server: PostgresServer;
let project: UserProject;
let program: string;

beforeAll(async () => {
  server = await PostgresServer.start(await ensurePostgres());
  project = await UserProject.create();
  program = await project.program('relay', (await readPage('examples/recipes/outbox-relay.ts')).text);
}, 600_000);

afterAll(async () => {
  await server?.[Symbol.asyncDispose]();
  await project?.[Symbol.asyncDispose]();
});

beforeEach(async () => {
  await server.sql('DROP SCHEMA public CASCADE', 'CREATE SCHEMA public', tables);
});

const insertion = (payload: string) => `INSERT INTO outbox (payload) VALUES ('${payload}')`;
const remaining = () => server.sql("SELECT string_agg(id::text, ' ' ORDER BY id) FROM outbox");
const fence = async () => Number(await server.sql('SELECT token FROM outbox_fence'));

interface Delivery {
  readonly key: string;
  readonly body: string;
  readonly response: ServerResponse;
}

/** Starts a relay with a webhook of its own, which responds only when the test does. */
async function startRelay(url = server.url) {
  const deliveries: Delivery[] = [];
  const webhook = createServer(async (request, response) => {
    deliveries.push({ key: String(request.headers['idempotency-key']), body: await text(request), response });
  });
  await once(webhook.listen(0, '127.0.0.1'), 'listening');
  const WEBHOOK_URL = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}`;
  const service = new RunningService(program, [], project.folder, { DATABASE_URL: url, WEBHOOK_URL });
  onTestFailed(() => console.error(service.output));
  onTestFinished(async () => {
    await service.end('SIGKILL');
    webhook.close().closeAllConnections();
  });
  const next = () => vi.waitFor(() => deliveries.shift() ?? Promise.reject(new Error('no delivery')), WAIT);
  const accept = async () => {
    const { body, response } = await next();
    response.end();
    return body;
  };
  return { service, deliveries, next, accept };
}

async function beginTransaction(statement: string) {
  const client = new pg.Client(server.url);
  await client.connect();
  onTestFinished(() => client.end());
  await client.query(`BEGIN; ${statement}`);
  return { commit: () => client.query('COMMIT') };
}

test('sends rows in the order of their ids, and one that commits late is not skipped', async () => {
  const late = await beginTransaction(insertion('"late"'));
  await server.sql('INSERT INTO outbox (payload) SELECT to_jsonb(n) FROM generate_series(2, 11) AS n');
  const relay = await startRelay();
  for (let id = 2; id <= 11; id++) expect(await relay.accept()).toBe(`${id}`);
  await late.commit();
  expect(await relay.accept()).toBe('"late"');
  await expect.poll(remaining, WAIT).toBe('');
});

test('repeats a message that is refused, redirected or cut off, before it sends the next', async () => {
  await server.sql(insertion('"a"'), insertion('"b"'));
  const relay = await startRelay();
  (await relay.next()).response.writeHead(503).end();
  (await relay.next()).response.writeHead(302, { location: '/login' }).end();
  (await relay.next()).response.destroy();
  expect([await relay.accept(), await relay.accept()]).toEqual(['"a"', '"b"']);
});

test('a new message has a new idempotency key, although a restore has given it an old id', async () => {
  const relay = await startRelay();
  const keys = new Set<string>();
  for (const payload of ['"before"', '"after"']) {
    await server.sql('ALTER TABLE outbox ALTER id RESTART', insertion(payload));
    const { key, response } = await relay.next();
    keys.add(key);
    response.end();
    await expect.poll(remaining, WAIT).toBe('');
  }
  expect(keys.size).toBe(2);
});

test('survives the end of an idle connection', async () => {
  const relay = await startRelay();
  await server.sql(insertion('"a"'), insertion('"b"'));
  const { response } = await relay.next();
  await server.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'SELECT id::text%'");
  await relay.service.prints(/an idle connection has failed/);
  response.end();
  expect(await relay.accept()).toBe('"b"');
});

test('after SIGTERM it finishes the message in flight, sends no other, and exits', async () => {
  await server.sql(insertion('"a"'), insertion('"b"'));
  const relay = await startRelay();
  const { response } = await relay.next();
  const ended = relay.service.end('SIGTERM');
  // Nothing shows that the signal has arrived, and the work may take 5 s to stop.
  setTimeout(() => response.end(), 1_000);
  expect(await ended).toBe(0);
  expect([await remaining(), relay.deliveries]).toEqual(['2', []]);
});

test('the delayed DELETE of a deposed leader changes nothing', async () => {
  await server.sql(insertion('"a"'));
  await using link = await Link.open('postgres', () => server.port);
  const old = await startRelay(server.url.replace(`:${server.port}/`, `:${link.port}/`));
  const first = await old.next();
  const oldToken = await fence();
  expect(oldToken).toBeGreaterThan(0);
  const heal = link.up.add({ kind: 'silence' });
  first.response.end();

  const successor = await startRelay();
  const repeated = await successor.next();
  expect([repeated.key, repeated.body]).toEqual([first.key, first.body]);
  expect(await fence()).toBeGreaterThan(oldToken);
  heal();
  await old.service.prints(/message 1 was not deleted/);
  expect(await remaining()).toBe('1');

  repeated.response.end();
  await expect.poll(remaining, WAIT).toBe('');
});

test('a DELETE that races with a newer token waits for it, and the older token is never written back', async () => {
  await server.sql(insertion('"a"'));
  const relay = await startRelay();
  const { response } = await relay.next();
  const newer = await beginTransaction(`UPDATE outbox_fence SET token = ${Number.MAX_SAFE_INTEGER}`);
  response.end();
  await expect.poll(() => server.sql('SELECT count(*) FROM pg_locks WHERE NOT granted'), WAIT).toBe('1');
  await newer.commit();
  await relay.service.prints(/message 1 was not deleted/);
  await relay.service.prints(/outbox_fence has a newer token/);
  expect([await remaining(), await fence(), relay.deliveries]).toEqual(['1', Number.MAX_SAFE_INTEGER, []]);
});
