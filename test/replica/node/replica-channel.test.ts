import { expect, test } from 'vitest';
import { parseClusterName } from '../../../src/protocol/names.js';
import type { AppendRequest } from '../../../src/replica/core/messages.js';
import { ReplicaChannel } from '../../../src/replica/node/replica-channel.js';
import { decodeReplicaMessage } from '../../../src/replica/wire/messages.js';
import { SimulatedClock } from '../../../src/testing/index.js';
import { A, B, C } from '../core/one-replicator.js';

const REQUEST: AppendRequest = {
  kind: 'appendRequest',
  term: 2,
  leader: A,
  previous: { term: 1, index: 4 },
  entries: [],
  commitIndex: 3,
};

/** Sends `first` to one follower, and {@link REQUEST} to the other. Returns the bytes that have left. */
async function sendBoth(first: AppendRequest): Promise<readonly Uint8Array[]> {
  const sent: Uint8Array[] = [];
  const nothing = () => undefined;
  const channel = await ReplicaChannel.open({
    ...{ id: A, cluster: parseClusterName('log'), clock: new SimulatedClock(), signal: undefined },
    ...{ receive: nothing, report: nothing, ended: nothing },
    driver: {
      openPeerChannel: () => ({ send: (_to, payload) => void sent.push(payload), close: async () => undefined }),
    },
  });
  channel.send(B, first);
  channel.send(C, REQUEST);
  await channel.close();
  return sent;
}

test('equal requests to two followers are encoded once', async () => {
  const sent = await sendBoth({ ...REQUEST });
  expect([sent.length, new Set(sent).size]).toEqual([2, 1]);
});

test.each<Partial<AppendRequest>>([
  { term: 1 },
  { previous: { term: 1, index: 3 } },
  { entries: [{ term: 2, index: 5, payload: Uint8Array.of(1) }] },
  { commitIndex: 2 },
  { acknowledgedBy: 7 },
])('a follower does not get the bytes of another request, which differs by %j', async (difference) => {
  const first = { ...REQUEST, ...difference };
  expect((await sendBoth(first)).map(decodeReplicaMessage)).toEqual([first, REQUEST]);
});
