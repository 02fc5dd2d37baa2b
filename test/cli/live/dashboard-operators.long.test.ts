// graft dashboard in a real browser while things go wrong: competing operators, a restart behind nginx, and outages.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { startNginx } from '../../kv/client/nginx.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess } from '../graft-process.ts';
import { TestBrowser } from './browser.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

const VOTERS = ['a', 'b', 'c'];
/** Timings with which a busy machine causes no change of leader. */
const STEADY = '--election-timeout-min 4s --election-timeout-max 4.8s --heartbeat-interval 150ms'.split(' ');
const LIMIT = { timeout: 30_000, interval: 100 };
/** After its first poll, this dashboard's pages keep showing a leader that has gone. */
const OUT_OF_DATE = ['--interval', '600s'];

let server: NatsServer;
let folder: string;
let browser: TestBrowser;
const nodes = new Map<string, GraftProcess>();

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'graft-dashboard-'));
  [server, browser] = await Promise.all([NatsServer.start(), TestBrowser.start()]);
}, 600_000);
afterAll(async () => {
  await browser?.[Symbol.asyncDispose]();
  await Promise.all([...nodes.values()].map((node) => node[Symbol.asyncDispose]()));
  await server?.stop();
  await rm(folder, { recursive: true, force: true });
});

const cluster = () => ['--cluster', 'jobs', '--server', server.url];

beforeEach(async () => {
  for (const id of VOTERS.filter((each) => nodes.get(each)?.hasEnded ?? true)) {
    const own = ['--voters', VOTERS.join(), '--id', id, '--log', join(folder, `${id}.json`), '--allow-step-down'];
    nodes.set(id, await GraftProcess.start(['run', ...cluster(), ...own, ...STEADY, '--', 'sleep', '600']));
  }
  await leadership();
});

/** Waits until the cluster is healthy, and returns its leader and term. */
async function leadership(): Promise<{ readonly leader: string; readonly term: number }> {
  return await vi.waitFor(async () => {
    const { code, stdout } = await graftHere(['status', ...cluster(), '--json']);
    expect(code).toBe(0);
    const { leader, term, nodes: reports } = JSON.parse(stdout);
    expect(reports.map((report) => report.leader)).toEqual([leader, leader, leader]);
    return { leader, term };
  }, LIMIT);
}

async function startDashboard(more: readonly string[] = [], port = 0): Promise<GraftProcess> {
  const args = ['dashboard', '--listen', `${port}`, '--allow-step-down', ...cluster(), ...more];
  const started = await GraftProcess.start(args);
  await started.says(/^http:\S+\n/);
  return started;
}

async function shows(page: Page, selector: string, pattern: RegExp): Promise<void> {
  await vi.waitFor(async () => expect(await page.textContent(selector)).toMatch(pattern), LIMIT);
}

async function confirm(page: Page, button: string): Promise<void> {
  await page.getByRole('button', { name: button }).click();
  await page.getByRole('button', { name: 'Hand over' }).click();
}

const followerOf = (leader: string) => VOTERS.find((id) => id !== leader);

test.each(['Step down', 'Make leader'])('"%s" is refused if another operator was faster', async (action) => {
  const { leader, term } = await leadership();
  const [next, other] = VOTERS.filter((id) => id !== leader);
  await using dashboard = await startDashboard(OUT_OF_DATE);
  await using first = await browser.visit(dashboard.stdout.trim());
  await using second = await browser.visit(dashboard.stdout.trim());
  await confirm(first.page, `Make leader: ${next}`);
  await vi.waitFor(async () => expect((await leadership()).leader).toBe(next), LIMIT);
  const after = await leadership();
  await confirm(second.page, `${action}: ${action === 'Step down' ? leader : other}`);
  await shows(second.page, '#outcome', new RegExp(`^Nothing was handed over: ${leader} no longer leads term ${term}`));
  expect(await leadership()).toEqual(after);
});

test('a confirmation for an earlier term of the same leader is refused', async () => {
  const { leader, term } = await leadership();
  await using dashboard = await startDashboard(OUT_OF_DATE);
  await using visit = await browser.visit(dashboard.stdout.trim());
  for (const to of [followerOf(leader), leader]) {
    await vi.waitFor(
      async () => expect((await graftHere(['step-down', ...cluster(), '--to', to])).code).toBe(0),
      LIMIT,
    );
  }
  const after = await leadership();
  await confirm(visit.page, `Step down: ${leader}`);
  await shows(visit.page, '#outcome', new RegExp(`${leader} no longer leads term ${term}`));
  expect(await leadership()).toEqual(after);
});

test.each([
  [6, []],
  [8, OUT_OF_DATE],
])('with %i tabs in one browser, all are live, and a step-down is carried out %j', async (count, flags) => {
  const { leader } = await leadership();
  await using dashboard = await startDashboard(flags);
  await using visit = await browser.visit(dashboard.stdout.trim());
  const tabs = [visit.page];
  while (tabs.length < count) {
    tabs.push(await visit.page.context().newPage());
    await tabs.at(-1).goto(dashboard.stdout.trim());
  }
  for (const tab of tabs) await shows(tab, '#sight', /^live$/);
  await confirm(tabs.at(-1), `Step down: ${leader}`);
  await vi.waitFor(async () => expect((await leadership()).leader).not.toBe(leader), LIMIT);
});

test('behind nginx, the page reconnects after a restart of the dashboard, and its buttons work', async () => {
  const [own, proxied] = await freePorts(2);
  await using before = await startDashboard([], own);
  const upstream = { url: before.stdout.trim() };
  const { url } = await startNginx(proxied, [upstream], 'proxy_set_header Host $http_host;', '');
  await vi.waitFor(() => fetch(url), LIMIT);
  await using visit = await browser.visit(url);
  const { page } = visit;
  await shows(page, '#sight', /^live$/);
  await Promise.all([page.waitForResponse((response) => response.status() === 502), before.end('SIGTERM')]);
  await shows(page, '#sight', /^no connection to graft dashboard \(HTTP 502\); trying again\./);
  await using _after = await startDashboard([], own);
  await shows(page, '#sight', /^live$/);
  const { leader } = await leadership();
  await confirm(page, `Step down: ${leader}`);
  await shows(page, '#outcome', new RegExp(`^${leader} has handed over`));
});

test.each(['Step down', 'Make leader'])('the message of "%s" goes when the new leader is killed', async (action) => {
  const { leader } = await leadership();
  await using dashboard = await startDashboard();
  await using visit = await browser.visit(dashboard.stdout.trim());
  await confirm(visit.page, `${action}: ${action === 'Step down' ? leader : followerOf(leader)}`);
  await shows(visit.page, '#outcome', /which leads term \d+$/);
  await nodes.get((await leadership()).leader).end('SIGKILL');
  await shows(visit.page, '#outcome', /^$/);
});

test('the gap between two leaders is shown as approximate', async () => {
  await using dashboard = await startDashboard();
  await using visit = await browser.visit(dashboard.stdout.trim());
  await nodes.get((await leadership()).leader).end('SIGKILL');
  await shows(visit.page, '#periods', /nobody leads, for about \d+\.\ds(?! so far)/);
  expect(await visit.page.textContent('.timeline-card')).not.toMatch(/\d ms/);
});

test.each([
  ['NATS is frozen', () => server.freeze()],
  ['all nodes are killed', () => Promise.all([...nodes.values()].map((node) => node.end('SIGKILL')))],
])('if %s, the page keeps the voters and the last term, and does not guess the cause', async (_, fail) => {
  const { term } = await leadership();
  await using dashboard = await startDashboard();
  await using visit = await browser.visit(dashboard.stdout.trim());
  const { page } = visit;
  try {
    await fail();
    await shows(page, '#counts', new RegExp(`^0 of 3 voters answer · term ${term}$`));
    expect(await page.locator('.row-missing th').allTextContents()).toEqual(VOTERS);
    expect(await page.textContent('#troubles')).toMatch(/check that the nodes are running and reachable/);
    expect(await page.textContent('#ring')).not.toContain('nobody leads');
    expect([await visit.faintTexts(), visit.complaints]).toEqual([[], []]);
  } finally {
    server.thaw();
  }
});
