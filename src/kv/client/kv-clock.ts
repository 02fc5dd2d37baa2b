// The timers of the client. Users test against a real store under `jest.useFakeTimers()`, where the global timers stand
// still. A call that waited for one would hang, and so would every later call that joins its batch.
import { performance } from 'node:perf_hooks';
import * as timers from 'node:timers';
import type { Clock, Timer } from '../../runtime/clock.ts';

type TimerFunctions = Pick<typeof timers, 'setTimeout' | 'clearTimeout' | 'setImmediate' | 'clearImmediate'>;

// Copied now, because Sinon also replaces the exports of the module.
const { setTimeout, clearTimeout, setImmediate, clearImmediate } = timers;
const REAL: TimerFunctions = { setTimeout, clearTimeout, setImmediate, clearImmediate };

interface KvClock extends Pick<Clock, 'nowMs' | 'setTimer' | 'afterPendingInput'> {
  /** As `setTimer`, but does not keep the process alive. */
  setBackgroundTimer(delayMs: number, callback: () => void): Timer;
}

/** Runs in real time. A test that advances its fake timers, for example to provoke a timeout, fires these timers early. */
export const kvClock: KvClock = {
  nowMs: (): number => performance.now(),
  setTimer(delayMs: number, callback: () => void): Timer {
    if (globalThis.setTimeout === setTimeout) return timerOf(REAL, delayMs, callback);
    return firstOf(callback, (fire) => [timerOf(REAL, delayMs, fire), timerOf(globalThis, delayMs, fire)]);
  },
  setBackgroundTimer(delayMs: number, callback: () => void): Timer {
    const timer = setTimeout(callback, delayMs).unref();
    return { cancel: () => clearTimeout(timer) };
  },
  afterPendingInput(callback: () => void): Timer {
    if (globalThis.setImmediate === setImmediate) return immediateOf(REAL, callback);
    return firstOf(callback, (fire) => [immediateOf(REAL, fire), immediateOf(globalThis, fire)]);
  },
};

function timerOf({ setTimeout, clearTimeout }: TimerFunctions, delayMs: number, callback: () => void): Timer {
  const timer = setTimeout(callback, delayMs);
  return { cancel: () => clearTimeout(timer) };
}

/** Keeps the matching `clearImmediate`. If the real one is given a fake immediate, Node.js miscounts its own and stops running them. */
function immediateOf({ setImmediate, clearImmediate }: TimerFunctions, callback: () => void): Timer {
  const immediate = setImmediate(callback);
  return { cancel: () => clearImmediate(immediate) };
}

/** Calls `callback` when the first of several timers fires, and cancels the others. */
function firstOf(callback: () => void, start: (fire: () => void) => readonly Timer[]): Timer {
  let started: readonly Timer[] = [];
  const cancel = (): void => {
    for (const timer of started) timer.cancel();
  };
  started = start(() => {
    cancel();
    callback();
  });
  return { cancel };
}
