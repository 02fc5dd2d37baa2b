// graft snapshot and graft force-new-cluster on real directories, of release 03c27d7. recovery.long.test.ts has processes.
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { progressNotes } from '../../../src/cli/commands/recovery.ts';
import { downloadSnapshot } from '../../../src/client/backups.ts';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { SAMPLES, UnpackedSample } from '../../compatibility/stored-data-fixtures.ts';
import { graftHere } from '../graft-here.ts';

const timings = { electionTimeoutMinMs: 100, electionTimeoutMaxMs: 200, heartbeatIntervalMs: 20 };

function startMap(name: string, id: string, directory: string) {
  const rpc = new MockRpcDriver(new MemoryNetwork());
  const handler = { asyncError: () => undefined };
  return ReplicatedMap.start({
    cluster: { name, voters: ['a', 'b', 'c'] },
    id,
    initialClusterState: 'new',
    directory,
    rpc,
    timings,
    handler,
  });
}

async function snapshotsIn(directory: string): Promise<string[]> {
  return (await readdir(directory)).filter((name) => name.endsWith('.snapshot')).map((name) => join(directory, name));
}

test('a directory that a crash left is forced, has all values, and cannot be forced while its replica runs', async () => {
  await using sample = await UnpackedSample.of(SAMPLES.map);
  const forced = await graftHere(['force-new-cluster', '--dir', sample.path('c')]);
  expect(forced).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('Stop all members of the old cluster (a, b, c)'),
  });
  await using map = await startMap('owners', 'c', sample.path('c'));
  await map.get('');
  expect(Object.fromEntries(map.peekAll())).toEqual(SAMPLES.map.values);
  const again = await graftHere(['force-new-cluster', '--dir', sample.path('c'), '--json']);
  expect([again.code, JSON.parse(again.stderr).error]).toEqual([7, 'LOG_LOCKED']);
});

test('a snapshot file from a directory is verified, and restored under another name and id', async () => {
  await using sample = await UnpackedSample.of(SAMPLES.map);
  const [file] = await snapshotsIn(sample.path('a'));
  expect((await graftHere(['snapshot', 'verify', file])).stdout).toMatch(/is intact: .* of cluster owners/);
  const restored = await graftHere([
    'snapshot',
    'restore',
    file,
    '--dir',
    sample.path('new'),
    '--id',
    'b',
    '-c',
    'drill',
    '--json',
  ]);
  expect(JSON.parse(restored.stdout)).toMatchObject({ name: 'drill', id: 'b' });
  await using map = await startMap('drill', 'b', sample.path('new'));
  expect(await map.get('life-1/2')).toEqual(SAMPLES.map.values['life-1/2']);
});

test.each([
  ['a', 'its usual options'],
  ['z', "cluster.voters: ['z']"],
])('a recovery as %s tells a program to start with %s, and the others to join', async (id, options) => {
  await using sample = await UnpackedSample.of(SAMPLES.map);
  const [file] = await snapshotsIn(sample.path('a'));
  const restore = ['snapshot', 'restore', file, '--dir', sample.path('new'), '--id', id];
  const { stdout } = await graftHere(id === 'a' ? ['force-new-cluster', '--dir', sample.path('a'), '--yes'] : restore);
  expect(stdout).toContain('steps 2 and 3 are for graft kv');
  expect(stdout).toContain(`start ${id} on this directory, with cluster.name: 'owners' and ${options}.`);
  expect(stdout).toContain(`with join (true over NATS, or the URL of ${id}), and without cluster.voters.`);
});

test('bad input is refused with its reason, and creates nothing', async () => {
  await using sample = await UnpackedSample.of(SAMPLES.map);
  const [file] = await snapshotsIn(sample.path('a'));
  await writeFile(sample.path('cut'), (await readFile(file)).subarray(0, 1_000));
  await writeFile(sample.path('text'), '{"colour":"blue","size":"large"}');
  const restore = (from: string, to = 'new') => ['snapshot', 'restore', from, '--dir', sample.path(to), '--id', 'a'];
  const cases = [
    [restore(sample.path('cut')), 7, /truncated, and has 1000 of \d+ bytes/],
    [restore(sample.path('text')), 7, /do not begin with the header of a snapshot/],
    [restore(sample.path('missing')), 7, /missing cannot be read/],
    [restore(file, 'a'), 7, /already has a log/],
    [restore(file, 'b'), 7, /belongs to node b/],
    [['force-new-cluster', '--dir', sample.path('new')], 7, /could not be opened/],
    [['force-new-cluster', '--dir', sample.path('.')], 7, /has no log/],
    [['snapshot', 'verify'], 2, /give one FILE/],
    [['snapshot', 'load', file], 2, /needs a verb/],
  ] as const;
  for (const [args, code, reason] of cases) {
    expect(await graftHere(args)).toEqual({ code, stdout: '', stderr: expect.stringMatching(reason) });
  }
  expect((await readdir(sample.path('.'))).sort()).toEqual(['a', 'b', 'c', 'cut', 'text']);
});

test('H72: a download that ends early throws', async () => {
  const result = { bytes: 8_192, index: 7, term: 1, unappliedEntries: 0 };
  const admin = { request: async () => ({ id: 'a', result, stream: [new Uint8Array(4_096)] }) };
  const backup = await downloadSnapshot(admin, {});
  await expect(writeFile('/dev/null', backup)).rejects.toMatchObject({ code: 'BACKUP_CORRUPT' });
});

test('progress is printed once a second', () => {
  const notes: string[] = [];
  let nowMs = 0;
  const onProgress = progressNotes({ json: false, note: (text) => void notes.push(text) }, () => nowMs);
  for (; nowMs <= 2_500; nowMs += 500) onProgress({ bytes: nowMs, totalBytes: 4_000 });
  expect(notes).toEqual(['25%: 1000 of 4000 bytes', '50%: 2000 of 4000 bytes']);
});
