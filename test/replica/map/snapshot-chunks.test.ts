// Rule 28, snapshots: heartbeats pass only between chunks, so no chunk of a map may be long.
import { expect, test } from 'vitest';
import { MapMachine } from '../../../src/replica/map/map-machine.js';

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
