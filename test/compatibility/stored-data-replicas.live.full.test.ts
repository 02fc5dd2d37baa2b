// Replica directories of earlier releases open in this one, through ReplicatedMap and through `graft kv`.
//
// A replica that failed to read its directory would be refilled by the others, and would then serve the right values.
// So each replica is first checked while it has no peer: it must be a voter, in the stored term, with its whole log.
// The leader then has no stored write to send, and the values that a replica serves come from its own directory.
import { describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { ClusterClient, type NodeReport } from '../../src/client/index.ts';
import { ReplicatedMap } from '../../src/replica/index.ts';
import { NatsInquirer, NatsRpcDriver } from '../../src/transport/nats/index.ts';
import { GraftProcess } from '../cli/graft-process.ts';
import { runsAll } from '../support/rounds.ts';
import {
  EVENTUALLY,
  type KvEntry,
  Running,
  SAMPLES,
  SAMPLES_413DDF5,
  SAMPLES_D0B6A89,
  setWallClockBack,
  UnpackedSample,
} from './stored-data-fixtures.ts';

const VOTERS = ['a', 'b', 'c'];

type StoredLogs = Readonly<Record<string, { readonly term: number; readonly lastIndex: number }>>;

/** The content of each directory, as `graft log DIRECTORY` of 03c27d7 reports it. expected.json does not list it. */
const MAP_LOGS: StoredLogs = {
  a: { term: 4, lastIndex: 29 },
  b: { term: 4, lastIndex: 29 },
  c: { term: 4, lastIndex: 29 },
};
const MAP_VOTES: Readonly<Record<string, string>> = { a: 'a', b: 'b', c: 'a' };
/** Likewise. `a` and `b` held one more election after the last write, so they are a term ahead of expected.json. */
const KV_LOGS: StoredLogs = {
  a: { term: 3, lastIndex: 279 },
  b: { term: 3, lastIndex: 279 },
  c: { term: 2, lastIndex: 278 },
};

const onAll = (log: StoredLogs[string]): StoredLogs => ({ a: log, b: log, c: log });

const clockSetBack = setWallClockBack();

function expectWholeLog(status: Pick<NodeReport, 'id' | 'term' | 'replica'>, logs: StoredLogs): void {
  const { id, term, replica } = status;
  const opened = { term, lastIndex: replica?.lastIndex, counts: replica?.counts };
  expect(opened, `the log of ${id}`).toEqual({ ...logs[id], counts: true });
}

function storedToken(sample: { readonly term: number }, logs: StoredLogs): number {
  return Math.max(sample.term, ...Object.values(logs).map(({ term }) => term));
}

describe.concurrent.each([
  { sample: SAMPLES.map, logs: MAP_LOGS, votes: MAP_VOTES },
  { sample: SAMPLES_413DDF5.map, logs: onAll({ term: 3, lastIndex: 30 }), votes: { a: 'a', c: 'a' } },
  { sample: SAMPLES_D0B6A89.map, logs: onAll({ term: 3, lastIndex: 30 }), votes: { a: 'a', c: 'a' } },
])('The ReplicatedMap directories in $sample.file', ({ sample, logs, votes }) => {
  function startMap(server: NatsServer, files: UnpackedSample, id: string): Promise<ReplicatedMap<unknown>> {
    return ReplicatedMap.start({
      cluster: { name: sample.cluster, voters: VOTERS },
      id,
      directory: files.path(id),
      rpc: new NatsRpcDriver({ servers: server.url }),
      timings: { electionTimeoutMinMs: 300, electionTimeoutMaxMs: 400, heartbeatIntervalMs: 50 },
      timeoutMs: EVENTUALLY.timeout,
    });
  }

  async function expectEachToOpenAlone(files: UnpackedSample): Promise<void> {
    await using server = await NatsServer.start();
    for (const id of VOTERS) {
      await using map = await startMap(server, files, id);
      expectWholeLog(map.replica.election.status(), logs);
      expect(map.replica.election.vote, `the vote of ${id}`).toBe(votes[id]);
    }
  }

  test('each open with the stored term and the whole log, without help from a peer', async () => {
    await using files = await UnpackedSample.of(sample);
    await expectEachToOpenAlone(files);
  });

  test('control: a single missing directory is noticed', async () => {
    await using files = await UnpackedSample.of(sample);
    await files.empty('c');
    await expect(expectEachToOpenAlone(files)).rejects.toThrow('the log of c');
  });

  test('start a cluster that has every value on each replica, a greater fencing token, and accepts writes', async () => {
    await using files = await UnpackedSample.of(sample);
    await using server = await NatsServer.start();
    await using maps = new Running<ReplicatedMap<unknown>>();
    for (const id of VOTERS) maps.add(await startMap(server, files, id));

    for (const map of maps.all) {
      for (const key of sample.absent) expect(await map.get(key), key).toBeUndefined();
      expect(Object.fromEntries(map.peekAll()), `the values of ${map.replica.id}`).toEqual(sample.values);
    }
    const tokens = () => maps.all.flatMap(({ replica }) => replica.election.fencingToken ?? []);
    expect(await vi.waitUntil(() => tokens()[0], EVENTUALLY)).toBeGreaterThan(storedToken(sample, logs));

    // update() is a compare-and-set, so it also depends on the stored version of the key.
    for (const map of maps.all) await map.update('counter', (count) => Number(count) + 1);
    for (const map of maps.all) expect(await map.get('counter')).toBe(Number(sample.values['counter']) + VOTERS.length);
  });
});

describe.concurrent.each([
  { sample: SAMPLES.kv, logs: KV_LOGS },
  // It unpacks to 110 MB.
  ...(runsAll ? [{ sample: SAMPLES_413DDF5.kv, logs: onAll({ term: 1, lastIndex: 277 }) }] : []),
])('The `graft kv` directories in $sample.file', ({ sample, logs }) => {
  function startKv(server: NatsServer, files: UnpackedSample, id: string): Promise<GraftProcess> {
    const node = ['--cluster', sample.cluster, '--voters', VOTERS.join(','), '--id', id, '--dir', files.path(id)];
    return GraftProcess.start(['kv', ...node, '--serve', '0'], { env: { ...clockSetBack, NATS_URL: server.url } });
  }

  /** Waits until the process serves clients, and returns the URL of its map. */
  async function urlOf(kv: GraftProcess): Promise<string> {
    const serves = /serves (http:\/\/[\d.:]+)/;
    await kv.says(serves);
    return `${serves.exec(kv.stdout + kv.stderr)?.[1]}/kv`;
  }

  async function reportOf(server: NatsServer, id: string): Promise<NodeReport> {
    const inquirer = new NatsInquirer({ servers: server.url });
    await using client = new ClusterClient({ cluster: sample.cluster, inquirer, voters: [id] });
    return await vi.waitUntil(async () => (await client.status()).nodes.find((node) => node.id === id), EVENTUALLY);
  }

  /** Repeats a read until there is a leader to answer it. */
  function read(url: string): Promise<{ readonly status: number; readonly body: string }> {
    return vi.waitFor(async () => {
      const response = await fetch(url);
      const body = await response.text();
      expect(response.status, body).not.toBe(503);
      return { status: response.status, body };
    }, EVENTUALLY);
  }

  test('each open whole, and start a cluster with every value and version, whose versions and term rise', async () => {
    await using files = await UnpackedSample.of(sample);
    await using server = await NatsServer.start();
    await using processes = new Running<GraftProcess>();
    // Each process is paused before the next one starts, so that it has no peer while its log is checked.
    for (const id of VOTERS) {
      const kv = processes.add(await startKv(server, files, id));
      await urlOf(kv);
      expectWholeLog(await reportOf(server, id), logs);
      kv.signal('SIGSTOP');
    }
    for (const kv of processes.all) kv.signal('SIGCONT');

    const urls = await Promise.all(processes.all.map(urlOf));
    for (const url of urls) {
      const lines = (await read(url)).body.split('\n').filter((line) => line !== '');
      const entries = lines.map((line): KvEntry => JSON.parse(line)).sort((a, b) => (a.key < b.key ? -1 : 1));
      expect(entries).toMatchObject(sample.values);
      for (const key of sample.absent) expect((await read(`${url}/${key}`)).status, key).toBe(404);
    }
    for (const id of VOTERS) expect((await reportOf(server, id)).term).toBeGreaterThan(storedToken(sample, logs));

    const written = await vi.waitFor(async () => {
      const response = await fetch(`${urls[0]}/next`, { method: 'PUT', body: 'value' });
      expect(response.ok).toBe(true);
      return await response.json();
    }, EVENTUALLY);
    expect(written).toEqual({ key: 'next', version: expect.toSatisfy((version) => version > sample.lastVersion) });
  });
});
