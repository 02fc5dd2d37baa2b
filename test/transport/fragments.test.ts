import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MAX_FRAGMENTED_BYTES, Reassembler, toFragments } from '../../src/transport/fragments.ts';

function receiveAll(payloads: readonly Uint8Array[], reassembler = new Reassembler()): string[] {
  const messages = payloads.map((payload) => reassembler.receive('subject', payload));
  return messages.filter((each) => each !== undefined).map((each) => Buffer.from(each).toString());
}

test('a message that fits is sent as it is, so that older releases read it', () => {
  const message = Buffer.alloc(100, 'a');
  expect(toFragments(message, 100)).toEqual([message]);
});

test('the fragments of several messages fit the limit, and may arrive in any order', async () => {
  const texts = fc.uniqueArray(fc.string({ minLength: 1, maxLength: 200, size: 'max' }), { maxLength: 4 });
  await fc.assert(
    fc.property(texts, fc.integer({ min: 17, max: 80 }), fc.gen(), (sent, limit, draw) => {
      const payloads = sent.flatMap((text) => toFragments(Buffer.from(text), limit));
      expect(payloads.filter(({ length }) => length > limit)).toEqual([]);
      const shuffled = draw(fc.shuffledSubarray, payloads, { minLength: payloads.length });
      expect(receiveAll(shuffled).sort()).toEqual(sent.toSorted());
    }),
  );
});

test('duplicates do not make up for a lost fragment, and a corrupt message is dropped', () => {
  const [first, ...rest] = toFragments(Buffer.alloc(100, 'a'), 40);
  expect(receiveAll([...rest, ...rest])).toEqual([]);
  expect(receiveAll([...rest, ...rest, first])).toEqual(['a'.repeat(100)]);
  expect(receiveAll([Buffer.from(first).fill('b', 30), ...rest])).toEqual([]);
});

test('mutant: without a digest of its own, a message mixes with that of another sender, and both are lost', () => {
  const texts = ['a'.repeat(48), 'b'.repeat(48)];
  const [[a0, a1], [b0, b1]] = texts.map((text) => toFragments(Buffer.from(text), 40));
  expect(receiveAll([a0, b1, a1, b0])).toEqual(texts);
  for (const fragment of [b0, b1]) fragment.set(a0.subarray(0, 12));
  expect(receiveAll([a0, b1, a1, b0])).toEqual([]);
});

test('incomplete messages are evicted, the oldest first', () => {
  const reassembler = new Reassembler();
  const lasts = ['a', 'b', 'c'].map((letter) => {
    const [last, ...rest] = toFragments(Buffer.alloc(MAX_FRAGMENTED_BYTES, letter), 2 ** 20);
    receiveAll(rest, reassembler);
    return last;
  });
  expect(receiveAll(lasts.reverse(), reassembler).map((text) => text[0])).toEqual(['c', 'b']);
});
