// The dashboard in a real browser, for sequences of states that real processes pass too quickly or too rarely.
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { readAssets } from '../../../src/cli/dashboard/assets.ts';
import { DashboardServer } from '../../../src/cli/dashboard/dashboard-server.ts';
import { Observation } from '../../../src/cli/dashboard/observation.ts';
import { PoolObservation } from '../../../src/cli/dashboard/pool-observation.ts';
import { overviewOf } from '../../../src/pool/client/pool-overview.ts';
import { withoutRuns } from '../../../src/schedule/core/schedule-json.ts';
import { DIST } from '../../support/built.ts';
import { following, leading, statusOf } from '../dashboard/reports.ts';
import { nightly, poolOf, RUN_MS, replicasOf } from '../health/deployments.ts';
import { seenSpread, voterReport } from '../pool-reports.ts';
import { TestBrowser } from './browser.ts';
import { find, shows } from './pool-page.ts';

vi.setConfig({ testTimeout: 120_000 });

let browser: TestBrowser;
beforeAll(async () => {
  browser = await TestBrowser.start();
}, 600_000);
afterAll(() => browser?.[Symbol.asyncDispose]());

async function serve(page: 'cluster' | 'pool', options = {}): Promise<DashboardServer> {
  const assets = await readAssets(page, pathToFileURL(`${DIST}/cli/`));
  const listen = { host: '127.0.0.1', port: 0 };
  return DashboardServer.start({ listen, assets, names: [], cluster: 'jobs', patienceMs: 600_000, ...options });
}

function snapshotAfter(...statuses) {
  const observation = new Observation(0);
  for (const status of statuses) observation.take(status);
  return observation.snapshot(statuses.at(-1).atMs, 0);
}

const ledBy = (leader: string, term: number, atMs = 0) =>
  statusOf(atMs, ...[...'abc'].map((id) => (id === leader ? leading(id, term) : following(id, leader, term))));

test('a follower that responds after a handover adds no second leader of that term; times are in UTC', async () => {
  const late = statusOf(1_000, leading('a', 1), following('b', 'a', 1), following('c', 'b', 2));
  await using server = await serve('cluster');
  await using visit = await browser.visit(server.url, { timezoneId: 'Asia/Tokyo' });
  server.publish(snapshotAfter(ledBy('a', 1), late, ledBy('b', 2, 2_000)));
  await shows(visit, '#periods', /^00:00:02\.000Zb, term 2, [^Z]+00:00:00\.000Za, term 1, [^Z]+$/);
  await shows(visit, '#changes', /00:00:02\.000Zb leads term 2/);
  expect(await visit.page.textContent('#changes')).not.toContain('a leads term 2');
});

test('the time without a leader does not restart after an outage of NATS', async () => {
  const observation = new Observation(0);
  observation.take(statusOf(0, { id: 'a' }));
  observation.recordOutage('the server is away', 10_000);
  observation.take(statusOf(30_000, { id: 'a' }));
  await using server = await serve('cluster');
  await using visit = await browser.visit(server.url);
  server.publish(observation.snapshot(31_000, 0));
  await shows(visit, '#counts', /nobody leads for up to 31s/);
});

test('the refusal of "Make leader" stays until the leader changes', async () => {
  await using server = await serve('cluster', { stepDownClient: { status: async () => statusOf(0) } });
  await using visit = await browser.visit(server.url);
  server.publish(snapshotAfter(ledBy('a', 1)));
  await visit.page.getByRole('button', { name: 'Make leader: b' }).click();
  await visit.page.getByRole('button', { name: 'Hand over' }).click();
  await shows(visit, '#outcome', /^Nothing was handed over/);
  server.publish(snapshotAfter(statusOf(1, leading('a', 1), following('b', 'a', 1))));
  await shows(visit, '#counts', /^2 of 3/);
  await shows(visit, '#outcome', /^Nothing was handed over/);
  for (const [status, headline] of [
    [ledBy('b', 2), /^b leads$/],
    [statusOf(2, { id: 'a' }), /^Nobody leads$/],
  ]) {
    server.publish(snapshotAfter(status));
    await shows(visit, '#headline', headline);
    expect(await visit.page.textContent('#outcome')).toBe('');
  }
});

test('without its server, the page has the age of its data and no buttons', async () => {
  await using server = await serve('cluster', { stepDownClient: {} });
  await using visit = await browser.visit(server.url);
  server.publish(snapshotAfter(ledBy('a', 1)));
  await visit.page.getByRole('button', { name: 'Make leader: b' }).waitFor();
  await server.close();
  await shows(visit, '#sight', /^no connection to graft dashboard; trying again\. Last update [1-9].* ago$/);
  expect(await visit.page.getByRole('button').count()).toBe(0);
});

test('a lagging voter is highlighted, and a dead learner keeps its row', async () => {
  const members = [...'abcd'].map((id) => ({ id, role: id === 'd' ? 'learner' : 'voter', isActive: id !== 'd' }));
  const more = (id: string) => {
    const index = id === 'c' ? 40 : 9_000;
    const log = { lastIndex: index, commitIndex: index, appliedIndex: index };
    return { replica: { ...log, counts: true, role: 'voter', format: 2, members } };
  };
  await using server = await serve('cluster');
  await using visit = await browser.visit(server.url);
  server.publish(snapshotAfter(...[0, 2_000].map((atMs) => ({ ...replicasOf([...'abc'], { more }), atMs }))));
  await shows(visit, '#counts', /^3 of 3 voters answer/);
  expect(await visit.page.locator('[data-label=Role]').allTextContents()).toEqual([
    ...['leads', 'follows, heir', 'follows, lags', 'no answer, not a voter'],
  ]);
  const colours = await visit.page.$$eval('#nodes tbody th', (all) => all.map((each) => getComputedStyle(each).color));
  expect(colours[2]).not.toBe(colours[1]);
  expect([await visit.faintTexts(), visit.complaints]).toEqual([[], []]);
});

test('a failure stays while its schedule is handed over, until the history has a success', async () => {
  const failed = nightly({ state: 'failed' }, { error: 'SMTP 451' });
  const seen = new PoolObservation(poolOf([failed]), 0);
  await using server = await serve('pool');
  await using visit = await browser.visit(server.url);
  seen.take(poolOf([withoutRuns(failed)], {}, 'web-2'), 1);
  server.publish(seen.snapshot);
  await shows(visit, '#elections', /led by web-2/);
  expect(await visit.page.textContent('#headline')).toBe('A scheduled job has failed');
  expect(await visit.page.textContent('#schedules')).toContain('Last error: SMTP 451');
  seen.take(poolOf([nightly({}, { lastSuccessMs: RUN_MS })], {}, 'web-2'), 2);
  server.publish(seen.snapshot);
  await shows(visit, '#changes li', /schedule report has succeeded$/);
  expect(await visit.page.textContent('#headline')).toBe('All elections are led');
});

test('two pods, of which one is drained: the title, their names and the search', async () => {
  const pods = ['orders-worker-7d9f8b6c5d-x2k4p', 'orders-worker-7d9f8b6c5d-zq8wn'];
  const holders = pods.map((member, index) => ({ member, session: index + 1, led: 300 * index }));
  const members = [{ ...holders[0], profile: { metadata: '', isDraining: true, failures: [] } }];
  const pool = seenSpread([0, 300], { members, spreads: [{ group: 'tenant', shards: 300, holders }] });
  const reports = ['v1', 'v2', 'v3'].map((voter) => voterReport(voter, pool));
  await using server = await serve('pool', { findLeader: async (election) => `asked for ${election}` });
  await using visit = await browser.visit(server.url);
  server.publish(new PoolObservation(overviewOf('orders', reports), 0).snapshot);
  await shows(visit, '#spreads h2', /^tenant: 300 shards over one member \(and 1 draining\), evenly spread/);
  const lines = await visit.page.$$eval('.stack-led .member', (all) =>
    all.map((each) => Math.round(each.clientHeight / Number.parseFloat(getComputedStyle(each).lineHeight))),
  );
  expect(lines).toEqual([1, 1]);
  for (const [index, prefix] of ['', 'shard ', 'Shard  ', 'tenant ', 'tenant.'].entries()) {
    await find(visit, `${prefix}${index}`);
    await shows(visit, 'output', new RegExp(`Z: asked for tenant\\.${index}$`));
  }
  await visit.page.setViewportSize({ width: 320, height: 640 });
  expect(await visit.overflowPx()).toBe(0);
});
