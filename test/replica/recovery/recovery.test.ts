// Rule 43, recovery: what a new cluster has, and that its tokens and versions rise.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { MapMachine } from '../../../src/map/map-machine.ts';
import { restoreSnapshot, verifySnapshot } from '../../../src/replica/index.ts';
import { ReplicatedState } from '../../../src/replica/machine/replicated-state.ts';
import { variants } from '../../support/rounds.ts';
import { type Host, RecoveryWorld } from './recovery-world.ts';

afterEach(() => void vi.restoreAllMocks());

const killAll = (hosts: readonly Host[]): void => {
  for (const host of hosts) host.kill();
};

describe.each(variants([2, 1] as const))('from format %i', (format) => {
  test('two of three disks are lost: the survivor keeps every acknowledged write, and two new disks join', async () => {
    const world = new RecoveryWorld();
    const [survivor, ...lost] = await world.found(format);
    expect(survivor.status.replica?.format).toBe(format);
    await survivor.put('early', 'in the snapshot');
    await world.settled(survivor.replica.takeSnapshot());
    const version = await survivor.put('late', 'only in the log');
    const { term } = survivor.status;
    killAll([survivor, ...lost]);
    const recovery = await survivor.force();
    expect([...recovery.formerMembers].sort()).toEqual(['a', 'b', 'c']);
    await survivor.start();
    const others = await world.refill(survivor);
    survivor.kill();
    for (const host of others) {
      expect([(await host.get('early'))?.value, (await host.get('late'))?.value]).toEqual([
        'in the snapshot',
        'only in the log',
      ]);
      expect((await host.get('late'))?.version).toBeGreaterThan(version);
      expect(host.status.term).toBeGreaterThan(term);
      expect([host.status.replica?.clusterId, host.codes]).toEqual([recovery.clusterId, []]);
    }
  });

  test('H59: a backup is restored under another name and id, grows to three equal voters, and survives restarts', async () => {
    const world = new RecoveryWorld();
    const [leader, follower] = await world.found(format);
    await leader.put('colour', 'blue');
    const backup = await follower.backup();
    expect(await verifySnapshot(backup)).toMatchObject({ name: 'flags', members: ['a', 'b', 'c'] });
    const first = world.host('b', 'drill');
    await first.restore(backup);
    await first.start();
    const all = [first, ...(await world.refill(first))];
    await first.put('size', 'large');
    killAll(all);
    for (const host of all) await host.start();
    for (const host of all) await host.get('size');
    expect(first.entries.map(({ key, value }) => [key, value])).toEqual([
      ['colour', 'blue'],
      ['size', 'large'],
    ]);
    for (const host of all) expect(host.entries).toEqual(first.entries);
    const copy = new MapMachine();
    copy.restore(first.machine.snapshot());
    expect(copy.stateChecksum()).toBe(first.machine.stateChecksum());
    expect([leader.status.isLeader, leader.codes]).toEqual([true, []]);
  });
});

describe('tokens and versions', () => {
  /** Restores a backup after which the old cluster has gone on to later versions and terms. */
  async function afterRestore(restore = (host: Host, backup: Uint8Array): Promise<unknown> => host.restore(backup)) {
    const world = new RecoveryWorld();
    const hosts = await world.found();
    const [leader] = hosts;
    await leader.put('colour', 'blue');
    const backup = await leader.backup();
    for (const value of ['red', 'green', 'black', 'white']) await leader.put('colour', value);
    for (let transfers = 0; transfers < 4; transfers++) {
      await world.settled(hosts.find(({ status }) => status.isLeader).replica.election.transfer());
      await leader.get('colour');
    }
    const seen = { version: (await leader.get('colour'))?.version, token: leader.status.term };
    killAll(hosts);
    const host = world.host('a');
    await restore(host, backup);
    await host.start();
    const restored = (await host.get('colour'))?.version;
    const written = await host.put('other', 'new');
    return {
      restoredRises: restored > seen.version,
      writtenRises: written > seen.version,
      tokenRises: host.status.term > seen.token,
    };
  }

  test('rise above those that the old cluster gave out after the backup', async () => {
    expect(await afterRestore()).toEqual({ restoredRises: true, writtenRises: true, tokenRises: true });
  });

  test('mutant: a term that only follows the backup lets the token fall', async () => {
    const withoutWallTime = ({ storage, id }: Host, file: Uint8Array) => {
      const clock = { nowMs: () => 0, wallMs: () => 0, setTimer: vi.fn(), afterPendingInput: vi.fn() };
      return restoreSnapshot({ file, storage, id, clock });
    };
    expect(await afterRestore(withoutWallTime)).toMatchObject({ tokenRises: false });
  });

  test('mutant: without the jump of the command index, a new write gets a version that a lost one had', async () => {
    vi.spyOn(ReplicatedState.prototype, 'recover').mockReturnValue(undefined);
    expect(await afterRestore()).toMatchObject({ writtenRises: false });
  });

  test('mutant: without the hook recovered(), the version of a restored key falls', async () => {
    vi.spyOn(MapMachine.prototype, 'recovered').mockReturnValue(undefined);
    expect(await afterRestore()).toEqual({ restoredRises: false, writtenRises: true, tokenRises: true });
  });

  test('rise through a second recovery, even if the clock has gone back', async () => {
    const world = new RecoveryWorld();
    const hosts = await world.found();
    const [host] = hosts;
    killAll(hosts);
    await host.force();
    await host.start();
    const [version, { term }] = [await host.put('colour', 'blue'), host.status];
    host.kill();
    const setBack = vi.spyOn(world.clock, 'wallMs').mockReturnValue(1_000);
    await host.force();
    setBack.mockRestore();
    await host.start();
    expect((await host.get('colour'))?.version).toBeGreaterThan(version);
    expect(host.status.term).toBeGreaterThan(term);
  });

  test.each([
    ['throws', () => JSON.parse('{')],
    ['is async', async () => undefined],
  ])('a replica whose recovered() %s closes', async (_case, recovered) => {
    const world = new RecoveryWorld();
    const hosts = await world.found();
    killAll(hosts);
    await hosts[0].force();
    vi.spyOn(MapMachine.prototype, 'recovered').mockImplementation(recovered);
    await hosts[0].start();
    await world.until(() => hosts[0].status.state === 'CLOSED');
    expect(hosts[0].codes.at(-1)).toBe('STATE_MACHINE_FAILED');
  });
});

describe('H73: a new cluster can be forced', () => {
  test('on a follower that does not know that its last entry was acknowledged', async () => {
    const world = new RecoveryWorld();
    const [leader, follower, other] = await world.found();
    other.kill();
    await leader.get('colour');
    await world.settled(
      leader.replica.propose({ key: 'colour', value: 'blue' }).then(() => killAll([leader, follower])),
    );
    expect(follower.machine.size).toBe(0);
    await follower.force();
    await follower.start();
    expect((await follower.get('colour'))?.value).toBe('blue');
  });

  test.each(['learner', 'removed member'])('on a %s', async (kind) => {
    const world = new RecoveryWorld();
    const hosts = await world.found();
    const d = await world.host('d').start({ join: true, role: 'learner' });
    await hosts[0].put('colour', 'blue');
    await d.get('colour');
    if (kind === 'removed member') await world.settled(d.replica.leave());
    killAll([...hosts, d]);
    await d.force();
    await d.start({ join: true, role: 'learner' });
    expect((await d.get('colour'))?.value).toBe('blue');
    expect(d.status.replica?.members.map(({ id, role }) => [id, role])).toEqual([['d', 'voter']]);
  });

  test('but not on an empty directory', async () => {
    await expect(new RecoveryWorld().host('a').force()).rejects.toThrow(/has no entries/);
  });
});

describe('H73: a crash', () => {
  /** Cuts the power before step `stopAt` of the writes of `operation`. Returns false if it has ended before that. */
  function crashDuring(host: Host, stopAt: number, operation: () => Promise<unknown>): Promise<boolean> {
    let steps = 0;
    return new Promise<boolean>((resolve, reject) => {
      host.passage = async (_step, land) => {
        if (steps++ === stopAt) {
          host.storage.cutPower();
          resolve(true);
        }
        land();
      };
      operation().then(() => resolve(false), reject);
    }).finally(() => {
      host.passage = undefined;
    });
  }

  async function lostCluster() {
    const world = new RecoveryWorld();
    const hosts = await world.found();
    await hosts[0].put('colour', 'blue');
    const backup = await hosts[0].backup();
    killAll(hosts);
    return { world, survivor: hosts[0], backup };
  }

  test('at any step of a restore can be followed by another, and never leaves a cluster without the state', async () => {
    const { world, backup } = await lostCluster();
    const outcomes = new Set<string>();
    for (let stopAt = 0, crashed = true; crashed; stopAt++) {
      const [repeated, started] = [world.host('a'), world.host('a')];
      crashed = await crashDuring(repeated, stopAt, () => repeated.restore(backup));
      await repeated.restore(backup);
      await repeated.start();
      expect((await repeated.get('colour'))?.value).toBe('blue');
      repeated.kill();

      await crashDuring(started, stopAt, () => started.restore(backup));
      const outcome = await started.start().then(
        async () => (started.status.replica?.clusterId === 0 ? 'still empty' : (await started.get('colour'))?.value),
        (error) => (/restore which was interrupted/.test(error.message) ? 'refused' : error.message),
      );
      outcomes.add(outcome);
      started.kill();
    }
    expect([...outcomes].sort()).toEqual(['blue', 'refused', 'still empty']);
  });

  test('at any step of forcing loses nothing, and it can be repeated', async () => {
    const { world, survivor } = await lostCluster();
    const names = await survivor.storage.disk.mount(async () => undefined).readdir('/');
    let stopAt = 0;
    for (let crashed = true; crashed; stopAt++) {
      const copy = world.host(survivor.id);
      for (const name of names) copy.storage.disk.install(`/${name}`, survivor.storage.disk.read(`/${name}`));
      crashed = await crashDuring(copy, stopAt, () => copy.force());
      await copy.force();
      await copy.start();
      expect((await copy.get('colour'))?.value).toBe('blue');
      copy.kill();
    }
    expect(stopAt).toBeGreaterThan(8);
  });

  test('of the disk is an error of the restore, which works once the disk does', async () => {
    const { world, backup } = await lostCluster();
    const host = world.host('a');
    host.passage = async (step, land) => (step === 'overwrite' ? Promise.reject(new Error('no space left')) : land());
    await expect(host.restore(backup)).rejects.toMatchObject({ code: 'LOG_WRITE_FAILED' });
    host.passage = undefined;
    await host.restore(backup);
    expect((await (await host.start()).get('colour'))?.value).toBe('blue');
  });
});

test('a restore is refused over a log, also over a restored one that has run, and for a truncated backup (H72)', async () => {
  const world = new RecoveryWorld();
  const hosts = await world.found();
  const backup = await hosts[0].backup();
  killAll(hosts);
  await expect(hosts[0].restore(backup)).rejects.toMatchObject({ code: 'DIRECTORY_NOT_EMPTY' });
  const host = world.host('a');
  await expect(host.restore(backup.subarray(0, -1))).rejects.toMatchObject({ code: 'BACKUP_CORRUPT' });
  await host.restore(backup);
  await (await host.start()).put('colour', 'blue');
  host.kill();
  await expect(host.restore(backup)).rejects.toMatchObject({ code: 'DIRECTORY_NOT_EMPTY' });
});
