// The listing "Pausing a schedule" in a pool of two members, in simulated time. A run is due every 20 s.
import * as prom from 'prom-client';
import { describe, expect, test } from 'vitest';
import { PoolMetrics } from '../../../src/metrics/index.js';
import { timePassed, untilAborted } from '../../../src/runtime/timeouts.js';
import { readAlerts } from '../../deploy/prometheus/files.js';
import { relianceOf } from '../../deploy/prometheus/promql.js';
import { PoolSim, VOTERS } from '../../pool/pool-sim.js';
import { EPOCH_MS, every, MemoryStore, secondOf } from '../../schedule/stage.js';
import { readPage } from '../pages.js';
import { listingOf } from './listing.js';

const listing = listingOf(await readPage('docs/guide/recipes.md'), 'runs: pausable job');
const alerts = (await readAlerts()).filter(({ alert }) => /^GraftPool(?:Schedule|WorkFails)/.test(alert));

const paused = async () => true;
const resumed = async () => false;
const unreachable = () => Promise.reject(new Error('ECONNREFUSED'));

async function start(options = {}, job = (_run) => undefined) {
  const sim = new PoolSim();
  const registry = new prom.Registry();
  const metrics = new PoolMetrics({ prom, registry });
  const store = new MemoryStore();
  const stage = {
    sim,
    readFlag: resumed,
    /** The scheduled second of each call of the job. */
    ran: [] as number[],
    warnings: [] as string[],
    until: (second: number) => sim.clock.advance(second * 1_000 - sim.clock.nowMs()),
    leader: () => sim.members.find(({ pool }) => pool.isLeader('report')),
    lastSuccess: () => Math.floor((store.record.lastSuccessMs - EPOCH_MS) / 1_000),
    /** The shipped alerts whose gauge is above 0. schedules.long.test.ts shows with promtool that this fires them. */
    async raised() {
      const gauges = (await registry.getMetricsAsJSON()).filter(({ values }) => values.some(({ value }) => value > 0));
      const isRaised = ({ metric }) => gauges.some(({ name }) => name === metric);
      return alerts.filter(({ expr }) => relianceOf(expr).selected.some(isRaised)).map(({ alert }) => alert);
    },
  };
  const pausable = listing({ console: { warn: (text) => stage.warnings.push(text) } });
  const recorded = (run) => {
    stage.ran.push(secondOf(run));
    return job(run);
  };
  // Long leases need few renewals to simulate.
  for (const id of VOTERS) await sim.startVoter(id, { promiseMs: 3_000 });
  for (const name of ['a', 'b']) {
    const { pool } = await sim.join(name);
    metrics.watchMember(pool);
    const wrapped = pausable(recorded, (signal) => stage.readFlag(signal));
    void pool.schedule('report', every(20), wrapped, { store, ...options });
  }
  await stage.until(25);
  expect(stage.ran).toEqual([20]);
  return stage;
}

test('runs during the pause are dropped and logged, count as successes, and raise no alert', async () => {
  const stage = await start();
  stage.readFlag = paused;
  await stage.until(105);
  expect([stage.lastSuccess(), await stage.raised()]).toEqual([100, []]);
  expect(stage.warnings).toHaveLength(4);
  expect(stage.warnings[0]).toBe('paused: dropping the run of 2024-01-01T00:00:40.000Z');
  stage.readFlag = resumed;
  await stage.until(125);
  expect([stage.ran, await stage.raised()]).toEqual([[20, 120], []]);
});

test.each(['all', 'latest', 'skip'])('new leaders keep the pause and make up nothing, missed: %s', async (missed) => {
  const stage = await start({ missed });
  const first = stage.leader();
  stage.readFlag = paused;
  await stage.until(59.9);
  first.clock.pause();
  await stage.until(70);
  const second = stage.leader();
  expect(second).not.toBe(first);
  first.clock.resume();
  await stage.until(85);
  stage.readFlag = resumed;
  await stage.sim.run(second.pool.close());
  await stage.until(105);
  expect([stage.ran, stage.warnings.length, await stage.raised()]).toEqual([[20, 100], 3, []]);
});

test('a run that is due during the pause, while nobody leads, runs if it starts after the pause', async () => {
  const stage = await start();
  stage.readFlag = paused;
  await stage.until(39.9);
  stage.leader().clock.pause();
  await stage.until(41);
  stage.readFlag = resumed;
  await stage.until(50);
  expect([stage.ran, stage.warnings]).toEqual([[20, 40], []]);
});

test('a manual run is dropped during the pause, and runs after it', async () => {
  const stage = await start();
  stage.readFlag = paused;
  await stage.sim.run(stage.leader().pool.trigger('report'));
  await stage.until(30);
  stage.readFlag = resumed;
  await stage.sim.run(stage.leader().pool.trigger('report'));
  await stage.until(35);
  expect([stage.ran, stage.warnings.length]).toEqual([[20, 30], 1]);
});

test('a running job continues', async () => {
  let finish: () => void;
  let signal: AbortSignal;
  const stage = await start({}, (run) => {
    signal = run.signal;
    return new Promise((resolve) => {
      finish = resolve;
    });
  });
  stage.readFlag = paused;
  await stage.until(30);
  finish();
  await stage.until(31);
  expect([signal.aborted, stage.lastSuccess(), stage.warnings]).toEqual([false, 30, []]);
});

describe('a run that a deploy interrupts during the pause', () => {
  async function interrupt(options) {
    const job = ({ attempt, signal }) => attempt > 1 || untilAborted(new Promise(() => undefined), signal);
    const stage = await start(options, job);
    stage.readFlag = paused;
    await stage.sim.run(stage.leader().pool.close());
    await stage.until(32);
    return stage;
  }

  test('is reported as failed, since it is half done', async () => {
    const stage = await interrupt({});
    expect(stage.ran).toEqual([20]);
    expect(await stage.raised()).toContain('GraftPoolScheduleFailed');
  });

  test('is completed if the pause ends before its last retry', async () => {
    const stage = await interrupt({ retries: 1 });
    stage.readFlag = resumed;
    await stage.until(45);
    expect([stage.ran, await stage.raised()]).toEqual([[20, 20, 40], []]);
  });
});

test('a handover that asks the job to stop while the flag is read leaves the run to the next leader', async () => {
  const starts = [];
  const stage = await start({}, ({ attempt, signal }) => starts.push({ attempt, aborted: signal.aborted }));
  stage.readFlag = () => timePassed(stage.sim.clock, 6_000).then(resumed);
  await stage.until(40.5);
  await stage.sim.run(stage.leader().pool.close());
  await stage.until(55);
  expect(starts.slice(1)).toEqual([{ attempt: 2, aborted: false }]);
});

describe('a job that has failed', () => {
  const fail = () => Promise.reject(new Error('SMTP 451'));

  test('fails its retry during the pause without running, and raises the alert', async () => {
    const stage = await start({ retries: 1 }, fail);
    stage.readFlag = paused;
    await stage.until(35);
    expect([stage.ran, stage.warnings]).toEqual([[20], []]);
    expect(await stage.raised()).toContain('GraftPoolScheduleFailed');
  });

  test('has its alert resolved by the next dropped run', async () => {
    const stage = await start({}, fail);
    stage.readFlag = paused;
    expect(await stage.raised()).toContain('GraftPoolScheduleFailed');
    await stage.until(45);
    expect([stage.ran, await stage.raised()]).toEqual([[20], []]);
  });
});

describe('a flag that is unreachable', () => {
  const options = { retries: 1, retryDelayMs: 5_000, timeoutMs: 2_000 };
  const hanging = (signal) => untilAborted(new Promise(() => undefined), signal);
  const faults = Object.entries({ refuses: unreachable, hangs: hanging });

  test.each(faults)('and %s once only delays the run', async (_name, fault) => {
    const stage = await start(options);
    stage.readFlag = fault;
    await stage.until(44);
    expect([stage.ran, await stage.raised()]).toEqual([[20], []]);
    stage.readFlag = resumed;
    await stage.until(55);
    expect([stage.ran, await stage.raised()]).toEqual([[20, 40], []]);
  });

  test.each(faults)('and %s until no retry is left fails the run, and raises the alert', async (_name, fault) => {
    const stage = await start(options);
    stage.readFlag = fault;
    await stage.until(55);
    expect(stage.ran).toEqual([20]);
    expect(await stage.raised()).toContain('GraftPoolScheduleFailed');
  });

  test('does not start the job with a response that comes after the timeout', async () => {
    const stage = await start({ timeoutMs: 2_000 });
    stage.readFlag = () => timePassed(stage.sim.clock, 3_000).then(resumed);
    await stage.until(45);
    expect(stage.ran).toEqual([20]);
  });
});
