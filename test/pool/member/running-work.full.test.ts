// The record of work that never returns is bounded.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { RunningWork } from '../../../src/pool/member/running-work.ts';
import { SimulatedClock } from '../../../src/testing/clock/simulated-clock.ts';

const MANY = 100_000;

/** Adds a run, and aborts its signal. So many real signals would take seconds. */
function addLost(running: RunningWork, election: string) {
  const listeners = [];
  const addEventListener = (_name: string, listener: () => void) => listeners.push(listener);
  const finish = running.add(election, { aborted: false, addEventListener, removeEventListener() {} });
  listeners.pop()();
  return finish;
}

function liveHeapBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  return process.memoryUsage().heapUsed;
}

test('further hung runs of one election take no memory', () => {
  const running = new RunningWork(new SimulatedClock(), () => undefined);
  const before = liveHeapBytes();
  for (let run = 0; run < MANY; run++) addLost(running, 'job');
  // Less than the smallest object for each run.
  expect((liveHeapBytes() - before) / MANY).toBeLessThan(16);
  expect(running.unfinished()).toMatchObject([{ election: 'job', isFailing: true }]);
});

test('beyond 100,000 elections a hung run counts toward the oldest, and a drain still waits for it', async () => {
  const clock = new SimulatedClock();
  const running = new RunningWork(clock, () => undefined);
  const finishes = Array.from({ length: MANY }, (_, index) => addLost(running, `job${index}`));
  const finishSurplus = addLost(running, 'surplus');
  running.setDraining(true);
  let isDrained = false;
  const draining = running.untilDrained().then(() => {
    isDrained = true;
  });
  for (const finish of finishes) finish();
  await clock.advance(1);
  expect([isDrained, running.unfinished()]).toMatchObject([false, [{ election: 'job0', isFailing: true }]]);
  finishSurplus();
  await draining;
  expect(running.unfinished()).toEqual([]);
});
