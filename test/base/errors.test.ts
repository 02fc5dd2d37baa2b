import { expect, test } from 'vitest';
import { GraftError } from '../../src/base/errors.js';

test('instanceof knows a GraftError of a second copy of the library, and no other error', async () => {
  const copy = await import('../../src/base/errors.js?copy');
  expect(copy.GraftError).not.toBe(GraftError);
  expect(new copy.GraftError('NOT_LEADER', 'it follows')).toBeInstanceOf(GraftError);
  expect(Object.assign(new Error('gone'), { code: 'NOT_LEADER' })).not.toBeInstanceOf(GraftError);
  expect('NOT_LEADER').not.toBeInstanceOf(GraftError);
});
