// We decode the messages of Go graft, and encode them identically (docs/internals/formats.md; rule 15, interop mode).
import { describe, expect, test } from 'vitest';
import type { Message, MessageKind } from '../../../src/base/messages.ts';
import { decodeFrame, decodeMessage, encodeFrame, encodeMessage } from '../../../src/election/wire/codec.ts';
import { fromHex, type GoFrame, readGoFrames, toHex } from './fixtures.ts';

const KIND_OF_TYPE = { VoteRequest: 'voteRequest', VoteResponse: 'voteResponse', Heartbeat: 'heartbeat' } as const;

const frames = readGoFrames();
const accepted = frames.filter(({ fields }) => isSafeTerm(fields.Term));
const rejected = frames.filter(({ fields }) => !isSafeTerm(fields.Term));

function isSafeTerm(term: string): boolean {
  return BigInt(term) >= 1n && BigInt(term) <= BigInt(Number.MAX_SAFE_INTEGER);
}

function expectedMessage({ type, fields }: GoFrame): Partial<Message> {
  const term = Number(fields.Term);
  switch (type) {
    case 'VoteRequest': {
      const position = fields.CurrentState ? fromHex(fields.CurrentState) : undefined;
      const extraFields = { transferTerm: 0, standBy: false, incarnation: 0, round: 0 };
      return { kind: 'voteRequest', term, candidate: fields.Candidate, position, ...extraFields } as Message;
    }
    case 'VoteResponse': {
      const extraFields = {
        preVote: false,
        voter: undefined,
        incarnation: 0,
        round: 0,
        retryAfterMs: 0,
        leastTerm: 0,
      };
      return { kind: 'voteResponse', term, granted: fields.Granted, standsBy: false, ...extraFields } as Message;
    }
    case 'Heartbeat': {
      const extraFields = { round: 0, heir: undefined, incarnation: 0 };
      return { kind: 'heartbeat', term, leader: fields.Leader, ...extraFields } as Message;
    }
  }
}

test('the fixture has all three message types of Go graft, with both valid and invalid terms', () => {
  expect(new Set(accepted.map(({ type }) => type))).toEqual(new Set(Object.keys(KIND_OF_TYPE)));
  expect(new Set(rejected.map(({ fields }) => fields.Term))).toEqual(
    new Set(['0', '9007199254740993', '9223372036854775808', '18446744073709551615']),
  );
  expect(accepted.length + rejected.length).toBe(37);
});

describe('a message of Go graft decodes with our extra fields unset, and re-encodes to the same bytes', () => {
  test.each(accepted.map((frame, index) => ({ ...frame, index })))(
    '$index: $type, term $fields.Term: $note',
    (frame) => {
      const message = decodeMessage(KIND_OF_TYPE[frame.type], fromHex(frame.hex));
      expect(message).toStrictEqual(expectedMessage(frame));
      expect(toHex(encodeMessage(message))).toBe(frame.hex);
      expect(decodeFrame(encodeFrame(message))).toStrictEqual(message);
    },
  );
});

describe('a term from Go graft that is not a positive safe integer is rejected with its exact value, never wrapped', () => {
  test.each(rejected.map((frame, index) => ({ ...frame, index })))(
    '$index: $type, term $fields.Term: $note',
    (frame) => {
      const kind: MessageKind = KIND_OF_TYPE[frame.type];
      expect(() => decodeMessage(kind, fromHex(frame.hex))).toThrow(
        expect.objectContaining({
          code: 'MALFORMED_MESSAGE',
          message: expect.stringContaining(`${kind}: Term is ${frame.fields.Term};`),
        }),
      );
    },
  );
});
