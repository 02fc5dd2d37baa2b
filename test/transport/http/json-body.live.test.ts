import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { decodeJson, encodeJson } from '../../../src/transport/http/json-body.ts';
import { arbitraryMessages, MESSAGE_KINDS } from '../../election/wire/arbitrary-messages.ts';

test.each(MESSAGE_KINDS)('every %s survives JSON', async (kind) => {
  await fc.assert(
    fc.property(arbitraryMessages[kind], (message) => {
      // Only plain graft sends anonymous votes, and it does not speak HTTP.
      fc.pre(message.kind !== 'voteResponse' || message.voter !== undefined);
      expect(decodeJson(kind, encodeJson(message))).toEqual(message);
    }),
  );
});

test('any other text is a message or MALFORMED_MESSAGE, and no other error is thrown', async () => {
  const field = fc.constantFrom(
    'term',
    'node_id',
    'leader_id',
    'heir_id',
    'granted',
    'round',
    'position',
    'priority',
    '__proto__',
  );
  const body = fc.oneof(
    fc.string(),
    fc.json(),
    fc.dictionary(field, fc.jsonValue()).map((value) => JSON.stringify(value)),
  );
  await fc.assert(
    fc.property(fc.constantFrom(...MESSAGE_KINDS), body, (kind, text) => {
      try {
        expect(decodeJson(kind, text).kind).toBe(kind);
      } catch (error) {
        expect(error).toBeInstanceOf(GraftError);
        expect(error).toMatchObject({ code: 'MALFORMED_MESSAGE' });
      }
    }),
  );
});

test('minus zero, which exists in JSON and not in protobuf, is refused in every number', () => {
  for (const name of ['term', 'round', 'incarnation', 'priority']) {
    const text = `{"term":7,"node_id":"a","${name}":-0}`;
    expect(() => decodeJson('heartbeatResponse', text)).toThrow(
      expect.objectContaining({ code: 'MALFORMED_MESSAGE', message: expect.stringContaining(`${name} is "-0"`) }),
    );
  }
});
