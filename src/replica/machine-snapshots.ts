import { causeText, GraftError } from '../base/errors.js';
import { describeRefused, isThenable, tagOf, toBytes } from './returned-values.js';
import type { StateMachine } from './state-machine.js';

// Calls `snapshot()` and `restore()` of the user's state machine. The log is compacted after a snapshot, so one that is
// wrong would lose acknowledged commands for good (docs/internals/replication.md, rule 28, snapshots).

type Snapshotting = Pick<StateMachine<unknown, unknown>, 'snapshot' | 'restore'>;

const SNAPSHOT_ADVICE = 'No snapshot was written, and the log grows until one is';

/**
 * Captures the state as it is now. The chunks after the first are encoded when they are asked for.
 * @throws GraftError `STATE_MACHINE_FAILED`, now or when a chunk is asked for.
 */
export function captureChunks(machine: Snapshotting): Iterable<Uint8Array> {
  const returned: unknown = inSnapshot(() => machine.snapshot());
  if (!isIterable(returned) || ArrayBuffer.isView(returned)) {
    throw unusable(
      `returned ${describeRefused(returned)}: return an array of Uint8Array, or yield them, without await`,
    );
  }
  // Later commands may append to an array that is part of the state.
  const chunks = inSnapshot(() => (Array.isArray(returned) ? [...returned] : returned)[Symbol.iterator]());
  // A generator function begins with this call. Later it would capture a later state.
  const first = nextChunk(chunks);
  return (function* () {
    for (let chunk = first; chunk !== undefined; chunk = nextChunk(chunks)) yield chunk;
  })();
}

/**
 * Replaces the state. Returns a promise if `restore()` does: the state must not be touched before that resolves.
 * @throws GraftError `STATE_MACHINE_FAILED`, also as the rejection of that promise.
 */
export function restoreChunks(machine: Snapshotting, chunks: Iterable<Uint8Array>): Promise<unknown> | undefined {
  const fail = (cause: unknown): never => {
    const text = `restore() of the state machine failed: ${causeText(cause)}`;
    const advice = 'The snapshot is kept: start a version that can read it';
    throw new GraftError('STATE_MACHINE_FAILED', `${text}. ${advice}`, { cause });
  };
  try {
    const returned: unknown = machine.restore(chunks);
    if (tagOf(returned).endsWith('Generator')) throw new TypeError('it is a generator, so its body never runs');
    return isThenable(returned) ? Promise.resolve(returned).catch(fail) : undefined;
  } catch (cause) {
    return fail(cause);
  }
}

/** Returns a copy of the next chunk, since a generator may fill the same buffer again. */
function nextChunk(chunks: Iterator<unknown>): Uint8Array | undefined {
  const { done, value } = inSnapshot(() => chunks.next());
  if (done) return undefined;
  const bytes = toBytes(value);
  if (bytes !== undefined) return new Uint8Array(bytes);
  throw unusable(`gave ${describeRefused(value)} as a chunk: give a Uint8Array, for example from TextEncoder`);
}

function inSnapshot<T>(call: () => T): T {
  try {
    return call();
  } catch (cause) {
    const text = `snapshot() of the state machine failed: ${causeText(cause)}. ${SNAPSHOT_ADVICE}`;
    throw new GraftError('STATE_MACHINE_FAILED', text, { cause });
  }
}

function unusable(what: string): GraftError {
  return new GraftError('STATE_MACHINE_FAILED', `snapshot() of the state machine ${what}. ${SNAPSHOT_ADVICE}`);
}

function isIterable(value: unknown): value is Iterable<unknown> {
  return typeof value === 'object' && value !== null && typeof Reflect.get(value, Symbol.iterator) === 'function';
}
