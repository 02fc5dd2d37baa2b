// Guards the counts in docs/internals/benchmarks.md, "What one write does".
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import { SegmentedLog } from '../../../src/replica/storage/segmented-log.ts';
import { SimulatedDisk } from '../../../src/testing/disk/simulated-disk.ts';
import { seededRng } from '../../../src/testing/index.ts';
import { SimulatedReplicas } from './simulated-replicas.ts';

type Counts = Record<string, number>;

const WRITES = 20;

function count(counts: Counts, name: string): void {
  counts[name] = (counts[name] ?? 0) + 1;
}

/** Writes on the leader, and returns the inputs of each core per write. Rounding removes heartbeats and other periodic ones. */
async function stepsPerWrite({ pauseMs }: { readonly pauseMs: number }): Promise<Record<string, Counts>> {
  const world = await SimulatedReplicas.start();
  const { leader } = world;
  const follower = world.replicas.find((each) => each !== leader);
  if (leader === undefined || follower === undefined) throw new Error('nobody leads');
  await world.settled(leader.replica.propose('first'));
  await world.clock.advance(200);
  const handle = vi.spyOn(RaftGroup.prototype, 'handle');
  onTestFinished(() => handle.mockRestore());
  for (let write = 0; write < WRITES; write++) {
    let isApplied = false;
    void leader.replica.propose('x').then(() => (isApplied = true));
    for (let ms = 0; ms < 100 && !isApplied; ms++) await world.clock.advance(1);
    await world.clock.advance(pauseMs);
  }
  const stepsOf = (id: string): Counts => {
    const counts: Counts = {};
    for (const [at, [input]] of handle.mock.calls.entries()) {
      const { elector } = handle.mock.contexts[at] as RaftGroup;
      if (elector.settings.id === id) count(counts, 'message' in input ? input.message.kind : input.kind);
    }
    const rounded = Object.entries(counts).map(([kind, total]) => [kind, Math.round(total / WRITES)]);
    return Object.fromEntries(rounded.filter(([, steps]) => steps !== 0));
  };
  return { leader: stepsOf(leader.id), follower: stepsOf(follower.id) };
}

test('a write that follows another takes four messages, and one disk write on each replica', async () => {
  expect(await stepsPerWrite({ pauseMs: 0 })).toEqual({
    leader: { propose: 1, written: 1, acknowledgement: 2 },
    follower: { appendRequest: 1, written: 1 },
  });
});

test('before a pause, the commit index takes four more messages and no disk write', async () => {
  expect(await stepsPerWrite({ pauseMs: 14 })).toEqual({
    leader: { propose: 1, written: 1, acknowledgement: 4 },
    follower: { appendRequest: 2, written: 1 },
  });
});

test('a log syncs each append once, and checks its file by time instead of with each append', async () => {
  let steps: Counts = {};
  let nowMs = 0;
  let onWritten = (): void => undefined;
  const fs = new SimulatedDisk(seededRng(1)).mount(async (step, land) => {
    count(steps, step);
    land();
  });
  const owner = { cluster: parseClusterName('counts'), id: parseNodeId('a') };
  const log = await SegmentedLog.open(
    { fs, owner, directory: '/', segmentBytes: 131_072, release: async () => undefined, nowMs: () => nowMs },
    { createStorageId: () => 1, written: () => onWritten(), failed: () => onWritten() },
  );
  onTestFinished(() => log.close());
  steps = {};
  const [stat, readAt] = [vi.spyOn(fs, 'stat'), vi.spyOn(fs, 'readAt')];
  for (let index = 1; index <= WRITES; index++, nowMs += 2) {
    await new Promise<void>((resolve) => {
      onWritten = resolve;
      log.write(index, [{ kind: 'entry', index, term: 1, payload: new Uint8Array(256) }]);
    });
  }
  expect(steps).toEqual({ overwrite: WRITES, syncData: WRITES });
  expect(stat).toHaveBeenCalledTimes(2);
  expect(readAt).not.toHaveBeenCalled();
});
