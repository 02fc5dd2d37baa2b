/** Nodes whose drivers have the same shared parts take one clock, with one timer of the event loop. */
import { expect, test, vi } from 'vitest';
import { MemoryLog, Node } from '../../src/index.js';
import { SharedClock, SharedParts } from '../../src/runtime/host.js';
import { MergedTimers } from '../../src/runtime/merged-timers.js';
import { LastWarmUp } from '../../src/runtime/warm-up.js';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.js';

test('each part is made once, for all that have the same shared parts', () => {
  const [link, other] = [new SharedParts(), new SharedParts()];
  expect(link.get(SharedClock)).toBe(link.get(SharedClock));
  expect(link.get(LastWarmUp)).toBe(link.get(LastWarmUp));
  expect(link.get(SharedClock)).not.toBe(other.get(SharedClock));
});

test('the timers of a shared clock ring, and a cancelled one does not', async () => {
  const { clock } = new SharedParts().get(SharedClock);
  const rung: string[] = [];
  await new Promise<void>((resolve) => {
    clock.setTimer(1, () => rung.push('first'));
    clock.setTimer(2, () => rung.push('cancelled')).cancel();
    clock.afterPendingInput(() => rung.push('turn'));
    clock.setTimer(20, resolve);
  });
  expect(rung).toEqual(['turn', 'first']);
});

test('a node with short timings shortens the rest of its link: 10 ms would be more than the margin of its lease', async () => {
  using limitRest = vi.spyOn(MergedTimers.prototype, 'limitRest');
  const node = await Node.start({
    cluster: { name: 'quick', size: 1 },
    rpc: Object.assign(new MockRpcDriver(new MemoryNetwork()), { shared: new SharedParts() }),
    log: new MemoryLog(),
    timings: { electionTimeoutMinMs: 50, electionTimeoutMaxMs: 100, heartbeatIntervalMs: 10 },
  });
  await node.close();
  expect(limitRest).toHaveBeenCalledWith(1);
});
