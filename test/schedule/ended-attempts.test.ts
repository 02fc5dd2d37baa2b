// An attempt that has failed may have left a branch running, which must stop before the run is repeated.
import { getEventListeners, once } from 'node:events';
import { expect, test } from 'vitest';
import { RunInterrupted } from '../../src/schedule/options.ts';
import { PoolSim } from '../pool/pool-sim.ts';
import { every, MemoryStores, Stage } from './stage.ts';

/** Starts `job`, and lists the aborts of its first attempt and the starts of later ones. */
async function running(job, options = {}) {
  const stage = new Stage();
  const aborts: string[] = [];
  const signals: AbortSignal[] = [];
  const watched = (run, it) => {
    if (signals.length > 0) return void aborts.push('next attempt');
    signals.push(run.signal, run.lost);
    for (const name of ['signal', 'lost']) run[name].addEventListener('abort', () => aborts.push(name), { once: true });
    return job(run, it);
  };
  const first = stage.start({ pattern: every(100), job: watched, ...options }).elect();
  await stage.until(100.05);
  return { stage, first, aborts, signals };
}

const fail = () => Promise.reject(new Error('no database'));

test.each([
  ['rejects', fail],
  ['throws at once', () => JSON.parse('{')],
])('both signals of a job that %s abort before its retry', async (_what, job) => {
  const { stage, aborts, signals } = await running(job, { retries: 1, retryDelayMs: 1_000 });
  await stage.until(110);
  expect(aborts).toEqual(['lost', 'signal', 'next attempt']);
  for (const { reason } of signals) expect(reason).toMatchObject({ code: 'WORK_FAILED', cause: expect.any(Error) });
  expect(signals.flatMap((signal) => getEventListeners(signal, 'abort'))).toEqual([]);
  expect(stage.store.record.last).toMatchObject({ attempt: 2, state: 'finished' });
});

const whenAsked = (end) => (run) => once(run.signal, 'abort').then(() => end(run));

test.each([
  ['finishes before it is asked to stop', (_run, it) => it.work(1_000), []],
  ['returns when asked', whenAsked(() => undefined), ['signal']],
  ['throws the abort', ({ sleep }) => sleep(60_000), ['signal']],
  ['is a program that was stopped', whenAsked(() => Promise.reject(new RunInterrupted('stopped'))), ['signal']],
  ['fails while it stops', whenAsked(fail), ['signal', 'lost']],
  ['fails before it is asked to stop', (_run, it) => it.work(1_000).then(fail), ['lost', 'signal']],
])('in a planned handover, the aborts of a job that %s', async (_what, job, expected) => {
  const { first, aborts } = await running(job);
  await first.handOver();
  expect(aborts).toEqual(expected);
});

test('both signals abort if a job returns because it has seen the lease expire before the instance did', async () => {
  const { stage, first, aborts } = await running(async ({ isLeader }, it) => {
    while (isLeader()) await it.work(100);
  });
  first.term = undefined;
  await stage.until(101);
  expect(aborts).toEqual(['lost', 'signal']);
});

test("in a group, a tenant's failure aborts its own signals, and not those of its neighbours", async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool } = await sim.join('a');
  const runs = new Map();
  // More tenants than shards, so that some share a leadership with the one that fails.
  const schedules = Array.from({ length: 80 }, (_, at) => ({ id: `t${at}`, pattern: '*/10 * * * * *' }));
  const job = async (run) => {
    runs.getOrInsert(run.id, run);
    await run.sleep(run.id === 't0' ? 1_000 : 3_000);
    if (run.id === 't0') await fail();
  };
  void pool.schedule({ name: 'bills', schedules }, job, { store: new MemoryStores(), concurrency: 80 });
  await sim.clock.advanceUntil(() => runs.size === 80, 30_000);
  await sim.clock.advance(2_000);
  const aborted = (name) => [...runs.values()].filter((run) => run[name].aborted).map(({ id }) => id);
  expect([aborted('signal'), aborted('lost')]).toEqual([['t0'], ['t0']]);
});
