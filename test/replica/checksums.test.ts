import { expect, test } from 'vitest';
import { Checksums } from '../../src/replica/machine/checksums.ts';

test('shrinking keeps the newest checksums and checkpoints, and the window grows again afterwards', () => {
  let last = 0;
  const checksums = new Checksums({ stateChecksum: () => last }, () => undefined);
  const recordUpTo = (index) => {
    while (last < index) checksums.record(++last);
  };
  const known = () => Array.from({ length: last }, (_, at) => checksums.at(at + 1) ?? []).flat();
  recordUpTo(10_100);
  const before = known();
  checksums.shrink();
  const isKept = ({ index }) => index > last - (index % 256 === 0 ? 32 * 256 : 32);
  expect(known()).toEqual(before.filter(isKept));
  expect(known()).toHaveLength(64);
  recordUpTo(11_200);
  expect(known().filter(({ index }) => index > last - 1_024)).toHaveLength(1_024);
});
