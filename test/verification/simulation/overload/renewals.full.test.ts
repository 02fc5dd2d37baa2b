// Rule 29, bounds: the renewal of a lock does not wait for the other writes of its process.
import { afterEach, expect, test, vi } from 'vitest';
import { WriteOrder } from '../../../../src/map/write-order.ts';
import { Hosts } from '../../../host/hosts.ts';
import { variants } from '../../../support/rounds.ts';

afterEach(() => void vi.restoreAllMocks());

const LIFETIME = { ttlMs: 1_000 };

/** Takes a lock, and then starts writes that need two seconds. */
async function lockAndBurst(lifetime = LIFETIME) {
  const hosts = await Hosts.start({ balance: false });
  const map = await hosts.settle(hosts.host('a').open('locks'));
  await hosts.untilResting();
  await hosts.settle(map.set('lock', 1, lifetime));
  const { version } = await hosts.settle(map.getEntry('lock'));
  hosts.network.setConditions({ bytesPerSecond: 500_000 });
  const burst = Promise.all(Array.from({ length: 50 }, () => map.set('data', 'x'.repeat(20_000))));
  await hosts.clock.advance(300);
  return { map, version, settle: (...calls) => hosts.settle(burst.then(() => Promise.all(calls))) };
}

test.each(
  variants([
    ['a renewal overtakes a burst', undefined],
    ['mutant: the lock is lost if its renewal waits', 1],
  ]),
)('%s', async (_title, ticket) => {
  const { map, settle } = await lockAndBurst();
  if (ticket) vi.spyOn(WriteOrder.prototype, 'add').mockReturnValue(ticket);
  expect(await settle(map.renew('lock', LIFETIME))).toEqual([!ticket]);
});

test.each(
  variants([
    ['a renewal does not overtake a write of its key', undefined],
    ['mutant: it misses the key if it does', 'urgent'],
  ]),
)('%s', async (_title, ticket) => {
  const { map, settle } = await lockAndBurst();
  const created = map.set('other', 1, LIFETIME);
  if (ticket) vi.spyOn(WriteOrder.prototype, 'add').mockReturnValue(ticket);
  expect((await settle(created, map.renew('other', LIFETIME)))[1]).toBe(!ticket);
});

test.each(
  variants([
    ['shortens', { ttlMs: 10_000 }, { ttlMs: 1 }],
    ['extends', LIFETIME, { ttlMs: 10_000 }],
  ]),
)('a renewal that %s a lock does not fail an earlier transaction under it', async (_what, before, after) => {
  const { map, settle, version } = await lockAndBurst(before);
  const fenced = map.transaction({ conditions: [{ key: 'lock', version }], writes: [{ key: 'result', value: 1 }] });
  expect(await settle(fenced, map.renew('lock', after))).toMatchObject([{ succeeded: true }, true]);
});

test('only a limited number of plain renewals is urgent', () => {
  const order = new WriteOrder(() => false);
  const renewal = (key, conditions = []) => ({ conditions, writes: [{ key, ...LIFETIME }] });
  expect(order.add(renewal('a', [{ key: 'b', version: 1 }]))).toBe(0);
  expect(Array.from({ length: 5_000 }, () => order.add(renewal('c'))).indexOf(1)).toBe(4_096);
  order.remove('urgent');
  expect(['c', 'd', 'e'].map((key) => order.add(renewal(key)) === 'urgent')).toEqual([false, true, false]);
  order.remove('urgent');
  order.remove(0);
  expect(order.add(renewal('a'))).toBe('urgent');
});
