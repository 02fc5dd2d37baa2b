// graft dashboard in a real browser, while real servers stop, a real job fails, and a real node is slow.
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { MemoryLog, Node } from '../../../src/index.ts';
import { Pool } from '../../../src/pool/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { every } from '../../schedule/stage.ts';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';
import { startPostgres } from '../../support/pool-backends.ts';
import { Link } from '../../verification/chaos/link.ts';
import { GraftProcess } from '../graft-process.ts';
import { TestBrowser } from './browser.ts';
import { LIMIT, shows, work } from './pool-page.ts';
import { closedAfterTest } from './scheduled-jobs.ts';

vi.setConfig({ testTimeout: 300_000 });

let nats: JetstreamCluster;
let browser: TestBrowser;
beforeAll(async () => {
  [nats, browser] = await Promise.all([JetstreamCluster.start(1), TestBrowser.start()]);
}, 600_000);
afterAll(async () => {
  await browser?.[Symbol.asyncDispose]();
  await nats?.[Symbol.asyncDispose]();
});

async function startDashboard(...args: readonly string[]): Promise<GraftProcess> {
  const started = await GraftProcess.start(['dashboard', '--listen', '0', ...args]);
  await started.says(/^http:\S+\n/);
  return started;
}

async function join(member: string, backend: object): Promise<Pool> {
  const pool = await Pool.join({ name: 'orders', member, promiseMs: 2_000, ...backend });
  pool.on('asyncError', () => undefined);
  return pool;
}

async function startBackend(name: string) {
  if (name === 'JetStream') {
    const cluster = await JetstreamCluster.start(1);
    const [server] = cluster.servers;
    return {
      ...{ url: server.url, options: { jetstream: { servers: server.url } } },
      ...{ flags: ['--jetstream', '--server', server.url], stop: () => server.kill(), start: () => server.restart() },
      [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
    };
  }
  const server = await startPostgres();
  return {
    ...{ url: server.url, options: { postgres: server.url } },
    ...{ flags: ['--postgres', server.url], stop: () => server.stop('SIGINT'), start: () => server.start() },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

test.each(['PostgreSQL', 'JetStream'])('a stopped %s server is named, and no member is called gone', async (name) => {
  await using backend = await startBackend(name);
  await using a = await join('a', backend.options);
  await using b = await join('b', backend.options);
  for (const pool of [a, b]) pool.lead({ shards: 4 }, work).catch(() => undefined);
  await using dashboard = await startDashboard('--pool', 'orders', ...backend.flags);
  await using visit = await browser.visit(dashboard.stdout.trim());
  await shows(visit, '#spreads h2', /over 2 members, evenly spread/);
  await backend.stop();
  const { host, password } = new URL(backend.url);
  await shows(visit, '#troubles', new RegExp(`^Unreachable, .*${RegExp.escape(host)}`));
  if (password !== '') expect(await visit.page.content()).not.toContain(password);
  await backend.start();
  await shows(visit, '#headline', /^All shards are led, evenly$/);
  await shows(visit, '#spreads h2', /over 2 members/);
  expect(await visit.page.textContent('#changes')).not.toMatch(/is gone|has no members/);
});

test("a job's error is readable without its secret, names the log with the rest, and a success follows", async () => {
  await using pool = await join('web-1', { jetstream: { servers: nats.urls } });
  let message = 'S3 upload failed because the bucket is full';
  const job = () => (message === '' ? undefined : Promise.reject(new Error(message)));
  pool.schedule('report', every(1), job).catch(() => undefined);
  await using dashboard = await startDashboard('--pool', 'orders', '--jetstream', '--server', nats.urls.join());
  await using visit = await browser.visit(dashboard.stdout.trim());
  await shows(visit, '#schedules', /Last error: S3 upload failed because the bucket is full \(see the log of web-1\)/);
  message = "Couldn't reach the mail server smtp://app:swordfish@mail";
  await shows(visit, '#schedules', /Last error: Couldn't reach the mail server \.\.\. \(see the log of web-1\)/);
  expect(await visit.page.content()).not.toContain('swordfish');
  message = '';
  await shows(visit, '#changes', /^(?:(?!has failed).)*schedule report has succeeded/);
});

test('a node that starts to answer after 400 ms is not called silent within --timeout', async () => {
  await using link = await Link.open('solo', () => Number(new URL(nats.urls[0]).port));
  const rpc = new NatsRpcDriver({ servers: `nats://127.0.0.1:${link.port}` });
  const cluster = { name: 'slow', voters: ['solo'] };
  const node = closedAfterTest(await Node.start({ cluster, id: 'solo', log: new MemoryLog(), rpc }));
  await using dashboard = await startDashboard('--cluster', 'slow', '--server', nats.urls.join(), '--timeout', '30s');
  await using visit = await browser.visit(dashboard.stdout.trim());
  await shows(visit, '#headline', /^solo leads$/);
  const roundTripMs = async () => Number.parseFloat(await visit.page.textContent('[data-label="Round trip"]'));
  link.up.add({ kind: 'delay', delayMs: 400 });
  await vi.waitFor(async () => expect(await roundTripMs()).toBeGreaterThan(390), LIMIT);
  expect(await visit.page.textContent('#changes')).not.toContain('does not answer');
  await node.close();
});
