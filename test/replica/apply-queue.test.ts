// Rule 27, applying: each replica applies the committed entries, in order, and nothing else.

import { expect, test } from 'vitest';
import type { LogEntry } from '../../src/replica/core/replication/log.ts';
import { ownLimits } from '../../src/replica/limits/limits.ts';
import { ApplyQueue } from '../../src/replica/machine/apply-queue.ts';
import { SimulatedClock } from '../../src/testing/index.ts';

/** A queue whose entries come from a disk that a test lets answer. */
class QueueOnSlowDisk {
  readonly clock = new SimulatedClock();
  readonly applied: string[] = [];
  readonly #reads: ((entries: readonly LogEntry[]) => void)[] = [];
  readonly queue = new ApplyQueue({
    clock: this.clock,
    limits: ownLimits(this.clock),
    group: { replicator: undefined },
    log: { read: () => new Promise((resolve) => this.#reads.push(resolve)) },
    state: {
      apply: ({ payload }) => {
        this.applied.push(Buffer.from(payload).toString());
        return [].values();
      },
    },
    onFailure: (error) => {
      throw error;
    },
  });

  /** Ends the oldest read. Its entries begin at `from`. */
  async answer(from: number, ...commands: readonly string[]): Promise<void> {
    this.#reads.shift()?.(
      commands.map((command, at) => ({ term: 1, index: from + at, payload: Buffer.from(command) })),
    );
    await this.clock.advance(1);
  }
}

test('an entry that was read before it was committed is read again, since another one may have taken its place', async () => {
  const disk = new QueueOnSlowDisk();
  disk.queue.commit(1);
  // The leader replaces entry 2 while the disk is read, and commits the new one.
  disk.queue.commit(2);
  await disk.answer(1, 'one', 'never committed');
  await disk.answer(2, 'two');
  expect(disk.applied).toEqual(['one', 'two']);
});

test('of two snapshots that come during a read, both are taken in', async () => {
  const disk = new QueueOnSlowDisk();
  const restored: number[] = [];
  const done: number[] = [];
  disk.queue.commit(1);
  // The leader has sent the first one. The second one is that of the log, which was opened again.
  for (const index of [5, 7]) {
    void disk.queue.replace(index, () => void restored.push(index)).then(() => done.push(index));
  }
  await disk.answer(1, 'one');
  expect([restored, done, disk.queue.applied]).toEqual([[5, 7], [5, 7], 7]);
});

test('a slow state machine gives messages a turn every 5 ms, however many entries were read at once', async () => {
  const clock = new SimulatedClock();
  const entries = Array.from({ length: 100 }, (_, at) => ({ term: 1, index: at + 1, payload: new Uint8Array() }));
  let spentMs = 0;
  let reads = 0;
  const turns: number[] = [];
  const busyClock = {
    nowMs: () => spentMs,
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    afterPendingInput: (callback) => {
      turns.push(spentMs);
      return clock.afterPendingInput(callback);
    },
  };
  const queue = new ApplyQueue({
    clock: busyClock,
    limits: ownLimits(busyClock),
    group: {
      replicator: {
        recent: (from) => {
          reads += 1;
          return entries.slice(from - 1);
        },
      },
    },
    state: {
      apply: () => {
        spentMs += 1;
        return [].values();
      },
    },
    onFailure: (error) => {
      throw error;
    },
  });
  queue.commit(100);
  await clock.advance(1);
  expect(turns).toEqual(Array.from({ length: 20 }, (_, at) => 5 * (at + 1)));
  expect([queue.applied, reads]).toEqual([100, 1]);
});
