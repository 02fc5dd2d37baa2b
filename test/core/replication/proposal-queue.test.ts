import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { RequestId } from '../../../src/core/replication/messages.js';
import { ProposalQueue } from '../../../src/core/replication/recent-proposals.js';

test('a queue of commands agrees with a plain list, also about serial numbers beyond 32 bits', () => {
  const serial = fc.tuple(fc.constantFrom(0, 2 ** 32, 2 ** 52), fc.nat(65)).map(([base, more]) => base + more);
  const step = fc.option(fc.record({ origin: fc.nat(1), serial }), { nil: undefined, freq: 3 });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 200, size: 'max' }), (steps) => {
      const [queue, list] = [new ProposalQueue<RequestId>(), [] as RequestId[]];
      for (const id of steps) {
        if (id === undefined) {
          queue.dropOldest();
          list.shift();
          continue;
        }
        const isThere = list.some(({ origin, serial }) => origin === id.origin && serial === id.serial);
        expect(queue.has(id)).toBe(isThere);
        if (isThere) continue;
        queue.add(id);
        list.push(id);
      }
      expect([queue.all(), queue.size, queue.oldest]).toEqual([list, list.length, list[0]]);
    }),
    { numRuns: 30 },
  );
});
