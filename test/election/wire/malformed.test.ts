// A malformed message is rejected with MALFORMED_MESSAGE, and has no other effect (rule 15, interop mode).
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type Fields, type StaticType, staticProtobufjs } from '../../../scripts/build/static-protobufjs.mjs';
import { GraftError } from '../../../src/base/errors.ts';
import type { Message, MessageKind } from '../../../src/base/messages.ts';
import { describe as describeValue } from '../../../src/base/names.ts';
import {
  decodeFrame,
  decodeMessage,
  encodeFrame,
  encodeMessage,
  MAX_PAYLOAD_BYTES,
} from '../../../src/election/wire/codec.ts';
import { arbitraryMessages, MESSAGE_KINDS } from './arbitrary-messages.ts';
import { fromHex } from './fixtures.ts';

const graft = await staticProtobufjs();

const WIRE_TYPE: Readonly<
  Record<MessageKind, { readonly type: StaticType; readonly good: Fields; readonly frame: string }>
> = {
  voteRequest: { type: graft.VoteRequest, frame: 'VoteRequest', good: { Term: 1, Candidate: 'a' } },
  preVoteRequest: { type: graft.VoteRequest, frame: 'VoteRequest', good: { Term: 1, Candidate: 'a', PreVote: true } },
  voteResponse: {
    type: graft.VoteResponse,
    frame: 'VoteResponse',
    good: { Term: 1, Granted: true, Voter: 'a', Round: 1 },
  },
  presence: {
    type: graft.VoteResponse,
    frame: 'VoteResponse',
    good: { Term: 1, Voter: 'a', Incarnation: 1, Presence: true },
  },
  heartbeat: { type: graft.Heartbeat, frame: 'Heartbeat', good: { Term: 1, Leader: 'a', Round: 1, Heir: 'b' } },
  heartbeatResponse: {
    type: graft.HeartbeatResponse,
    frame: 'HeartbeatResponse',
    good: { Term: 1, Voter: 'a', Round: 1 },
  },
  timeoutNow: { type: graft.TimeoutNow, frame: 'TimeoutNow', good: { Term: 1, Leader: 'a' } },
};

/** 2^64 - 1, in the representation of protobufjs. */
const HUGE = { low: -1, high: -1, unsigned: true };
const HUGE_TEXT = '18446744073709551615';

const FORBIDDEN_IDS = ['*', '>', 'a.b', 'a b', 'ä', '\u0000', 'a\n', '../etc', 'x'.repeat(129)];

function malformed(kind: MessageKind, field: string, value: string) {
  return expect.objectContaining({
    code: 'MALFORMED_MESSAGE',
    message: expect.stringContaining(`malformed ${kind}: ${field} is ${value}; expected `),
  });
}

describe.each(MESSAGE_KINDS)('%s', (kind) => {
  const { type, good, frame } = WIRE_TYPE[kind];

  function decodeBothWays(fields: Fields): readonly (() => Message)[] {
    return [
      () => decodeMessage(kind, type.encode(fields).finish()),
      () => decodeFrame(graft.Frame.encode({ [frame]: fields }).finish()),
    ];
  }

  function expectRejected(fields: Fields, field: string, value: string): void {
    for (const decode of decodeBothWays({ ...good, ...fields })) expect(decode).toThrow(malformed(kind, field, value));
  }

  function expectAccepted(fields: Fields): void {
    for (const decode of decodeBothWays({ ...good, ...fields })) expect(decode).not.toThrow();
  }

  test('the valid message on which the malformed ones are based is accepted', () => {
    expectAccepted({});
  });

  test.each([
    [2 ** 53, '9007199254740992'],
    [HUGE, HUGE_TEXT],
  ])('a message whose term is not a safe integer is rejected: %o', (Term, text) => {
    expectRejected({ Term }, 'Term', text);
  });

  test('a message whose term is the largest safe integer is accepted', () => {
    expectAccepted({ Term: Number.MAX_SAFE_INTEGER });
  });

  const integers = Object.keys(type === graft.TimeoutNow ? {} : { Incarnation: 0, Round: 0 });
  test.each(integers)('a message whose %s is not a safe integer is rejected', (field) => {
    expectRejected({ [field]: HUGE }, field, HUGE_TEXT);
  });

  const ids = ['Candidate', 'Leader', 'Voter', 'Heir'].filter((field) => field in good);
  test.each(ids.flatMap((field) => FORBIDDEN_IDS.map((id) => ({ field, id }))))(
    'a message with $id as its $field is rejected',
    ({ field, id }) => {
      expectRejected({ [field]: id }, field, describeValue(id));
    },
  );

  test.each(ids.filter((field) => field !== 'Heir'))('a message without a %s is rejected', (field) => {
    expectRejected({ [field]: '' }, field, '""');
  });

  test(`a payload of ${MAX_PAYLOAD_BYTES} bytes is accepted, and a longer one is rejected for its length`, () => {
    const padding = (length: number) => {
      const message = type.encode(good).finish();
      // An unknown field: number 1000, length-delimited.
      const header = [0xc2, 0x3e];
      const size = length - message.length - header.length - 3;
      const sizeBytes = [(size & 0x7f) | 0x80, ((size >>> 7) & 0x7f) | 0x80, size >>> 14];
      return Buffer.concat([message, Buffer.from([...header, ...sizeBytes]), Buffer.alloc(size)]);
    };
    expect(() => decodeMessage(kind, padding(MAX_PAYLOAD_BYTES))).not.toThrow();
    expect(() => decodeMessage(kind, padding(MAX_PAYLOAD_BYTES + 1))).toThrow(
      malformed(kind, 'payload length', `${MAX_PAYLOAD_BYTES + 1}`),
    );
  });
});

describe('term 0', () => {
  test.each(['voteRequest', 'preVoteRequest', 'heartbeat', 'timeoutNow'] as const)(
    'term 0 is rejected in a %s',
    (kind) => {
      const { type, good } = WIRE_TYPE[kind];
      expect(() => decodeMessage(kind, type.encode({ ...good, Term: 0 }).finish())).toThrow(
        malformed(kind, 'Term', '0'),
      );
    },
  );

  test('term 0 is rejected in a granted vote, which carries the term of an election', () => {
    const grant = graft.VoteResponse.encode({ Term: 0, Granted: true, Voter: 'a', Round: 1 }).finish();
    expect(() => decodeMessage('voteResponse', grant)).toThrow(malformed('voteResponse', 'Term', '0'));
  });

  test('term 0 is accepted in a vote rejection and a heartbeat response, which a new node may send', () => {
    const rejection = graft.VoteResponse.encode({ Voter: 'a', Round: 1 }).finish();
    expect(decodeMessage('voteResponse', rejection)).toMatchObject({ term: 0, granted: false });
    const response = graft.HeartbeatResponse.encode({ Voter: 'a', Round: 1 }).finish();
    expect(decodeMessage('heartbeatResponse', response)).toMatchObject({ term: 0 });
  });

  test('an empty heartbeat payload means term 0 and is rejected, though Go graft accepts it and then never campaigns', () => {
    expect(() => decodeMessage('heartbeat', new Uint8Array(0))).toThrow(malformed('heartbeat', 'Term', '0'));
  });
});

describe('an anonymous vote', () => {
  test('an anonymous vote is accepted from Go graft, which has no rounds (rule 15)', () => {
    const response = graft.VoteResponse.encode({ Term: 7, Granted: true }).finish();
    expect(decodeMessage('voteResponse', response)).toMatchObject({ voter: undefined, granted: true });
  });

  test.each([{ Round: 1 }, { PreVote: true }])(
    'an anonymous vote is rejected if it has a round or is a pre-vote: %o',
    (fields) => {
      const response = graft.VoteResponse.encode({ Term: 7, Granted: true, ...fields }).finish();
      expect(() => decodeMessage('voteResponse', response)).toThrow(malformed('voteResponse', 'Voter', '""'));
    },
  );
});

describe('vote and pre-vote requests are never mistaken for each other (rule 6)', () => {
  test('a pre-vote request on the vote channel is rejected', () => {
    const request = graft.VoteRequest.encode({ Term: 1, Candidate: 'a', PreVote: true }).finish();
    expect(() => decodeMessage('voteRequest', request)).toThrow(malformed('voteRequest', 'PreVote', 'true'));
  });

  test('a vote request on the pre-vote channel is rejected', () => {
    const request = graft.VoteRequest.encode({ Term: 1, Candidate: 'a' }).finish();
    expect(() => decodeMessage('preVoteRequest', request)).toThrow(malformed('preVoteRequest', 'PreVote', 'false'));
  });
});

test('a priority above 255 is rejected', () => {
  const response = graft.HeartbeatResponse.encode({ Term: 1, Voter: 'a', Round: 1, Priority: 256 }).finish();
  expect(() => decodeMessage('heartbeatResponse', response)).toThrow(malformed('heartbeatResponse', 'Priority', '256'));
});

test.each([
  ['empty', ''],
  ['of a kind that a later version may add', 'fa0100'],
])('a frame that is %s is rejected', (_, hex) => {
  expect(() => decodeFrame(fromHex(hex))).toThrow(
    expect.objectContaining({
      code: 'MALFORMED_MESSAGE',
      message: expect.stringContaining('malformed frame: Message'),
    }),
  );
});

test('an unknown message kind is rejected, even if the caller casts it to a valid type', () => {
  const kind: string = 'appendEntries';
  expect(() => decodeMessage(kind as MessageKind, new Uint8Array(0))).toThrow(
    expect.objectContaining({ code: 'MALFORMED_MESSAGE', message: expect.stringContaining('"appendEntries"') }),
  );
});

test('invalid protobuf is rejected with its length and the cause', () => {
  expect(() => decodeMessage('heartbeat', fromHex('ffffffffffffffffffff'))).toThrow(
    expect.objectContaining({
      code: 'MALFORMED_MESSAGE',
      message: expect.stringMatching(/malformed heartbeat: its 10 bytes/),
      cause: expect.any(Error),
    }),
  );
});

test.each([
  ['an ArrayBuffer (as from a WebSocket)', new ArrayBuffer(2)],
  ['a string', '81'],
])('%s is rejected as a payload, not treated as an empty one', (_, payload) => {
  // @ts-expect-error the compiler rejects it too
  expect(() => decodeMessage('voteResponse', payload)).toThrow(
    expect.objectContaining({ code: 'MALFORMED_MESSAGE', cause: expect.any(TypeError) }),
  );
});

describe('for any input, a decoder returns a message or throws MALFORMED_MESSAGE', () => {
  /** Returns whether the bytes were accepted. Rethrows any error other than MALFORMED_MESSAGE. */
  function isAccepted(decode: () => Message): boolean {
    try {
      decode();
      return true;
    } catch (error) {
      if (error instanceof GraftError && error.code === 'MALFORMED_MESSAGE') return false;
      throw error;
    }
  }

  test.each(MESSAGE_KINDS)('random bytes either decode as a %s or throw MALFORMED_MESSAGE', async (kind) => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        isAccepted(() => decodeMessage(kind, bytes));
        isAccepted(() => decodeFrame(bytes));
      }),
      { numRuns: 500 },
    );
  });

  test.each(MESSAGE_KINDS)(
    'a corrupted, truncated or extended %s either decodes or throws MALFORMED_MESSAGE',
    async (kind) => {
      const outcomes = new Set<boolean>();
      const corruption = fc.record({
        at: fc.nat({ max: 400 }),
        bit: fc.nat({ max: 7 }),
        cut: fc.nat({ max: 10 }),
        tail: fc.uint8Array({ maxLength: 10 }),
      });
      await fc.assert(
        fc.property<[Message, { at: number; bit: number; cut: number; tail: Uint8Array }]>(
          arbitraryMessages[kind],
          corruption,
          (message, { at, bit, cut, tail }) => {
            for (const whole of [encodeMessage(message), encodeFrame(message)]) {
              const bytes = Buffer.concat([whole.subarray(0, Math.max(1, whole.length - cut)), tail]);
              bytes.writeUInt8(bytes.readUInt8(at % bytes.length) ^ (1 << bit), at % bytes.length);
              outcomes.add(isAccepted(() => decodeMessage(kind, bytes)));
              outcomes.add(isAccepted(() => decodeFrame(bytes)));
            }
          },
        ),
        { numRuns: 500 },
      );
      // Corruption that is always rejected, or never, would prove nothing.
      expect(outcomes).toEqual(new Set([true, false]));
    },
  );
});
