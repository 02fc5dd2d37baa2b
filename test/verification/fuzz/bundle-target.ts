import { deepStrictEqual } from 'node:assert';
import { GraftError } from '../../../src/base/errors.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import { type Bundle, decodeBundle, encodeBundle } from '../../../src/host/wire/codec.ts';
import { mutateBytes } from './mutate-bytes.ts';
import type { Source } from './source.ts';
import type { Target } from './target.ts';

const epoch = { incarnation: 2 ** 47, number: 3 };
const EMPTY: Bundle = { from: parseNodeId('a'), clusterId: 2 ** 40, frames: [], beat: undefined, answer: undefined };
const frames = [0, 3, 200].map((length, at) => ({ group: at + 1, payload: new Uint8Array(length).fill(at) }));
const beat = { incarnation: 5, number: 900, epoch, applied: 4, refusals: [{ group: 7, term: 2 }] };
const notices = [
  { group: 7, term: 2, incarnation: 9 },
  { group: 8, term: 0, incarnation: 0 },
];
const answer = { beatIncarnation: 5, beatNumber: 900, epoch, acknowledged: 4, notices };
const PAYLOADS = [{ frames }, { beat }, { answer }, { frames, beat, answer }].map((fields) =>
  encodeBundle({ ...EMPTY, ...fields }),
);

/** Whatever the bytes, the decoder returns a bundle that it would return again, or throws MALFORMED_MESSAGE. */
export const bundleTarget: Target = {
  name: 'bundle',
  purpose: 'the bundles between hosts, with their frames, beats and answers',
  inspectEvery: 5_000,
  open: async () => ({ feed, inspect: () => undefined, [Symbol.asyncDispose]: async () => undefined }),
};

function feed(source: Source): string {
  const bytes = source.chance(0.1) ? source.bytes(source.size(4_096)) : mutateBytes(source.pick(PAYLOADS), source);
  let bundle: Bundle;
  try {
    bundle = decodeBundle(new Uint8Array(bytes));
  } catch (error) {
    const isRefusal = error instanceof GraftError && error.code === 'MALFORMED_MESSAGE';
    if (isRefusal && error.message.length <= 1_000) return error.code;
    throw error;
  }
  deepStrictEqual(decodeBundle(new Uint8Array(encodeBundle(bundle))), bundle);
  return 'taken';
}
