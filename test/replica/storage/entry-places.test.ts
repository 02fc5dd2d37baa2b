import { expect, test } from 'vitest';
import { EntryPlaces } from '../../../src/replica/storage/entry-places.ts';

test('the index of a shared log grows with its segments, and not with its writes', () => {
  const places = new EntryPlaces({ hardState: { term: 0, votedFor: undefined }, voters: undefined, nextIndex: 1 });
  for (const [at, segment] of [...'aaabbbccc'].entries()) {
    if (at === 5) places.keepOnlySegments();
    places.apply([{ kind: 'entry', index: at + 1 }], { segment, at, seed: 0, length: 1 });
  }
  const ranges = places.from(1, Infinity).map(({ place, first, last }) => `${place.segment} ${first}-${last}`);
  expect(ranges).toEqual(['a 1-3', 'b 4-6', 'c 7-9']);
  expect([places.hasEntryAfter(5, 'b'), places.hasEntryAfter(6, 'b')]).toEqual([true, false]);
  places.forget('a');
  expect(places.firstIndex).toBe(4);
});
