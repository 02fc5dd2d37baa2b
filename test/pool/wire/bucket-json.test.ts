// Members of different releases share a bucket, so a stricter reader would make them disagree about its contents.
import { expect, test } from 'vitest';
import { decodeIdentity, decodeSessionRecord } from '../../../src/pool/wire/bucket-json.ts';

test('a session stays valid if its metadata is not UTF-8', () => {
  const record = { member: 'a', renewal: 2, confirmed: 1, promiseMs: 3_000, isOver: false };
  const value = Buffer.from(JSON.stringify({ ...record, metadata: '\xff' }), 'latin1');
  expect(decodeSessionRecord(value)).toEqual({ ...record, metadata: '\uFFFD' });
});

test('the location of a bucket is normalized as in release 0.3, whose members compare it with their own', () => {
  const value = Buffer.from('{"id":1,"createdMs":2}');
  expect(decodeIdentity(value, 'graft in domain a\u200d\n')?.location).toBe('graft in domain a\u200d?');
});
