// Real schedules in simulated time: their scrapes, before and after a change of leader, go through promtool.
import * as prom from 'prom-client';
import { describe, expect, onTestFinished, test } from 'vitest';
import { NodeMetrics, PoolMetrics } from '../../../src/metrics/index.ts';
import { ScheduledJobs } from '../../cli/live/scheduled-jobs.ts';
import { SimulatedMaps } from '../../map/simulated-maps.ts';
import { samplesOf } from '../../metrics/exposition.ts';
import { PoolSim } from '../../pool/pool-sim.ts';
import { EPOCH_MS, every, MemoryStore } from '../../schedule/stage.ts';
import { readAlerts } from './files.ts';
import { isInstalled } from './prometheus-server.ts';
import { testRules } from './rule-tests.ts';

const hasPromtool = await isInstalled('promtool');
const rules = await readAlerts();

async function startPool(registry: prom.Registry) {
  const sim = new PoolSim();
  await sim.startVoters();
  const owners = [(await sim.join('a')).pool, (await sim.join('b')).pool];
  const metrics = new PoolMetrics({ prom, registry });
  for (const pool of owners) metrics.watchMember(pool);
  return { clock: sim.clock, owners, leader: () => owners.find((pool) => pool.isLeader('report')) };
}

async function startReplicas(registry: prom.Registry) {
  const world = new SimulatedMaps();
  const owners = (await world.start()).map(({ replica }) => replica);
  onTestFinished(() => world.settled(Promise.all(owners.map((replica) => replica.close()))));
  const metrics = new NodeMetrics({ prom, registry });
  for (const { election } of owners) metrics.watch(election.on('asyncError', () => undefined));
  return { clock: world.clock, owners, leader: () => owners.find(({ election }) => election.isLeader()) };
}

const succeed = () => undefined;
const fail = () => Promise.reject(new Error('SMTP 451'));
const hang = ({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
const OLD_RECORD = {
  version: 1,
  token: 0,
  pattern: 'every 20',
  timezone: 'UTC',
  afterMs: EPOCH_MS - 600_000,
  nextMs: EPOCH_MS - 580_000,
};

const STORIES = [
  { name: 'a healthy schedule', job: succeed },
  { name: 'a job that fails', job: fail, alert: 'Failed' },
  { name: 'a job that hangs', job: hang, alert: 'Overdue' },
  { name: 'a skipped run', job: succeed, record: JSON.stringify(OLD_RECORD), catchUpMs: 30_000, alert: 'Skipped' },
  { name: 'an unreadable record', job: succeed, record: '{', alert: 'Blocked' },
  { name: 'a manual run that fails', job: fail, isManual: true, alert: 'Failed' },
  { name: 'a manual run that succeeds', job: succeed, isManual: true },
  { name: 'a pause', job: succeed, pause: 'kept' },
  { name: 'a pause of more than a day', job: succeed, pause: 'kept', laterMs: 86_400_000, alert: 'Paused' },
  { name: 'a pause that has ended', job: succeed, pause: 'ended', laterMs: 86_400_000 },
];

/** A test for promtool that repeats `scrape` for some minutes. Its clock starts at 0, so timestamps are shifted. */
function replay(scrape: string, alerts: readonly string[], { laterMs = 0, minutes = 10 } = {}) {
  const series = [...scrape.matchAll(/^(graft_\w*schedule_.*) (\S+)$/gm)].map(([, name, value]) => ({
    series: name,
    values: `${Number(value) - (name.includes('_timestamp_') ? (EPOCH_MS + laterMs) / 1_000 : 0)}x${minutes}`,
  }));
  const fired = {
    expr: 'group by (alertname) (ALERTS{alertstate="firing",alertname=~".*Schedule.*"})',
    eval_time: `${minutes}m`,
    exp_samples: alerts.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
  };
  return { interval: '1m', input_series: series, promql_expr_test: [fired] };
}

describe.each([
  ['GraftPoolSchedule', startPool],
  ['GraftSchedule', startReplicas],
])('%s', (prefix, start) => {
  test.for(STORIES)('$name', async ({ job, record, catchUpMs, isManual, pause, laterMs, alert }, { annotate }) => {
    const registry = new prom.Registry();
    const { clock, owners, leader } = await start(registry);
    const store = Object.assign(new MemoryStore(), { text: record });
    for (const owner of owners) void owner.schedule('report', every(isManual ? 86_400 : 20), job, { store, catchUpMs });
    await clock.advance(10_000);
    if (isManual) await clock.settled((leader().election ?? leader()).trigger('report'));
    if (pause !== undefined) {
      await clock.advance(20_000);
      await clock.settled(leader().schedules.pause('report'));
    }
    await clock.advance(100_000);
    if (pause === 'ended') await Promise.all([leader().schedules.resume('report'), clock.advance(1_000)]);
    const scrapes = [await registry.metrics()];
    await clock.settled(leader().close());
    await clock.advance(5_000);
    scrapes.push(await registry.metrics());

    for (const scrape of scrapes) {
      expect(scrape.match(/schedule_failed\{/g)).toHaveLength(1);
      expect(scrape.includes('SMTP 451')).toBe(job === fail);
      if (alert === undefined) expect(scrape).toContain('last_success_timestamp_seconds{');
    }
    if (!hasPromtool) return void (await annotate('promtool is not installed: only the scrapes were checked'));
    const tests = scrapes.map((scrape) => replay(scrape, alert === undefined ? [] : [prefix + alert], { laterMs }));
    expect(await testRules(rules, tests)).toBe('');
  });
});

describe('a group of 200 schedules', () => {
  const tenants = Array.from({ length: 200 }, (_, index) => ({ id: `t${index}`, pattern: '* * * * *' }));
  const GROUP_STORIES = [
    { name: 'is healthy', alerts: [] },
    { name: 'has one that fails', fails: (id) => id === 't7', failing: 1, alerts: ['Failed', 'GroupFailing'] },
    { name: 'fails as a whole', fails: () => true, failing: 200, alerts: ['Failed', 'GroupFailing'] },
    { name: 'has one that has been paused for a day', paused: 1, alerts: ['Paused'] },
    { name: 'has one that has skipped runs', skips: true, alerts: ['Skipped'] },
  ];

  test.for(GROUP_STORIES)('$name', async ({ fails, skips, failing = 0, paused = 0, alerts }, { annotate }) => {
    const registry = new prom.Registry();
    const { clock, owners } = await startPool(registry);
    const { store } = new ScheduledJobs();
    const job = ({ id }) => (fails?.(id) ? fail() : undefined);
    const outdated = { version: 1, token: 1, pattern: '* * * * *', timezone: 'UTC', afterMs: EPOCH_MS - 600_000 };
    if (skips) await store.replace('digest.t7', undefined, JSON.stringify({ ...outdated, nextMs: EPOCH_MS - 540_000 }));
    for (const pool of owners) {
      void pool.schedule({ name: 'digest', schedules: tenants }, job, { store, catchUpMs: 30_000 });
    }
    await clock.advance(70_000);
    if (paused > 0) await clock.settled(owners[0].schedules.pause('digest.t7'));
    const scrapes = [await registry.metrics()];
    await clock.settled(owners[0].close());
    await clock.advance(5_000);
    scrapes.push(await registry.metrics());

    for (const scrape of scrapes) {
      const { all } = samplesOf(scrape);
      const total = (field: string) =>
        all.reduce((sum, { name, value }) => sum + (name === `graft_pool_schedule_group_${field}` ? value : 0), 0);
      expect(['schedules', 'failing', 'paused', 'waiting'].map(total)).toEqual([200, failing, paused, 0]);
      const named = [...new Set(all.flatMap(({ labels }) => labels['schedule'] ?? []))];
      if (failing === 200) expect(named.length).toBeLessThanOrEqual(96);
      else expect(named).toEqual(skips ? ['digest'] : failing + paused > 0 ? ['digest.t7'] : []);
    }
    if (!hasPromtool) return void (await annotate('promtool is not installed: only the scrapes were checked'));
    const names = alerts.map((alert) => `GraftPoolSchedule${alert}`);
    const tests = scrapes.map((scrape) => replay(scrape, names, { laterMs: skips ? 0 : 86_400_000, minutes: 20 }));
    expect(await testRules(rules, tests)).toBe('');
  });
});
