// Rule 28, snapshots: however a snapshot or a backup ends, the state machine's iterator is closed.

import { expect, test } from 'vitest';
import { Backups } from '../../src/replica/backup/backups.ts';
import { ownLimits } from '../../src/replica/limits/limits.ts';
import { jsonCodec } from '../../src/replica/machine/json-codec.ts';
import { SnapshotPersistence } from '../../src/replica/machine/persistence.ts';
import { ReplicatedState } from '../../src/replica/machine/replicated-state.ts';
import { SnapshotTaker } from '../../src/replica/snapshots/snapshots.ts';

const nothing = (): undefined => undefined;
const succeed = async (): Promise<void> => undefined;
const fail = (): Promise<never> => Promise.reject(new Error('disk full'));
const CHUNKS = Array(30).fill(new Uint8Array(100_000));

/** Stand-ins for a replica whose state machine counts the iterations of its snapshots. */
function replicaOf({ chunks = CHUNKS, release = nothing, isRepeatable = false } = {}) {
  const iterations = { begun: 0, closed: 0 };
  function* iterate() {
    iterations.begun += 1;
    try {
      yield* chunks;
    } finally {
      iterations.closed += 1;
      release();
    }
  }
  const snapshot = isRepeatable ? () => ({ [Symbol.iterator]: iterate }) : iterate;
  const machine = { apply: nothing, restore: nothing, snapshot, snapshotIsRepeatable: isRepeatable };
  const deps = {
    cluster: 'owners',
    limits: ownLimits({}),
    clock: { nowMs: () => 0 },
    group: { replicator: { termOf: () => 1, configuration: {}, position: { index: 7 } } },
    queue: { applied: 7, betweenEntries: async (action: () => unknown) => action() },
    state: new ReplicatedState(machine, jsonCodec(), nothing),
  };
  Object.assign(deps, { persistence: new SnapshotPersistence(deps) });
  const take = (log: object) => new SnapshotTaker({ ...deps, log }, 1_000, { neededAfter: () => 0 }).take();
  const backUp = (signal?: AbortSignal) => new Backups(deps).create({ stale: true, signal });
  return { iterations, deps, take, backUp };
}

function logOf(write: () => Promise<void>) {
  return { snapshots: { create: async () => ({ write, commit: succeed, abort: succeed }) } };
}

test.each([
  ['a write fails', logOf(fail)],
  ['the file cannot be created', { snapshots: { create: fail } }],
])('the iterator is closed when %s', async (_when, log) => {
  const { iterations, take } = replicaOf();
  await expect(take(log)).rejects.toThrow('disk full');
  expect(iterations).toEqual({ begun: 1, closed: 1 });
});

test('the iterator is closed when the log has that snapshot already', async () => {
  const { iterations, take } = replicaOf();
  await take({ isSnapshotIntact: async () => true, snapshot: { index: 7 } });
  expect(iterations).toEqual({ begun: 1, closed: 1 });
});

test.each([0, 1])('the iterator is closed when chunk %i is not bytes', async (at) => {
  const { iterations, take } = replicaOf({ chunks: CHUNKS.with(at, 'text') });
  await expect(take(logOf(succeed))).rejects.toMatchObject({ code: 'STATE_MACHINE_FAILED' });
  expect(iterations).toEqual({ begun: 1, closed: 1 });
});

test('the iterator is closed when only the header has been consumed', async () => {
  const { iterations, deps, take, backUp } = replicaOf();
  let calls = 0;
  // The first call starts the turn, and the second follows the header.
  deps.clock.nowMs = () => {
    if (++calls % 2 === 0) throw new Error('after the header');
    return 0;
  };
  await expect(take(logOf(succeed))).rejects.toThrow('after the header');
  await expect(backUp()).rejects.toThrow('after the header');
  expect(iterations).toEqual({ begun: 2, closed: 2 });
});

test('an error from closing the iterator does not hide why the snapshot failed', async () => {
  const release = (): never => {
    throw new Error('cannot release');
  };
  const { iterations, take } = replicaOf({ chunks: ['text'], release });
  await expect(take(logOf(succeed))).rejects.toThrow('as a chunk');
  expect(iterations).toEqual({ begun: 1, closed: 1 });
});

test('the iterator is closed when a backup is aborted', async () => {
  const { iterations, backUp } = replicaOf();
  const controller = new AbortController();
  const backup = backUp(controller.signal);
  controller.abort(new Error('enough'));
  await expect(backup).rejects.toThrow('enough');
  expect(iterations).toEqual({ begun: 1, closed: 1 });
});

test('the second iterator of a repeatable snapshot is closed when the reader of a backup stops', async () => {
  const { iterations, backUp } = replicaOf({ isRepeatable: true });
  for await (const _part of await backUp()) break;
  expect(iterations).toEqual({ begun: 2, closed: 2 });
});
