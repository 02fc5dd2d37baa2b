/** Nodes whose drivers have the same shared parts take one clock, with one timer of the event loop. */
import { access } from 'node:fs/promises';
import { expect, test, vi } from 'vitest';
import { MemoryLog, Node } from '../../src/index.ts';
import { MergedTimers } from '../../src/runtime/merged-timers.ts';
import { Runtime, SharedParts } from '../../src/runtime/runtime.ts';
import { MemoryNetwork, MockRpcDriver, SimulatedClock } from '../../src/testing/index.ts';

test('the users of the same shared parts get one runtime, unless they bring their own clock', () => {
  const [link, other] = [new SharedParts(), new SharedParts()];
  expect(Runtime.of(undefined, link)).toBe(Runtime.of(undefined, link));
  expect(Runtime.of(undefined, link)).not.toBe(Runtime.of(undefined, other));
  expect(Runtime.of(undefined, undefined)).not.toBe(Runtime.of(undefined, undefined));
  const clock = new SimulatedClock();
  expect(Runtime.of(clock, link).clock).toBe(clock);
});

test('the timers of a shared clock fire, and a cancelled one does not', async () => {
  const { clock } = new SharedParts().get(Runtime);
  const rung: string[] = [];
  // Only after input does the event loop always run immediates before timers.
  await access('.');
  await new Promise<void>((resolve) => {
    clock.setTimer(1, () => rung.push('first'));
    clock.setTimer(2, () => rung.push('cancelled')).cancel();
    clock.afterPendingInput(() => rung.push('turn'));
    clock.setTimer(20, resolve);
  });
  expect(rung).toEqual(['turn', 'first']);
});

test('a node with short timings shortens the timer batching of its link: 10 ms would be more than the margin of its lease', async () => {
  using limitBatching = vi.spyOn(MergedTimers.prototype, 'limitBatching');
  const node = await Node.start({
    cluster: { name: 'quick', size: 1 },
    rpc: Object.assign(new MockRpcDriver(new MemoryNetwork()), { shared: new SharedParts() }),
    log: new MemoryLog(),
    timings: { electionTimeoutMinMs: 50, electionTimeoutMaxMs: 100, heartbeatIntervalMs: 10 },
  });
  await node.close();
  expect(limitBatching).toHaveBeenCalledWith(1);
});
