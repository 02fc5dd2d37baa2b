import { hostname } from 'node:os';
import type { Incarnation, ProcessLocation } from '../base/messages.ts';
import type { Rng } from '../base/random.ts';
import type { Clock } from './clock.ts';

const MAX_INCARNATION = 2 ** 48 - 1;

/** The host name and process id. Undefined in simulated time, where only the seed may determine a message. */
export function ownLocation({ isSimulated }: Clock): ProcessLocation {
  return isSimulated ? { host: undefined, pid: undefined } : { host: hostname(), pid: process.pid };
}

/** Generates the number that distinguishes this start of a node from every other one (rule 4, identity). */
export function drawIncarnation(rng: Rng): Incarnation {
  return 1 + Math.floor(rng.next() * MAX_INCARNATION);
}
