// Every message round-trips, and Go graft peers can read the fields that they know (docs/internals/formats.md).
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, test } from 'vitest';
import type { Message } from '../../../src/base/messages.ts';
import { decodeFrame, decodeMessage, encodeFrame, encodeMessage } from '../../../src/election/wire/codec.ts';
import { arbitraryMessages, MESSAGE_KINDS } from './arbitrary-messages.ts';

describe('any message round-trips', () => {
  test.each(MESSAGE_KINDS)('any %s round-trips on the channel for its kind', async (kind) => {
    await fc.assert(
      fc.property<[Message]>(arbitraryMessages[kind], (message) => {
        expect(decodeMessage(kind, encodeMessage(message))).toStrictEqual(message);
      }),
    );
  });

  test.each(MESSAGE_KINDS)('any %s round-trips in a frame', async (kind) => {
    await fc.assert(
      fc.property<[Message]>(arbitraryMessages[kind], (message) => {
        expect(decodeFrame(encodeFrame(message))).toStrictEqual(message);
      }),
    );
  });
});

test('a decoded position keeps its bytes when the transport reuses the payload buffer', async () => {
  const position = new Uint8Array([1, 2, 3]);
  await fc.assert(
    fc.property(arbitraryMessages.voteRequest, fc.boolean(), (request, asBuffer) => {
      const payload = encodeMessage({ ...request, position });
      // protobufjs takes a different code path for a Buffer than for a plain Uint8Array.
      const memory = asBuffer ? Buffer.from(payload) : new Uint8Array(payload);
      const decoded = decodeMessage('voteRequest', memory);
      memory.fill(0xff);
      expect(decoded).toMatchObject({ position });
    }),
  );
});

test('an empty position decodes as undefined', async () => {
  await fc.assert(
    fc.property(arbitraryMessages.preVoteRequest, (request) => {
      const decoded = decodeMessage('preVoteRequest', encodeMessage({ ...request, position: new Uint8Array(0) }));
      expect(decoded).toStrictEqual({ ...request, position: undefined });
    }),
  );
});

describe('a decoder that knows only the three messages of Go graft reads its fields and skips ours', () => {
  const plain = protobuf.parse(
    `syntax = "proto3";
     message VoteRequest { uint64 Term = 1; string Candidate = 2; bytes CurrentState = 3; }
     message VoteResponse { uint64 Term = 1; bool Granted = 2; }
     message Heartbeat { uint64 Term = 1; string Leader = 2; }`,
    { keepCase: true },
  ).root;

  function readPlain(type: string, payload: Uint8Array): Record<string, unknown> {
    const schema = plain.lookupType(type);
    return schema.toObject(schema.decode(payload), { longs: Number, defaults: true });
  }

  test('the schema of Go graft decodes the term, candidate and position of a VoteRequest', async () => {
    await fc.assert(
      fc.property(fc.oneof(arbitraryMessages.voteRequest, arbitraryMessages.preVoteRequest), (message) => {
        const fields = readPlain('VoteRequest', encodeMessage(message));
        expect({ ...fields, CurrentState: [...(fields['CurrentState'] as Uint8Array)] }).toEqual({
          Term: message.term,
          Candidate: message.candidate,
          CurrentState: [...(message.position ?? [])],
        });
      }),
    );
  });

  test('the schema of Go graft decodes the term and result of a VoteResponse', async () => {
    await fc.assert(
      fc.property(arbitraryMessages.voteResponse, (message) => {
        const fields = readPlain('VoteResponse', encodeMessage(message));
        expect(fields).toEqual({ Term: message.term, Granted: message.granted });
      }),
    );
  });

  test('the schema of Go graft decodes the term and leader of a Heartbeat', async () => {
    await fc.assert(
      fc.property(arbitraryMessages.heartbeat, (message) => {
        const fields = readPlain('Heartbeat', encodeMessage(message));
        expect(fields).toEqual({ Term: message.term, Leader: message.leader });
      }),
    );
  });
});
