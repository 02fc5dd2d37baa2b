// Rule 28, snapshots: heartbeats pass only between chunks, so no chunk of a map may be long.
import { expect, test } from 'vitest';
import { MapMachine } from '../../src/map/map-machine.ts';

test.each([
  [0, 0],
  [2_500, 1],
  [41, 128 * 1_024],
])('%i values of %i bytes come back from chunks of less than 1 MiB', (count, length) => {
  const [map, copy] = [new MapMachine<string>(), new MapMachine<string>()];
  const value = 'x'.repeat(length);
  for (let index = 1; index <= count; index++) map.apply({ key: `k${index}`, value }, { index, timeMs: 0 });
  const chunks = [...map.snapshot()];
  expect(Math.max(0, ...chunks.map((chunk) => chunk.length))).toBeLessThan(1_048_576);
  copy.restore(chunks);
  expect(copy.size).toBe(count);
  expect([...copy.view().stored()]).toEqual([...map.view().stored()]);
});

test('a long string has the bytes of JSON.stringify, whichever character it contains', () => {
  const long = 'x'.repeat(3_000);
  const characters = [...Array.from({ length: 257 }, (_, code) => String.fromCharCode(code)), '\ud800', '\u2028', '😀'];
  for (const character of characters) {
    const map = new MapMachine<unknown>();
    const values = [character + long, long + character, { character }, long];
    for (const [at, value] of values.entries()) map.apply({ key: at + character, value }, { index: at + 1, timeMs: 0 });
    const rows = [...map.view().stored()].map(({ key, value, version, created }) => [key, value, version, created]);
    expect(rows).toHaveLength(values.length);
    expect(Buffer.concat([...map.snapshot()]).toString()).toBe(JSON.stringify(rows));
  }
});
