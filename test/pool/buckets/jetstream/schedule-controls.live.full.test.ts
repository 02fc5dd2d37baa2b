// What `schedules` and `trigger()` do on a bucket when the leader cannot serve them.
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { Pool } from '../../../../src/pool/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { closedAfterTest, ScheduledJobs } from '../../../cli/live/scheduled-jobs.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { STURDY_PROMISE_MS } from '../../../support/machine-delays.ts';
import { BUCKET_BACKENDS, usePoolBackends } from '../../../support/pool-backends.ts';

let server: JetstreamCluster;
beforeAll(async () => {
  server = await JetstreamCluster.start(1);
});
afterAll(() => server[Symbol.asyncDispose]());
const backends = usePoolBackends(() => server.urls);

describe.each(BUCKET_BACKENDS)('on %s', (backend) => {
  const join = async (name: string) =>
    closedAfterTest(await Pool.join({ name, ...backends.options(backend), promiseMs: STURDY_PROMISE_MS })).on(
      'asyncError',
      () => undefined,
    );

  async function withTenant(name: string) {
    const [pool, job] = [await join(name), vi.fn()];
    void pool.schedule({ name: 'digest', schedules: [{ id: 'acme', pattern: '* * * * * *' }] }, job);
    await vi.waitFor(() => expect(job).toHaveBeenCalled(), 30_000);
    return pool;
  }

  test('a tenant whose entry has become invalid is listed with its problem, and has its runs and its pause', async () => {
    const pool = await withTenant('invalid');
    pool.setSchedules('digest', [{ id: 'acme', pattern: '* * * * * *', timezone: 'Europe/Berlim' }]);
    await vi.waitUntil(() => pool.status().schedules[0].counts.failing === 1, 30_000);
    await pool.schedules.pause('digest.acme');
    expect(await pool.schedules.runs('digest.acme')).not.toEqual([]);
    expect(await pool.schedules.list()).toMatchObject([
      { problem: expect.stringMatching(/Berlim/), pausedMs: expect.any(Number) },
    ]);
  });

  test('more records than fit into a page are listed, without those of a pool with a similar name', async () => {
    const [pool] = await Promise.all([join('many'), withTenant('many-more')]);
    const ids = Array.from({ length: 600 }, (_, at) => `t${at}`).sort();
    void pool.schedule({ name: 'digest', schedules: ids.map((id) => ({ id, pattern: '0 0 29 2 *' })) }, vi.fn());
    const admin = await join('many');
    const names = async () => (await admin.schedules.list()).map(({ name }) => name).sort();
    await vi.waitFor(async () => expect(await names()).toEqual(ids.map((id) => `digest.${id}`)), 30_000);
  });

  test('the tenant of a drained member is not removed', async () => {
    await (await withTenant('drained')).drain();
    const words = ['schedules', 'remove', 'digest.acme', '--pool', 'drained', '--timeout', '1s'];
    expect(await graftHere([...words, ...backends.flags(backend)])).toMatchObject({
      stderr: expect.stringMatching(/still has it/),
    });
  });

  test.each([
    ['handover', (worker) => worker.stepDown('billing')],
    ['drain', (worker) => worker.drain()],
  ])("neither a member nor the command removes a schedule during its only worker's %s", async (name, leave) => {
    const [worker, admin, job] = [await join(name), await join(name), vi.fn()];
    void worker.schedule('billing', '* * * * * *', job);
    await vi.waitFor(() => expect(job).toHaveBeenCalled(), 30_000);
    await admin.schedules.pause('billing');
    await leave(worker);
    await expect(admin.schedules.remove('billing')).rejects.toThrow(/still has it/);
    const { stderr } = await graftHere(['schedules', 'remove', 'billing', '--pool', name, ...backends.flags(backend)]);
    expect(stderr).toMatch(/still has it/);
    expect(await admin.schedules.list()).toMatchObject([{ pausedMs: expect.any(Number) }]);
    await worker.close();
    await admin.schedules.remove('billing');
    expect(await admin.schedules.list()).toEqual([]);
  });

  test("trigger() waits for a member that has the schedule in a store of its own, beside the bucket's records", async () => {
    const [web, jobs] = [await withTenant('restart'), new ScheduledJobs()];
    const triggered = web.trigger('report');
    jobs.add(await join('restart'), 'report');
    expect(await triggered).toBeInstanceOf(Date);
  });
});
