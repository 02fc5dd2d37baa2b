// Real schedules in simulated time: their scrapes, before and after a change of leader, go through promtool.
import * as prom from 'prom-client';
import { describe, expect, onTestFinished, test } from 'vitest';
import { NodeMetrics, PoolMetrics } from '../../../src/metrics/index.js';
import { SimulatedMaps } from '../../map/simulated-maps.js';
import { PoolSim } from '../../pool/pool-sim.js';
import { EPOCH_MS, every, MemoryStore } from '../../schedule/stage.js';
import { readAlerts } from './files.js';
import { isInstalled } from './prometheus-server.js';
import { testRules } from './rule-tests.js';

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
];

/** A test for promtool that repeats `scrape` for ten minutes. Its clock starts at 0, so timestamps are shifted. */
function replay(scrape: string, alerts: readonly string[]) {
  const series = [...scrape.matchAll(/^(graft_\w*schedule_.*) (\S+)$/gm)].map(([, name, value]) => ({
    series: name,
    values: `${Number(value) - (name.includes('_timestamp_') ? EPOCH_MS / 1_000 : 0)}x10`,
  }));
  const fired = {
    expr: 'count by (alertname) (ALERTS{alertstate="firing",schedule="report"})',
    eval_time: '10m',
    exp_samples: alerts.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
  };
  return { interval: '1m', input_series: series, promql_expr_test: [fired] };
}

describe.each([
  ['GraftPoolSchedule', startPool],
  ['GraftSchedule', startReplicas],
])('%s', (prefix, start) => {
  test.for(STORIES)('$name', async ({ job, record, catchUpMs, isManual, alert }, { annotate }) => {
    const registry = new prom.Registry();
    const { clock, owners, leader } = await start(registry);
    const store = Object.assign(new MemoryStore(), { text: record });
    for (const owner of owners) void owner.schedule('report', every(isManual ? 86_400 : 20), job, { store, catchUpMs });
    await clock.advance(10_000);
    if (isManual) await clock.settled((leader().election ?? leader()).trigger('report'));
    await clock.advance(100_000);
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
    const tests = scrapes.map((scrape) => replay(scrape, alert === undefined ? [] : [prefix + alert]));
    expect(await testRules(rules, tests)).toBe('');
  });
});
