// graft dashboard --pool in a real browser, with real voters and members over a real nats-server (docs/operations/monitoring.md).

import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { EXIT } from '../../../src/cli/exit.ts';
import { Pool, type PoolOptions, Voter } from '../../../src/pool/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';
import { BUCKET_BACKENDS, usePoolBackends } from '../../support/pool-backends.ts';
import { fileDirectory } from '../../support/temporary-files.ts';
import { GraftProcess, graft } from '../graft-process.ts';
import { REBOUND, TestBrowser, type Visit } from './browser.ts';
import { find, LIMIT, shows, work } from './pool-page.ts';

vi.setConfig({ testTimeout: 300_000 });

const VOTERS = ['v1', 'v2', 'v3'];
/** Long enough that a busy machine ends no lease. */
const PROMISE_MS = 2_000;

let server: JetstreamCluster;
let browser: TestBrowser;
const folder = fileDirectory();

// Installs a browser first if there is none.
beforeAll(async () => {
  [server, browser] = await Promise.all([JetstreamCluster.start(1), TestBrowser.start()]);
}, 600_000);
afterAll(async () => {
  await browser?.[Symbol.asyncDispose]();
  await server?.[Symbol.asyncDispose]();
});

const backends = usePoolBackends(() => server.urls);
const rpc = () => new NatsRpcDriver({ servers: server.urls });

async function startVoter(id: string): Promise<Voter> {
  const directory = await mkdtemp(join(folder, id));
  const voter = await Voter.start({
    id,
    voters: VOTERS,
    initialClusterState: 'new',
    directory,
    rpc: rpc(),
    promiseMs: PROMISE_MS,
    replace: true,
  });
  onTestFinished(() => voter.close());
  return voter;
}

async function startCopy(options: PoolOptions, shards: number): Promise<Pool> {
  const pool = await Pool.join(options);
  onTestFinished(() => pool.close());
  pool.on('asyncError', () => undefined);
  for (const leading of [pool.lead({ shards }, work), pool.lead('nightly-report', work)])
    leading.catch(() => undefined);
  return pool;
}

async function startDashboard(...args: readonly string[]): Promise<GraftProcess> {
  const started = await GraftProcess.start([
    'dashboard',
    '--listen',
    '0',
    ...(args.includes('--postgres') ? [] : ['--server', server.urls.join()]),
    '--timeout',
    '5s',
    ...args,
  ]);
  await started.says(/^http:\S+\n/);
  return started;
}

/** Waits until the picture has so many squares: led, to hand over, and still to get. */
async function draws({ page }: Visit, squares: readonly number[]): Promise<void> {
  const count = `['.stack-led .within', '.surplus', '.lacking'].map((kind) =>
    [...document.querySelectorAll(kind)].map((path) => path.getAttribute('d')).join('').split('z').length - 1)`;
  await vi.waitFor(async () => expect(await page.evaluate(count)).toEqual(squares), LIMIT);
}

/**
 * Runs as a process, since loading the command here would block the members. It gives the pool one second to respond, which
 * a busy machine can miss. Then it has changed nothing.
 */
async function stepDown(pool: string, election: string, ...flags: readonly string[]): Promise<void> {
  const ended = await vi.waitUntil(async () => {
    const result = await graft(['step-down', '--pool', pool, '--election', election, ...flags]);
    return result.code !== EXIT.noLeader && result.code !== EXIT.unreachable && result;
  }, LIMIT);
  expect(ended).toMatchObject({ code: 0, stdout: expect.stringContaining(`has handed ${election} over`) });
}

test('1,000 shards: a tenth copy gets its share, a voter is lost and replaced, and then all voters are gone', async () => {
  const copy = (number: number) => startCopy({ name: 'orders', member: `web-${number}`, rpc: rpc() }, 1_000);
  // The copies come first. Otherwise the fastest one would get all shards, and need long to hand them over.
  await Promise.all([1, 2, 3, 4, 5, 6, 7, 8, 9].map(copy));
  const voters = await Promise.all(VOTERS.map(startVoter));
  await using dashboard = await startDashboard('--pool', 'orders');
  const url = dashboard.stdout.trim();
  await using visit = await browser.visit(url);
  await shows(visit, '#spreads h2', /^shard: 1,000 shards over 9 members, evenly spread: 111 or 112 each$/);

  // It has to wait for six promises before it gets anything.
  await copy(10);
  await draws(visit, [900, 100, 100]);
  await draws(visit, [1_000, 0, 0]);
  await shows(visit, '#headline', /^All shards are led, evenly$/);
  await shows(visit, '#changes', /shards moved, evenly spread: 100 each.*web-10 has joined/);
  await shows(visit, '#elections', /^nightly-report is led by web-\d+ term \d+$/);

  await stepDown('orders', 'shard.999', '--server', server.urls.join());

  await voters.pop()?.close();
  await shows(visit, '#keepers', /v3 does not answer/);
  await shows(visit, '#troubles', /one more loss/);
  for (const colorScheme of ['light', 'dark'] as const) {
    await visit.page.emulateMedia({ colorScheme });
    expect(await visit.faintTexts()).toEqual([]);
  }
  await visit.page.setViewportSize({ width: 320, height: 640 });
  await vi.waitFor(async () => expect(await visit.overflowPx()).toBeLessThanOrEqual(0), LIMIT);
  voters.push(await startVoter('v3'));
  await shows(visit, '#counts', /^10 members · 1,001 elections · 3 of 3 voters in step$/);

  await Promise.all(voters.map((voter) => voter.close()));
  await shows(visit, '#headline', /^Unreachable$/);
  await shows(visit, '#counts', /^0 of 3 voters answer$/);
  await shows(visit, '#keepers', /^(v\d does not answer ){3}$/);
  await find(visit, '7');
  await shows(visit, 'output', /the pool is unreachable/);
  expect(visit.complaints).toEqual([]);
  expect(await dashboard.end('SIGINT')).toBe(0);
  await shows(visit, '#sight', /no connection/);
});

test.each(BUCKET_BACKENDS)(
  'on %s it shows the same picture; it only watches, and is not there for other sites',
  async (backend) => {
    const pool = { name: 'tenants', ...backends.options(backend), promiseMs: PROMISE_MS };
    const [first] = await Promise.all(['a', 'b'].map((member) => startCopy({ ...pool, member }, 30)));
    await using dashboard = await startDashboard('--pool', 'tenants', ...backends.flags(backend));
    const url = dashboard.stdout.trim();
    await using visit = await browser.visit(url);
    await shows(visit, '#spreads h2', /30 shards over 2 members, evenly spread: 15 each/);
    await stepDown('tenants', 'shard.7', ...backends.flags(backend));
    await first?.close();
    for (const change of [/evenly spread: 30 each/, /a is gone/]) await shows(visit, '#changes', change);
    await draws(visit, [30, 0, 0]);
    await shows(visit, '#keepers-title', /^Servers/);
    expect(visit.complaints).toEqual([]);
    expect((await fetch(new URL('step-down', url), { method: 'POST' })).status).toBe(403);
    expect((await visit.page.goto(url.replace('127.0.0.1', REBOUND)))?.status()).toBe(421);
  },
);

test('the page names a failing shard and a draining member, and shows the error as text', async () => {
  const jetstream = { servers: server.urls };
  const pool = await Pool.join({ name: 'failing', member: 'web-1', jetstream, promiseMs: PROMISE_MS });
  onTestFinished(() => pool.close());
  pool.on('asyncError', () => undefined);
  // Only the library's own errors are published whole, markup included.
  const failure = new GraftError('INVALID_VALUE', '<i>no database</i>');
  void pool.lead({ name: 'tenant', shards: ['17'] }, () => Promise.reject(failure), {
    retry: true,
  });
  await using dashboard = await startDashboard('--pool', 'failing', '--jetstream');
  await using visit = await browser.visit(dashboard.stdout.trim());
  await shows(visit, '#problems', /tenant\.17 failing, no leader .* ago on web-1: <i>no database<\/i>/);
  await shows(visit, '#headline', /^Work is failing$/);
  await pool.drain();
  await shows(visit, '#problems', /member web-1 is draining/);
});

test.each(['voters', ...BUCKET_BACKENDS])(
  'on %s, the page names the leader of each of 12 shards, and its history has an outage of all members',
  async (backend) => {
    const hasVoters = backend === 'voters';
    if (hasVoters) await Promise.all(VOTERS.map(startVoter));
    const options = () => (hasVoters ? { rpc: rpc() } : { ...backends.options(backend), promiseMs: PROMISE_MS });
    const start = (member: string) => startCopy({ name: 'small', member, ...options() }, 12);
    const members = await Promise.all(['a', 'b'].map(start));
    await using dashboard = await startDashboard('--pool', 'small', ...(hasVoters ? [] : backends.flags(backend)));
    await using visit = await browser.visit(dashboard.stdout.trim());
    await shows(visit, '#spreads h2', /evenly spread: 6 each/);
    const shards = [...Array(12).keys()];
    const owned = members.map((pool) => shards.filter((shard) => pool.isLeader(`shard.${shard}`)));
    expect(await visit.page.locator('.stack-led .shard-names').allTextContents()).toEqual(
      owned.map((each) => each.join(', ')),
    );
    await find(visit, `${owned[1][0]}`);
    await shows(visit, 'output', new RegExp(`shard\\.${owned[1][0]} was led by b, term \\d+$`));
    await find(visit, '<i>12</i>');
    await shows(visit, 'output', /there is no shard\.<i>12<\/i>$/);
    await find(visit, `shard.${owned[0][0]}`);
    await shows(visit, 'output', /was led by a, term/);
    await find(visit, 'a b');
    await shows(visit, 'output', /"shard\.a b"/);

    await Promise.all(members.map((pool) => pool.close()));
    await shows(visit, '#changes', /the pool has no members/);
    for (const member of ['a', 'b']) await shows(visit, '#changes', new RegExp(`shard: ${member} is gone`));
    await start('c');
    await shows(visit, '#changes', /the pool has members again.*the pool has no members/);
    await shows(visit, '#changes', /evenly spread: 12 each.*shard: c has joined/);
  },
);
