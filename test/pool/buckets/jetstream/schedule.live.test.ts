import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Pool } from '../../../../src/pool/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { STURDY_PROMISE_MS } from '../../../support/machine-delays.ts';
import { BUCKET_BACKENDS, usePoolBackends } from '../../../support/pool-backends.ts';

let server: JetstreamCluster;
beforeAll(async () => {
  server = await JetstreamCluster.start(1);
});
afterAll(() => server[Symbol.asyncDispose]());
const backends = usePoolBackends(() => server.urls);

test.each(BUCKET_BACKENDS)(
  'on %s, a schedule needs no store: a successor continues its record, and status shows it',
  async (backend) => {
    const runs: { readonly pool: Pool; readonly second: number }[] = [];
    for (const member of ['a', 'b']) {
      const pool = await Pool.join({
        name: 'orders',
        member,
        ...backends.options(backend),
        promiseMs: STURDY_PROMISE_MS,
      });
      onTestFinished(() => pool.close());
      void pool.schedule('report', '* * * * * *', ({ scheduledAt }) =>
        runs.push({ pool, second: +scheduledAt / 1_000 }),
      );
    }
    await vi.waitUntil(() => runs.length > 0, 30_000);
    await runs[0]?.pool.close();
    await vi.waitUntil(() => runs.at(-1)?.pool !== runs[0]?.pool, 30_000);
    expect(runs.map(({ second }) => second - Number(runs[0]?.second))).toEqual([...runs.keys()]);
    await vi.waitFor(async () => {
      expect(await graftHere(['status', '--pool', 'orders', ...backends.flags(backend)])).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(
          /last run +next run +last success +state\nreport +\* \* \* \* \* \* \(UTC\) +\S+Z finished +\S+Z +\S+Z +ok\n/,
        ),
      });
    }, 30_000);
  },
);

test.each([
  [['--schedule', ''], /--schedule is empty/],
  [['--missed', 'skip'], /--missed is for schedules/],
  [['--schedule', '0 3 * *', '--jetstream'], /pattern is "0 3 \* \*"/],
  [['--schedule', '@daily'], /--schedule-store FILE is missing/],
  [['--schedule', '@daily', '--schedule-store', 'nowhere.mjs'], /"nowhere.mjs", which does not load/],
  [['--schedule', '@daily', '--jetstream', '--missed', 'some'], /give all or latest or skip/],
  [['--schedule', '@daily', '--jetstream', '--on-exit', 'stay'], /mutually exclusive/],
])('graft run %j is a usage error', async (flags, message) => {
  const words = ['run', '--pool', 'p', '--election', 'e', '--server', server.urls.join(), ...flags, '--', 'true'];
  expect(await graftHere(words, { env: { PATH: process.env['PATH'] } })).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(message),
  });
});
