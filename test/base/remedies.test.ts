import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import { advise, diagnose, diagnosisOf } from '../../src/base/remedies.ts';

const corrupt = diagnose('LOG_CORRUPT', { text: 'the log is corrupt', remedy: 'replaceData' });

test('the advice to replace a directory is conditional, and deletes nothing', () => {
  expect(corrupt.message).toMatch(
    /^the log is corrupt\. If the other replicas have a leader, .* Keep the old directory/,
  );
});

test('the remedy is not part of the public shape of an error', () => {
  expect({ ...corrupt }).toEqual({ name: 'GraftError', code: 'LOG_CORRUPT' });
});

test('a product supplies its own sentence, also in the causes that a logger prints', () => {
  const wrapped = diagnose(corrupt.code, { ...diagnosisOf(corrupt), note: 'twice' }, { cause: corrupt });
  const advised = advise(wrapped, { replaceData: 'Refill it' });
  expect(advised).toMatchObject({ code: 'LOG_CORRUPT', message: 'the log is corrupt. Refill it (twice)' });
  expect(inspect(advised)).not.toContain('directory');
});

test.each([corrupt, new GraftError('BUSY', 'move the directory away'), new Error('other'), undefined])(
  'a value for which the product has no sentence is returned as it is: %#',
  (thrown) => expect(advise(thrown, { recoverCluster: 'Restore it' })).toBe(thrown),
);
