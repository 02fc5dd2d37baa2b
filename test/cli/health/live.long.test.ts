// States of expected.md with real processes, a real nats-server and a real browser.
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';
import { fileDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess } from '../graft-process.ts';
import { TestBrowser, type Visit } from '../live/browser.ts';

vi.setConfig({ testTimeout: 300_000 });

const LIMIT = { timeout: 90_000, interval: 300 };
const IDS = ['a', 'b', 'c'];
const PROGRAM = ['--', 'sleep', '600'];
let browser: TestBrowser;
const folder = fileDirectory();

// Installs a browser first if there is none.
beforeAll(async () => {
  browser = await TestBrowser.start();
}, 600_000);
afterAll(async () => {
  await browser?.[Symbol.asyncDispose]();
});

async function start(...args: readonly string[]): Promise<GraftProcess> {
  const started = await GraftProcess.start(args);
  onTestFinished(() => started[Symbol.asyncDispose]());
  return started;
}

async function exitsWith(code: number, asking: readonly string[], text = ''): Promise<string> {
  return await vi.waitFor(async () => {
    const result = await graftHere(['status', ...asking]);
    expect(result).toMatchObject({ code, stdout: expect.stringContaining(text) });
    return result.stdout;
  }, LIMIT);
}

async function openPage(asking: readonly string[]): Promise<Visit> {
  const dashboard = await start('dashboard', '--listen', '0', ...asking);
  await dashboard.says(/^http:\S+\n/);
  return await browser.visit(dashboard.stdout.trim());
}

/** Waits for the colour that the browser has computed for the headline, and for the text of the chip. */
async function shows(visit: Visit, colour: 'leader' | 'warn' | 'bad' | 'quiet', chip: string): Promise<void> {
  const isShown = `(() => {
    const probe = document.body.appendChild(document.createElement('i'));
    probe.style.color = 'var(--${colour})';
    const isSame = getComputedStyle(probe).color === getComputedStyle(document.querySelector('#headline')).color;
    probe.remove();
    return [isSame, document.querySelector('#sight').textContent];
  })()`;
  await vi.waitFor(async () => expect(await visit.page.evaluate(isShown)).toEqual([true, chip]), LIMIT);
  if (colour === 'warn') expect(await visit.faintTexts()).toEqual([]);
}

test('a cluster loses one voter, then another one, then NATS', async () => {
  await using server = await NatsServer.start();
  const asking = ['--cluster', 'jobs', '--server', server.url];
  const run = (id: string) =>
    start('run', ...asking, '--voters', 'a,b,c', '--id', id, '--log', join(folder, `${id}.json`), ...PROGRAM);
  const [, b, c] = await Promise.all(IDS.map(run));
  await exitsWith(0, asking);
  await exitsWith(3, ['--cluster', 'josb', '--server', server.url]);
  await using visit = await openPage(asking);
  await shows(visit, 'leader', 'live');
  await c?.end('SIGTERM');
  await exitsWith(4, asking);
  await shows(visit, 'warn', 'live');
  await b?.end('SIGTERM');
  await exitsWith(3, asking);
  await shows(visit, 'bad', 'live');
  await server.kill();
  await exitsWith(6, asking);
  await shows(visit, 'quiet', 'no answers');
  await server.restart();
  await shows(visit, 'bad', 'live');
});

test('a pool on voters loses its member, then one voter, another one, and NATS', async () => {
  await using server = await NatsServer.start();
  const asking = ['--pool', 'orders', '--server', server.url];
  const voter = (id: string) =>
    start(
      'voters',
      '--id',
      id,
      '--voters',
      'a,b,c',
      '--dir',
      join(folder, `voter-${id}`),
      '--promise',
      '3s',
      '--server',
      server.url,
    );
  const [, b, c] = await Promise.all(IDS.map(voter));
  const member = await start('run', ...asking, '--election', 'nightly', ...PROGRAM);
  await exitsWith(0, asking, 'nightly');
  await exitsWith(3, ['--pool', 'odrers', '--server', server.url], "check the pool's name");
  await member.end('SIGKILL');
  await exitsWith(3, asking, 'the voters see no member of pool orders');
  await start('run', ...asking, '--election', 'nightly', ...PROGRAM);
  await using visit = await openPage(asking);
  await shows(visit, 'leader', 'live');
  await c?.end('SIGKILL');
  await exitsWith(4, asking, 'one more loss');
  await shows(visit, 'warn', 'live');
  await b?.end('SIGKILL');
  await exitsWith(3, asking, 'nobody can be elected');
  await shows(visit, 'bad', 'live');
  await server.kill();
  await exitsWith(6, asking);
  await shows(visit, 'quiet', 'no answers');
});

test('a pool on JetStream loses its member, then NATS', async () => {
  await using cluster = await JetstreamCluster.start(1);
  const nats = ['--jetstream', '--server', cluster.urls.join()];
  const asking = ['--pool', 'orders', ...nats];
  const member = await start('run', ...asking, '--election', 'nightly', ...PROGRAM);
  await exitsWith(0, asking, 'nightly');
  await exitsWith(3, ['--pool', 'odrers', ...nats], 'no member of pool odrers');
  await using visit = await openPage(asking);
  await shows(visit, 'leader', 'live');
  await member.end('SIGKILL');
  await exitsWith(3, asking, 'no member of pool orders');
  await shows(visit, 'bad', 'live');
  await cluster.servers[0]?.kill();
  await exitsWith(6, asking);
  await shows(visit, 'quiet', 'no answers');
});

/**
 * Forwards requests to `target`, except those whose path `isDropped` accepts. Replicas stream their messages in request
 * bodies, so it checks every chunk: otherwise a request that began before the fault would still deliver new entries.
 */
async function startProxy(port: number, target: number, isDropped: (path: string) => boolean): Promise<void> {
  const proxy = createServer((incoming, response) => {
    const { method, headers, url: path = '' } = incoming;
    if (isDropped(path)) return void response.destroy();
    const outgoing = request({ host: '127.0.0.1', port: target, path, method, headers }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    outgoing.on('error', () => response.destroy());
    incoming.on('data', (chunk) => (isDropped(path) ? outgoing.destroy() : outgoing.write(chunk)));
    incoming.on('end', () => outgoing.end());
  }).listen(port, '127.0.0.1');
  onTestFinished(() => proxy.close().closeAllConnections());
  await once(proxy, 'listening');
}

test('a replica of graft kv gets no entries, then no heartbeats either, and recovers', async () => {
  await using ports = await ReservedPorts.reserve(9);
  for (const port of ports.all) await ports.take(port);
  const portOf = (id: string, kind: 'own' | 'proxy' | 'clients') =>
    ports.all[IDS.indexOf(id) * 3 + ['own', 'proxy', 'clients'].indexOf(kind)] ?? 0;
  const peers = (direct: readonly string[]) => {
    const addresses = IDS.map((id) => `${id}=http://127.0.0.1:${portOf(id, direct.includes(id) ? 'own' : 'proxy')}`);
    return ['--cluster', 'kv', '--peers', addresses.join()];
  };
  // Replicas reach each other through proxies. graft status reaches all of them directly.
  const dropped = new Map<string, RegExp>();
  for (const id of IDS) {
    await startProxy(portOf(id, 'proxy'), portOf(id, 'own'), (path) => dropped.get(id)?.test(path) === true);
    const own = ['--id', id, '--dir', join(folder, `kv-${id}`), '--serve', `127.0.0.1:${portOf(id, 'clients')}`];
    await start('kv', ...peers([id]), '--voters', 'a,b,c', '--timings', 'relaxed', ...own);
  }
  const asking = peers(IDS);
  const [, leader = ''] = /^kv: (\w) leads/.exec(await exitsWith(0, asking)) ?? [];
  const victim = leader === 'c' ? 'b' : 'c';
  const key = `http://127.0.0.1:${portOf(leader, 'clients')}/kv/k`;
  const write = () =>
    vi.waitFor(async () => expect((await fetch(key, { method: 'PUT', body: 'v' })).ok).toBe(true), LIMIT);

  // After these writes, a stream to the victim is usually open when the fault begins.
  for (let count = 0; count < 50; count++) await write();
  dropped.set(victim, /\/replica$/);
  await write();
  await exitsWith(4, asking, `! ${victim} is behind the leader and makes no progress`);
  dropped.set(victim, /./);
  await exitsWith(4, asking, `! ${victim} gets no heartbeats from the leader`);
  dropped.clear();
  await exitsWith(0, asking);
});
