// Rule 32, batches: a request that is abandoned while others are being retried.

import { afterEach, expect, test, vi } from 'vitest';
import { Backpressure } from '../../src/replica/capacity/backpressure.ts';
import { standaloneEnvironment } from '../../src/replica/environment.ts';
import { ownLimits } from '../../src/replica/limits/limits.ts';
import { LeaderRequests } from '../../src/replica/requests/leader-requests.ts';
import { Proposals } from '../../src/replica/requests/proposals.ts';
import { SimulatedClock } from '../../src/testing/index.ts';

afterEach(() => void vi.restoreAllMocks());

test.each([
  ['a change of leader', (requests) => requests.retryAll()],
  ['the timer', (_requests, clock) => clock.advance(100)],
])('a request that is abandoned during the retries after %s is not delivered', async (_cause, retry) => {
  const [clock, controller] = [new SimulatedClock(), new AbortController()];
  const delivered: string[] = [];
  let hasLeader = false;
  const deliver = (request: string) => {
    if (!hasLeader) return 'noLeader';
    delivered.push(request);
    // On a leader, a delivery may apply entries, and so run the user's code.
    controller.abort();
    return 'sent';
  };
  const requests = new LeaderRequests({ clock, origin: 9, timeoutMs: 1_000 }, { retryAfterMs: 100, deliver });
  const results = Promise.allSettled([requests.send(() => 'kept'), requests.send(() => 'aborted', controller.signal)]);
  hasLeader = true;
  await retry(requests, clock);
  expect(delivered).toEqual(['kept']);
  requests.close();
  await results;
});

test('a batch without commands is not proposed, even if its request is still pending', async () => {
  const { sendShared } = LeaderRequests.prototype;
  vi.spyOn(LeaderRequests.prototype, 'sendShared').mockImplementation(function (create) {
    return sendShared.call(this, create, { onAbandoned: undefined });
  });
  const [clock, controller, send] = [new SimulatedClock(), new AbortController(), vi.fn()];
  const elector = { leader: undefined, settings: { id: 'a' }, isLeader: () => false };
  const deps = {
    ...{ limits: ownLimits(clock), environment: standaloneEnvironment(clock) },
    ...{ clock, origin: 9, timeoutMs: 1_000, forward: true, group: { elector } },
    ...{ queue: { applied: 1 }, reads: { lastIndex: 1 }, channel: { maxDataBytes: 1_000, send } },
  };
  const backpressure = new Backpressure({
    isOpaque: true,
    ...deps,
    electionTimeoutMinMs: 500,
    log: { isOpen: true },
    space: { shortage: 0, guard: {} },
  });
  const proposals = new Proposals({ ...deps, backpressure });
  const aborted = proposals.propose(Uint8Array.of(1), controller.signal);
  await clock.advance(1);
  controller.abort(new Error('enough'));
  await expect(aborted).rejects.toThrow('enough');
  elector.leader = 'b';
  await clock.advance(500);
  expect(send).not.toHaveBeenCalled();
});
