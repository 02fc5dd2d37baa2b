// A service may call lead() once for each of thousands of tenants.
import { once } from 'node:events';
import { expect, test, vi } from 'vitest';
import { LeaderTask } from '../../../src/runtime/work/leader-task.ts';
import { Sim } from './sim.ts';

/** Counts the reads of any task's state while the calls start, survive a re-election, and end one by one. */
async function countReads(calls: number): Promise<number> {
  const sim = new Sim(['a']);
  const { node } = (await sim.elect()).leader;
  using reads = vi.spyOn(LeaderTask.prototype, 'state', 'get');
  const leads = Array.from({ length: calls }, () => {
    const stop = new AbortController();
    const ended = node.lead(async ({ signal }) => void (await once(signal, 'abort')), { signal: stop.signal });
    return { stop, ended };
  });
  await sim.run(node.stepDown());
  await sim.clock.advanceUntil(() => node.isLeader(), 5_000);
  expect(node.status().work).toBe('running');
  for (const { stop, ended } of leads) {
    stop.abort();
    await expect(ended).rejects.toBe(stop.signal.reason);
  }
  expect(node.status().work).toBe('none');
  return reads.mock.calls.length;
}

test('the cost of a call of lead() does not grow with the number of calls', async () => {
  expect(await countReads(100)).toBeLessThanOrEqual(11 * (await countReads(10)));
});
