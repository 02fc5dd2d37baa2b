// What `graft status`, `graft groups` and `onProgress` show of simulated hosts that rebalance or restore.
import { afterEach, expect, test, vi } from 'vitest';
import { summariseGroups } from '../../../src/cli/text/groups-text.ts';
import { groupListLines } from '../../../src/cli/text/placement-text.ts';
import { Round } from '../../../src/client/cluster-status.ts';
import { clusterVerdict } from '../../../src/client/cluster-verdict.ts';
import { RemoteGroups } from '../../../src/client/remote-groups.ts';
import { MockRpcDriver } from '../../../src/testing/index.ts';
import { backUp, backupOfGroups, restoreAll } from './backups.ts';
import { ZonedHosts } from './clusters.ts';

afterEach(() => vi.restoreAllMocks());

function statusOf(hosts) {
  const round = new Round('shop', undefined);
  for (const id of hosts.ids) round.add({ ...hosts.host(id).election.status(), groups: hosts.host(id).status() });
  return round.end(0);
}

test('a lost host is reported at once, is an outage once the others miss it, and its return ends that', async () => {
  const hosts = await ZonedHosts.start('a b c');
  await hosts.fill(3);
  await hosts.untilQuiet();
  const lost = hosts.ids.find((id) => id !== hosts.any.election.leader);
  hosts.kill(lost);
  // So far it looks like a host that leads its groups and answers the client late.
  expect(clusterVerdict(statusOf(hosts)).severity).toBe('degraded');
  await hosts.until(() => clusterVerdict(statusOf(hosts)).severity === 'outage');
  await hosts.expectData();
  await hosts.start(lost);
  await hosts.until(() => clusterVerdict(statusOf(hosts)).severity === 'healthy');
});

test('groups that await their restore show in the status and in the list', async () => {
  const init = vi.spyOn(MockRpcDriver.prototype, 'init');
  const hosts = await ZonedHosts.start('a', { copies: 1, start: () => Promise.reject(new Error('no schema')) });
  const [[{ node }]] = init.mock.calls;
  await restoreAll(hosts, 'a', await backupOfGroups(2));
  const status = statusOf(hosts);
  expect(summariseGroups(status.nodes).headline).toMatch(/; 2 awaiting restore$/);
  expect(status.troubles).toContainEqual(expect.stringMatching(/^groups await their restore/));
  const groups = new RemoteGroups({ request: ({ op, args }) => node.admin(op, args, new AbortController().signal) });
  const lines = groupListLines('shop', await hosts.settle(groups.list({})), { paint: (_style, text) => text });
  expect(lines.join('\n')).toMatch(/^shop: 2 groups, 2 waiting\n.*\ng0 +restoring\ng1 +restoring$/s);
  expect((await hosts.settle(groups.show('g1', {}))).waiting.text).toMatch(/awaits its restore/);
});

test('calls that need an existing group say that it awaits its restore', async () => {
  const init = vi.spyOn(MockRpcDriver.prototype, 'init');
  const hosts = await ZonedHosts.start('a', { copies: 1, start: () => Promise.reject(new Error('no schema')) });
  const [[{ node }]] = init.mock.calls;
  await restoreAll(hosts, 'a', await backupOfGroups(1));
  const host = hosts.host('a');
  for (const call of [
    (group) => node.admin('groups.move', { group, copies: 1 }, new AbortController().signal),
    (group) => host.move(group),
    (group) => host.refill(group),
    (group) => host.locate(group),
    (group) => host.open(group, { create: false }),
    (group) => host.call(group, null, { create: false }),
  ]) {
    const failureOf = (group) => hosts.settle(call(group)).catch(({ code, message }) => `${code}: ${message}`);
    expect.soft(await failureOf('g0'), `${call}`).toMatch(/^UNKNOWN_GROUP: group "g0" awaits its restore.*restoreAll/);
    expect.soft(await failureOf('other'), `${call}`).toMatch(/^UNKNOWN_GROUP: there is no group "other"/);
  }
});

test('onProgress counts one by one when groups finish together', async () => {
  const hosts = await ZonedHosts.start('a b c');
  const counts = [];
  const onProgress = ({ groups }) => counts.push(groups);
  await restoreAll(hosts, 'a', await backupOfGroups(4), { copies: 3, onProgress });
  for (const id of ['b', 'c']) hosts.kill(id);
  await backUp(hosts, 'a', { stale: true, onProgress });
  expect(counts).toEqual([1, 2, 3, 4, 1, 2, 3, 4]);
});
