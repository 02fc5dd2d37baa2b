import { type Clock, systemClock } from '../../runtime/clock.js';
import { type MachineClocks, machineClocks } from '../../runtime/machine-clocks.js';

/**
 * A clock with the same origin in all threads of a process. `performance.now()` begins anew in each thread, so the end
 * of a lease by one thread's clock would mean nothing in another thread.
 */
export const processClock: Clock & MachineClocks = { ...systemClock, ...machineClocks };
