// The shared memory of a node's two threads: what a reader gets is all of one moment, and was true at the instant of
// its clock.
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { describe, expect, test } from 'vitest';
import type { MachineClocks } from '../../src/runtime/machine-clocks.ts';
import { SharedStatus, type StatusSnapshot } from '../../src/thread/between/shared-status.ts';

const snapshot: StatusSnapshot = {
  term: 7,
  state: 'LEADER',
  lease: { endMs: 1234.5, endWallMs: 1_700_000_000_000.25 },
  leader: 'a',
  heir: 'b',
  votedFor: 'a',
  delay: { latestMs: 0.1, longestMs: 99.9 },
  comparison: { stepsMs: -400.5, wallAheadMs: 1_700_000_000_000.25, sleptMs: 7.5 },
};

const STILL: MachineClocks = { nowMs: () => 0, wallMs: () => 0, uptimeMs: () => undefined };

/** Tells whether all parts of a snapshot of {@link hammered} are of one moment. */
function isWhole({ term, lease, leader, heir, votedFor, delay, comparison }: StatusSnapshot): boolean {
  const numbers = [lease?.endMs, lease?.endWallMs, delay.latestMs, delay.longestMs, ...Object.values(comparison)];
  const texts = [leader, heir, votedFor];
  return numbers.every((number) => number === term) && texts.every((text) => text === String(term));
}

/** Reads while another thread shows as fast as it can. */
async function hammered(
  style: 'in turn' | 'in place',
  enough: (seen: { readonly whole: number; readonly torn: number; readonly terms: number }) => boolean,
): Promise<{ readonly whole: number; readonly torn: number; readonly terms: number; readonly backwards: number }> {
  const sharedStatus = new SharedStatus();
  const stop = new SharedArrayBuffer(4);
  const workerData = { memory: sharedStatus.memory, style, stop };
  const version = new Int32Array(sharedStatus.memory, 0, 1);
  const worker = new Worker(new URL('./hammer.mjs', import.meta.url), { workerData });
  const seen = { whole: 0, torn: 0, terms: 0, backwards: 0 };
  let last = 0;
  const endMs = performance.now() + 30_000;
  while (!enough(seen) && performance.now() < endMs) {
    for (let reads = 0; reads < 1000; reads++) {
      // The reader of the mutant reads the page that is being written.
      if (style === 'in place') Atomics.store(version, 0, 1);
      const { term, ...rest } = sharedStatus.read(STILL).snapshot;
      // Nothing was shown yet.
      if (term === 0) continue;
      if (isWhole({ term, ...rest })) seen.whole += 1;
      else seen.torn += 1;
      if (term !== last) seen.terms += 1;
      if (term < last) seen.backwards += 1;
      last = term;
    }
    // The worker is started by this thread's event loop.
    await new Promise((resolve) => setImmediate(resolve));
  }
  const stopped = once(worker, 'message');
  Atomics.store(new Int32Array(stop), 0, 1);
  await stopped;
  await worker.terminate();
  return seen;
}

describe('a board', () => {
  test('gives back what was shown, to the last bit', () => {
    const sharedStatus = new SharedStatus();
    for (const each of [snapshot, { ...snapshot, term: Number.MAX_SAFE_INTEGER, votedFor: 'é'.repeat(100) }]) {
      sharedStatus.publish(each);
      expect(new SharedStatus(sharedStatus.memory).read().snapshot).toEqual(each);
    }
  });

  test('tells nothing from none: no lease, no leader, no heir, no vote', () => {
    const sharedStatus = new SharedStatus();
    const empty = { ...snapshot, state: 'FOLLOWER', lease: undefined, leader: undefined, heir: undefined } as const;
    sharedStatus.publish(snapshot);
    sharedStatus.publish({ ...empty, votedFor: undefined });
    expect(sharedStatus.read().snapshot).toEqual({ ...empty, votedFor: undefined });
  });

  test('holds a lease that never ends, as in interop mode', () => {
    const sharedStatus = new SharedStatus();
    const lease = { endMs: Number.POSITIVE_INFINITY, endWallMs: Number.POSITIVE_INFINITY };
    sharedStatus.publish({ ...snapshot, lease });
    expect(sharedStatus.read().snapshot.lease).toEqual(lease);
  });

  test('tells a machine that does not know how long it has slept from one that has not', () => {
    const sharedStatus = new SharedStatus();
    for (const sleptMs of [undefined, 0]) {
      sharedStatus.publish({ ...snapshot, comparison: { ...snapshot.comparison, sleptMs } });
      expect(sharedStatus.read().snapshot.comparison.sleptMs).toBe(sleptMs);
    }
  });

  test('cuts a vote that only a log of Go graft could hold, and no id', () => {
    const sharedStatus = new SharedStatus();
    sharedStatus.publish({ ...snapshot, leader: 'x'.repeat(128), votedFor: 'y'.repeat(1000) });
    const { leader, votedFor } = sharedStatus.read().snapshot;
    expect({ leader, votedFor }).toEqual({ leader: 'x'.repeat(128), votedFor: 'y'.repeat(256) });
  });

  test('before anything was shown says that nobody leads', () => {
    const { snapshot: nothing } = new SharedStatus().read();
    expect(nothing).toMatchObject({ term: 0, state: 'FOLLOWER', lease: undefined, leader: undefined });
  });

  test('reads its clock while what it read was up: what another turn shows meanwhile is read instead', () => {
    const sharedStatus = new SharedStatus();
    sharedStatus.publish(snapshot);
    let looks = 0;
    const clocks = {
      ...STILL,
      nowMs() {
        looks += 1;
        // A loss of leadership, between the page and the clock.
        if (looks === 1) sharedStatus.publish({ ...snapshot, lease: undefined });
        return -snapshot.comparison.wallAheadMs;
      },
    };
    expect(sharedStatus.read(clocks).snapshot.lease).toBeUndefined();
    expect(looks).toBe(2);
  });

  test('whose writer was ended half-way shows the page before, and no reader waits', () => {
    const sharedStatus = new SharedStatus();
    sharedStatus.publish(snapshot);
    const half = {
      ...snapshot,
      term: 8,
      get leader(): string {
        throw new Error('the thread ends here');
      },
    };
    expect(() => sharedStatus.publish(half)).toThrow('ends here');
    expect(sharedStatus.read().snapshot).toEqual(snapshot);
  });
});

describe('a board that another thread shows on as fast as it can', () => {
  test('is never seen half-way, nor going back', async () => {
    // On a busy machine this thread reads many times while the other has no turn to show anything new.
    const seen = await hammered('in turn', ({ whole, terms }) => whole > 100_000 && terms > 100);
    expect(seen).toMatchObject({ torn: 0, backwards: 0 });
    expect(seen.terms).toBeGreaterThan(100);
  });

  test('mutant: written in place, it is seen half-way', async () => {
    expect((await hammered('in place', ({ torn }) => torn > 0)).torn).toBeGreaterThan(0);
  });
});
