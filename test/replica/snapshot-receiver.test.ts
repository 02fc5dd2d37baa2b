import { expect, test } from 'vitest';
import { parseNodeId } from '../../src/base/names.js';
import type { SnapshotPart } from '../../src/core/replication/messages.js';
import { SnapshotReceiver, SnapshotSender } from '../../src/replica/snapshot-transfer.js';
import { SimulatedClock } from '../../src/testing/index.js';

test('a snapshot that cannot be saved is not sent again for ten seconds', async () => {
  const clock = new SimulatedClock();
  const [leader, follower] = [parseNodeId('a'), parseNodeId('b')];
  const state = new Uint8Array(5_000_000);
  let isDiskFull = true;
  let installed = 0;
  let sentBytes = 0;
  const receiver = new SnapshotReceiver({
    id: follower,
    clock,
    commitIndex: () => 0,
    send: (_to, progress) => sender.onProgress(progress),
    install: async () => {
      if (!isDiskFull) installed += 1;
      return !isDiskFull;
    },
  });
  const sender = new SnapshotSender({
    id: leader,
    timers: clock,
    resendAfterMs: 100,
    read: async () => ({ term: 1, index: 9, state }),
    send: (_to: unknown, part: SnapshotPart) => {
      sentBytes += part.data.length;
      void receiver.onPart(part);
    },
    longestPart: () => 1_000_000,
    // A leader tries again as soon as it finds that the follower still lacks entries.
    ended: (to, index) => {
      if (index === undefined) clock.setTimer(100, () => void sender.begin(to, 1));
    },
  });
  await sender.begin(follower, 1);
  await clock.advance(9_900);
  expect(sentBytes).toBeLessThan(2 * state.length);
  isDiskFull = false;
  await clock.advance(2_000);
  expect(installed).toBe(1);
});
