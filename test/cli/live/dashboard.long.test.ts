// graft dashboard in a real browser, over a real nats-server, with nodes in processes of their own (docs/operations/monitoring.md).
import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { MemoryLog, Node } from '../../../src/index.ts';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { fileDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess } from '../graft-process.ts';
import { REBOUND, TestBrowser, type Visit } from './browser.ts';

const VOTERS = ['a', 'b', 'c'];
/** Timings with which a busy machine causes no change of leader. */
const STEADY = ['--election-timeout-min', '4s', '--election-timeout-max', '4.8s', '--heartbeat-interval', '150ms'];
const LIMIT = { timeout: 30_000, interval: 100 };
const DESKTOP = { viewport: { width: 1_280, height: 900 } };
const ANIMATED = { reducedMotion: 'no-preference' } as const;
const PHONE = { viewport: { width: 320, height: 640 }, isMobile: true, hasTouch: true, deviceScaleFactor: 2 };

let server: NatsServer;
const folder = fileDirectory();
let browser: TestBrowser;
let dashboard: GraftProcess;
/** A dashboard that only watches, and that has another host name too. */
let watching: GraftProcess;
const nodes = new Map<string, GraftProcess>();

// Installs a browser first if there is none.
beforeAll(async () => {
  [server, browser] = await Promise.all([NatsServer.start(), TestBrowser.start()]);
  await Promise.all(VOTERS.map(startNode));
  const dashboards = [startDashboard('--allow-step-down'), startDashboard('--allow-host', REBOUND)] as const;
  [dashboard, watching] = await Promise.all(dashboards);
}, 600_000);
afterAll(async () => {
  await browser?.[Symbol.asyncDispose]();
  await Promise.all([dashboard, watching, ...nodes.values()].map((one) => one?.[Symbol.asyncDispose]()));
  await server?.stop();
});

const asked = () => ['--cluster', 'jobs', '--server', server.url];

async function startNode(id: string): Promise<void> {
  const own = ['--voters', VOTERS.join(','), '--id', id, '--log', join(folder, `${id}.json`), '--allow-step-down'];
  nodes.set(id, await GraftProcess.start(['run', ...asked(), ...own, ...STEADY, '--', 'sleep', '600']));
}

async function startDashboard(...more: readonly string[]): Promise<GraftProcess> {
  return await startDashboardOf(...asked(), ...more);
}

async function startDashboardOf(...args: readonly string[]): Promise<GraftProcess> {
  const started = await GraftProcess.start(['dashboard', '--listen', '0', ...args]);
  await started.says(/^http:\S+\n/);
  return started;
}

/** Returns the term of the present leader, from the nodes themselves. */
async function ledTerm(): Promise<number> {
  const { stdout } = await graftHere(['status', ...asked(), '--json']);
  return JSON.parse(stdout).term;
}

const urlOf = ({ stdout }: GraftProcess) => stdout.trim();

/** Resolves with the text of the element `selector`, when it matches. */
async function shows(page: Page, selector: string, pattern: RegExp): Promise<string> {
  return await vi.waitFor(async () => {
    const text = (await page.textContent(selector)) ?? '';
    if (!pattern.test(text)) throw new Error(`${selector} is ${JSON.stringify(text)}, which is not ${pattern}`);
    return text;
  }, LIMIT);
}

/** Returns the leader that the page shows, when it is no longer `former`. */
async function leaderShown(page: Page, former = ''): Promise<string> {
  const headline = await shows(page, '#headline', new RegExp(`^(?!Nobody |${former || 'Nobody'} )\\w+ leads$`));
  return headline.replace(' leads', '');
}

/** Waits until the ring has so many links of each kind. A follower may answer just before it hears of a new leader. */
async function draws(page: Page, links: { readonly heard: number; readonly missing: number }): Promise<void> {
  const count = (kind: string) => page.locator(`.link-${kind}`).count();
  await vi.waitFor(async () => {
    expect({ heard: await count('heard'), missing: await count('missing') }).toEqual(links);
  }, LIMIT);
}

/** Checks that the whole page is visible, and that there was no error. */
async function expectSound(visit: Visit): Promise<void> {
  expect(await visit.faintTexts()).toEqual([]);
  expect(await visit.overflowPx()).toBe(0);
  expect(visit.complaints).toEqual([]);
}

describe('a page of graft dashboard', () => {
  test('shows the leader, the rest of its lease, every node, and links with heartbeats', async () => {
    await using visit = await browser.visit(urlOf(dashboard), ANIMATED);
    const { page } = visit;
    const leader = await leaderShown(page);
    await shows(page, '#counts', /^3 of 3 voters answer · term \d+$/);
    await shows(page, '.node-leader .node-id', new RegExp(`^${leader}$`));
    await shows(page, '.row-leader th', new RegExp(`^${leader}$`));
    await shows(page, '.caption-lease', /^lease \d+ ms$/);
    await draws(page, { heard: 2, missing: 0 });
    await vi.waitFor(async () => {
      expect(await page.getByRole('row').count()).toBe(1 + VOTERS.length);
      expect(await page.getAttribute('#ring', 'aria-label')).toContain(`${leader}: leads`);
      expect(await page.title()).toBe(`${leader} leads · graft`);
    }, LIMIT);
    await expectSound(visit);
  });

  test('shows without a reload, after kill -9 of the leader, the new leader, the silent node, and the history', async () => {
    await using visit = await browser.visit(urlOf(dashboard), ANIMATED);
    const { page } = visit;
    const former = await leaderShown(page);
    // The element contains only the newest announcement. Screen readers hear all of them.
    await page.evaluate(`{
      globalThis.isTheSamePage = true;
      globalThis.announced = [];
      const announcer = document.querySelector('#announcer');
      const hear = () => globalThis.announced.push(announcer.textContent);
      new MutationObserver(hear).observe(announcer, { childList: true, characterData: true, subtree: true });
    }`);
    await nodes.get(former)?.end('SIGKILL');
    const leader = await leaderShown(page, former);
    await shows(page, '#counts', /^2 of 3 voters answer/);
    await shows(page, '.row-missing', new RegExp(`^${former}no answer`));
    await draws(page, { heard: 1, missing: 1 });
    // A poll whose answers come late adds a period in between.
    const history = new RegExp(
      `^${leader}, term \\d+, for .+ so far\n(.+\n)*nobody leads, for .+\n(.+\n)*${former}, term \\d+, for about \\S+( \\S+)?\n`,
    );
    await vi.waitFor(async () => {
      expect(`${(await page.locator('#periods span').allTextContents()).join('\n')}\n`).toMatch(history);
    }, LIMIT);
    expect(await page.locator('.lanes span').allTextContents()).toEqual(
      expect.arrayContaining([former, leader, 'nobody leads']),
    );
    expect(await page.locator('.bar-nobody').count()).toBeGreaterThan(0);
    await shows(page, '#changes', new RegExp(`${former} does not answer`));
    expect(await page.evaluate<string>('globalThis.announced.join()')).toContain(`${former} does not answer`);
    expect(await page.evaluate('globalThis.isTheSamePage')).toBe(true);
    await expectSound(visit);
  });

  test.each([
    ['a desktop', DESKTOP],
    ['a phone of 320 pixels', PHONE],
  ])('is readable and never wider than the screen, with a missing voter, in light and dark: %s', async (_, device) => {
    await using visit = await browser.visit(urlOf(dashboard), device);
    const { page } = visit;
    await shows(page, '.row-missing', /no answer/);
    for (const [colorScheme, ground] of [
      ['dark', 'rgb(13, 18, 24)'],
      ['light', 'rgb(243, 245, 249)'],
    ] as const) {
      await page.emulateMedia({ colorScheme });
      expect(await page.evaluate('getComputedStyle(document.body).backgroundColor')).toBe(ground);
      await expectSound(visit);
      await page.getByRole('button', { name: /^Make leader/ }).click();
      await shows(page, '#step-down-question', /ends its work first; then \w takes over\.$/);
      await expectSound(visit);
      await page.getByRole('button', { name: 'Cancel' }).click();
    }
  });

  test('twin: text with too little contrast and boxes that are too wide are found', async () => {
    await using visit = await browser.visit(urlOf(dashboard), PHONE);
    await leaderShown(visit.page);
    await visit.page.evaluate(`
      document.body.style.minWidth = '400px';
      document.getElementById('counts').style.color = 'rgb(150, 150, 150)';`);
    expect(await visit.faintTexts()).toEqual([expect.stringMatching(/voters answer.*: 2\.\d\d$/)]);
    expect(await visit.overflowPx()).toBeGreaterThan(0);
  });

  test('makes the leader hand over by keyboard alone; Escape changes nothing', async () => {
    await using visit = await browser.visit(urlOf(dashboard));
    const { page } = visit;
    const former = await leaderShown(page);
    const heir = await shows(page, '.row-follower th', /^\w$/);
    const focused = () => page.evaluate<string>('document.activeElement.getAttribute("aria-label") ?? ""');
    const tabTo = async (name: string) => {
      for (let presses = 0; presses < 20 && (await focused()) !== name; presses++) await page.keyboard.press('Tab');
      expect(await focused()).toBe(name);
    };
    await tabTo(`Make leader: ${heir}`);
    // The focus is visible, and stays there while the page changes.
    expect(await page.evaluate('getComputedStyle(document.activeElement).outlineStyle')).toBe('solid');
    await page.keyboard.press('Enter');
    await page.keyboard.press('Escape');
    expect(await focused()).toBe(`Make leader: ${heir}`);
    expect(await page.textContent('#outcome')).toBe('');
    await page.keyboard.press('Enter');
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    await shows(page, '#outcome', new RegExp(`^${former} has handed over to ${heir}, which leads term \\d+$`));
    expect(await leaderShown(page, former)).toBe(heir);
    await expectSound(visit);
  });

  test('does not send a request to a new leader that was meant for the one before', async () => {
    await using visit = await browser.visit(urlOf(dashboard));
    const { page } = visit;
    const former = await leaderShown(page);
    await page.getByRole('button', { name: `Step down: ${former}` }).click();
    await page.getByText('Hand over?').waitFor();
    expect((await graftHere(['step-down', ...asked()])).code).toBe(0);
    await leaderShown(page, former);
    const term = await ledTerm();
    await page.getByRole('button', { name: 'Hand over' }).click();
    await shows(page, '#outcome', new RegExp(`^Nothing was handed over: ${former} no longer leads`));
    expect([await ledTerm(), await visit.faintTexts()]).toEqual([term, []]);
  });

  test('has no buttons if the dashboard was started without --allow-step-down, and says so', async () => {
    await using visit = await browser.visit(urlOf(watching));
    await leaderShown(visit.page);
    expect(await visit.page.getByRole('button').count()).toBe(0);
    await visit.page.getByText('This page is read-only').waitFor();
    await expectSound(visit);
  });

  test('runs only its own scripts, even if others were written into it; twin: without its policy it would run them', async () => {
    const inject = `try {
      const script = document.createElement('script');
      script.textContent = 'globalThis.harm = true';
      document.body.append(script);
      document.body.insertAdjacentHTML('beforeend', '<img src="x" onerror="globalThis.harm = true">');
    } catch {}
    new Promise((resolve) => setTimeout(() => resolve(globalThis.harm === true), 100))`;
    await using visit = await browser.visit(urlOf(dashboard));
    expect(await visit.page.evaluate(inject)).toBe(false);
    await using unprotected = await browser.visit(urlOf(dashboard), { bypassCSP: true });
    expect(await unprotected.page.evaluate(inject)).toBe(true);
  });
});

describe('a page of another site', () => {
  test('in the same browser gets nothing, can command nothing, and cannot frame the page', async () => {
    const site = createServer((_, response) => response.setHeader('content-type', 'text/html').end('<!doctype html>'));
    await once(site.listen(0, '127.0.0.1'), 'listening');
    try {
      const address = site.address();
      const port = typeof address === 'object' ? address?.port : undefined;
      await using visit = await browser.visit(`http://127.0.0.1:${port}/`);
      const { page } = visit;
      const attack = (code: string) => page.evaluate(code.replaceAll('$URL', urlOf(dashboard)));
      expect(await attack(`fetch('$URLsnapshot').then(() => 'received', () => 'nothing')`)).toBe('nothing');
      const before = await ledTerm();
      await attack(
        `fetch('$URLstep-down', { method: 'POST', mode: 'no-cors', body: '{}' }).then(() => undefined).catch(() => undefined)`,
      );
      expect(await ledTerm()).toBe(before);
      await attack(`new Promise((resolve) => {
        const frame = document.createElement('iframe');
        frame.onload = resolve;
        frame.src = '$URL';
        document.body.append(frame);
      }).then(() => undefined)`);
      expect(visit.complaints.join('\n')).toMatch(/frame-ancestors|X-Frame-Options|refused to connect/i);
    } finally {
      site.close();
      site.closeAllConnections();
    }
  });

  test('whose host name points to this machine (DNS rebinding) gets nothing', async () => {
    await using visit = await browser.visit(urlOf(dashboard).replace('127.0.0.1', REBOUND));
    expect(await visit.page.textContent('body')).toContain('is not allowed: start graft dashboard with --allow-host');
  });

  test('twin: if the host name is allowed, it shows the page', async () => {
    await using visit = await browser.visit(urlOf(watching).replace('127.0.0.1', REBOUND));
    await leaderShown(visit.page);
  });
});

test('the lease shrinks from frame to frame; for readers who want no motion, from one snapshot to the next', async () => {
  await using visit = await browser.visit(urlOf(dashboard), ANIMATED);
  await using still = await browser.visit(urlOf(dashboard), { reducedMotion: 'reduce' });
  const pages = [visit.page, still.page];
  await Promise.all(pages.map((page) => shows(page, '#sight', /^live$/)));
  const begin = `{
    globalThis.arcs = new Set();
    const look = () => {
      globalThis.arcs.add(document.querySelector('.lease-arc').getAttribute('stroke-dasharray'));
      requestAnimationFrame(look);
    };
    look();
  }`;
  await Promise.all(pages.map((page) => page.evaluate(begin)));
  await vi.waitFor(async () => {
    const seen = pages.map((page) => page.evaluate<number>('globalThis.arcs.size'));
    const [moving = 0, unmoved = 0] = await Promise.all(seen);
    // Both receive the same snapshots. There is time for some frames between two of them.
    expect(moving).toBeGreaterThan(2 * unmoved + 10);
  }, LIMIT);
});

describe('a page never shows old information as new', () => {
  test('if the dashboard is paused, the page says that there is no update', async () => {
    await using visit = await browser.visit(urlOf(dashboard));
    await shows(visit.page, '#sight', /^live$/);
    dashboard.signal('SIGSTOP');
    try {
      await shows(visit.page, '#sight', /^no update for \d+s$/);
      expect(await visit.page.title()).toMatch(/^\(\w leads\?\) · graft$/);
    } finally {
      dashboard.signal('SIGCONT');
    }
    await shows(visit.page, '#sight', /^live$/);
    await expectSound(visit);
  });

  test('if nats-server is away, the page says that nobody can be asked, and goes on when it is back', async () => {
    await using visit = await browser.visit(urlOf(dashboard));
    await leaderShown(visit.page);
    await server.kill();
    await shows(visit.page, '#headline', /^Unreachable$/);
    await shows(visit.page, '#troubles', /^Unreachable, so this is the last known state: /);
    expect(await visit.page.getByRole('button').count()).toBe(0);
    await expectSound(visit);
    await server.restart();
    await leaderShown(visit.page);
    await shows(visit.page, '#periods', /not reachable, for /);
    await expectSound(visit);
  });

  test('if the dashboard ends while a page is open, it ends at once with code 0, and the page says so', async () => {
    await using visit = await browser.visit(urlOf(dashboard));
    await leaderShown(visit.page);
    expect(await dashboard.end('SIGTERM')).toBe(0);
    await shows(visit.page, '#sight', /^no connection to graft dashboard; trying again\. Last update .+ ago$/);
    expect(dashboard.stderr).toBe('');
  });
});

test('over HTTP it shows a cluster in the same way as over NATS', async () => {
  await using ports = await ReservedPorts.reserve(1);
  const [port = 0] = ports.all;
  await ports.take(port);
  const peers = { solo: `http://127.0.0.1:${port}` };
  await using _node = await Node.start({
    ...{ cluster: { name: 'web', voters: ['solo'] }, id: 'solo', log: new MemoryLog() },
    rpc: new HttpRpcDriver({ peers }),
  });
  await using web = await startDashboardOf('--cluster', 'web', '--peers', `solo=${peers.solo}`);
  await using visit = await browser.visit(urlOf(web));
  expect(await leaderShown(visit.page)).toBe('solo');
  await expectSound(visit);
});

test('replicas have three more columns, which fit every screen; twin: a plain election has none of them', async () => {
  const own = (id: string) => ['--voters', 'a,b', '--id', id, '--dir', join(folder, `kv-${id}`), '--serve', '0'];
  const flags = ['--cluster', 'flags', '--server', server.url];
  const startReplica = (id: string) => GraftProcess.start(['kv', ...flags, ...own(id), ...STEADY]);
  await using _a = await startReplica('a');
  await using web = await startDashboardOf(...flags, '--allow-step-down');
  await using visit = await browser.visit(urlOf(web));
  const { page } = visit;
  const headings = (of: Page) => of.getByRole('columnheader', { name: /Counts|Committed|Applied/ }).count();
  await shows(page, '[data-label="Counts"]', /^no$/);
  await expectSound(visit);
  await using _b = await startReplica('b');
  await shows(page, '[data-label="Counts"]', /^yes$/);
  for (const column of ['Committed', 'Applied']) await shows(page, `[data-label="${column}"]`, /^[1-9]\d*$/);
  expect(await headings(page)).toBe(3);
  await shows(page, '[data-label="Keys"]', /^0$/);
  await shows(page, '[data-label="Size"]', /^0 B$/);
  expect(await page.getByRole('columnheader', { name: /Keys|Size/ }).count()).toBe(2);
  for (const width of [1_280, 1_000, 660, 320]) {
    await page.setViewportSize({ width, height: 900 });
    await vi.waitFor(() => expectSound(visit), LIMIT);
  }

  await using plain = await browser.visit(urlOf(watching));
  await leaderShown(plain.page);
  expect(await headings(plain.page)).toBe(0);
});
