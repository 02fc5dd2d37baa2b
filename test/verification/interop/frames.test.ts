// The wire between languages, byte for byte (docs/internals/formats.md). On the other side is Go's own protobuf runtime, once with our
// schema and once with the part of it that plain graft knows (go/frames, go/plain-graft.proto).
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import type { Message } from '../../../src/base/messages.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import { decodeMessage, encodeFrame, encodeMessage } from '../../../src/election/wire/codec.ts';
import { fromHex, readGoFrames, toHex } from '../../election/wire/fixtures.ts';

interface Answer {
  readonly fields?: Readonly<Record<string, unknown>>;
  readonly unknown?: string;
  readonly hex?: string;
  readonly error?: string;
}

/** The Go program, asked one question at a time. */
class GoFrames extends Subprocess {
  constructor(schema: string) {
    const { GRAFT_GO_FRAMES: program } = process.env;
    if (program === undefined) throw new Error('GRAFT_GO_FRAMES is not set: run these tests by `npm run test:interop`');
    const path = fileURLToPath(new URL(schema, import.meta.url));
    super(program, [path], { messages: 'json-lines', stderr: 'inherit' });
  }

  async decode(type: string, bytes: Uint8Array): Promise<Answer> {
    return this.ask({ do: 'decode', type, hex: toHex(bytes) });
  }

  async encode(type: string, fields: object): Promise<Answer> {
    return this.ask({ do: 'encode', type, fields });
  }
}

let ours: GoFrames;
let plain: GoFrames;
beforeAll(() => {
  ours = new GoFrames('../../../proto/graft.proto');
  plain = new GoFrames('go/plain-graft.proto');
});
afterAll(() => Promise.all([ours.stop(), plain.stop()]));

const TYPE_OF_KIND = {
  voteRequest: 'VoteRequest',
  preVoteRequest: 'VoteRequest',
  voteResponse: 'VoteResponse',
  presence: 'VoteResponse',
  heartbeat: 'Heartbeat',
  heartbeatResponse: 'HeartbeatResponse',
  timeoutNow: 'TimeoutNow',
} as const;

const MOST = Number.MAX_SAFE_INTEGER;
const a = parseNodeId('a');
const b = parseNodeId('b');
const position = new Uint8Array([0, 255, 7]);

interface Sample {
  readonly message: Message;
  /** As protobuf's JSON mapping has them, defaults included. */
  readonly fields: Readonly<Record<string, unknown>>;
}

const request = { term: MOST, candidate: a, position, incarnation: 2 ** 48 - 1, round: 3 };
const requestFields = {
  ...{ Term: `${MOST}`, Candidate: 'a', CurrentState: 'AP8H', Incarnation: '281474976710655', Round: '3' },
  ...{ PreVote: false, TransferTerm: '0', StandBy: false, ClusterId: '0' },
};
const response = { term: 7, voter: b, incarnation: 5, round: 9 };
const responseFields = {
  Term: '7',
  Voter: 'b',
  Incarnation: '5',
  Round: '9',
  PreVote: false,
  StandsBy: false,
  RetryAfterMs: 0,
  Host: '',
  Pid: 0,
  LeastTerm: '0',
  Presence: false,
  GrantMs: 0,
  ClusterId: '0',
};

const NODE_SAMPLES: readonly Sample[] = [
  {
    message: { kind: 'voteRequest', ...request, transferTerm: MOST - 1, standBy: false },
    fields: { ...requestFields, TransferTerm: `${MOST - 1}` },
  },
  {
    message: { kind: 'preVoteRequest', ...request },
    fields: { ...requestFields, PreVote: true },
  },
  {
    message: {
      kind: 'voteResponse',
      ...response,
      preVote: true,
      granted: true,
      standsBy: false,
      retryAfterMs: 0,
      leastTerm: 0,
      grantMs: 500,
    },
    fields: { ...responseFields, PreVote: true, Granted: true, GrantMs: 500 },
  },
  {
    message: {
      kind: 'voteResponse',
      ...response,
      preVote: false,
      granted: false,
      standsBy: false,
      retryAfterMs: 480,
      leastTerm: 8,
    },
    fields: { ...responseFields, Granted: false, RetryAfterMs: 480, LeastTerm: '8' },
  },
  {
    message: { kind: 'presence', term: 7, voter: b, incarnation: 5, heard: 9, host: 'db-1', pid: 4711 },
    fields: { ...responseFields, Granted: false, Host: 'db-1', Pid: 4711, Presence: true },
  },
  {
    message: { kind: 'heartbeat', term: 7, leader: a, round: 9, heir: b, incarnation: 5 },
    fields: { Term: '7', Leader: 'a', Round: '9', Heir: 'b', Incarnation: '5', ClusterId: '0', Format: 0 },
  },
  {
    message: {
      kind: 'heartbeatResponse',
      term: 7,
      voter: b,
      round: 9,
      incarnation: 5,
      priority: 255,
      newLog: true,
      grantMs: 3_000,
    },
    fields: {
      Term: '7',
      Voter: 'b',
      Round: '9',
      Incarnation: '5',
      Priority: 255,
      NewLog: true,
      StorageId: '0',
      GrantMs: 3_000,
      ClusterId: '0',
    },
  },
  {
    message: { kind: 'timeoutNow', term: 7, leader: a },
    fields: { Term: '7', Leader: 'a', ClusterId: '0' },
  },
];

/** The fields that only replicas set, besides the cluster id. */
const REPLICA_FIELDS = {
  heartbeat: { message: { format: 2 }, fields: { Format: 2 } },
  heartbeatResponse: { message: { storageId: MOST - 2 }, fields: { StorageId: `${MOST - 2}` } },
};

const SAMPLES: readonly Sample[] = [
  ...NODE_SAMPLES,
  ...NODE_SAMPLES.map(({ message, fields }) => ({
    message: { ...message, clusterId: MOST, ...REPLICA_FIELDS[message.kind]?.message },
    fields: { ...fields, ClusterId: `${MOST}`, ...REPLICA_FIELDS[message.kind]?.fields },
  })),
];

describe.each(SAMPLES.map((sample, index) => ({ ...sample, index, kind: sample.message.kind })))(
  'our $kind ($index)',
  ({ message, fields }) => {
    const type = TYPE_OF_KIND[message.kind];

    test('is read by Go to its fields, with nothing left over, and written by Go to the very same bytes', async () => {
      const bytes = encodeMessage(message);
      expect(await ours.decode(type, bytes)).toEqual({ fields });
      expect((await ours.encode(type, fields)).hex).toBe(toHex(bytes));
    });

    test("is read by us from Go's bytes", async () => {
      const { hex = '' } = await ours.encode(type, fields);
      expect(decodeMessage(message.kind, fromHex(hex))).toStrictEqual(message);
    });
  },
);

/** The three that plain graft knows, with its own fields and ours. */
const SHARED = SAMPLES.filter(({ message: { kind } }) => ['voteRequest', 'voteResponse', 'heartbeat'].includes(kind));

test.each(SHARED)('plain graft reads its own fields in our $message.kind, and ours as unknown ones', async (sample) => {
  const type = TYPE_OF_KIND[sample.message.kind];
  const { fields = {}, unknown } = await plain.decode(type, encodeMessage(sample.message));
  expect(Object.keys(fields).length).toBeGreaterThanOrEqual(2);
  expect(sample.fields).toMatchObject(fields);
  expect(unknown).not.toBe('');
});

test('a frame tells Go the kind and the message in it', async () => {
  const message: Message = { kind: 'timeoutNow', term: 7, leader: a };
  expect(await ours.decode('Frame', encodeFrame(message))).toEqual({
    fields: { TimeoutNow: { Term: '7', Leader: 'a', ClusterId: '0' } },
  });
});

/** The fixture writes bytes in hexadecimal, protobuf's JSON in base64. */
function asJson({ CurrentState, ...fields }: { readonly CurrentState?: string }): object {
  if (CurrentState === undefined) return fields;
  return { ...fields, CurrentState: Buffer.from(CurrentState, 'hex').toString('base64') };
}

test.each(readGoFrames().map((frame, index) => ({ ...frame, index })))(
  'fixture $index, $type of Go graft, term $fields.Term: read and written by Go today as it was then',
  async ({ type, fields, hex }) => {
    expect(await plain.decode(type, fromHex(hex))).toEqual({ fields: asJson(fields) });
    expect((await plain.encode(type, asJson(fields))).hex ?? '').toBe(hex);
  },
);
