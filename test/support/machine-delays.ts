/** Timings whose lease outlasts a delay of a second. A new cluster elects 400 ms later than with the defaults. */
export const STURDY = { electionTimeoutMinMs: 1250, electionTimeoutMaxMs: 1400, heartbeatIntervalMs: 100 };

/** The `promiseMs` of a pool on a real clock, unless its test is about expiry. The lease outlasts a delay of two seconds. */
export const STURDY_PROMISE_MS = 3_000;

/**
 * Warnings that a node reports on real time when the machine is busy with other tests. They are no mistake of the node,
 * and only the tests of the event loop's delay are about them.
 */
export function isMachineDelay({ code }: { readonly code: string }): boolean {
  return code === 'EVENT_LOOP_BLOCKED';
}

export function withoutMachineDelays<Reported extends { readonly code: string }>(
  errors: readonly Reported[],
): readonly Reported[] {
  return errors.filter((error) => !isMachineDelay(error));
}
