// The layout of the dashboard in a real browser, for states that would take many processes to stage.

import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readAssets } from '../../../src/cli/dashboard/assets.ts';
import { DashboardServer } from '../../../src/cli/dashboard/dashboard-server.ts';
import { Observation } from '../../../src/cli/dashboard/observation.ts';
import { PoolObservation } from '../../../src/cli/dashboard/pool-observation.ts';
import { DIST } from '../../support/built.ts';
import { nightly, poolOf, RUN_MS, replicasOf } from '../health/deployments.ts';
import { TestBrowser } from './browser.ts';

let browser: TestBrowser;
beforeAll(async () => {
  browser = await TestBrowser.start();
}, 600_000);
afterAll(() => browser?.[Symbol.asyncDispose]());

async function serve(page: 'cluster' | 'pool', options = {}): Promise<DashboardServer> {
  const listen = { host: '127.0.0.1', port: 0 };
  return DashboardServer.start({
    listen,
    assets: await readAssets(page, pathToFileURL(`${DIST}/cli/`)),
    names: [],
    cluster: 'jobs',
    patienceMs: 600_000,
    ...options,
  });
}

function snapshotOf(status) {
  const observation = new Observation(0);
  observation.take(status);
  return observation.snapshot(0, 0);
}

/** Runs in the browser, and returns the texts of the ring that a link crosses or the frame cuts off. */
function obscuredTexts(): string[] {
  const points = [...document.querySelectorAll('.link')].flatMap((link) =>
    Array.from({ length: link.getTotalLength() }, (_, at) =>
      link.getPointAtLength(at).matrixTransform(link.getScreenCTM()),
    ),
  );
  const frame = document.querySelector('#ring').getBoundingClientRect();
  return [...document.querySelectorAll('#ring text')].flatMap((text) => {
    const { left, right, top, bottom } = text.getBoundingClientRect();
    const isCrossed = points.some(({ x, y }) => x > left && x < right && y > top && y < bottom);
    return isCrossed || left < frame.left || right > frame.right ? text.textContent : [];
  });
}

test.each([1_280, 320])('at %i px, no link crosses a label of the ring, whoever leads', async (width) => {
  await using server = await serve('cluster');
  await using visit = await browser.visit(server.url, { viewport: { width, height: 900 } });
  for (const length of [2, 3, 4, 5, 7, 9]) {
    const ids = Array.from({ length }, (_, index) => `replica-${length}-${index}`);
    for (const [index, leader] of ids.entries()) {
      server.publish(snapshotOf(replicasOf([...ids.slice(index), ...ids.slice(0, index)])));
      await visit.page.locator('#headline', { hasText: leader }).waitFor();
      expect(await visit.page.locator('.link').count()).toBe(length - 1);
      expect(await visit.page.evaluate(obscuredTexts), leader).toEqual([]);
    }
  }
});

/** Runs in the browser, and returns the words of the node table that span several lines or leave their card. */
function brokenWords(): string[] {
  const card = document.querySelector('.nodes-card').getBoundingClientRect();
  const texts = [...document.querySelectorAll('#nodes :is(th, td, button)')].map((cell) => cell.firstChild);
  return texts.flatMap((text) =>
    [...(text?.nodeValue ?? '').matchAll(/\S+/g)].flatMap(({ 0: word, index }) => {
      const range = new Range();
      range.setStart(text, index);
      range.setEnd(text, index + word.length);
      return range.getClientRects().length > 1 || range.getBoundingClientRect().right > card.right ? word : [];
    }),
  );
}

test('a term of 13 digits is readable in the ring, and breaks no word of the node table', async () => {
  const term = 1_798_462_613_042;
  const snapshot = snapshotOf(replicasOf([...'abc']));
  // The buttons make the table wider. Nobody presses them, so the client is never called.
  await using server = await serve('cluster', { stepDownClient: {} });
  await using visit = await browser.visit(server.url);
  server.publish({ ...snapshot, term, nodes: snapshot.nodes.map((node) => ({ ...node, term, replica: null })) });
  await visit.page.getByRole('button', { name: 'Make leader: b' }).waitFor();
  for (const width of [768, 1_000, 1_160, 1_280]) {
    await visit.page.setViewportSize({ width, height: 900 });
    expect.soft([await visit.page.evaluate(brokenWords), await visit.overflowPx()], `${width} px`).toEqual([[], 0]);
  }
  expect(await visit.page.locator('.node-term').allTextContents()).toEqual(['…042', '…042', '…042']);
  expect(await visit.page.locator('.caption').textContent()).toBe(`term ${term}`);
});

function withSchedules(page: string, schedules) {
  return page === 'pool'
    ? new PoolObservation(poolOf(schedules), 0).snapshot
    : snapshotOf(replicasOf([...'abc'], { more: () => ({ schedules }) }));
}

test.each(['cluster', 'pool'])('the page of a %s shows a schedule and its error, also on a phone', async (page) => {
  const schedules = [nightly({ state: 'failed', isManual: true }, { error: `<i>${'smtp'.repeat(40)}</i>` })];
  await using server = await serve(page);
  await using visit = await browser.visit(server.url, { viewport: { width: 320, height: 640 } });
  server.publish(withSchedules(page, schedules));
  await visit.page.locator('#schedules li').waitFor();
  expect(await visit.page.locator('#schedules').innerText()).toMatch(
    /failed, manual\s+Last success\s+2026-03-01T03:00:04Z\s+Next run\s+2026-03-03T03:00:00Z\s+Last error: <i>smtp/,
  );
  expect([await visit.overflowPx(), await visit.faintTexts(), visit.complaints]).toEqual([0, [], []]);
});

const FINISHED = {
  atMs: RUN_MS,
  attempt: 1,
  state: 'finished',
  startMs: RUN_MS,
  durationMs: 65_000,
  instance: 'web-1',
};
const FAILED = { atMs: RUN_MS - 86_400_000, attempt: 3, state: 'failed', error: `<img src=x>${'smtp'.repeat(17)}` };

test.each(['cluster', 'pool'])('the page of a %s shows the pause and the runs, which stay open', async (page) => {
  await using server = await serve(page);
  await using visit = await browser.visit(server.url, { viewport: { width: 320, height: 640 } });
  const publish = (more) => server.publish(withSchedules(page, [nightly({}, more)]));
  const runs = visit.page.locator('#schedules details li');
  publish({ runs: [FAILED], pausedMs: Date.now() - 26 * 3_600_000, nextMs: undefined });
  await visit.page.getByText('paused for 1d 2h').waitFor();
  expect(await runs.isVisible()).toBe(false);
  await visit.page.getByLabel('Runs of report').press('Enter');
  const failed = await runs.elementHandle();

  publish({ runs: [FINISHED, FAILED] });
  await runs.nth(1).waitFor();
  expect(await runs.allInnerTexts()).toEqual([
    '2026-03-02T03:00:00Z finished\nattempt 1, started 2026-03-02T03:00:00Z, took 1m 5s, on web-1',
    `2026-03-01T03:00:00Z failed\nattempt 3\n${FAILED.error}`,
  ]);
  expect(await failed.isVisible()).toBe(true);
  expect(await visit.page.locator('summary:focus').count()).toBe(1);
  expect(await visit.page.locator(':is([aria-live], [role=status]) #schedules').count()).toBe(0);
  expect([await visit.overflowPx(), await visit.faintTexts(), visit.complaints]).toEqual([0, [], []]);

  publish({ runs: undefined });
  await visit.page.getByText('graft schedules runs report').waitFor();
});

test('a group has a summary, which the schedules that fail or are paused follow', async () => {
  const tenant = (id: string, run, more) => nightly(run, { name: `digest.${id}`, group: 'digest', ...more });
  const shard = (index: number, counts, named) => ({
    ...{ name: `digest-schedules.${index}`, pattern: '', timezone: '', group: 'digest', nextMs: RUN_MS, named },
    counts: { schedules: 300, failing: 0, paused: 0, waiting: 0, ...counts },
  });
  const shards = [
    shard(0, { paused: 1 }, [tenant('zeta', {}, { pausedMs: Date.now() - 2 * 3_600_000, nextMs: undefined })]),
    shard(1, { failing: 1 }, [tenant('acme', { state: 'failed' }, { error: 'SMTP 451' })]),
  ];
  await using server = await serve('pool');
  await using visit = await browser.visit(server.url, { viewport: { width: 320, height: 640 } });
  server.publish(withSchedules('pool', shards));
  await visit.page.locator('.schedule-title').first().waitFor();
  expect(await visit.page.locator('.schedule-title').allTextContents()).toEqual([
    'digest a group of 600 1 failing, 1 paused',
    'digest.acme 0 3 * * * (UTC) failed',
    'digest.zeta 0 3 * * * (UTC) paused for 2h',
  ]);
  expect(await visit.page.locator('#schedules summary:visible').count()).toBe(2);
  expect([await visit.overflowPx(), await visit.faintTexts(), visit.complaints]).toEqual([0, [], []]);
});

/** Runs in the browser, and returns the names of the timeline's lanes that are cut off. */
function clippedLanes(): string[] {
  const lanes = [...document.querySelectorAll('.lanes span')];
  return lanes
    .filter((lane) => lane.scrollWidth > lane.clientWidth || lane.scrollHeight > lane.clientHeight + 1)
    .map((lane) => lane.textContent);
}

test.each([
  ['end', ['reports-worker-prod-0', 'reports-worker-prod-1', 'reports-worker-prod-2']],
  ['start', ['a-reports-worker-production', 'b-reports-worker-production', 'c-reports-worker-production']],
  ['middle', ['eu', 'us', 'ap'].map((region) => `reports-worker-prod-${region}-primary-instance`)],
])('long ids that differ at the %s have different labels in the ring and the timeline', async (_, ids) => {
  const observation = new Observation(0);
  for (const [atMs, leader] of ids.entries()) {
    observation.take({ ...replicasOf([leader, ...ids.filter((id) => id !== leader)]), atMs });
  }
  await using server = await serve('cluster');
  server.publish(observation.snapshot(ids.length, 0));
  for (const width of [1_280, 320]) {
    await using visit = await browser.visit(server.url, { viewport: { width, height: 900 } });
    await visit.page.locator('.node-id').first().waitFor();
    for (const selector of ['.node-id', '.lanes span']) {
      expect(new Set(await visit.page.locator(selector).allTextContents()).size, selector).toBe(ids.length);
    }
    expect(await visit.page.evaluate(clippedLanes)).toEqual([]);
    expect([await visit.page.evaluate(obscuredTexts), await visit.overflowPx()]).toEqual([[], 0]);
  }
});
