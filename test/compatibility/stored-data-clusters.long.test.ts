// Changed memberships, machine versions, backups and hosts of release 413ddf5 open in this one.
//
// As in stored-data-replicas.test.ts, each directory is first checked without a peer that could refill it. The terms and
// last indexes here are those that 413ddf5 reports; expected.json does not list them.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { ClusterClient } from '../../src/client/index.js';
import { Replica, ReplicaHost, ReplicatedMap } from '../../src/host/index.js';
import { NatsInquirer, NatsRpcDriver } from '../../src/transport/nats/index.js';
import { graftHere } from '../cli/graft-here.js';
import { GraftProcess } from '../cli/graft-process.js';
import {
  EVENTUALLY,
  FIXTURES,
  Running,
  SAMPLES_413DDF5,
  setWallClock,
  UnpackedSample,
} from './stored-data-fixtures.js';

// The clocks of these samples are within a minute of each other, and no key expires in between.
const clockEnv = setWallClock(Math.max(...['members', 'host'].map((name) => SAMPLES_413DDF5[name].clockMs)));

const optionsOf = (server: NatsServer, id: string, directory: string) => ({
  id,
  directory,
  rpc: new NatsRpcDriver({ servers: server.url }),
  timeoutMs: EVENTUALLY.timeout,
});
const rolesOf = (members) => Object.fromEntries(members.map(({ id, role }) => [id, role]));
const logOf = ({ term, replica }) => ({ term, lastIndex: replica.lastIndex, role: replica.role });
const lastVersion = (entries) => Math.max(0, ...entries.map(({ version }) => version));

/** A restore keeps values and deadlines, and raises every version above the stored ones. */
function afterRestore(entries) {
  return entries.map((entry) => ({ ...entry, version: expect.toSatisfy((version) => version > lastVersion(entries)) }));
}

async function expectToContinue(map: ReplicatedMap<unknown>, { entries, term }): Promise<void> {
  await map.set('next', 1);
  expect((await map.getEntry('next'))?.version).toBeGreaterThan(lastVersion(entries));
  expect(map.replica.election.term).toBeGreaterThan(term);
}

describe.concurrent('Replicas', () => {
  test('whose members have changed keep their roles, entries, versions and deadlines', async () => {
    const sample = SAMPLES_413DDF5.members;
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
      expect(logOf(map.replica.election.status()), id).toEqual({ term: sample.term, lastIndex: 21, role });
    }

    await using maps = new Running<ReplicatedMap<unknown>>();
    for (const id of Object.keys(roles)) maps.add(await start(id));
    for (const map of maps.all) {
      await vi.waitFor(async () => expect((await map.list()).entries).toEqual(sample.entries), EVENTUALLY);
      expect(rolesOf(await map.replica.members.list())).toEqual(roles);
    }
    await expectToContinue(maps.all[0], sample);
  });

  test('apply each command with its stored index, time and machine version', async () => {
    const sample = SAMPLES_413DDF5.machine;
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

describe.concurrent('`graft kv`', () => {
  const SERVES = /serves (http:\S+\/kv)/;

  async function startKv(server: NatsServer, cluster: string, id: string, flags: string[]): Promise<GraftProcess> {
    const args = ['kv', '--cluster', cluster, '--id', id, '--serve', '0', ...flags];
    return await GraftProcess.start(args, { env: { ...clockEnv, NATS_URL: server.url } });
  }

  async function request(kv: GraftProcess, path: string, init?: RequestInit) {
    await kv.says(SERVES);
    return await vi.waitFor(async () => {
      const response = await fetch(SERVES.exec(kv.stdout + kv.stderr)?.[1] + path, init);
      const text = await response.text();
      expect(response.status, text).toBe(200);
      return text
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line));
    }, EVENTUALLY);
  }

  async function expectToServe(processes: readonly GraftProcess[], entries): Promise<void> {
    const lines = entries.map((entry) => ({ kind: 'set', ...entry }));
    for (const kv of processes) await vi.waitFor(async () => expect(await request(kv, '')).toEqual(lines), EVENTUALLY);
    const stored = lastVersion(await request(processes[0], ''));
    const [{ version }] = await request(processes[0], '/next', { method: 'PUT', body: 'value' });
    expect(version).toBeGreaterThan(stored);
  }

  test.each([
    { sample: SAMPLES_413DDF5['kv-grown'], log: { term: 1, lastIndex: 12 } },
    // A single voter has nobody to refill it, and begins a new term by itself.
    { sample: SAMPLES_413DDF5.restored, log: {} },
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

  test('serves a backup after `graft snapshot verify` and `restore`', async ({ onTestFinished }) => {
    const sample = SAMPLES_413DDF5.backup;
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

describe.concurrent('Hosts', () => {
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
        const list = async () => (await (await host.open(name, { create: false })).list()).entries;
        if (!group.hosts.includes(host.id)) await expect(list()).rejects.toMatchObject({ code: 'NOT_HERE' });
        else
          await vi.waitFor(
            async () => expect(await list(), `${name} on ${host.id}`).toEqual(expected(group.entries)),
            EVENTUALLY,
          );
      }
      await expectToContinue(await hosts[0].open(name), group);
    }
  }

  test('each open their shared log whole, and serve exactly their groups', async () => {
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

  test('restore every group of a backup, on the hosts that it had', async () => {
    const sample = SAMPLES_413DDF5['host-backup'];
    await using files = await UnpackedSample.of(sample);
    await using server = await NatsServer.start();
    await using hosts = new Running();
    for (const id of cluster.voters) hosts.add(await startHost(server, files, id));
    expect(await hosts.all[0].restoreAll(files.path('.'))).toMatchObject({ failed: [], missing: [], unpinned: [] });
    await expectGroups(hosts.all, sample.groups, afterRestore);
  });
});
