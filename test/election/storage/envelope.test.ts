/** The envelope of Go graft, in which a vote file stores a state (docs/internals/election.md, section 5). */

import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../src/election/storage/format.ts';
import type { DurableState } from '../../../src/election/storage/term-log.ts';
import { goLog } from '../../storage/scratch.ts';
import { rounds } from '../../support/rounds.ts';

const go = { nodeId: undefined, isNew: false };
const ours: DurableState = { term: 7, votedFor: 'b', nodeId: parseNodeId('a'), isNew: true };

function sha1(data: Uint8Array | string): Buffer {
  return createHash('sha1').update(data).digest();
}

/** Wraps any data in an envelope with a correct digest. */
function fileAround(data: Uint8Array | string): Uint8Array {
  return Buffer.from(
    JSON.stringify({ SHA: sha1(data).toString('base64'), Data: Buffer.from(data).toString('base64') }),
  );
}

function decode(bytes: Uint8Array | string): DurableState {
  return decodeEnvelope(Buffer.from(bytes), '/var/lib/graft.log').state;
}

function encode(state: DurableState): Uint8Array {
  return Buffer.from(encodeEnvelope({ state, save: undefined }));
}

describe('a vote file that Go graft wrote', () => {
  test.each([
    ['fresh-vote', { ...go, term: 1, votedFor: '64fa41e8a60928e055e66e4ee7' }],
    ['later-term', { ...go, term: 8, votedFor: '26a0d6ce68f5217435d1a8e9fe' }],
    ['no-vote', { ...go, term: 12, votedFor: undefined }],
    ['legacy-digest', { ...go, term: 5, votedFor: 'cdcf862a4f69d7f263d24c1abe' }],
  ])('the Go vote file %s decodes to its term and vote', async (name, state) => {
    expect(decode(await goLog(name))).toEqual(state);
  });

  test.each(['fresh-vote', 'later-term', 'no-vote'])(
    'the Go vote file %s is re-encoded byte for byte',
    async (name) => {
      const bytes = await goLog(name);
      expect(encode(decode(bytes))).toEqual(bytes);
    },
  );

  test('a Go vote file with the legacy digest is re-encoded with the digest of its data', async () => {
    const legacy = JSON.parse(Buffer.from(await goLog('legacy-digest')).toString());
    const data = Buffer.from(legacy.Data, 'base64');
    expect(encode(decode(await goLog('legacy-digest')))).toEqual(fileAround(data));
  });

  test.each([
    ['large-term', '9007199254740993'],
    ['max-term', '18446744073709551615'],
  ])('the Go vote file %s is rejected with the exact digits of its term', async (name, digits) => {
    const bytes = await goLog(name);
    expect(() => decode(bytes)).toThrow(
      expect.objectContaining({ code: 'LOG_TERM_TOO_LARGE', message: expect.stringContaining(` ${digits},`) }),
    );
  });

  test.each(['truncated', 'flipped-byte'])('the Go vote file %s is rejected as corrupt', async (name) => {
    const bytes = await goLog(name);
    expect(() => decode(bytes)).toThrow(expect.objectContaining({ code: 'LOG_CORRUPT' }));
  });

  test('a vote is escaped as Go escapes it, so that a re-encoded Go vote file keeps its bytes', () => {
    const data = String.raw`{"CurrentTerm":1,"VotedFor":"\u003cb\u003e \u0026 \u2028\u2029 \"\\ é"}`;
    const bytes = fileAround(data);
    expect(decode(bytes).votedFor).toBe('<b> & \u2028\u2029 "\\ é');
    expect(encode(decode(bytes))).toEqual(bytes);
  });
});

describe('a term', () => {
  test.each([
    ['0', 0],
    ['9007199254740991', Number.MAX_SAFE_INTEGER],
  ])('the term %s is decoded exactly', (digits, term) => {
    expect(decode(fileAround(`{"CurrentTerm":${digits},"VotedFor":""}`)).term).toBe(term);
  });

  test('the term is read from the top-level key, despite spaces, escapes, nested fields and digits in strings', () => {
    const data = String.raw` { "x":[{"CurrentTerm":1}], "VotedFor":"\"CurrentTerm\":2", "\u0043urrentTerm" : 3 } `;
    expect(decode(fileAround(data)).term).toBe(3);
  });

  test.each(['9007199254740992', '9007199254740993', '18446744073709551615', '18446744073709551616', '9'.repeat(400)])(
    'the term %s is rejected as too large, not rounded',
    (digits) => {
      expect(() => decode(fileAround(`{"CurrentTerm":${digits},"VotedFor":""}`))).toThrow(
        expect.objectContaining({ code: 'LOG_TERM_TOO_LARGE', message: expect.stringContaining(` ${digits},`) }),
      );
    },
  );

  test.each([
    '-1',
    '-0',
    '1.5',
    '7.0',
    '7.00000000000000001',
    '9007199254740991.4',
    '1e3',
    '"7"',
    'null',
    'true',
    '[7]',
  ])('the term %s is rejected as corrupt', (term) => {
    expect(() => decode(fileAround(`{"CurrentTerm":${term},"VotedFor":""}`))).toThrow(
      expect.objectContaining({
        code: 'LOG_CORRUPT',
        message: expect.stringContaining('expected a whole number from 0 in CurrentTerm, found '),
      }),
    );
  });

  test.each([-1, 1.5, 2 ** 53, Number.NaN])('the term %s cannot be encoded', (term) => {
    expect(() => encode({ ...ours, term })).toThrow(expect.objectContaining({ code: 'INTERNAL' }));
  });
});

describe('the error for a corrupt file names the file, what was expected and what was found', () => {
  const data = '{"CurrentTerm":7,"VotedFor":"b"}';
  const base64 = Buffer.from(data).toString('base64');
  const digest = sha1(data).toString('base64');

  test.each<[what: string, file: Uint8Array | string, expected: string, found: string]>([
    ['plain text', 'graft', 'JSON in the file', '5 bytes that are not JSON'],
    ['only zeros, as some file systems leave after a power cut', new Uint8Array(8), 'JSON in the file', '8 bytes'],
    ['invalid UTF-8', Uint8Array.of(0x22, 0xff, 0x22), 'JSON in the file', '3 bytes'],
    ['null', 'null', 'a JSON object in the file', 'null'],
    ['an array', '[]', 'a JSON object in the file', 'an array'],
    ['no SHA', `{"Data":"${base64}"}`, 'base64 in SHA', 'undefined'],
    ['no Data', `{"SHA":"${digest}"}`, 'base64 in Data', 'undefined'],
    ['a SHA of the wrong type', `{"SHA":7,"Data":"${base64}"}`, 'base64 in SHA', '7'],
    ['Data of the wrong type', `{"SHA":"${digest}","Data":{}}`, 'base64 in Data', 'an object'],
    ['a SHA that is not base64', `{"SHA":"~","Data":"${base64}"}`, 'base64 in SHA', '"~"'],
    [
      'Data that is not base64',
      `{"SHA":"${digest}","Data":"${base64.slice(1)}"}`,
      'base64 in Data',
      `"${base64.slice(1)}"`,
    ],
    ['a wrong digest', `{"SHA":"${sha1('').toString('base64')}","Data":"${base64}"}`, `SHA ${digest}`, '"2jmj7l5r'],
    ['an empty digest', `{"SHA":"","Data":"${base64}"}`, `SHA ${digest}`, '""'],
    ['Data that is not JSON', fileAround('{'), 'JSON in Data', '1 bytes that are not JSON'],
    ['Data that is not an object', fileAround('7'), 'a JSON object in Data', '7'],
    ['no term', fileAround('{"VotedFor":"b"}'), 'a whole number from 0 in CurrentTerm', 'undefined'],
    ['no vote', fileAround('{"CurrentTerm":7}'), 'a string in VotedFor', 'undefined'],
    ['a vote of the wrong type', fileAround('{"CurrentTerm":7,"VotedFor":null}'), 'a string in VotedFor', 'null'],
    [
      'an invalid id',
      fileAround('{"CurrentTerm":7,"VotedFor":"","NodeId":"a.>"}'),
      'no NodeId or a valid one',
      '"a.>"',
    ],
    ['an empty id', fileAround('{"CurrentTerm":7,"VotedFor":"","NodeId":""}'), 'no NodeId or a valid one', '""'],
    [
      'a New field of the wrong type',
      fileAround('{"CurrentTerm":7,"VotedFor":"","New":1}'),
      'no New or a boolean one',
      '1',
    ],
    ['a save number of 0', fileAround('{"CurrentTerm":7,"VotedFor":"","Save":0}'), 'no Save or a whole number', '0'],
  ])('a file is reported as corrupt if it contains %s', (_what, file, expected, found) => {
    expect(() => decode(file)).toThrow(
      expect.objectContaining({
        code: 'LOG_CORRUPT',
        message: expect.stringContaining(`log /var/lib/graft.log is corrupt: expected ${expected}`),
      }),
    );
    expect(() => decode(file)).toThrow(`, found ${found}`);
  });
});

describe('a state that this library wrote', () => {
  test('the node id and the New flag are encoded after the fields of Go graft', () => {
    const data = '{"CurrentTerm":7,"VotedFor":"b","NodeId":"a","New":true}';
    expect(Buffer.from(encode(ours)).toString()).toBe(Buffer.from(fileAround(data)).toString());
  });

  test('an envelope can carry a save number', () => {
    const data = '{"CurrentTerm":7,"VotedFor":"b","NodeId":"a","New":true,"Save":12}';
    expect(encodeEnvelope({ state: ours, save: 12 })).toBe(Buffer.from(fileAround(data)).toString());
    expect(decodeEnvelope(fileAround(data), 'graft.log')).toEqual({ state: ours, save: 12 });
  });

  test('the New flag is omitted once the file is no longer new', () => {
    const data = '{"CurrentTerm":7,"VotedFor":"","NodeId":"a"}';
    expect(encode({ ...ours, votedFor: undefined, isNew: false })).toEqual(fileAround(data));
  });

  test('unknown fields from a later version are ignored', () => {
    const data = '{"CurrentTerm":7,"VotedFor":"b","NodeId":"a","New":true,"Later":{"x":[1,2]}}';
    expect(decode(fileAround(data))).toEqual(ours);
  });

  const states = fc.record({
    term: fc.maxSafeNat(),
    votedFor: fc.option(fc.string({ unit: 'binary', minLength: 1 }), { nil: undefined }),
    nodeId: fc.option(
      fc.stringMatching(/^[A-Za-z0-9_-]{1,128}$/).map((id) => parseNodeId(id)),
      { nil: undefined },
    ),
    isNew: fc.boolean(),
  });

  test('any state round-trips through an envelope', async () => {
    await fc.assert(
      fc.property(states, (state) => {
        expect(decode(encode(state))).toEqual(state);
      }),
    );
  });

  test('an envelope with any one bit flipped is rejected as corrupt, or decodes to the same state', async () => {
    await fc.assert(
      fc.property(states, (state) => {
        const bytes = encode(state);
        for (let bit = 0; bit < bytes.length * 8; bit += 1) expectSameOrRejected(flipped(bytes, bit), state);
      }),
      { numRuns: rounds({ quick: 3, all: 20 }) },
    );
  });
});

test.each(['later-term', 'legacy-digest'])(
  'the Go vote file %s with any one bit flipped is rejected as corrupt, or decodes to the same state',
  async (name) => {
    const bytes = await goLog(name);
    for (let bit = 0; bit < bytes.length * 8; bit += 1) expectSameOrRejected(flipped(bytes, bit), decode(bytes));
  },
);

function flipped(bytes: Uint8Array, bit: number): Uint8Array {
  return bytes.map((byte, index) => (index === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte));
}

function expectSameOrRejected(bytes: Uint8Array, state: DurableState): void {
  let read: DurableState;
  try {
    read = decode(bytes);
  } catch (error) {
    expect(error).toMatchObject({ code: 'LOG_CORRUPT' });
    return;
  }
  expect(read).toEqual(state);
}
