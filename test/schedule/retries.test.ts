// Runs that fail or hang: retries, the timeout, and what the status says about them.
import { describe, expect, test } from 'vitest';
import { EPOCH_MS, every, Stage, secondOf } from './stage.ts';

const fail = () => Promise.reject(new Error('smtp is down'));
const hang = () => new Promise(() => undefined);

describe('retries', () => {
  test('back off exponentially up to the limit, and the next run has its own', async () => {
    const stage = new Stage();
    const calls = [];
    const job = ({ attempt }) => {
      calls.push(`${attempt} at ${stage.clock.nowMs() / 1_000}`);
      return fail();
    };
    const one = stage.start({ pattern: every(100), retries: 3, job }).elect();
    await stage.until(105);
    expect(one.status).toMatchObject({
      last: { state: 'failed' },
      error: 'smtp is down',
      retryAtMs: EPOCH_MS + 110_000,
    });
    await stage.until(215);
    expect(calls).toEqual(['1 at 100', '2 at 110', '3 at 130', '4 at 170', '1 at 200', '2 at 210']);
    expect(one.errors[0].message).toMatch(/smtp is down; retry 1 of 3 is at 2024-01-01T00:01:50/);
    expect(one.errors[3].message).toMatch(/smtp is down; it has no retry left/);
  });

  test('keep the work from counting as failing until the last one has failed', async () => {
    const stage = new Stage();
    const one = stage.start({ pattern: every(100), retries: 2, job: fail }).elect();
    const states = [];
    for (const second of [105, 125, 135]) {
      await stage.until(second);
      states.push(one.tasks.state);
    }
    expect(states).toEqual(['running', 'running', 'failing']);
  });

  test('wait an hour at most', async () => {
    const stage = new Stage();
    const one = stage.start({ retries: 2, retryDelayMs: 2_000_000, job: fail }).elect();
    await stage.until(2_002);
    expect(one.status.retryAtMs).toBe(EPOCH_MS + 2_001_000 + 3_600_000);
  });

  test('keep their backoff, their limit and the error through a change of leader every three seconds', async () => {
    const stage = new Stage();
    const times = [];
    const job = () => times.push(stage.clock.nowMs() / 1_000) && fail();
    let leader = null;
    for (let second = 3; second < 190; second += 3) {
      leader?.kill();
      leader = stage.start({ pattern: every(100), retries: 2, job }).elect();
      await stage.until(second);
    }
    expect(times).toEqual([100, 110, 130]);
    expect([leader.status, leader.tasks.state]).toMatchObject([
      { error: 'smtp is down', retryAtMs: undefined },
      'failing',
    ]);
  });

  test('come before later runs, and a success clears the error', async () => {
    const stage = new Stage();
    const job = (run) => secondOf(run) === 4 && run.attempt === 1 && fail();
    const one = stage.start({ pattern: every(4), retries: 5, job }).elect();
    await stage.until(17);
    expect(stage.started).toEqual([4, 4, 8, 12, 16]);
    expect([one.status, one.tasks.state]).toMatchObject([
      { error: undefined, lastSuccessMs: EPOCH_MS + 16_000 },
      'running',
    ]);
  });

  test('and interruptions do not use up each other', async () => {
    const stage = new Stage();
    const job = ({ attempt }) => (attempt === 2 ? hang() : fail());
    const options = { pattern: every(100), retries: 2, maxAttempts: 2, job };
    const first = stage.start(options).elect();
    await stage.until(115);
    first.kill();
    const second = stage.start(options).elect();
    await stage.until(199);
    expect(second.status.last).toMatchObject({ attempt: 4, state: 'failed' });
  });
});

describe('the timeout', () => {
  test.each(['signal', 'lost'])('aborts %s, and the run has failed and is retried', async (name) => {
    const stage = new Stage();
    const job = (run, it) => it.workUnless(run[name], run.attempt === 1 ? 60_000 : 1_900);
    const one = stage.start({ pattern: every(100), timeoutMs: 2_000, retries: 1, job }).elect();
    await stage.until(103);
    expect(one.status).toMatchObject({ last: { state: 'failed' }, error: 'it has timed out after 2000 ms' });
    await stage.until(130);
    expect([one.status.last, one.codes]).toMatchObject([{ attempt: 2, state: 'finished' }, ['WORK_FAILED']]);
  });

  test('fails a job that returns late, since it may have stopped early', async () => {
    const stage = new Stage();
    const one = stage
      .start({ pattern: every(100), timeoutMs: 2_000, retries: 1, job: (_run, it) => it.work(3_000) })
      .elect();
    await stage.until(150);
    expect([stage.started, one.codes]).toEqual([
      [100, 100],
      ['WORK_FAILED', 'WORK_FAILED'],
    ]);
  });

  test('gives up a job that ignores it, records that, and ends the leadership', async () => {
    const stage = new Stage();
    const runs = [];
    const one = stage.start({ pattern: every(100), timeoutMs: 2_000, job: (run) => runs.push(run) && hang() }).elect();
    await stage.until(106.9);
    expect(runs[0].isLeader()).toBe(true);
    await stage.until(107.01);
    expect([runs[0].isLeader(), one.tasks.state, stage.store.record.last.state]).toEqual([false, 'failed', 'failed']);
  });

  test('costs no retry if leadership was lost first', async () => {
    const stage = new Stage();
    const one = stage.start({ pattern: every(100), timeoutMs: 2_000, job: hang }).elect();
    await stage.until(101);
    one.loseLease();
    await stage.until(110);
    expect(stage.store.record.last.state).toBe('interrupted');
  });
});

test('without a timeout, a hung run shows as overdue a minute after the next one was due', async () => {
  const stage = new Stage();
  const one = stage.start({ pattern: every(10), job: hang }).elect();
  await stage.until(79);
  expect([one.status.overdueMs, one.tasks.state, one.warnings]).toEqual([undefined, 'running', []]);
  await stage.until(200);
  expect([one.status.overdueMs, one.tasks.state]).toEqual([180_000, 'running']);
  expect(one.warnings).toEqual([expect.stringMatching(/is overdue, since its run for \S+00:00:10.000Z has not ended/)]);
});

test('the stored error is one short line', async () => {
  const stage = new Stage();
  stage.start({ job: () => Promise.reject(new Error(`smtp\n${'is down '.repeat(100)}`)) }).elect();
  await stage.until(1.5);
  expect(stage.store.record.error).toMatch(/^smtp [a-z ]{194}…$/);
});

test.each(['latest', 'all'])(
  'a job that succeeds but outlasts its interval is never failing: missed %s',
  async (missed) => {
    const stage = new Stage();
    const one = stage.start({ pattern: every(60), missed, job: (_run, self) => self.work(200_000) }).elect();
    for (let second = 50; second <= 650; second += 50) {
      await stage.until(second);
      expect(one.tasks.state).toBe('running');
    }
    expect(one.status.overdueMs).toBeGreaterThan(60_000);
  },
);

test('a retry that delays the next run by a minute makes the work failing', async () => {
  const stage = new Stage();
  const job = () => Promise.reject(new Error('no mail'));
  const one = stage.start({ pattern: every(10), retries: 1, retryDelayMs: 200_000, job }).elect();
  await stage.until(70);
  expect(one.tasks.state).toBe('running');
  await stage.until(90);
  expect(one.tasks.state).toBe('failing');
});
