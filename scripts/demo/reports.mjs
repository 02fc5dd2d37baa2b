/** How often a leader reports its status. A second leader would be noticed within this time. */
const PULSE_MS = 20;
/** Followers report at every tenth pulse only. */
const PULSES_PER_FOLLOWER_REPORT = 10;

/**
 * Reports each change of `node` when it happens, and its status periodically. `isRunning` says whether the process
 * could report at all.
 *
 * @returns a function that ends the reports.
 */
export function reportOn(node, { report, isRunning = () => true }) {
  const emit = (kind, facts = {}) => {
    // The time is read before the status. Within one turn of the event loop, leadership can end but not begin.
    const atMs = nowMs();
    const { id, state, term, leader, vote, isLeader, leaseLeftMs, heir, incarnation } = node.status();
    report({ kind, id, atMs, state, term, leader, vote, isLeader, leaseLeftMs, heir, incarnation, ...facts });
  };
  node.on('stateChange', (change) => emit('change', { change }));
  node.on('leaderChange', () => emit('leaderChange'));
  node.on('asyncError', ({ code, message }) => emit('error', { code, message }));
  emit('started', { pid: process.pid });

  let pulses = 0;
  const timer = setInterval(() => {
    if (!isRunning()) return;
    pulses += 1;
    if (node.isLeader() || pulses % PULSES_PER_FOLLOWER_REPORT === 0) emit('pulse');
  }, PULSE_MS);
  return () => clearInterval(timer);
}

/** The machine's monotonic clock in milliseconds. All processes share it, so their reports can be compared. */
export function nowMs() {
  return Number(process.hrtime.bigint()) / 1e6;
}
