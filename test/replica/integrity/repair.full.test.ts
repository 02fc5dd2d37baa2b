// Rule 30, damage: a running replica replaces what it cannot read by a snapshot from memory.
import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { LogRepair } from '../../../src/replica/snapshots/log-repair.ts';
import { openSimulatedLog } from '../../../src/testing/disk/simulated-log-storage.ts';
import { entry, LogUser } from '../../../src/testing/log-storage-suite/bench.ts';
import { SmallDisk } from '../../storage/small-disk.ts';
import { type SimulatedReplica, SimulatedReplicas } from '../../verification/replica-worlds/simulated-replicas.ts';
import { flip, killedLog, owner } from '../storage/killed-log.ts';
import { filesIn } from './directories.ts';

afterEach(() => void vi.restoreAllMocks());

async function damage({ disk }: SimulatedReplica, suffix: string, kind: string): Promise<void> {
  const fs = disk.mount(async (_step, land) => land());
  const names = (await fs.readdir('/')).filter((name) => name.endsWith(suffix)).sort();
  const path = `/${names[names.length >> 1]}`;
  if (kind === 'missing') await fs.rm(path, { force: true });
  else
    disk.install(
      path,
      disk.read(path).map((byte, at) => (at % 4_096 === 60 || at % 4_096 === 17 ? byte ^ 1 : byte)),
    );
}

/** The entries are in no cache, since all replicas have restarted. */
async function filled(suffix: string): Promise<SimulatedReplicas> {
  const world = await SimulatedReplicas.start();
  for (let count = 1; count <= 20; count++) await world.settled(world.leader.replica.propose('add'));
  for (const each of [...world.replicas]) await world.restart(each);
  await world.until(() => world.leader !== undefined);
  for (let count = 0; count < 2; count++) {
    await world.settled(world.leader.replica.propose('add'));
    await world.clock.advance(500);
    if (suffix === '.snapshot') for (const { replica } of world.replicas) await world.settled(replica.takeSnapshot());
  }
  return world;
}

describe.each([
  ['.snapshot', 'corrupt'],
  ['.snapshot', 'missing'],
  ['.log', 'corrupt'],
  ['.log', 'missing'],
])('a leader whose %s file is %s', (suffix, kind) => {
  async function refill() {
    const world = await filled(suffix);
    const { leader } = world;
    await damage(leader, suffix, kind);
    const follower = await world.refill(world.replicas.find((each) => each !== leader));
    await world.clock.advance(5_000);
    return { world, leader, follower };
  }

  test('refills a follower, does not advise an empty directory, and can restart', async () => {
    const { world, leader, follower } = await refill();
    expect([follower.tally.commands, follower.replica.election.status().replica.counts]).toEqual([22, true]);
    expect(leader.messages.join()).toContain('writes a new snapshot from memory');
    expect(leader.messages.join()).not.toContain('empty one');
    expect((await world.restart(leader)).tally.commands).toBe(22);
  });

  test('mutant: without a repair it never does', async () => {
    vi.spyOn(LogRepair.prototype, 'onUnreadable').mockReturnValue();
    expect((await refill()).follower.tally.commands).toBeLessThan(22);
  });
});

test('takeSnapshot() replaces the corrupt snapshot of a follower that has applied nothing since', async () => {
  const world = await filled('.snapshot');
  const follower = world.replicas.find((each) => each !== world.leader);
  await damage(follower, '.snapshot', 'corrupt');
  await world.settled(follower.replica.takeSnapshot());
  expect((await world.restart(follower)).tally.commands).toBe(22);
});

test('a last segment that turns out to be corrupt can be compacted away without a further write', async () => {
  const { storage, directory } = await killedLog();
  const user = await LogUser.open(storage);
  await user.write(entry(10, 9, 'x'.repeat(10_000)));
  await flip(join(directory, filesIn(directory, '.log').at(-1)), 5_000);
  await expect(user.entries(10)).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
  await user.log.saveSnapshot({ term: 9, index: 10, state: Buffer.from('state') });
  await user.log.dropPrefix(10);
  await user.log.close();
  const { log } = await LogUser.open(storage);
  expect([log.snapshot.index, log.nextIndex]).toEqual([10, 11]);
  await log.close();
});

test('on a full disk the log stays open instead, since it could not be reopened', async () => {
  const disk = new SmallDisk();
  const { fs } = disk;
  const user = await LogUser.open({ open: (ports) => openSimulatedLog({ fs, owner, segmentBytes: 65_536 }, ports) });
  for (const index of [1, 2]) await user.write(entry(index, 1));
  await (await fs.open('/0000000000000000.log', 'r+')).overwrite(Buffer.from('rot'), 4_096);
  disk.capacity = disk.usedBytes;
  await expect(user.entries(1)).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
  expect(disk.refusedWrites).toBe(0);
  await user.write(entry(3, 1));
});
