// A member's roll call, which tells whether anybody still has a schedule without a leader.
import { expect, test } from 'vitest';
import { BucketBackend } from '../../../src/pool/member/bucket-backend.ts';
import { parsePoolOptions } from '../../../src/pool/member/options.ts';
import { encodeRecord } from '../../../src/pool/wire/bucket-json.ts';
import { SimulatedClock } from '../../../src/testing/clock/simulated-clock.ts';

/** @param onRollCall stands for the other members, and the link to them. */
async function rollCall(onRollCall: (context) => void, { isReachable = true } = {}) {
  const clock = new SimulatedClock();
  const openBucket = async (context) => ({
    tell: () => onRollCall(context),
    read: (request) => isReachable && context.answered(request, { kind: 'entry', revision: 0 }),
  });
  const settings = parsePoolOptions({ name: 'orders', jetstream: { servers: '127.0.0.1:1' }, clock });
  const backend = new BucketBackend(settings, { ...settings.backend, driver: { openBucket } }, {});
  await backend.open({ post: () => undefined });
  return await clock.settled(backend.candidates(clock), 60_000);
}

test('a roll call has the reports of the members', async () => {
  const elections = [{ election: 'billing', leaseLeftMs: 0 }];
  const report = encodeRecord({ kind: 'report', session: 7, member: 'worker', elections, groups: [] });
  expect(await rollCall(({ told }) => told(report))).toMatchObject([{ elections }]);
});

test.each([
  ['has ended', ({ missed }) => missed(), true],
  ['continues', () => undefined, false],
])('an outage that %s does not pass for a pool without members', async (_what, onRollCall, isReachable) => {
  await expect(rollCall(onRollCall, { isReachable })).rejects.toMatchObject({ code: 'NO_ANSWER' });
});

test('mutant: it does if the driver hides the gap', async () => {
  expect(await rollCall(() => undefined)).toEqual([]);
});
