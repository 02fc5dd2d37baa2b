import { expect, test } from 'vitest';
import { HttpInquirer } from '../../../src/transport/http/index.js';
import { recordWarnings } from '../../support/warnings.js';

// The constructor does not connect.
const create = (prefix: unknown) => new HttpInquirer({ peers: { a: 'http://127.0.0.1:7400' }, prefix });

test.each(['cluster', '1', 1, {}])(
  'the prefix %j, which would become part of the host or port, is refused',
  (prefix) => {
    expect(() => create(prefix)).toThrow(
      expect.objectContaining({ code: 'INVALID_OPTION', message: expect.stringMatching(/^prefix is /) }),
    );
  },
);

test.each([
  ['/cluster/', 1],
  ['/a b', 1],
  ['', 0],
  [null, 0],
  ['/a/b', 0],
])('the prefix %j is accepted with %i warnings', async (prefix, count) => {
  const warnings = recordWarnings();
  create(prefix);
  expect(await warnings()).toHaveLength(count);
});

test('a prefix without a slash that continues the path of every address is accepted with a warning', async () => {
  const warnings = recordWarnings();
  const options = { peers: { a: 'http://127.0.0.1:7400/graft-' }, prefix: 'orders' };
  expect(new HttpInquirer(options).audience).toEqual(['a']);
  expect(await warnings()).toHaveLength(1);
  expect(() => new HttpInquirer({ ...options, endpoints: ['http://127.0.0.1:7401/'] })).toThrow(/^prefix is /);
});
