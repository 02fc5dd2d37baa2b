// What becomes of a run whose job is asked to stop, and when it is asked.
import { describe, expect, test } from 'vitest';
import { every, Stage } from './stage.ts';

const pattern = every(100);

/** Jobs that would take a minute, and return early without an error. */
const STOPPING_EARLY = {
  signal: async ({ signal }, it) => {
    for (let step = 0; step < 600 && !signal.aborted; step++) await it.work(100);
  },
  lost: async ({ lost }, it) => {
    for (let step = 0; step < 600 && !lost.aborted; step++) await it.work(100);
  },
  isLeader: async ({ isLeader }, it) => {
    for (let step = 0; step < 600 && isLeader(); step++) await it.work(100);
  },
};

async function running(options) {
  const stage = new Stage();
  const first = stage.start({ pattern, ...options }).elect();
  await stage.until(100.05);
  return { stage, first };
}

async function lastRunOfSuccessor(stage: Stage) {
  await stage.clock.advance(500);
  const second = stage.start({ pattern }).elect();
  await stage.clock.advance(500);
  return second.status.last;
}

describe.each(Object.entries(STOPPING_EARLY))('a job that returns early because of %s', (_what, job) => {
  test.each(['handOver', 'loseLease'] as const)('is repeated after %s', async (end) => {
    const { stage, first } = await running({ job });
    await first[end]();
    expect(await lastRunOfSuccessor(stage)).toMatchObject({ attempt: 2, state: 'finished' });
  });

  test('has failed after its timeout', async () => {
    const { stage } = await running({ job, timeoutMs: 1_000 });
    await stage.until(110);
    expect(stage.store.record).toMatchObject({ last: { state: 'failed' }, error: expect.stringMatching(/timed out/) });
  });
});

describe('a planned handover', () => {
  test('lets a run finish within drainTimeoutMs, and waits no longer than the run', async () => {
    const { stage, first } = await running({ job: ({ signal }, it) => it.workUnless(signal, 5_000) });
    await first.handOver();
    expect(stage.clock.nowMs()).toBe(105_000);
    expect(await lastRunOfSuccessor(stage)).toMatchObject({ attempt: 1, state: 'finished' });
  });

  test('lets a job that uses only lost finish until that aborts', async () => {
    const { stage, first } = await running({ job: ({ lost }, it) => it.workUnless(lost, 7_000) });
    await first.handOver();
    expect(await lastRunOfSuccessor(stage)).toMatchObject({ attempt: 1, state: 'finished' });
  });

  test('then aborts signal, and lost half as long later', async () => {
    const abortedMs = [];
    const job = (run, it) => {
      for (const signal of [run.signal, run.lost]) signal.onabort = () => abortedMs.push(it.clock.nowMs() - 100_050);
      return it.work(60_000);
    };
    const { first } = await running({ job });
    await first.handOver();
    expect(abortedMs).toEqual([5_000, 7_500]);
  });

  test('reports nothing about a job that takes two seconds to stop', async () => {
    const { first } = await running({ job: (run, it) => STOPPING_EARLY.signal(run, it).then(() => it.work(2_000)) });
    await first.handOver();
    expect(first.codes).toEqual([]);
  });

  test('aborts signal at once if the lease is lost meanwhile', async () => {
    let signal: AbortSignal | undefined;
    const job = (run, it) => {
      signal = run.signal;
      return it.work(60_000);
    };
    const { first } = await running({ job });
    void first.tasks.drain();
    expect(signal?.aborted).toBe(false);
    first.loseLease();
    expect(signal?.aborted).toBe(true);
  });

  test('repeats a run that throws before it is asked to stop, as when its database was closed', async () => {
    const { stage, first } = await running({ job: (_run, it) => it.work(1_000).then(() => Promise.reject('closed')) });
    await first.handOver();
    expect(await lastRunOfSuccessor(stage)).toMatchObject({ attempt: 2, state: 'finished' });
  });

  test('waits no longer for other work because of an idle schedule', async () => {
    const { stage, first } = await running({});
    void first.tasks.run(() => first.work(60_000), first.term, { signal: undefined, backoff: undefined });
    await stage.until(101);
    await first.handOver();
    expect(stage.clock.nowMs()).toBe(106_000);
  });
});
