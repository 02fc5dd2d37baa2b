// The fields `sleep` and `isManual` of what a job receives.
import { expect, test } from 'vitest';
import type { ScheduledJob } from '../../src/index.ts';
import { every, Stage } from './stage.ts';

const pattern = every(100);

async function running(options) {
  const stage = new Stage();
  const first = stage.start({ pattern, ...options }).elect();
  await stage.until(100.05);
  return { stage, first };
}

async function lastRunOfSuccessor(stage: Stage) {
  const second = stage.start({ pattern }).elect();
  await stage.clock.advance(1_000);
  return second.status.last;
}

const SLEEPING: Record<string, ScheduledJob> = {
  throws: ({ sleep }) => sleep(60_000),
  swallows: ({ sleep }) => sleep(60_000).catch(() => undefined),
};

test.each([
  ['throws', 'handOver'],
  ['throws', 'loseLease'],
  ['swallows', 'handOver'],
  ['swallows', 'loseLease'],
] as const)('a job that %s the abort of its sleep is repeated after %s', async (how, end) => {
  const { stage, first } = await running({ job: SLEEPING[how] });
  await first[end]();
  await stage.clock.advance(500);
  expect(await lastRunOfSuccessor(stage)).toMatchObject({ attempt: 2, state: 'finished' });
  expect(first.codes).toEqual([]);
});

test('a planned handover lets a sleep finish within drainTimeoutMs', async () => {
  const { stage, first } = await running({ job: ({ sleep }) => sleep(4_000) });
  await first.handOver();
  expect(stage.clock.nowMs()).toBe(104_000);
  expect(await lastRunOfSuccessor(stage)).toMatchObject({ attempt: 1, state: 'finished' });
});

test('the timeout ends a sleep, and fails the run', async () => {
  const { stage } = await running({ job: SLEEPING.throws, timeoutMs: 1_000 });
  await stage.until(101.1);
  expect(stage.store.record).toMatchObject({ last: { state: 'failed' }, error: expect.stringMatching(/timed out/) });
});

test('isManual is true in every attempt of a triggered run, and false in a regular one', async () => {
  const stage = new Stage();
  const seen: [number, boolean][] = [];
  const job: ScheduledJob = ({ attempt, isManual }) => {
    seen.push([attempt, isManual]);
    if (seen.length === 1) throw new Error('down');
  };
  const instance = stage.start({ pattern, job, retries: 1 }).elect();
  await stage.until(5);
  await instance.trigger();
  await stage.until(101);
  expect(seen).toEqual([
    [1, true],
    [2, true],
    [1, false],
  ]);
});
