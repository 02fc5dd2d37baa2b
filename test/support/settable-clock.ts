import { type Clock, steplessClock } from '../../src/runtime/clock.ts';

/**
 * The clock that a process has in production, on a machine whose date is wrong by `errorMs` until `correct()` is called.
 * A plain simulated clock would not do: only this one hides steps from leases, which must not hide them from dates.
 */
export function clockWithWrongDate(base: Clock, errorMs: number) {
  let offsetMs = errorMs;
  const clock = steplessClock({
    isSimulated: base.isSimulated,
    nowMs: () => base.nowMs(),
    uptimeMs: () => base.nowMs(),
    wallMs: () => base.wallMs() + offsetMs,
    setTimer: (delayMs, callback) => base.setTimer(delayMs, callback),
    afterPendingInput: (callback) => base.afterPendingInput(callback),
  });
  const setError = (byMs: number): void => {
    offsetMs = byMs;
  };
  return { clock, setError, correct: () => setError(0) };
}
