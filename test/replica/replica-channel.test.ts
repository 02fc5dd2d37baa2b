import { expect, test } from 'vitest';
import { parseClusterName } from '../../src/base/names.ts';
import { BundleLane } from '../../src/host/links/bundles.ts';
import { GroupDriver } from '../../src/host/local/group-driver.ts';
import type { AppendRequest, ReplicaMessage } from '../../src/replica/core/replication/messages.ts';
import { ReplicaChannel, type ReplicaChannelOptions } from '../../src/replica/peers/replica-channel.ts';
import { decodeReplicaMessage, encodeReplicaMessage } from '../../src/replica/wire/codec.ts';
import { SimulatedClock } from '../../src/testing/index.ts';
import { A, B, C } from './core/replication/one-replicator.ts';

const REQUEST: AppendRequest = {
  kind: 'appendRequest',
  term: 2,
  leader: A,
  previous: { term: 1, index: 4 },
  entries: [],
  commitIndex: 3,
};

const nothing = () => undefined;
const close = async () => undefined;

function openChannel(driver: ReplicaChannelOptions['driver'], receive: ReplicaChannelOptions['receive'] = nothing) {
  const start = { id: A, cluster: parseClusterName('log'), clock: new SimulatedClock(), signal: undefined };
  return new ReplicaChannel({ ...start, peers: [B, C], driver, receive, report: nothing, ended: nothing }).open();
}

/** Opens a channel that notes the bytes that leave. */
async function openSender() {
  const sent: Uint8Array[] = [];
  const peers = { longestPayload: 1_048_576, send: (_to: string, bytes: Uint8Array) => void sent.push(bytes), close };
  return { sent, peers, channel: await openChannel({ openPeerChannel: () => peers }) };
}

/** Makes a request with entries of these lengths. */
function requestWith(...lengths: readonly number[]): AppendRequest {
  const entries = lengths.map((length, at) => ({ term: 2, index: 5 + at, payload: new Uint8Array(length).fill(7) }));
  return { ...REQUEST, entries };
}

const decode = (payload: Uint8Array) => decodeReplicaMessage(new Uint8Array(payload));

/** Sends `first` to one follower, and `second` to the other. Returns the bytes that have left. */
async function sendBoth(first: AppendRequest, second = REQUEST): Promise<readonly Uint8Array[]> {
  const { sent, channel } = await openSender();
  channel.send(B, first);
  channel.send(C, second);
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
  expect((await sendBoth(first)).map(decode)).toEqual([first, REQUEST]);
});

test('entries beyond 40 KiB travel in several requests, which are encoded once for both followers', async () => {
  const request = requestWith(50_000, 1_000, 20_000, 20_000);
  const { entries } = request;
  const parts = [
    { ...request, entries: entries.slice(0, 1) },
    { ...request, previous: { term: 2, index: 5 }, entries: entries.slice(1, 2) },
    { ...request, previous: { term: 2, index: 6 }, entries: entries.slice(2) },
  ];
  const sent = await sendBoth(request, { ...request });
  const asText = (bytes: Uint8Array) => Buffer.from(bytes).toString('base64');
  expect(sent.map(asText)).toEqual([...parts, ...parts].map(encodeReplicaMessage).map(asText));
  expect(new Set(sent).size).toBe(3);
});

test('a request is encoded anew for a server that takes less', async () => {
  const { sent, peers, channel } = await openSender();
  for (const longest of [1_048_576, 8_192]) {
    peers.longestPayload = longest;
    channel.send(B, requestWith(5_000, 5_000));
    channel.flush();
  }
  expect(sent.map(({ length }) => length <= 8_192)).toEqual([false, true, true]);
});

/** Opens a channel over a driver with subjects. It notes those that it listens to, and those that it publishes to. */
async function openWithSubjects() {
  const [heard, published]: [string[], string[]] = [[], []];
  const channel = await openChannel({
    async openChannel({ subjects }) {
      heard.push(...subjects);
      return { publish: (subject) => void published.push(subject), close };
    },
  });
  return { heard, published, channel };
}

test('a request with entries leaves when the channel is flushed', async () => {
  const { published, channel } = await openWithSubjects();
  channel.send(B, requestWith(1));
  expect(published).toEqual([]);
  channel.flush();
  expect(published).toEqual(['graft.log.b.replica']);
});

test('a replica listens to its own subject, and to what each other one sends to all', async () => {
  const { heard } = await openWithSubjects();
  expect(heard).toEqual(['graft.log.a.replica', 'graft.log.b.to.followers', 'graft.log.c.to.followers']);
});

const [ONE, TWO] = [requestWith(1), requestWith(1, 1)];

test.each([
  [
    'both get the same entries',
    [
      [B, ONE],
      [C, ONE],
    ],
    ['a.to.followers'],
  ],
  [
    'both hear the same commit',
    [
      [B, REQUEST],
      [C, REQUEST],
    ],
    ['a.to.followers'],
  ],
  [
    'they get different entries',
    [
      [B, ONE],
      [C, TWO],
    ],
    ['b.replica', 'c.replica'],
  ],
  ['one gets nothing', [[B, ONE]], ['b.replica']],
  [
    'one gets the same twice',
    [
      [B, ONE],
      [B, ONE],
    ],
    ['b.replica', 'b.replica'],
  ],
  [
    'one gets more',
    [
      [B, ONE],
      [C, ONE],
      [C, TWO],
    ],
    ['b.replica', 'c.replica', 'c.replica'],
  ],
] as const)('followers share a message only if they get the same: %s', async (_, requests, subjects) => {
  const { published, channel } = await openWithSubjects();
  for (const [to, request] of requests) channel.send(to, { ...request });
  await channel.close();
  expect(published).toEqual(subjects.map((subject) => `graft.log.${subject}`));
});

test.each([
  ['are copied where the driver may use its memory again', undefined, 2_000, 7],
  ['stay in a payload that may be kept', true, 2_000, 0],
  ['are copied out of a far larger buffer, which they would hold', true, 65_536, 7],
])('entries that arrive %s', async (_claim, payloadsMayBeKept, bufferBytes, found) => {
  const received: ReplicaMessage[] = [];
  let arrive: (subject: string, payload: Uint8Array) => void = nothing;
  const driver: ReplicaChannelOptions['driver'] = {
    async openChannel({ receive }) {
      arrive = receive;
      return { payloadsMayBeKept, publish: nothing, close };
    },
  };
  await openChannel(driver, (message) => void received.push(message));
  const [buffer, payload] = [Buffer.alloc(bufferBytes), encodeReplicaMessage(requestWith(1_000))];
  buffer.set(payload, 100);
  arrive('graft.log.a.replica', buffer.subarray(100, 100 + payload.length));
  buffer.fill(0);
  expect(received).toMatchObject([{ entries: [{ payload: new Uint8Array(1_000).fill(found) }] }]);
});

test.each([
  ['subjects', { openChannel: nothing }, true],
  ['named channels', { openPeerChannel: nothing, namedChannels: true }, false],
])('a replica and a group know whether heartbeats share a queue on %s', (_what, rpc, isShared) => {
  const group = new GroupDriver({}, { lanes: { groups: new BundleLane({ driver: rpc }) } }, 1);
  for (const driver of [rpc, group]) expect(new ReplicaChannel({ driver }).carriesHeartbeats).toBe(isShared);
});
