import { types } from 'node:util';
import { causeText, GraftError } from '../../base/errors.ts';
import { describeRefused, type Entry, isThenable, type StateMachine, tagOf } from '../state-machine.ts';

// Calls `snapshot()` and `restore()` of the user's state machine. The log is compacted after a snapshot, so one that is
// wrong would lose acknowledged commands for good (docs/internals/replication.md, rule 28, snapshots).

type Snapshotting = Pick<StateMachine<unknown, unknown>, 'snapshot' | 'restore' | 'restoreStream'>;

const SNAPSHOT_ADVICE = 'No snapshot was written, and the log grows until one is';

const OWN_BUFFERS = Symbol('ownBuffers');

/** Marks an iterator that never touches a chunk after yielding it, so that its chunks need no defensive copy. */
export function withOwnBuffers<Chunks extends Iterator<Uint8Array>>(chunks: Chunks): Chunks {
  return Object.assign(chunks, { [OWN_BUFFERS]: true });
}

/** The chunks of a captured state. A state machine may hold a cursor or a lock until its iterator is closed. */
export interface Capture extends Iterable<Uint8Array> {
  /** Closes the iterator that was begun for the first iteration, unless an iteration has taken it over. Never throws. */
  close(): void;
}

/**
 * Captures the current state. The chunks after the first are encoded lazily, and again in each further iteration.
 * @throws GraftError `STATE_MACHINE_FAILED`, now or during iteration.
 */
export function captureChunks(machine: Snapshotting): Capture {
  const returned: unknown = inSnapshot(() => machine.snapshot());
  if (!isIterable(returned) || ArrayBuffer.isView(returned)) {
    throw unusable(
      `returned ${describeRefused(returned)}: return an array of Uint8Array, or yield them, without await`,
    );
  }
  // Later commands may append to an array that is part of the state.
  const source = Array.isArray(returned) ? inSnapshot(() => [...returned]) : returned;
  // A generator starts running with this call. Any later, it would capture a later state.
  const begun = [beginChunks(source)];
  return {
    [Symbol.iterator]: () => begun.pop() ?? beginChunks(source),
    close: () => void begun.pop()?.return(),
  };
}

function beginChunks(source: Iterable<unknown>): Generator<Uint8Array, void> {
  const chunks = readChunks(inSnapshot(() => source[Symbol.iterator]()));
  chunks.next();
  return chunks;
}

/** Its first step reads ahead and yields no data. Only a generator that has started runs `finally` when it is closed. */
function* readChunks(chunks: Iterator<unknown>): Generator<Uint8Array, void> {
  let isDone = false;
  try {
    let chunk = nextChunk(chunks);
    isDone = chunk === undefined;
    yield new Uint8Array();
    for (; chunk !== undefined; chunk = nextChunk(chunks)) yield chunk;
    isDone = true;
  } finally {
    if (!isDone) closeQuietly(chunks);
  }
}

function closeQuietly(chunks: Iterator<unknown>): void {
  try {
    chunks.return?.();
  } catch {
    // The snapshot is abandoned already, and this error would hide the reason.
  }
}

/**
 * Replaces the state. A machine without `restoreStream()` is called once all chunks are in memory.
 * @throws GraftError `STATE_MACHINE_FAILED`; the error of `chunks`.
 */
export async function restoreChunks(
  machine: Snapshotting,
  chunks: AsyncIterable<Uint8Array>,
  entry: Entry,
): Promise<void> {
  if (machine.restoreStream !== undefined) return await restoreFromStream(machine, chunks, entry);
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  await inRestore('restore', () => machine.restore(drain(all)));
}

async function restoreFromStream(
  machine: Snapshotting,
  chunks: AsyncIterable<Uint8Array>,
  entry: Entry,
): Promise<void> {
  const readErrors: unknown[] = [];
  async function* watched(): AsyncGenerator<Uint8Array> {
    try {
      yield* chunks;
    } catch (error) {
      readErrors.push(error);
      throw error;
    }
  }
  await inRestore('restoreStream', () => {
    const returned: unknown = machine.restoreStream?.(watched(), entry);
    if (isThenable(returned) || tagOf(returned).endsWith('Generator')) return returned;
    throw new TypeError(`it returned ${describeRefused(returned)}, and must be async`);
  }).finally(() => {
    // A failed read is not the machine's fault. And if the machine has caught the error, its state is incomplete.
    if (readErrors.length > 0) throw readErrors[0];
  });
}

async function inRestore(method: string, call: () => unknown): Promise<void> {
  try {
    const returned = call();
    if (tagOf(returned).endsWith('Generator')) throw new TypeError('it is a generator, so its body never runs');
    await returned;
  } catch (cause) {
    const text = `${method}() of the state machine failed: ${causeText(cause)}`;
    const advice = 'The snapshot is kept: start a version that can read it';
    throw new GraftError('STATE_MACHINE_FAILED', `${text}. ${advice}`, { cause });
  }
}

/** Yields the chunks, and lets go of each. */
function* drain(chunks: Uint8Array[]): Generator<Uint8Array> {
  chunks.reverse();
  for (let chunk = chunks.pop(); chunk !== undefined; chunk = chunks.pop()) yield chunk;
}

/** Returns a copy of the next chunk, since a generator may fill the same buffer again. */
function nextChunk(chunks: Iterator<unknown>): Uint8Array | undefined {
  const { done, value } = inSnapshot(() => chunks.next());
  if (done) return undefined;
  if (types.isUint8Array(value)) return OWN_BUFFERS in chunks ? value : new Uint8Array(value);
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
