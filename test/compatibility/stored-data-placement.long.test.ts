// Hosts with placed groups, and backups of their cluster, as release 0.4 wrote them.
import { readFile } from 'node:fs/promises';
import { describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { ReplicaHost } from '../../src/replica/index.ts';
import { NatsRpcDriver } from '../../src/transport/nats/index.ts';
import { graftHere } from '../cli/graft-here.ts';
import {
  afterRestore,
  afterStart,
  EVENTUALLY,
  expectToContinue,
  Running,
  SAMPLES_D0B6A89,
  setWallClock,
  UnpackedSample,
  withoutDue,
} from './stored-data-fixtures.ts';

const placed = SAMPLES_D0B6A89.placed;
const IDS = Object.keys(placed.zones);
/** As release 0.4 reports them. The group `single` has no other host that could refill it. */
const LAST_INDEXES = {
  a: { acme: 20, ACME: 28, '../Zoë/日本': 22, shortened: 12, everywhere: 20 },
  b: { acme: 20, ACME: 28, '../Zoë/日本': 22, replaced: 32, pinned: 12, shortened: 13, everywhere: 21 },
  c: { acme: 19, ACME: 27, '../Zoë/日本': 21, replaced: 32, everywhere: 20 },
  d: { replaced: 32, pinned: 12, everywhere: 21 },
};
const CATALOGUE_LAST_INDEX = 69;

setWallClock(placed.clockMs);

function startHost(server: NatsServer, files: UnpackedSample, id: string, voters = ['a', 'b', 'c']) {
  const name = placed.cluster;
  return ReplicaHost.start({
    id,
    ...(voters.includes(id) ? { cluster: { name, voters } } : { cluster: { name }, join: true }),
    zone: placed.zones[id],
    directory: files.path(id),
    rpc: new NatsRpcDriver({ servers: server.url }, { allowAdmin: true }),
    // Twelve hosts share this event loop.
    timings: { electionTimeoutMinMs: 1_000, electionTimeoutMaxMs: 1_500, heartbeatIntervalMs: 200 },
    timeoutMs: EVENTUALLY.timeout,
  });
}

function listGroups(server: NatsServer) {
  return vi.waitFor(async () => {
    const { code, stdout, stderr } = await graftHere([
      'groups',
      'list',
      '--cluster',
      placed.cluster,
      '--server',
      server.url,
      '--json',
    ]);
    expect(code, stderr).toBe(0);
    return Object.fromEntries(JSON.parse(stdout).groups.map((group) => [group.name, group]));
  }, EVENTUALLY);
}

async function expectEntries(hosts, name: string, entries): Promise<void> {
  await vi.waitFor(async () => {
    for (const id of (await hosts[0].locate(name)).target) {
      const map = await hosts[IDS.indexOf(id)].open(name, { create: false });
      expect(withoutDue((await map.list()).entries), `${name} on ${id}`).toEqual(afterStart(entries));
    }
  }, EVENTUALLY);
}

describe.concurrent('Hosts of 0.4', { timeout: 180_000 }, () => {
  test('each open their cleaned log whole, and keep zones, policies, targets and entries', async () => {
    await using files = await UnpackedSample.of(placed);
    await using server = await NatsServer.start();
    for (const id of IDS) {
      await using host = await startHost(server, files, id);
      expect(host.election.status().replica.lastIndex, `the catalogue on ${id}`).toBe(CATALOGUE_LAST_INDEX);
      for (const [name, lastIndex] of Object.entries(LAST_INDEXES[id])) {
        const map = await vi.waitUntil(() => host.peek(name), EVENTUALLY);
        expect(map.status().replica, `${name} on ${id}`).toMatchObject({ lastIndex, role: 'voter' });
      }
    }

    await using hosts = new Running();
    for (const id of ['a', 'b', 'c']) hosts.add(await startHost(server, files, id));
    expect((await hosts.all[0].names()).sort()).toEqual(Object.keys(placed.groups).sort());
    const status = hosts.all[0].status();
    expect(Object.fromEntries(status.hosts.map(({ id, zone }) => [id, zone]))).toEqual(placed.zones);
    expect(status.awaitingRestore).toEqual(placed.awaitingRestore);
    const listed = await listGroups(server);
    hosts.add(await startHost(server, files, 'd'));
    for (const [name, group] of Object.entries(placed.groups)) {
      expect([listed[name].policy, listed[name].target.toSorted()], name).toEqual([group.policy, group.target]);
      await expectEntries(hosts.all, name, group.entries);
      await expectToContinue(await hosts.all[IDS.indexOf(group.target[0])].open(name), group);
    }
  });

  test.each([SAMPLES_D0B6A89['cluster-backup'], SAMPLES_D0B6A89['stale-backup']])(
    'verify and restore $file, with its policies',
    async (sample) => {
      await using files = await UnpackedSample.of(sample);
      expect(await graftHere(['snapshot', 'verify', files.path('.')])).toMatchObject({ code: 0 });
      await using server = await NatsServer.start();
      await using hosts = new Running();
      expect(await graftHere(['init', ...IDS.map((id) => files.path(id))])).toMatchObject({ code: 0 });
      for (const id of IDS) hosts.add(await startHost(server, files, id, IDS));
      const { isStale = false, ...result } = await hosts.all[0].restoreAll(files.path('.'));
      // The voters of these groups name a host that was removed before the backup.
      const failed = sample.unpinned.map((name) => ({ name, code: 'UNKNOWN_MEMBER' }));
      expect({ ...result, isStale }).toMatchObject({ failed, missing: [], isStale: sample.isStale });
      const { groups } = JSON.parse(await readFile(files.path('manifest.json'), 'utf8'));
      for (const { name, file } of groups) {
        if (sample.unpinned.includes(name)) await hosts.all[0].restore(name, files.path(file));
      }
      const listed = await listGroups(server);
      for (const [name, { policy, entries }] of Object.entries(placed.groups)) {
        expect(listed[name].policy, name).toEqual(sample.unpinned.includes(name) ? {} : policy);
        await expectEntries(hosts.all, name, afterRestore(entries));
      }
    },
  );
});
