// Rules G10 and 51 on a host. Segments have 128 KiB instead of 4 MiB, and the other sizes are scaled with them.
import { buffer } from 'node:stream/consumers';
import { afterEach, expect, test, vi } from 'vitest';
import { HostDisk } from '../../src/host/capacity/host-disk.ts';
import { DEFAULT_CLEANING } from '../../src/host/storage/cleaner.ts';
import { SegmentedSharedLog } from '../../src/host/storage/shared-log.ts';
import { SharedVolume } from '../../src/host/storage/shared-volume.ts';
import { DiskShare } from '../../src/replica/capacity/disk-share.ts';
import { SmallDisk } from '../storage/small-disk.ts';
import { documentedHostBytes } from '../support/disk-formula.ts';
import { rounds } from '../support/rounds.ts';
import { verdictOf } from '../support/verdict.ts';
import { Hosts } from './hosts.ts';

afterEach(() => void vi.restoreAllMocks());

const MIB = 1_048_576;
const SCALE = 32;
const SEGMENT = (4 * MIB) / SCALE;
const VALUE = 'x'.repeat(6_000);
const cleaning = Object.fromEntries(Object.entries(DEFAULT_CLEANING).map(([name, bytes]) => [name, bytes / SCALE]));

async function start(capacities: Record<string, number>, groups: number) {
  const ids = Object.keys(capacities);
  const hosts = new Hosts(ids, { snapshotAfterBytes: MIB });
  const disks = ids.map((id) => new SmallDisk(capacities[id]));
  for (const [at, id] of ids.entries()) {
    const process = { release: async () => undefined, nowMs: () => 0, afterTurn: queueMicrotask };
    const options = { ...process, directory: '/', owner: { cluster: 'shop', id }, segmentBytes: SEGMENT, cleaning };
    let life = { isOver: false };
    // A killed process must not go on changing the directory.
    const mount = (own: typeof life) =>
      new Proxy(disks[at].fs, { get: (fs, name) => (own.isOver ? () => new Promise(() => undefined) : fs[name]) });
    hosts.disks.set(id, {
      open: (ports) => SegmentedSharedLog.open({ ...options, fs: mount(life) }, ports),
      cutPower() {
        life.isOver = true;
        life = { isOver: false };
      },
    });
  }
  await Promise.all(ids.map((id) => hosts.start(id)));
  await hosts.until(() => ids.every((id) => hosts.host(id).election.leader !== undefined));
  const names = await hosts.create(groups);
  const map = (name: string) => hosts.host('a').peek(name);
  /** Writes to all groups at once, and returns the errors. */
  const writeAll = async (key: string, some = names) =>
    (await hosts.settle(Promise.allSettled(some.map((name) => map(name).set(key, VALUE))))).flatMap(
      ({ reason }) => reason ?? [],
    );
  /** Adds keys until a write fails with something else than `BUSY`. */
  const fill = async (maxKeys = 1_000) => {
    for (let keys = 0; keys < maxKeys; keys++) {
      const rotated = names.map((_, at) => names[(at + keys) % groups]);
      const error = (await writeAll(`k${keys}`, rotated)).find(({ code }) => code !== 'BUSY');
      if (error !== undefined) return { keys, error };
    }
    return { keys: maxKeys };
  };
  return { hosts, disks, names, map, writeAll, fill };
}

test.each([
  [1, 2_000],
  // From 220 groups on, their share of the formula exceeds its constant.
  [rounds({ quick: 100, all: 300 }), 16],
])(
  '%i groups that overwrite a key %i times stay within the formula, and write a bounded multiple',
  async (groups, writes) => {
    const { disks, names, writeAll } = await start({ a: 2 ** 40 }, groups);
    for (let count = 0; count < writes; count++) {
      for (let at = 0; at < groups; at += 20) expect(await writeAll('key', names.slice(at, at + 20))).toEqual([]);
    }
    const total = groups * writes * VALUE.length;
    const documented = documentedHostBytes(Array(groups).fill(8_192), SEGMENT);
    expect(total).toBeGreaterThan(documented);
    expect(disks[0].peakBytes).toBeLessThan(documented);
    expect(disks[0].writtenBytes / total).toBeLessThan(4);
  },
);

test('a small state is overwritten without end on a disk of eight segments', async () => {
  const { hosts, disks, writeAll } = await start({ a: 8 * SEGMENT }, 2);
  for (let count = 0; count < 300; count++) expect(await writeAll('key')).toEqual([]);
  expect([disks[0].refusedWrites, hosts.errors]).toEqual([0, []]);
});

test.each([
  [1, { a: 2 * MIB }],
  [40, { a: 4 * MIB }],
  [4, { a: 2 * MIB, b: 2 * MIB, c: 2 * MIB }],
])(
  '%i groups that fill the disks %j refuse growth, and can be read, restarted and emptied',
  async (groups, capacities) => {
    const { hosts, disks, names, map, fill } = await start(capacities, groups);
    const { keys, error } = await fill();
    expect(error).toMatchObject({ code: 'MAP_FULL', message: expect.stringContaining('disk space') });
    expect(hosts.ids.some((id) => hosts.host(id).status().diskUsage >= 1)).toBe(true);
    await expect(hosts.settle(hosts.host('a').open('new'))).rejects.toThrow(/new group .* disk space/);
    await hosts.settle(hosts.host('a').close());
    await hosts.settle(hosts.start('a'));
    for (const name of names) expect(await hosts.get('a', name, 'name')).toBe(name);
    for (const name of names.slice(0, 8))
      for (let key = 0; key <= keys; key++) await hosts.settle(map(name).delete(`k${key}`));
    await hosts.clock.advance(5_000);
    await hosts.settle(map('g0').set('more', VALUE));
    await fill();
    for (const name of names) await hosts.settle(hosts.host('a').remove(name));
    await hosts.clock.advance(5_500);
    for (const disk of disks) expect([disk.refusedWrites, disk.usedBytes <= 3 * SEGMENT]).toEqual([0, true]);
    await hosts.create(1);
  },
);

test('snapshots do not outrun a slow log on a small disk', async () => {
  const { hosts, disks, fill } = await start({ a: 3 * MIB }, 30);
  disks[0].beforeWrite = (path) =>
    path.includes('snapshot') || new Promise((resolve) => hosts.clock.setTimer(2, resolve));
  expect((await fill()).error).toMatchObject({ code: 'MAP_FULL' });
  expect(disks[0].refusedWrites).toBe(0);
});

test('no snapshot begins while a tight disk is being cleaned', async () => {
  const { hosts, disks, map } = await start({ a: 2 ** 40 }, 1);
  const check = vi.spyOn(HostDisk.prototype, 'check');
  for (let count = 0; count < 200; count++) await hosts.settle(map('g0').set('key', count));
  const cleaned = () => new Promise<void>((resolve) => hosts.clock.setTimer(500, resolve));
  const reclaim = vi.spyOn(SharedVolume.prototype, 'reclaim').mockImplementationOnce(cleaned);
  disks[0].capacity = disks[0].usedBytes + SEGMENT;
  await hosts.until(() => reclaim.mock.calls.length > 0);
  const take = vi.fn(async () => undefined);
  const compaction = check.mock.contexts[0].withRoom({ entryBytes: 0, snapshotBytes: 0 }, take, async () => undefined);
  await hosts.clock.advance(400);
  expect(take).not.toHaveBeenCalled();
  await hosts.settle(compaction);
  expect(take).toHaveBeenCalledOnce();
});

test('the verdict names a full disk until it has room', async () => {
  const { hosts, disks, fill } = await start({ a: MIB }, 4);
  await fill(60);
  expect(hosts.host('a').status().shortages).toEqual(['disk']);
  expect(verdictOf([hosts.host('a').election.status()])).toMatch(/^degraded; the disks of a majority are full/);
  disks[0].capacity = 2 ** 40;
  await hosts.clock.advance(3_000);
  expect(verdictOf([hosts.host('a').election.status()])).toBe('notice');
});

test('mutant: without the guard, the disk runs out', async () => {
  vi.spyOn(HostDisk.prototype, 'check').mockResolvedValue();
  const { disks, fill } = await start({ a: MIB }, 4);
  await fill(60);
  expect(disks[0].refusedWrites).toBeGreaterThan(0);
});

test.each([
  ['a host with a smaller disk stops following, and catches up when it has room', false],
  ['mutant: if it went on following, its disk would run out', true],
])('%s', async (_title, isMutant) => {
  if (isMutant) vi.spyOn(DiskShare.prototype, 'isLeftBehind', 'get').mockReturnValue(false);
  const { hosts, disks, names, writeAll } = await start({ a: 2 ** 40, b: 2 ** 40, c: 2 * MIB }, 3);
  const errors = [];
  for (let key = 0; key < 130; key++) errors.push(...(await writeAll(`k${key}`)));
  expect(disks[2].refusedWrites > 0).toBe(isMutant);
  if (isMutant) return;
  // A group transfers its leadership off a full disk only when it commits, so the writes have to go on.
  for (let second = 0; second < 10; second++) {
    errors.push(...(await writeAll('k0')));
    await hosts.clock.advance(1_000);
  }
  expect([errors, hosts.host('c').status().leading]).toEqual([[], 0]);
  disks[2].capacity = 2 ** 40;
  await hosts.clock.advance(15_000);
  for (const name of names) expect(await hosts.get('c', name, 'k129')).toBe(VALUE);
});

test('a killed host starts and removes a group after another program has filled its disk', async () => {
  const { hosts, disks, fill } = await start({ a: 2 ** 40 }, 2);
  await fill(40);
  hosts.kill('a');
  disks[0].capacity = disks[0].usedBytes + 0.95 * SEGMENT;
  await hosts.settle(hosts.start('a'));
  expect(await hosts.get('a', 'g1', 'k39')).toBe(VALUE);
  const before = disks[0].usedBytes;
  await hosts.settle(hosts.host('a').remove('g0'));
  await hosts.clock.advance(6_000);
  expect(disks[0].usedBytes).toBeLessThan(before);
  expect(hosts.errors.filter(({ message }) => message.includes('ENOSPC'))).toEqual([]);
  hosts.kill('a');
  await hosts.settle(hosts.start('a'));
  expect(await hosts.get('a', 'g1', 'k39')).toBe(VALUE);
});

test('a backup is restored only if there is room for it', async () => {
  const { hosts, disks, fill } = await start({ a: 2 * MIB }, 1);
  await fill(80);
  const host = hosts.host('a');
  const backup = await hosts.settle(host.snapshot('g0').then(buffer));
  await expect(hosts.settle(host.restore('copy', backup))).rejects.toMatchObject({
    code: 'BUSY',
    message: expect.stringContaining('bytes of disk space'),
  });
  disks[0].capacity *= 2;
  await hosts.clock.advance(1_000);
  await hosts.settle(host.restore('copy', backup));
  expect(await hosts.get('a', 'copy', 'k79')).toBe(VALUE);
});

test.each(['is down', 'has a disk that hangs'])(
  'a group whose other voter %s does not use up the burst of a small disk',
  async (fault) => {
    const { hosts, disks, map } = await start({ a: 2 * MIB, b: 2 * MIB, c: 2 * MIB }, 0);
    const stuck = await hosts.settle(hosts.host('a').open('stuck', { voters: ['a', 'c'] }));
    await hosts.settle(hosts.host('a').open('healthy', { voters: ['a'] }));
    await hosts.settle(stuck.set('key', 1));
    await hosts.handTo('a', 'stuck');
    if (fault === 'is down') hosts.kill('c');
    else disks[2].beforeWrite = () => new Promise(() => undefined);
    const [refusals, outcomes] = [new Set(), []];
    for (let step = 0; step < 24; step++) {
      for (let count = 0; count < 80; count++) stuck.set('key', VALUE).catch(({ code }) => refusals.add(code));
      await hosts.clock.advance(500);
      const write = map('healthy').set('key', VALUE);
      outcomes.push(await hosts.settle(write.then(() => 'ok').catch(({ code }) => code)));
    }
    expect(refusals).toContain('BUSY');
    expect(outcomes.slice(5)).toEqual(new Array(19).fill('ok'));
  },
);

test.each([
  ['an idle group', 300],
  ['a group with a long log', 100],
])('%s takes no snapshot that cannot fit, after another program has filled the disk', async (_what, entries) => {
  const { hosts, disks, map } = await start({ a: 2 ** 40 }, 1);
  for (let key = 0; key < entries; key++) await hosts.settle(map('g0').set(`k${key}`, 'x'.repeat(600_000 / entries)));
  disks[0].capacity = disks[0].usedBytes + 2 * SEGMENT;
  await hosts.clock.advance(30_000);
  expect([disks[0].refusedWrites, hosts.errors]).toEqual([0, []]);
  for (let key = 0; key < entries; key++) await hosts.settle(map('g0').delete(`k${key}`));
  await hosts.clock.advance(15_000);
  await hosts.settle(map('g0').set('more', VALUE));
});

test('a host that was left behind follows again once the keys are deleted', async () => {
  const { hosts, disks, names, map, fill } = await start({ a: 2 ** 40, b: 2 ** 40, c: 1.25 * MIB }, 2);
  await fill(60);
  await hosts.clock.advance(5_000);
  expect(hosts.host('c').status().diskUsage).toBeGreaterThan(1);
  for (const name of names) for (let key = 0; key < 60; key++) await hosts.settle(map(name).delete(`k${key}`));
  await hosts.clock.advance(25_000);
  for (const name of names) await hosts.settle(hosts.host('c').peek(name).set('more', VALUE));
  expect(disks[2].refusedWrites).toBe(0);
});

test('a host reports a snapshot of its leader that cannot fit, and installs it when there is room', async () => {
  const { hosts, disks, fill } = await start({ a: 2 ** 40, b: 2 ** 40, c: MIB }, 1);
  hosts.kill('c');
  await fill(260);
  await hosts.clock.advance(11_000);
  await hosts.settle(hosts.start('c'));
  await hosts.until(() => hosts.errors.some(({ id, code }) => id === 'c' && code === 'LOG_WRITE_FAILED'));
  expect(disks[2].refusedWrites).toBe(0);
  disks[2].capacity = 2 ** 40;
  await hosts.clock.advance(15_000);
  expect(await hosts.get('c', 'g0', 'k259')).toBe(VALUE);
});
