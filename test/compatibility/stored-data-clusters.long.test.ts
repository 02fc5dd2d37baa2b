// Changed memberships, machine versions, backups and hosts of releases 0.3 and 0.4 open in this one.
//
// As in stored-data-replicas.live.full.test.ts, each directory is first checked without a peer that could refill it. The terms and
// last indexes here are those that each release reports; expected.json does not list them.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { ClusterClient } from '../../src/client/index.ts';
import { Replica, ReplicaHost, ReplicatedMap } from '../../src/replica/index.ts';
import { NatsInquirer, NatsRpcDriver } from '../../src/transport/nats/index.ts';
import { graftHere } from '../cli/graft-here.ts';
import { GraftProcess } from '../cli/graft-process.ts';
import {
  afterRestore,
  afterStart,
  EVENTUALLY,
  expectToContinue,
  FIXTURES,
  lastVersion,
  Running,
  SAMPLES_413DDF5,
  SAMPLES_D0B6A89,
  setWallClock,
  UnpackedSample,
  withoutDue,
} from './stored-data-fixtures.ts';

// The clocks of one release's samples are within two minutes of each other, and no key expires in between.
const RELEASES = [
  {
    release: '0.3',
    clockMs: Math.max(SAMPLES_413DDF5.members.clockMs, SAMPLES_413DDF5.host.clockMs),
    members: { ...SAMPLES_413DDF5.members, lastIndex: 21 },
    machine: SAMPLES_413DDF5.machine,
    grown: { ...SAMPLES_413DDF5['kv-grown'], lastIndex: 12 },
    restored: SAMPLES_413DDF5.restored,
    backup: SAMPLES_413DDF5.backup,
  },
  {
    release: '0.4',
    clockMs: SAMPLES_D0B6A89['kv-grown'].clockMs,
    members: { ...SAMPLES_D0B6A89.members, lastIndex: 28 },
    machine: SAMPLES_D0B6A89.machine,
    grown: { ...SAMPLES_D0B6A89['kv-grown'], lastIndex: 15 },
    restored: SAMPLES_D0B6A89.restored,
    backup: SAMPLES_D0B6A89.backup,
  },
];

const optionsOf = (server: NatsServer, id: string, directory: string) => ({
  id,
  directory,
  rpc: new NatsRpcDriver({ servers: server.url }),
  timeoutMs: EVENTUALLY.timeout,
});
const rolesOf = (members) => Object.fromEntries(members.map(({ id, role }) => [id, role]));
const logOf = ({ term, replica }) => ({ term, lastIndex: replica.lastIndex, role: replica.role });

describe.each(RELEASES)('Replicas of $release', (samples) => {
  setWallClock(samples.clockMs);

  test.concurrent('whose members have changed keep their roles, entries, versions and deadlines', async () => {
    const sample = samples.members;
    const { cluster: name, founders, roles } = sample;
    await using files = await UnpackedSample.of(sample);
    await using server = await NatsServer.start();
    const start = (id: string) =>
      ReplicatedMap.start({
        ...optionsOf(server, id, files.path(id)),
        ...(founders.includes(id) ? { cluster: { name, voters: founders } } : { cluster: { name }, join: true }),
      });
    for (const [id, role] of Object.entries(roles)) {
      await using map = await start(id);
      expect(logOf(map.replica.election.status()), id).toEqual({
        term: sample.term,
        lastIndex: sample.lastIndex,
        role,
      });
    }

    await using maps = new Running<ReplicatedMap<unknown>>();
    for (const id of Object.keys(roles)) maps.add(await start(id));
    for (const map of maps.all) {
      await vi.waitFor(
        async () => expect(withoutDue((await map.list()).entries)).toEqual(afterStart(sample.entries)),
        EVENTUALLY,
      );
      expect(rolesOf(await map.replica.members.list())).toEqual(roles);
    }
    await expectToContinue(maps.all[0], sample);
  });

  test.concurrent('apply each command with its stored index, time and machine version', async () => {
    const sample = samples.machine;
    let rows: unknown[] = [];
    const machine = {
      machineVersion: sample.machineVersion,
      apply: (text, { index, timeMs, machineVersion }) => rows.push({ text, index, timeMs, machineVersion }),
      snapshot: () => rows.map((row) => Buffer.from(JSON.stringify(row))),
      restore(chunks) {
        rows = Array.from(chunks, (chunk) => JSON.parse(Buffer.from(chunk).toString()));
      },
    };
    await using files = await UnpackedSample.of(sample);
    await using server = await NatsServer.start();
    const cluster = { name: sample.cluster, voters: ['a'] };
    await using replica = await Replica.start({ ...optionsOf(server, 'a', files.path('a')), cluster, machine });
    expect(await replica.read(() => rows)).toEqual(sample.rows);
    expect(await replica.propose('next')).toBe(sample.rows.length + 1);
  });
});

describe.each(RELEASES)('`graft kv` on the data of $release', (samples) => {
  const clockEnv = setWallClock(samples.clockMs);
  const SERVES = /serves (http:\/\/[\d.:]+)/;

  async function startKv(server: NatsServer, cluster: string, id: string, flags: string[]): Promise<GraftProcess> {
    const args = ['kv', '--cluster', cluster, '--id', id, '--serve', '0', ...flags];
    return await GraftProcess.start(args, { env: { ...clockEnv, NATS_URL: server.url } });
  }

  async function request(kv: GraftProcess, path: string, init?: RequestInit) {
    await kv.says(SERVES);
    return await vi.waitFor(async () => {
      const response = await fetch(`${SERVES.exec(kv.stdout + kv.stderr)?.[1]}/kv${path}`, init);
      const text = await response.text();
      expect(response.status, text).toBe(200);
      return text
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line));
    }, EVENTUALLY);
  }

  async function expectToServe(processes: readonly GraftProcess[], entries): Promise<void> {
    const lines = afterStart(entries).map((entry) => ({ kind: 'set', ...entry }));
    for (const kv of processes)
      await vi.waitFor(async () => expect(withoutDue(await request(kv, ''))).toEqual(lines), EVENTUALLY);
    const stored = lastVersion(await request(processes[0], ''));
    const [{ version }] = await request(processes[0], '/next', { method: 'PUT', body: 'value' });
    expect(version).toBeGreaterThan(stored);
  }

  test.concurrent.each([
    { sample: samples.grown, log: { term: 1, lastIndex: samples.grown.lastIndex } },
    // A single voter has nobody to refill it, and begins a new term by itself.
    { sample: samples.restored, log: {} },
  ])('serves $sample.file with its roles, entries, versions and deadlines', async ({ sample, log }) => {
    await using files = await UnpackedSample.of(sample);
    await using server = await NatsServer.start();
    await using client = new ClusterClient({
      cluster: sample.cluster,
      inquirer: new NatsInquirer({ servers: server.url }),
    });
    await using processes = new Running<GraftProcess>();
    for (const [id, role] of Object.entries(sample.roles)) {
      const kv = processes.add(
        await startKv(server, sample.cluster, id, ['--dir', files.path(id), ...sample.flags[id]]),
      );
      await kv.says(SERVES);
      const report = async () => (await client.status({ limitMs: 300 })).nodes.find((node) => node.id === id);
      expect(logOf(await vi.waitUntil(report, EVENTUALLY)), id).toMatchObject({ ...log, role });
      kv.signal('SIGSTOP');
    }
    for (const kv of processes.all) kv.signal('SIGCONT');
    await expectToServe(processes.all, sample.entries);
    expect(rolesOf(await client.members.list())).toEqual(sample.roles);
  });

  test.concurrent('serves a backup after `graft snapshot verify` and `restore`', async ({ onTestFinished }) => {
    const sample = samples.backup;
    const file = join(FIXTURES, sample.file);
    const directory = await mkdtemp(join(tmpdir(), 'graft-stored-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const verified = await graftHere(['snapshot', 'verify', file, '--json']);
    expect([verified.code, JSON.parse(verified.stdout).index]).toEqual([0, sample.index]);
    expect(await graftHere(['snapshot', 'restore', file, '--dir', directory, '--id', 'a'])).toMatchObject({ code: 0 });
    await using server = await NatsServer.start();
    await using kv = await startKv(server, sample.cluster, 'a', ['--dir', directory, '--voters', 'a']);
    await expectToServe([kv], afterRestore(sample.entries));
  });
});

describe('Hosts of 0.3', () => {
  setWallClock(RELEASES[0].clockMs);
  const cluster = { name: 'shop', voters: ['a', 'b', 'c'] };
  const LAST_INDEXES = {
    a: { 'tenant-1': 19, 'Zoë/日本 #2': 14, empty: 6, reused: 10, moved: 20 },
    b: { 'tenant-1': 18, 'Zoë/日本 #2': 14, empty: 6, reused: 9, moved: 20 },
    c: { 'tenant-1': 18, 'Zoë/日本 #2': 13, empty: 6, reused: 9 },
  };
  const startHost = (server: NatsServer, files: UnpackedSample, id: string) =>
    ReplicaHost.start({ ...optionsOf(server, id, files.path(id)), cluster });

  async function expectGroups(hosts, groups, expected = (entries) => entries): Promise<void> {
    for (const host of hosts) expect((await host.names()).sort()).toEqual(Object.keys(groups).sort());
    for (const [name, group] of Object.entries(groups)) {
      for (const host of hosts) {
        const list = async () => withoutDue((await (await host.open(name, { create: false })).list()).entries);
        if (!group.hosts.includes(host.id)) await expect(list()).rejects.toMatchObject({ code: 'NOT_HERE' });
        else
          await vi.waitFor(
            async () => expect(await list(), `${name} on ${host.id}`).toEqual(afterStart(expected(group.entries))),
            EVENTUALLY,
          );
      }
      await expectToContinue(await hosts[0].open(name), group);
    }
  }

  test.concurrent('each open their shared log whole, and serve exactly their groups', async () => {
    const sample = SAMPLES_413DDF5.host;
    await using files = await UnpackedSample.of(sample);
    await using server = await NatsServer.start();
    for (const id of cluster.voters) {
      await using host = await startHost(server, files, id);
      // The pinned group has no other host that could refill it.
      for (const [name, lastIndex] of Object.entries(LAST_INDEXES[id])) {
        // c crashed. a and b began one more term as they closed.
        const term = sample.groups[name].term + (id === 'c' ? 0 : 1);
        const map = await vi.waitUntil(() => host.peek(name), EVENTUALLY);
        expect(logOf(map.replica.election.status()), `${name} on ${id}`).toEqual({ term, lastIndex, role: 'voter' });
      }
    }
    await using hosts = new Running();
    for (const id of cluster.voters) hosts.add(await startHost(server, files, id));
    await expectGroups(hosts.all, sample.groups);
  });

  test.concurrent('restore every group of a backup, on the hosts that it had', async () => {
    const sample = SAMPLES_413DDF5['host-backup'];
    await using files = await UnpackedSample.of(sample);
    await using server = await NatsServer.start();
    await using hosts = new Running();
    expect(await graftHere(['init', ...cluster.voters.map((id) => files.path(id))])).toMatchObject({ code: 0 });
    for (const id of cluster.voters) hosts.add(await startHost(server, files, id));
    expect(await hosts.all[0].restoreAll(files.path('.'))).toMatchObject({ failed: [], missing: [] });
    await expectGroups(hosts.all, sample.groups, afterRestore);
  });
});
