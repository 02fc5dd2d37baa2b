// One host backs up the whole cluster (docs/internals/groups.md, rule G29). The hosts are simulated, and the files are real.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { HostRequests } from '../../../src/host/links/host-requests.ts';
import { ReplyStream } from '../../../src/transport/control/reply-stream.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { eventually, FAILOVER_MS, holdersOf } from '../operations/scenarios.ts';
import { backUp, errorWith, restoreAll, withFiles } from './backups.ts';
import { ZonedHosts } from './clusters.ts';

afterEach(() => vi.restoreAllMocks());

const LARGE = 'x'.repeat(300_000);

/** One group of several parts, and a host that lacks it. */
async function withLargeGroup(copies = 3) {
  const hosts = await ZonedHosts.start('a b c d', { copies });
  await hosts.fill(1);
  await hosts.settle(hosts.mapOf('g0').set('large', LARGE));
  const [outsider, spare] = hosts.ids.filter((id) => !hosts.layout[0].includes(id));
  return { hosts, outsider, spare };
}

/** Passes the first request between hosts that contains `text` through `action`. */
function intercept(text, action) {
  const { send } = HostRequests.prototype;
  const once = vi.fn(action);
  vi.spyOn(HostRequests.prototype, 'send').mockImplementation(async function (to, request, limits) {
    const proceed = () => send.call(this, to, request, limits);
    const isDue = once.mock.calls.length === 0 && `${request.payload}`.includes(text);
    return (isDue && (await once(to, proceed))) || (await proceed());
  });
  return once;
}

async function expectWhole({ directory, groups, missing }) {
  expect(missing).toEqual([]);
  const other = await ZonedHosts.start('x');
  await withFiles(other, other.any.restore('g0', join(directory, groups[0].file), { copies: 1 }));
  expect(await other.get('x', 'g0', 'large')).toBe(LARGE);
}

test('a host that has just joined saves all groups while they are being rebalanced', async () => {
  const hosts = await ZonedHosts.start('a b c');
  await hosts.fill(6);
  await hosts.join('d', 'e');
  const { directory, groups, missing } = await backUp(hosts, 'e');
  expect([groups.map(({ copies, voters }) => voters ?? copies), missing]).toEqual([Array(6).fill(3), []]);
  const other = await ZonedHosts.start('w x y z');
  expect((await restoreAll(other, 'x', directory)).restored).toEqual(hosts.names);
  await other.expectData();
});

test.each(['dies', 'sends a corrupt part'])('another host takes over from one that %s', async (fault) => {
  const { hosts, outsider } = await withLargeGroup();
  const struck = intercept('"part":1', async (to, proceed) => {
    if (fault === 'dies') return hosts.kill(to);
    const outcome = await proceed();
    outcome.payload[1_000] ^= 1;
    return outcome;
  });
  await expectWhole(await backUp(hosts, outsider));
  expect(struck).toHaveBeenCalled();
});

test.each(['"open"', '"part":1'])('the only copy moves to another host before the request %s', async (text) => {
  const { hosts, outsider, spare } = await withLargeGroup(1);
  intercept(text, async () => {
    await hosts.any.move('g0', { voters: [spare] });
    while (`${holdersOf(hosts, 'g0')}` !== spare) await new Promise((resolve) => hosts.clock.setTimer(50, resolve));
  });
  await expectWhole(await backUp(hosts, outsider));
  expect(holdersOf(hosts, 'g0')).toEqual([spare]);
});

test('an abort leaves no file, and ends the stream on the other host', async () => {
  const { hosts, outsider } = await withLargeGroup();
  const [abort, directory, end] = [new AbortController(), scratchDirectory(), vi.spyOn(ReplyStream.prototype, 'end')];
  intercept('"part":1', () => abort.abort(new Error('enough')));
  await expect(withFiles(hosts, hosts.host(outsider).backup(directory, { signal: abort.signal }))).rejects.toThrow(
    'enough',
  );
  await eventually(hosts, () => end.mock.calls.length === 1);
  expect(await readdir(directory)).toEqual([]);
});

test('without a majority, a stale backup fetches the last copy, and names the group once that is gone too', async () => {
  const { hosts, outsider } = await withLargeGroup();
  await hosts.clock.advance(500);
  const [[last, ...lost]] = hosts.layout;
  for (const id of lost) hosts.kill(id);
  await expectWhole(await backUp(hosts, outsider, { stale: true }));
  hosts.kill(last);
  await hosts.clock.advance(FAILOVER_MS);
  const { missing } = await backUp(hosts, outsider, { stale: true });
  expect(missing).toEqual([{ name: 'g0', ...errorWith('NOT_HERE', `but on ${last}, .*Start those hosts`) }]);
});
