/** A voter reads exactly what it has written (rule P2, memory). */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeRecords, encodeRecords } from '../../../src/pool/storage/records.ts';
import { arbitraryRecords } from '../wire/arbitrary-messages.ts';
import { header } from './scenes.ts';

test('any records, with or without a header', async () => {
  await fc.assert(
    fc.property(fc.constantFrom(undefined, header), fc.array(arbitraryRecords), (whose, records) => {
      expect(decodeRecords(encodeRecords({ header: whose, records }))).toEqual({ header: whose, records });
    }),
  );
});

test('a batch without records is empty, and is read', () => {
  expect(encodeRecords({ header: undefined, records: [] })).toHaveLength(0);
  expect(decodeRecords(new Uint8Array())).toEqual({ header: undefined, records: [] });
});
