// The bundles between hosts. test/wire/agreement.full.test.ts compares their generated code with protobufjs's.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { MAX_NOTICES } from '../../../src/host/core/covers/messages.ts';
import {
  BUNDLE_OVERHEAD_BYTES,
  type Bundle,
  decodeBundle,
  decodeSessionMessage,
  encodeBundle,
  encodeSessionMessage,
  FRAME_OVERHEAD_BYTES,
  SESSION_OVERHEAD_BYTES,
  SESSION_SLOTS,
} from '../../../src/host/wire/codec.ts';
import { writeBundle } from '../../../src/host/wire/host.pb.ts';
import { WireWriter } from '../../../src/wire/protobuf.ts';
import { rounds } from '../../support/rounds.ts';

const MOST = Number.MAX_SAFE_INTEGER;
const EMPTY: Bundle = { from: parseNodeId('a'), clusterId: 0, frames: [], beat: undefined, answer: undefined };
const LARGEST: Bundle = { ...EMPTY, from: parseNodeId('x'.repeat(128)), clusterId: MOST };
const EPOCH = { incarnation: MOST, number: MOST };
const BEAT = { incarnation: MOST, number: MOST, epoch: EPOCH, applied: MOST, refusals: [] };
const ANSWER = {
  beatIncarnation: MOST,
  beatNumber: MOST,
  epoch: EPOCH,
  acknowledged: MOST,
  notices: [],
  storageId: MOST,
};
const MALFORMED = expect.objectContaining({ code: 'MALFORMED_MESSAGE' });

const count = fc.oneof(fc.integer({ min: 1, max: 300 }), fc.integer({ min: 1, max: MOST }));
const number = fc.oneof(fc.constant(0), count);
const optional = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined });
const some = <T>(value: fc.Arbitrary<T>) => fc.array(value, { maxLength: 4 });
const epoch = fc.record({ incarnation: count, number: count });
const refusals = some(fc.record({ group: count, term: number }));
const notices = some(fc.record({ group: count, term: number, incarnation: number }));
const bundles: fc.Arbitrary<Bundle> = fc.record({
  from: fc.constantFrom(EMPTY.from, LARGEST.from),
  clusterId: number,
  frames: some(fc.record({ group: count, payload: fc.uint8Array({ maxLength: 300 }) })),
  beat: optional(fc.record({ incarnation: count, number: count, epoch: optional(epoch), applied: number, refusals })),
  answer: optional(
    fc.record({
      beatIncarnation: count,
      beatNumber: count,
      epoch,
      acknowledged: number,
      notices,
      storageId: optional(count),
    }),
  ),
});

function withRefusals(length: number): Bundle {
  return { ...LARGEST, beat: { ...BEAT, refusals: Array(length).fill({ group: MOST, term: MOST }) } };
}

function withNotices(length: number): Bundle {
  const notice = { group: MOST, term: MOST, incarnation: MOST };
  return { ...LARGEST, answer: { ...ANSWER, notices: Array(length).fill(notice) } };
}

test('any bundle is read as it was written', async () => {
  await fc.assert(
    fc.property(bundles, (bundle) => {
      expect(decodeBundle(new Uint8Array(encodeBundle(bundle)))).toEqual(bundle);
    }),
    { numRuns: rounds({ quick: 100, all: 1_000 }) },
  );
});

test('the frames of a decoded bundle are views of its payload', () => {
  const payload = new Uint8Array(encodeBundle({ ...EMPTY, frames: [{ group: 1, payload: Uint8Array.of(1, 2) }] }));
  expect(decodeBundle(payload).frames[0]?.payload.buffer).toBe(payload.buffer);
});

test('the longest id and cluster id fit into the overhead of a bundle', () => {
  expect(encodeBundle(LARGEST).length).toBeLessThanOrEqual(BUNDLE_OVERHEAD_BYTES);
});

// From 2 ** 21 bytes, both lengths take four bytes, as they do up to 256 MiB.
test.each([0, 127, 128, 2 ** 14, 2 ** 21])('a frame of %i bytes adds no more than its overhead', (length) => {
  const frames = [{ group: MOST, payload: new Uint8Array(length) }];
  const added = encodeBundle({ ...LARGEST, frames }).length - encodeBundle(LARGEST).length;
  expect(added - length).toBeLessThanOrEqual(FRAME_OVERHEAD_BYTES);
});

test.each([
  ['refusals', withRefusals],
  ['notices', withNotices],
])('the most %s take less than 32 KiB, and one more is malformed', (_what, bundleWith) => {
  const payload = encodeBundle(bundleWith(MAX_NOTICES));
  expect(payload.length).toBeLessThan(32 * 1_024);
  expect(decodeBundle(payload)).toEqual(bundleWith(MAX_NOTICES));
  expect(() => decodeBundle(encodeBundle(bundleWith(MAX_NOTICES + 1)))).toThrow(MALFORMED);
});

test.each([
  ['From', { from: '' }],
  ['From', { from: '../a' }],
  ['Group', { frames: [{ group: 0, payload: Uint8Array.of(1) }] }],
  ['Incarnation', { beat: { ...BEAT, incarnation: 0 } }],
  ['Number', { beat: { ...BEAT, number: 0 } }],
  ['Number', { beat: { ...BEAT, epoch: { ...EPOCH, number: 0 } } }],
  ['Group', { beat: { ...BEAT, refusals: [{ group: 0, term: 1 }] } }],
  ['BeatIncarnation', { answer: { ...ANSWER, beatIncarnation: 0 } }],
  ['BeatNumber', { answer: { ...ANSWER, beatNumber: 0 } }],
  ['Group', { answer: { ...ANSWER, notices: [{ group: 0, term: 1, incarnation: 1 }] } }],
])('a bad %s is named in the error', (field, fields) => {
  const decode = () => decodeBundle(writeBundle(new WireWriter(), { ...EMPTY, ...fields }).payload());
  expect(decode).toThrow(MALFORMED);
  expect(decode).toThrow(`malformed bundle: ${field} is`);
});

test.each([
  ['no bytes', []],
  ['an answer without an epoch', [10, 1, 97, 42, 4, 8, 1, 16, 1]],
  ['a cluster id of 64 bits', [10, 1, 97, 16, ...Array(9).fill(255), 1]],
  ['a frame that is longer than the bundle', [10, 1, 97, 26, 9, 8, 1]],
  ['a payload that is longer than its frame', [10, 1, 97, 26, 4, 8, 1, 18, 2, 16, 1]],
])('%s is malformed', (_what, bytes) => {
  expect(() => decodeBundle(Uint8Array.from(bytes))).toThrow(MALFORMED);
});

test('a field of a later release is skipped', () => {
  expect(decodeBundle(Uint8Array.of(...encodeBundle(EMPTY), 120, 1))).toEqual(EMPTY);
});

test('the largest session message adds no more than its overhead, and is malformed if it is cut short', () => {
  const numbers = { incarnation: MOST, session: MOST, slot: SESSION_SLOTS - 1, serial: MOST, group: MOST };
  const payload = new Uint8Array(2 ** 20);
  const frame = encodeSessionMessage({ ...numbers, step: 'answer', kind: 'k'.repeat(32), payload });
  expect(frame.length - payload.length).toBeLessThanOrEqual(SESSION_OVERHEAD_BYTES);
  expect(decodeSessionMessage(frame)).toMatchObject(numbers);
  for (const end of [0, 5, -1]) expect(() => decodeSessionMessage(frame.subarray(0, end))).toThrow(MALFORMED);
});
