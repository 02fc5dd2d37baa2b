// The model of a power cut in `npm run check:machine`. One that kept too much would let every store pass.
import { expect, test } from 'vitest';
import { chooseCuts } from '../../../scripts/machine/power.mjs';
import { afterCut, readImage, SURVIVORS } from '../../../scripts/machine/recorded-disk.mjs';

const BYTES = 64 * 1_024;
const write = (offset: number, letter: string) => ({ kind: 'write', offset, bytes: Buffer.alloc(BYTES, letter) });
const ack = (rows: number) => ({ kind: 'ack', facts: { rows } });
const flush = { kind: 'flush' };
const recording = {
  base: { image: new Map(), facts: { earlier: 7 } },
  events: [write(512, 'a'), flush, ack(1), write(512, 'b'), flush, ack(2), flush],
};
const lettersOf = ({ image }) => [...new Set(readImage(image, 512, BYTES).toString())].sort().join('');

test.each(SURVIVORS)('a cut that keeps %s has what was flushed, and what was acknowledged before it', (survivors) => {
  const state = afterCut(recording, 3, survivors);
  expect([lettersOf(state), state.facts]).toEqual(['a', { earlier: 7, rows: 1 }]);
});

test('a write whose flush has not completed is lost, kept or torn', () => {
  const outcomes = (survivors) =>
    new Set(Array.from({ length: 40 }, () => lettersOf(afterCut(recording, 4, survivors))));
  expect(SURVIVORS.map(outcomes)).toEqual([new Set(['a']), new Set(['b']), new Set(['a', 'b']), new Set(['ab'])]);
  expect(recording.base.image.size).toBe(0);
});

test('cuts come before flushes, and the last one keeps nothing after the last acknowledgement', () => {
  const cuts = chooseCuts(recording, 4);
  expect(cuts.map(({ end }) => end)).toEqual([1, 4, 6, 6]);
  expect(cuts.at(-1).survivors).toBe('none');
  expect(() => chooseCuts({ events: [write(0, 'a'), flush] }, 4)).toThrow('lacks acknowledgements');
});
