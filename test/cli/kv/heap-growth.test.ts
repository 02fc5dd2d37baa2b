import v8 from 'node:v8';
import { afterEach, expect, test, vi } from 'vitest';
import { limitHeapGrowth } from '../../../src/cli/kv/heap-growth.js';

afterEach(() => void vi.restoreAllMocks());

test.each([
  ['a map that stays small', [0, 127], [], 0],
  ['a map that grows large', [0, 128, 200], [], 1],
  ['a map that is large at the start', [200], [], 1],
  ["the operator's own flag", [200], ['--heap_growing_percent=80'], 0],
])('the growth of the heap, with %s', (_case, sizesInMib, nodeFlags, calls) => {
  const setFlags = vi.spyOn(v8, 'setFlagsFromString').mockReturnValue(undefined);
  const [first = 0, ...later] = sizesInMib.map((mib) => mib * 1_048_576);
  const map = { bytes: first, history: { listeners: new Set<() => void>() } };
  limitHeapGrowth(map, nodeFlags);
  for (const bytes of later) {
    map.bytes = bytes;
    for (const listener of map.history.listeners) listener();
  }
  expect(setFlags.mock.calls).toEqual(Array(calls).fill(['--heap-growing-percent=25']));
});
