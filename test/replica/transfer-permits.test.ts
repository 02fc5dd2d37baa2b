// docs/internals/groups.md, rule G12, bounds.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { TransferPermits } from '../../src/replica/limits/transfer-permits.ts';

test('every receiver has a transfer, at most one has two, and no permit is lost', async () => {
  const steps = fc.array(fc.oneof(fc.constantFrom('a', 'b', 'c'), fc.nat(12)), { size: 'medium' });
  await fc.assert(
    fc.property(steps, (drawn) => {
      const [permits, all, open] = [new TransferPermits(2), [], new Map()];
      for (const step of drawn) {
        if (typeof step === 'string') {
          all.unshift(permits.request(step, 'beginning'));
          open.set(all[0], step);
        } else {
          all[step]?.release();
          open.delete(all[step]);
        }
        const receivers = new Set(open.values());
        const served = all.filter(({ isHeld }) => isHeld).map((permit) => open.get(permit));
        expect(new Set(served)).toEqual(receivers);
        expect(served.length).toBeLessThanOrEqual(receivers.size + 1);
        expect(served.length).toBeGreaterThanOrEqual(Math.min(2, open.size));
      }
    }),
  );
});

test('a paused transfer goes first, and one that leaves the queue stops waiting', async () => {
  const permits = new TransferPermits(1);
  const [first, second, paused] = ['beginning', 'beginning', 'resuming'].map((queue) => permits.request('a', queue));
  first.release();
  expect([second.isHeld, paused.isHeld]).toEqual([false, true]);
  second.release();
  await second.settled;
  paused.release();
  expect(second.isHeld).toBe(false);
});
