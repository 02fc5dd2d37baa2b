import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ProposalQueue, type RememberedProposal } from '../../../../src/replica/core/replication/proposal-queue.ts';

test('a queue of commands agrees with a plain list, also about serial numbers beyond 32 bits', async () => {
  const bases = fc.constantFrom(0, 2 ** 32, 2 ** 52, Number.MAX_SAFE_INTEGER - 65);
  const serial = fc.tuple(bases, fc.nat(65)).map(([base, more]) => base + more);
  const step = fc.option(fc.record({ origin: fc.nat(1), serial }), { nil: undefined, freq: 3 });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 900, size: 'max' }), (steps) => {
      const [queue, list] = [new ProposalQueue(), [] as RememberedProposal[]];
      for (const [index, id] of steps.entries()) {
        if (id === undefined) {
          queue.dropOldest();
          list.shift();
          continue;
        }
        const isThere = list.some(({ origin, serial }) => origin === id.origin && serial === id.serial);
        expect(queue.has(id)).toBe(isThere);
        if (isThere) continue;
        queue.add(id, index);
        list.push({ ...id, index });
      }
      expect([queue.all(), queue.size, queue.oldestIndex]).toEqual([list, list.length, list[0]?.index]);
    }),
    { numRuns: 30 },
  );
});
