/** Messages are decoded as they were sent. Everything else is refused (rule P11, limits). */
import { readFile } from 'node:fs/promises';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, test } from 'vitest';
import { type StaticType, staticProtobufjs } from '../../../scripts/build/static-protobufjs.mjs';
import { GraftError } from '../../../src/base/errors.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import { parseElectionName } from '../../../src/pool/core/ids.ts';
import { type Frame, MAX_CLAIMS } from '../../../src/pool/core/messages.ts';
import { MAX_SHARD_NAME_LENGTH } from '../../../src/pool/core/shard-names.ts';
import { MAX_GROUPS, MAX_REFUSED, MAX_SHARD_NAMES, MAX_SHARDS } from '../../../src/pool/core/shards.ts';
import { decodePoolMessage, encodePoolMessage, MAX_POOL_PAYLOAD_BYTES } from '../../../src/pool/wire/codec.ts';
import { CLAIM_KINDS, STANCE_KINDS } from '../../../src/pool/wire/pool.pb.ts';
import { arbitraryPoolMessages } from './arbitrary-messages.ts';

const { PoolMessage } = await staticProtobufjs('pool');

/** Encodes a message with any fields that a stranger may choose. */
function payloadOf(fields: Parameters<StaticType['encode']>[0]): Uint8Array {
  if (PoolMessage === undefined) throw new Error('proto/pool.proto has no PoolMessage');
  return PoolMessage.encode(fields).finish();
}

test.each(Object.entries(arbitraryPoolMessages))('any %s is decoded as it was sent', async (_kind, messages) => {
  await fc.assert(
    fc.property(messages, (message) => {
      expect(decodePoolMessage(encodePoolMessage(message))).toEqual(message);
    }),
  );
});

test.each([
  ['ClaimKind', CLAIM_KINDS],
  ['StanceKind', STANCE_KINDS],
])('each %s has its number in proto/pool.proto', async (name, kinds) => {
  const { root } = protobuf.parse(await readFile(new URL('../../../proto/pool.proto', import.meta.url), 'utf8'));
  const asInProto = (kind: string) => kind.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase();
  expect(root.lookupEnum(`graft.pool.${name}`).values).toEqual(
    Object.fromEntries(kinds.map((kind, number) => [asInProto(kind), number])),
  );
});

test('a promise is sent in whole milliseconds, and never longer than it is kept', async () => {
  await fc.assert(
    fc.property(
      arbitraryPoolMessages.answer,
      fc.double({ min: 50, max: 600_000, noNaN: true }),
      (answer, promiseMs) => {
        const read = decodePoolMessage(encodePoolMessage({ ...answer, promiseMs } as typeof answer));
        expect(read).toMatchObject({ promiseMs: Math.floor(promiseMs) });
      },
    ),
  );
});

test('the largest heartbeat that the limits allow fits into one message, and is decoded as it was sent', () => {
  const namesOf = (length: number, size: number) => Array.from({ length }, (_, index) => `${index}`.padEnd(size, 'x'));
  const large = Number.MAX_SAFE_INTEGER;
  const offer = { shards: MAX_SHARDS, isPaused: true, isDraining: true, limit: MAX_SHARDS, digest: 2 ** 48 };
  const lists = {
    names: namesOf(MAX_SHARD_NAMES, MAX_SHARD_NAME_LENGTH),
    refused: namesOf(MAX_REFUSED, MAX_SHARD_NAME_LENGTH),
  };
  const frame: Frame = {
    kind: 'frame',
    session: large,
    member: parseNodeId('m'.repeat(128)),
    number: large,
    epochs: namesOf(9, 128).map((name) => ({ voter: parseNodeId(name), epoch: large })),
    claims: namesOf(MAX_CLAIMS, 128).map((name) => ({ election: parseElectionName(name), kind: 'leads', term: large })),
    namedGroups: namesOf(MAX_GROUPS, 126).map((name, index) => {
      return { group: parseElectionName(name), ...offer, ...(index === 0 && lists) };
    }),
  };
  expect(decodePoolMessage(encodePoolMessage(frame))).toEqual(frame);
});

describe('is refused with the reason:', () => {
  const frame = { Session: 1, Member: 'm', Number: 1 };
  const claims = (length: number) => Array.from({ length }, () => ({ Election: 'e' }));
  test.each<[what: string, payload: Uint8Array, message: string]>([
    ['nothing', new Uint8Array(), 'malformed pool message: Message is undefined'],
    ['no protobuf', Buffer.from('hello'), 'malformed pool message: its 5 bytes are not valid protobuf'],
    ['too long a payload', new Uint8Array(MAX_POOL_PAYLOAD_BYTES + 1), 'payload length is 262145'],
    ['no session', payloadOf({ Frame: { ...frame, Session: 0 } }), 'malformed frame: Session is 0'],
    ['no name', payloadOf({ Frame: { ...frame, Member: '' } }), 'malformed frame: Member is ""'],
    ['a name that is none', payloadOf({ Frame: { ...frame, Member: 'a.b' } }), 'malformed frame: Member is "a.b"'],
    ['an election that is none', payloadOf({ Frame: { ...frame, Claims: [{ Election: '*' }] } }), 'Election is "*"'],
    ['an unknown claim', payloadOf({ Frame: { ...frame, Claims: [{ Election: 'e', Kind: 4 }] } }), 'ClaimKind is 4'],
    ['a claim below all', payloadOf({ Frame: { ...frame, Claims: [{ Election: 'e', Kind: -1 }] } }), 'ClaimKind is -1'],
    ['too many claims', payloadOf({ Frame: { ...frame, Claims: claims(MAX_CLAIMS + 1) } }), 'number of claims is 1001'],
    [
      'an unknown stance',
      payloadOf({
        Answer: { Voter: 'v', Session: 1, Frame: 1, List: { Number: 1 }, Stances: [{ Election: 'e', Kind: 9 }] },
      }),
      'StanceKind is 9',
    ],
    [
      'too many names',
      payloadOf({ Frame: { ...frame, NamedGroups: [{ Group: 'g', Shards: 1, Names: Array(1_001).fill('a') }] } }),
      'number of names is 1001',
    ],
    ['no journal', payloadOf({ Introduction: { Voter: 'v' } }), 'malformed introduction: Journal is 0'],
    [
      'a term out of range',
      payloadOf({ Invitation: { Voter: 'v', Session: 1, Elections: [{ Election: 'e', Term: 2 ** 53 }] } }),
      'malformed invitation: Term is 9007199254740992',
    ],
  ])('%s', (_what, payload, message) => {
    const refusal = expect.objectContaining({ code: 'MALFORMED_MESSAGE', message: expect.stringContaining(message) });
    expect(() => decodePoolMessage(payload)).toThrow(refusal);
  });
});

test('any bytes are a message or MALFORMED_MESSAGE', async () => {
  const anyMessage = fc.oneof(...Object.values(arbitraryPoolMessages));
  const changed = fc.tuple(anyMessage, fc.nat(), fc.uint8Array({ maxLength: 3 })).map(([message, at, put]) => {
    const payload = Uint8Array.from(encodePoolMessage(message));
    payload.set(put.subarray(0, payload.length), at % Math.max(1, payload.length - put.length));
    return payload;
  });
  await fc.assert(
    fc.property(fc.oneof(changed, fc.uint8Array({ maxLength: 80 })), (payload) => {
      try {
        decodePoolMessage(payload);
      } catch (error) {
        expect(error).toBeInstanceOf(GraftError);
        expect(error).toMatchObject({ code: 'MALFORMED_MESSAGE' });
      }
    }),
    { numRuns: 3_000 },
  );
});
