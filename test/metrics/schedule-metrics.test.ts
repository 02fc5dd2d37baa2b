// How a schedule's status becomes samples. test/deploy/prometheus/schedules.long.test.ts scrapes real schedules.
import * as prom from 'prom-client';
import { expect, test } from 'vitest';
import { PoolMetrics } from '../../src/metrics/index.ts';
import { samplesOf } from './exposition.ts';

function scraper() {
  const registry = new prom.Registry();
  const status = { pool: 'p', name: 'm', version: '1', voters: [], errors: {} };
  new PoolMetrics({ prom, registry }).watchMember({ status: () => status });
  return async (schedule: object, role = 'leading') => {
    Object.assign(status, { elections: [{ election: 's', role }], schedules: [{ name: 's', ...schedule }] });
    const own = samplesOf(await registry.metrics()).all.filter(({ labels }) => labels['schedule'] === 's');
    return Object.fromEntries(
      own.map(({ name, labels, value }) => [name.replace('graft_pool_schedule_', ''), labels['error'] ?? value]),
    );
  };
}

const run = (atMs: number, attempt = 1, state = 'failed') => ({ last: { atMs, attempt, state }, error: 'SMTP' });

test('only the leader exports a schedule, with its times in seconds', async () => {
  const scrape = scraper();
  const schedule = { ...run(0), lastSuccessMs: 1_000, lastSkipMs: 2_000, nextMs: 3_000, overdueMs: 61_000 };
  expect(await scrape(schedule)).toEqual({
    last_success_timestamp_seconds: 1,
    last_skip_timestamp_seconds: 2,
    next_run_timestamp_seconds: 3,
    overdue_seconds: 61,
    failed: 1,
    blocked: 0,
    error_info: 'SMTP',
  });
  expect(await scrape(schedule, 'waiting')).toEqual({});
});

test('a pause has a timestamp, and is no failure, even if it holds back a retry', async () => {
  expect(await scraper()({ ...run(1), retryAtMs: 9, pausedMs: 5_000 })).toEqual({
    paused_timestamp_seconds: 5,
    overdue_seconds: 0,
    failed: 0,
    blocked: 0,
    error_info: 'SMTP',
  });
});

test('a run that is being retried has not failed, but one that was followed by another without a success has', async () => {
  const scrape = scraper();
  expect(await scrape({ ...run(1), retryAtMs: 9 })).toMatchObject({ failed: 0 });
  expect(await scrape(run(1, 2, 'running'))).toMatchObject({ failed: 0 });
  expect(await scrape({ ...run(2), retryAtMs: 9 })).toMatchObject({ failed: 1 });
  expect(await scrape({ ...run(3), retryAtMs: 9, lastSuccessMs: 2 })).toMatchObject({ failed: 0 });
  expect(await scraper()(run(4, 1, 'running'))).toMatchObject({ failed: 1 });
});

test('errors that differ on every run make eleven series a day, also across successes and changes of leader', async () => {
  const scrape = scraper();
  const seen = new Set();
  for (let index = 0; index < 30; index++) {
    seen.add((await scrape({ ...run(index), error: `request ${index}` })).error_info);
    await scrape({}, index % 2 === 0 ? 'leading' : 'waiting');
  }
  expect(seen.size).toBe(11);
  expect(await scrape(run(86_400_000))).toMatchObject({ error_info: 'SMTP' });
});

test.each([
  ['the program has ended with exit code 7', 'the program has ended with exit code 7'],
  ['Request failed with status code 503.', 'Request failed with status code 503.'],
  ['connect ECONNREFUSED 10.0.0.1:25', 'connect ECONNREFUSED ...'],
  ['POST https://hooks.example/secret failed', 'POST ...'],
  ['Command failed: mysqldump -u root -pswordfish', 'Command failed: ...'],
  ['cannot open Server=db;Pwd=swordfish', 'cannot open ...'],
  ['wrong password swordfish', 'wrong password ...'],
  ['rejected Bearer abcdef', 'rejected Bearer ...'],
  ['unknown AKIAIOSFODNN7EXAMPLE', 'unknown ...'],
  ['no mailbox for ann@example.com', 'no mailbox for ...'],
  ['card 4242 4242 4242 4242 was declined', 'card ...'],
  ['login with "correct horse" failed', 'login with ...'],
  ['{"token":"swordfish"}', '...'],
])('the error %j is exported only up to its first value', async (error, label) => {
  expect(await scraper()({ error })).toMatchObject({ error_info: label });
});
