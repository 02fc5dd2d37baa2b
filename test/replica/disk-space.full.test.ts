// Rule 51, disk space. Segments have 32 KiB instead of 4 MiB, and all other sizes are scaled with them.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Backups } from '../../src/replica/backup/backups.ts';
import { DiskGuard } from '../../src/replica/capacity/disk-guard.ts';
import { DiskSpace } from '../../src/replica/capacity/disk-space.ts';
import { Replica } from '../../src/replica/index.ts';
import { ReplicaShell } from '../../src/replica/replica-shell.ts';
import { SnapshotSender } from '../../src/replica/snapshots/snapshot-sender.ts';
import { SegmentedLog } from '../../src/replica/storage/segmented-log.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import { SmallDisk } from '../storage/small-disk.ts';
import { documentedDiskBytes } from '../support/disk-formula.ts';
import { decodeSnapshotFile } from '../support/snapshot-files.ts';
import { verdictOf } from '../support/verdict.ts';
import { Cluster, codeOf, type Member } from './members/cluster.ts';

afterEach(() => void vi.restoreAllMocks());

const SEGMENT = 32_768;
const SMALL = 64 * SEGMENT;
const LARGE = 2 ** 40;
const VALUE = 'x'.repeat(7_900);

function storageOn({ fs }: SmallDisk, id: string, keepSnapshots = 1, segmentBytes = SEGMENT) {
  const options = { fs, directory: '/', owner: { cluster: 'map', id }, segmentBytes, keepSnapshots };
  const open = (ports) => SegmentedLog.open({ ...options, release: async () => undefined, nowMs: () => 0 }, ports);
  return { format: 2, open, kill: () => undefined };
}

/** A map with one voter for each disk. The first one leads. */
async function onDisks(capacities: readonly number[], { keepSnapshots = 1, ...options } = {}) {
  const cluster = new Cluster();
  const disks = capacities.map((capacity) => new SmallDisk(capacity));
  const ids = 'abcde'.slice(0, disks.length);
  const warnings: string[] = [];
  const logger = { debug() {}, info() {}, error() {}, warn: (...parts) => warnings.push(parts.join()) };
  const members = await cluster.found(ids, (id) => ({
    ...{ snapshotAfterBytes: 8 * SEGMENT, logger, ...options },
    storage: storageOn(disks[ids.indexOf(id)], id, keepSnapshots),
  }));
  /** Writes until the first error, and returns its code. */
  const write = ({ map }: Member, count: number, keys = count): Promise<string> =>
    cluster.outcome(
      (async () => {
        for (let at = 0; at < count; at++) await map.set(`${at % keys}`, VALUE);
      })(),
    );
  const slowSnapshots = (disk: SmallDisk, delayMs: number): void => {
    disk.beforeWrite = (path) =>
      path.includes('snapshot') && new Promise((end) => cluster.clock.setTimer(delayMs, end));
  };
  return { cluster, disks, members, warnings, write, slowSnapshots };
}

const withoutGuard = () => vi.spyOn(DiskGuard.prototype, 'check').mockResolvedValue();
const withoutPause = () => vi.spyOn(DiskGuard.prototype, 'isPaused', 'get').mockReturnValue(false);

describe('a map that outgrows its disks', () => {
  test.each([
    ['one voter', [SMALL], {}],
    ['three voters', [SMALL, SMALL, SMALL], {}],
    ['two small disks of three', [SMALL, SMALL, LARGE], {}],
    ['format 1', [SMALL, SMALL, SMALL], { isOld: true }],
    ['two kept snapshots', [SMALL], { keepSnapshots: 2 }],
  ])('with %s warns, refuses growth, restarts, and resumes after deletes', async (_what, capacities, options) => {
    const { cluster, disks, members, warnings, write } = await onDisks(capacities, options);
    expect(await write(members.at(-1), 400)).toBe('MAP_FULL');
    expect(warnings.join()).toMatch(/the disk is nearly full.*the disk is full/);
    expect(members[0].status.diskUsage).toBeGreaterThanOrEqual(1);
    const { map } = await cluster.restart(members[0]);
    await cluster.run(4_000);
    await expect(cluster.settled(map.set('more', VALUE))).rejects.toThrow('no majority of voters has disk space');
    expect(await cluster.settled(map.get('0'))).toBe(VALUE);
    expect((await cluster.settled(map.snapshot())).bytes).toBeGreaterThan(SMALL / 6);
    await cluster.settled(map.replica.takeSnapshot());
    for (let at = 0; at < 40; at++) await cluster.settled(map.delete(`${at}`));
    await cluster.run(4_000);
    expect(await cluster.outcome(map.set('more', VALUE))).toBe('done');
    expect(disks.filter(({ refusedWrites }) => refusedWrites > 0)).toHaveLength(0);
  });

  test('mutant: without the guard the log fails, and so do reads', async () => {
    withoutGuard();
    const { cluster, members, write } = await onDisks([SMALL]);
    expect(await write(members[0], 400)).toBe('OUTCOME_UNKNOWN');
    expect(await cluster.outcome(members[0].map.get('0'))).toBe('NO_LEADER');
  });

  test('takes overwrites and lifetimes, and resumes when the keys have expired', async () => {
    const { cluster, members, write } = await onDisks([SMALL]);
    const [a] = members;
    expect([await write(a, 400), await write(a, 20)]).toEqual(['MAP_FULL', 'done']);
    for (let at = 0; at < 40; at++) await cluster.settled(a.map.renew(`${at}`, { ttlMs: 1_000 }));
    await cluster.run(5_000);
    expect(await cluster.outcome(a.map.set('more', VALUE))).toBe('done');
  });

  async function hitsEndOfDiskInBursts(capacity = SMALL): Promise<boolean> {
    const { cluster, disks, members, slowSnapshots } = await onDisks([capacity]);
    slowSnapshots(disks[0], 2);
    for (let round = 0; round < 14 && disks[0].refusedWrites === 0; round++) {
      const calls = Array.from({ length: 100 }, (_, at) => codeOf(members[0].map.set(`${round}/${at}`, VALUE)));
      await cluster.settled(Promise.all(calls));
    }
    await cluster.run(1_000);
    return disks[0].refusedWrites > 0;
  }

  // A batch of commands is not scaled and fills a segment here, so the reserve has to be several segments.
  test.each([40, 64, 128])('in bursts never reaches the end of a disk of %i segments', async (segments) => {
    expect(await hitsEndOfDiskInBursts(segments * SEGMENT)).toBe(false);
  });

  test('mutant: it does if the writes in flight are not limited', async () => {
    const { get } = Object.getOwnPropertyDescriptor(DiskGuard.prototype, 'budget');
    vi.spyOn(DiskGuard.prototype, 'budget', 'get').mockImplementation(function (this: DiskGuard) {
      return get.call(this) && { ...get.call(this), burstBytes: Infinity };
    });
    expect(await hitsEndOfDiskInBursts()).toBe(true);
  });
});

describe('one small disk of three', () => {
  test('does not stop the cluster, and catches up once it is enlarged', async () => {
    const { cluster, disks, members, write } = await onDisks([LARGE, LARGE, SMALL]);
    expect(await write(members[0], 400)).toBe('done');
    await cluster.run(3_000);
    disks[2].capacity = LARGE;
    await cluster.until(() => members[2].map.peek('399') === VALUE);
  });

  test('mutant: it does if the fullest disk counts', async () => {
    vi.spyOn(DiskSpace.prototype, 'combine').mockImplementation((shortages) => Math.max(...shortages));
    const { members, write } = await onDisks([LARGE, LARGE, SMALL]);
    expect(await write(members[0], 400)).toBe('MAP_FULL');
  });

  test('counts while another voter is down', async () => {
    const { cluster, members, write } = await onDisks([LARGE, LARGE, SMALL]);
    members[1].kill();
    await cluster.run(3_000);
    expect(await write(members[0], 400)).toBe('MAP_FULL');
    expect(await cluster.settled(members[0].map.delete('0'))).toBe(true);
  });

  test('makes its leader hand over before the log fails', async () => {
    const { cluster, disks, members, write } = await onDisks([LARGE, LARGE, LARGE]);
    await write(members[0], 2);
    disks[0].capacity = 2.9 * SEGMENT;
    await cluster.run(4_000);
    expect([cluster.leader.id, members[0].codes]).toEqual(['b', []]);
  });
});

test('a disk that another program fills keeps its log for deletes, and takes writes once it is freed', async () => {
  const { cluster, disks, members, write } = await onDisks([LARGE]);
  const [[a], [disk]] = [members, disks];
  await write(a, 30);
  await cluster.settled(a.map.replica.takeSnapshot());
  disk.capacity = disk.usedBytes - 5 * SEGMENT;
  await cluster.run(2_000);
  expect(await write(a, 1)).toBe('MAP_FULL');
  expect(await cluster.settled(a.map.delete('0'))).toBe(true);
  await cluster.run(2_000);
  disk.capacity = LARGE;
  await cluster.run(2_000);
  expect(await write(a, 60)).toBe('done');
});

test('a small state runs without an error on a disk of four segments', async () => {
  const { members, write } = await onDisks([4 * SEGMENT]);
  expect([await write(members[0], 200, 1), members[0].codes]).toEqual(['done', []]);
});

test.each([1.5, 2.5])('a tiny state keeps running on a disk of %f segments', async (segments) => {
  const segmentBytes = 32 * SEGMENT;
  const [cluster, disk] = [new Cluster(), new SmallDisk(segments * segmentBytes)];
  const [a] = await cluster.found('a', () => ({ storage: storageOn(disk, 'a', 1, segmentBytes) }));
  for (let at = 0; at < 800; at++) await cluster.write(`${at % 10}`);
  await cluster.write('after a crash', await cluster.restart(a));
  expect(a.codes).toEqual([]);
});

test('the verdict names full disks until they have room', async () => {
  const { cluster, disks, members, write } = await onDisks([SMALL, SMALL, SMALL]);
  const verdict = () => verdictOf(members.map(({ map }) => map.replica.status()));
  expect(await write(members[0], 400)).toBe('MAP_FULL');
  expect(verdict()).toMatch(/^degraded; the disks of a majority are full/);
  for (const disk of disks) disk.capacity = LARGE;
  await cluster.run(3_000);
  expect(verdict()).toBe('healthy');
});

test('a write that waits for a compaction is applied once across two transfers, and ends with close()', async () => {
  const started = vi.spyOn(ReplicaShell, 'start');
  const { cluster, members } = await onDisks([LARGE, LARGE, LARGE]);
  const shellOfA = await started.mock.results[0].value;
  const [a, b] = members;
  const paused = vi.spyOn(shellOfA.parts.space.guard, 'isPaused', 'get').mockReturnValue(true);
  const held = a.map.set('key', 'held');
  await cluster.elect(b);
  await cluster.settled(b.map.set('key', 'later'));
  paused.mockReturnValue(false);
  await cluster.settled(held);
  await cluster.elect(a);
  await cluster.run(2_000);
  expect(await cluster.settled(a.map.get('key'))).toBe('later');
  paused.mockReturnValue(true);
  const last = codeOf(a.map.set('key', 'last'));
  await cluster.run(100);
  await cluster.settled(a.map.close());
  expect(await last).toBe('OUTCOME_UNKNOWN');
});

test("a user's state machine gets BUSY on a full disk, stays readable, and resumes with more space", async () => {
  const [cluster, disk, chunks] = [new Cluster(), new SmallDisk(SMALL), []];
  const { clock } = cluster;
  const machine = { apply: (text) => chunks.push(Buffer.from(text)), snapshot: () => [...chunks], restore() {} };
  const rpc = new MockRpcDriver(new MemoryNetwork({ clock }));
  const options = { cluster: { name: 'map', voters: ['a'] }, id: 'a', storage: storageOn(disk, 'a') };
  const replica = await cluster.settled(Replica.start({ ...options, rpc, clock, machine }));
  let accepted = 0;
  while ((await cluster.outcome(replica.propose(VALUE))) === 'done') accepted++;
  expect(await cluster.outcome(replica.propose(VALUE))).toBe('BUSY');
  expect([await cluster.settled(replica.read(() => chunks.length)), disk.refusedWrites]).toEqual([accepted, 0]);
  disk.capacity = LARGE;
  await cluster.run(2_000);
  expect(await cluster.outcome(replica.propose(VALUE))).toBe('done');
});

describe('the formula of the guide', () => {
  const KEYS = 100;
  const snapshotAfterBytes = SEGMENT;
  const allowed = (keys: number, keepSnapshots = 1) =>
    documentedDiskBytes({ snapshotBytes: keys * 8_000, snapshotAfterBytes, keepSnapshots, segmentBytes: SEGMENT });

  async function peakWithSlowSnapshots(slow: number): Promise<number> {
    const { disks, members, write, slowSnapshots } = await onDisks([LARGE, LARGE, LARGE], { snapshotAfterBytes });
    slowSnapshots(disks[slow], 200);
    expect(await write(members[0], 600, 30)).toBe('done');
    return disks[slow].peakBytes;
  }

  describe.each([
    ['leader', 0],
    ['follower', 1],
  ])('for a %s whose snapshots are slower than the writes', (_role, slow) => {
    test('holds', async () => {
      expect(await peakWithSlowSnapshots(slow)).toBeLessThan(allowed(30));
    });

    test('mutant: fails if entries do not wait', async () => {
      withoutPause();
      expect(await peakWithSlowSnapshots(slow)).toBeGreaterThan(allowed(30));
    });
  });

  /** Five learners begin to fetch five different snapshots over slow links. */
  async function peakWithSlowLearners(): Promise<number> {
    const { cluster, disks, members, write } = await onDisks([LARGE], { snapshotAfterBytes });
    cluster.delay(({ message }) => message.kind === 'snapshotPart', 600);
    await write(members[0], 300, KEYS);
    for (const id of 'vwxyz') {
      await cluster.start(id, { join: true, role: 'learner', storage: storageOn(new SmallDisk(), id) });
      await cluster.run(1_500);
      await write(members[0], 150, KEYS);
    }
    await write(members[0], 300, KEYS);
    return disks[0].peakBytes;
  }

  test('holds while slow members catch up', async () => {
    expect(await peakWithSlowLearners()).toBeLessThan(allowed(KEYS));
  });

  test.each([
    ['the log is kept for them', withoutGuard],
    ['each keeps its snapshot open', () => vi.spyOn(SnapshotSender.prototype, 'releaseReplaced').mockReturnValue()],
  ])('mutant: fails if %s', async (_what, mutate) => {
    mutate();
    expect(await peakWithSlowLearners()).toBeGreaterThan(allowed(KEYS));
  });

  test('holds for a follower that receives a snapshot while it takes one', async () => {
    const { cluster, disks, members, write, slowSnapshots } = await onDisks([LARGE, LARGE, LARGE], {
      snapshotAfterBytes,
    });
    await write(members[0], 250, KEYS);
    const heal = cluster.cutOff(members[2]);
    await write(members[0], 300, KEYS);
    await cluster.write('last');
    slowSnapshots(disks[2], 200);
    const opened = vi.spyOn(disks[2].fs, 'open');
    heal();
    await cluster.settled(members[2].map.replica.takeSnapshot());
    await cluster.until(() => members[2].map.peek('last') === true);
    expect(opened.mock.calls.map(([path]) => path)).toContain('/snapshot.1.tmp');
    expect(disks[2].peakBytes).toBeLessThan(allowed(KEYS));
  });

  test.each([1, 3])(
    'is enough with %i kept snapshots and restarts, and shrinks with the state',
    async (keepSnapshots) => {
      const world = await onDisks([allowed(KEYS, keepSnapshots)], { snapshotAfterBytes, keepSnapshots });
      const { cluster, disks, warnings, write } = world;
      let [a] = world.members;
      for (let round = 0; round < 5; round++) {
        a = await cluster.restart(a);
        expect(await write(a, 150, KEYS)).toBe('done');
      }
      await cluster.settled(Promise.all(a.map.peekAll().map(([key]) => a.map.delete(key))));
      await write(a, 150, 1);
      expect([disks[0].refusedWrites, warnings]).toEqual([0, []]);
      expect(disks[0].usedBytes).toBeLessThan(allowed(1, keepSnapshots));
    },
  );
});

describe('a stale backup while the log is closed', () => {
  async function backUp() {
    const { cluster, disks, members } = await onDisks([LARGE]);
    const [{ map, status }] = members;
    disks[0].beforeWrite = () => Promise.reject(new Error('EIO'));
    await cluster.outcome(map.set('unwritten', true));
    const parts: Uint8Array[] = [];
    const download = async () => {
      for await (const part of await map.snapshot({ stale: true })) parts.push(part);
    };
    await cluster.settled(download());
    return { status, ...decodeSnapshotFile(Buffer.concat(parts)) };
  }

  test('has the applied state', async () => {
    const { status, snapshot } = await backUp();
    expect(snapshot).toMatchObject({ term: status.term, index: status.appliedIndex });
    expect(
      Buffer.from(snapshot.state)
        .toString()
        .match(/first|unwritten/g),
    ).toEqual(['first']);
  });

  test('mutant: is refused if the terms are forgotten with the log', async () => {
    vi.spyOn(Backups.prototype, 'logFailed').mockReturnValue();
    await expect(backUp()).rejects.toMatchObject({ code: 'BUSY' });
  });
});
