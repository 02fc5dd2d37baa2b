// The signals of work that has failed or returned, where another thread decides who leads.
import { expect, test, vi } from 'vitest';
import type { Leadership } from '../../src/index.ts';
import { STURDY } from '../support/machine-delays.ts';
import { blockThisThread, LIMIT, Threads, Told, untilLeads } from './threads.ts';

test('in a threaded node, a handover aborts `signal` of returned work, and a failure aborts both signals', async () => {
  const threads = await Threads.create();
  const node = await threads.start({ timings: STURDY, handler: new Told() });
  const runs: Leadership[] = [];
  const leading = node.lead((leadership) => {
    if (runs.push(leadership) === 2) throw new Error('no database');
  });
  const rejected = expect(leading).rejects.toMatchObject({ code: 'WORK_FAILED' });
  await vi.waitFor(() => expect(node.status().work).toBe('done'), LIMIT);
  const whenAsked = new Promise((resolve) => runs[0].signal.addEventListener('abort', () => resolve(node.isLeader())));
  await node.stepDown();
  await rejected;
  expect(runs.map(({ signal, lost }) => [signal.aborted, lost.aborted])).toEqual([
    [true, false],
    [true, true],
  ]);
  expect(await whenAsked).toBe(true);
});

test('in a threaded node, both signals of returned work abort when a blocked thread has cost the leadership', async () => {
  const threads = await Threads.create();
  const node = await threads.start({ timings: STURDY, handler: new Told(), thread: { mainThreadTimeoutMs: 1_000 } });
  await untilLeads(node);
  const { signal, lost, isLeader } = await new Promise<Leadership>((resolve) => void node.lead(resolve));
  await vi.waitFor(() => expect(node.status().work).toBe('done'), LIMIT);
  for (const endMs = performance.now() + LIMIT.timeout; isLeader() && performance.now() < endMs;) blockThisThread(10);
  await vi.waitFor(() => expect([signal.aborted, lost.aborted]).toEqual([true, true]), LIMIT);
});
