import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { isNodeId, type NodeId, parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import type { CommandBatch, ReplicaMessage } from '../../../src/replica/core/replication/messages.ts';
import { openPeerChannel } from '../../../src/replica/peers/replica-channel.ts';
import { decodeWrite } from '../../../src/replica/storage/records.ts';
import {
  decodeCommandBatch,
  decodeReplicaMessage,
  encodeCommandBatches,
  encodeReplicaMessage,
} from '../../../src/replica/wire/codec.ts';
import { writeLogWrite, writeReplicaMessage } from '../../../src/replica/wire/replica.pb.ts';
import { WireWriter } from '../../../src/wire/protobuf.ts';

const count = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
const number = fc.oneof(fc.constant(0), count);
const id: fc.Arbitrary<NodeId> = fc.stringMatching(/^[A-Za-z0-9_-]{1,128}$/).filter(isNodeId);
const bytes = fc.uint8Array({ maxLength: 300 });
const requestId = { origin: count, serial: count };
const batch: fc.Arbitrary<CommandBatch> = fc.record({
  ...requestId,
  appliedIndex: number,
  timeMs: number,
  commands: fc.array(bytes, { minLength: 1, maxLength: 4 }),
});

type Messages = { readonly [Kind in ReplicaMessage['kind']]: fc.Arbitrary<ReplicaMessage & { readonly kind: Kind }> };

const voters = fc.record({
  version: number,
  seats: fc.array(fc.record({ voter: id, storageId: count }), { maxLength: 5 }),
  isInForce: fc.boolean(),
});

const messages: Messages = {
  appendRequest: fc
    .record({
      kind: fc.constant('appendRequest'),
      term: count,
      leader: id,
      previous: fc.record({ term: number, index: fc.nat() }),
      entries: fc.array(
        fc.oneof(
          fc.record({ term: count, payload: bytes }),
          fc.record({ term: count, payload: fc.constant(new Uint8Array()), voters }),
        ),
        { maxLength: 5 },
      ),
      commitIndex: number,
      acknowledgedBy: fc.option(count, { nil: undefined }),
    })
    .map(({ entries, ...request }) => ({
      ...request,
      entries: entries.map((entry, at) => ({ ...entry, index: request.previous.index + 1 + at })),
    })),
  acknowledgement: fc.record({
    kind: fc.constant('acknowledgement'),
    term: count,
    voter: id,
    matchIndex: number,
    commitIndex: number,
    storageId: number,
    isSeated: fc.boolean(),
  }),
  mismatch: fc.record({
    kind: fc.constant('mismatch'),
    term: count,
    voter: id,
    previousIndex: number,
    lastIndex: number,
    storageId: number,
  }),
  proposal: fc.record({ kind: fc.constant('proposal'), from: id, batch }),
  refusal: fc.record({
    kind: fc.constant('refusal'),
    ...requestId,
    longestCommand: fc.option(fc.integer({ min: 1 }), { nil: undefined }),
  }),
  readRequest: fc.record({ kind: fc.constant('readRequest'), from: id, ...requestId, byQuorum: fc.boolean() }),
  readRound: fc.record({ kind: fc.constant('readRound'), term: count, leader: id, round: count }),
  readRoundAnswer: fc.record({
    kind: fc.constant('readRoundAnswer'),
    term: count,
    voter: id,
    storageId: count,
    round: count,
  }),
  readAnswer: fc.record({ kind: fc.constant('readAnswer'), ...requestId, index: number }),
  snapshotPart: fc.record({
    kind: fc.constant('snapshotPart'),
    term: count,
    leader: id,
    last: fc.record({ term: count, index: number }),
    length: number,
    offset: number,
    data: bytes,
    checksum: fc.option(fc.integer({ min: 1, max: 2 ** 32 - 1 }), { nil: undefined }),
  }),
  snapshotProgress: fc.record({
    kind: fc.constant('snapshotProgress'),
    term: count,
    voter: id,
    lastIndex: number,
    offset: number,
  }),
  seatNotice: fc.record({
    kind: fc.constant('seatNotice'),
    voter: id,
    storageId: count,
    voters: fc.option(voters, { nil: undefined }),
  }),
};

/** Returns a function that lets a payload arrive at a replica's channel, and returns what the replica is given. */
async function openReceiver(): Promise<(payload: Uint8Array) => ReplicaMessage | undefined> {
  const nothing = () => undefined;
  const received: ReplicaMessage[] = [];
  let arrive: (subject: string, payload: Uint8Array) => void = nothing;
  await openPeerChannel({
    ...{ id: parseNodeId('a'), cluster: parseClusterName('log'), signal: undefined, report: nothing, ended: nothing },
    peers: [],
    receive: (message) => void received.push(message),
    driver: {
      async openChannel({ receive }) {
        arrive = receive;
        return { publish: nothing, close: async () => undefined };
      },
    },
  });
  return (payload) => {
    arrive('graft.log.a.replica', payload);
    return received.pop();
  };
}

describe.each(Object.entries(messages))('%s', (_kind, message: fc.Arbitrary<ReplicaMessage>) => {
  test('arrives as it was sent, and shares no memory with the payload of an ordinary driver', async () => {
    const receive = await openReceiver();
    await fc.assert(
      fc.property(message, (sent) => {
        // A part of a larger buffer would be copied with any driver.
        const payload = new Uint8Array(encodeReplicaMessage(sent));
        const received = receive(payload);
        payload.fill(0);
        expect(received).toEqual(sent);
      }),
    );
  });
});

test('a command is in the log as it was proposed', async () => {
  await fc.assert(
    fc.property(batch, (proposed) => {
      expect(decodeCommandBatch(encodeCommandBatches([proposed], proposed.timeMs)[0] ?? new Uint8Array())).toEqual(
        proposed,
      );
    }),
  );
});

test.each([
  ['message', decodeReplicaMessage],
  ['command', decodeCommandBatch],
])('bytes that are no %s are malformed, and nothing else happens', async (_what, decode) => {
  await fc.assert(
    fc.property(bytes, (payload) => {
      try {
        decode(payload);
      } catch (error) {
        expect(error).toMatchObject({ code: 'MALFORMED_MESSAGE' });
      }
    }),
  );
});

test('an entry of a version that this release does not know is refused, and not skipped', () => {
  const writer = new WireWriter();
  const entry = { term: 1, payload: Uint8Array.of(1), version: 3 };
  const request = { term: 1, leader: 'a', previousTerm: 0, previousIndex: 0, commitIndex: 0, entries: [entry] };
  writeReplicaMessage(writer, { kind: 'appendRequest', ...request });
  expect(() => decodeReplicaMessage(writer.payload())).toThrow(/version of an entry is 3; expected 2, the newest/);
  const write = new WireWriter();
  writeLogWrite(write, { storageId: 1, records: [{ kind: 'entry', index: 1, ...entry }] });
  expect(() => decodeWrite(write.payload())).toThrow(/version of an entry is 3; expected 2, the newest/);
});

test('a message of a kind that this version does not know is malformed', () => {
  expect(() => decodeReplicaMessage(new Uint8Array())).toThrow(/a message of a kind that this version knows/);
});

test('a later release can say in an acknowledgement which versions it knows: this one reads past the field', async () => {
  await fc.assert(
    fc.property(messages.acknowledgement, (any) => {
      // With a short id, the length of the message takes one byte.
      const sent = { ...any, voter: parseNodeId('a') };
      const [tag = 0, length = 0, ...fields] = encodeReplicaMessage(sent);
      const field15 = [15 << 3, 1];
      expect(decodeReplicaMessage(Uint8Array.of(tag, length + field15.length, ...fields, ...field15))).toEqual(sent);
    }),
  );
});

test('entries of version 0 are read as one command each, also one without bytes', () => {
  // A build from before batches has written this.
  const { records } = decodeWrite(
    Buffer.from('080112111a0f080110011a090801100120052a0107120e1a0c080210011a06080110022005', 'hex'),
  );
  const commands = records.map((record) => record.kind === 'entry' && decodeCommandBatch(record.payload).commands);
  expect(commands).toEqual([[Uint8Array.of(7)], [new Uint8Array()]]);
});
