import { expect, test } from 'vitest';
import { HttpInquirer } from '../../../src/transport/http/index.ts';

// The constructor does not connect.
const create = (prefix: unknown) => new HttpInquirer({ peers: { a: 'http://127.0.0.1:7400' }, prefix });

test.each(['cluster', '1', 1, {}, '/cluster/', '/a b'])('the prefix %j, which no node serves, is refused', (prefix) => {
  expect(() => create(prefix)).toThrow(
    expect.objectContaining({ code: 'INVALID_OPTION', message: expect.stringMatching(/^prefix is /) }),
  );
});

test.each(['', null, undefined, '/a/b'])('the prefix %j is accepted', (prefix) => {
  expect(create(prefix).audience).toEqual(['a']);
});
