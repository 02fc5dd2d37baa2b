// Rule 46, machine versions, and rule 47, checksums.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { MapMachine } from '../../src/map/map-machine.ts';
import { MachineVersions } from '../../src/replica/core/raft/machine-versions.ts';
import type { Entry, ReplicationOptions } from '../../src/replica/index.ts';
import { Checksums } from '../../src/replica/machine/checksums.ts';
import { ReplicatedState } from '../../src/replica/machine/replicated-state.ts';
import { type SimulatedReplica, SimulatedReplicas, Tally } from '../verification/replica-worlds/simulated-replicas.ts';

afterEach(() => void vi.restoreAllMocks());

/** The first release of a service. It rejects the command `double`. */
class Older extends Tally {
  override apply(command: string, entry: Entry): number {
    if (command === 'double') throw new Error('unknown command');
    return super.apply(command, entry);
  }
}

/** The second release, whose author has declared no version. */
class Newer extends Tally {
  override apply(command: string, entry: Entry): number {
    if (command !== 'double') return super.apply(command, entry);
    this.commands *= 2;
    return this.commands;
  }
}

/** The second release, as the guide says to write it. */
class Versioned extends Newer {
  readonly machineVersion = 2;

  override apply(command: string, entry: Entry): number {
    if (command === 'double' && (entry.machineVersion ?? 1) < 2) throw new Error('unknown command');
    return super.apply(command, entry);
  }
}

const start = (options: Partial<ReplicationOptions>, createMachine: (id: string) => Tally) =>
  SimulatedReplicas.start(options, 2, createMachine);
const statusOf = ({ replica }: SimulatedReplica) => replica.election.status().replica;
const isClosed = ({ replica }: SimulatedReplica) => replica.election.status().state === 'CLOSED';
const named = (world: SimulatedReplicas, id: string) => world.replicas.find((each) => each.id === id);
const outcomeOf = (world: SimulatedReplicas, id: string, command: string) =>
  world.settled(
    named(world, id)
      .replica.propose(command)
      .catch((error) => error.code ?? error.message),
  );

async function deploy(world: SimulatedReplicas, id: string, machine: Tally): Promise<SimulatedReplica> {
  world.createMachine = () => machine;
  return await world.restart(named(world, id));
}

async function expectAgreement(world: SimulatedReplicas): Promise<void> {
  await world.clock.advance(3_000);
  const { appliedIndex } = statusOf(world.leader);
  expect(world.replicas.map((each) => [each.errors, statusOf(each).verifiedIndex])).toEqual(
    Array(3).fill([[], appliedIndex]),
  );
}

describe('a replica is rolled back to code that lacks a command', () => {
  async function rolledBack(Release: typeof Tally): Promise<SimulatedReplicas> {
    const world = await start({ timeoutMs: 2_000, compareChecksums: true }, () => new Release());
    await outcomeOf(world, 'a', 'add');
    await deploy(world, 'c', new Older());
    return world;
  }

  test('with a declared version it stops first, tells no caller "rejected", and continues with the newer code', async () => {
    const world = await rolledBack(Versioned);
    expect(await outcomeOf(world, 'c', 'double')).toMatch(/OUTCOME_UNKNOWN|NODE_CLOSED/);
    await world.until(() => isClosed(named(world, 'c')));
    expect(named(world, 'c').errors).toEqual(['MACHINE_TOO_OLD']);
    expect(named(world, 'c').messages[0]).toMatch(/entry 2 needs machineVersion 2, and this code has 1/);
    const count = await outcomeOf(world, 'a', 'double');
    const { replica } = await deploy(world, 'c', new Versioned());
    expect(await world.settled(replica.read(({ commands }) => commands))).toBe(count);
    await expectAgreement(world);
  });

  test('mutant: if it ignores the version, it rejects a command that the majority applies', async () => {
    const { requireVersion } = ReplicatedState.prototype;
    vi.spyOn(ReplicatedState.prototype, 'requireVersion').mockImplementation(function (version, source) {
      if (version <= this.codeVersion) requireVersion.call(this, version, source);
    });
    const world = await rolledBack(Versioned);
    expect(await outcomeOf(world, 'c', 'double')).toBe('unknown command');
    expect(await outcomeOf(world, 'a', 'add')).toBe(3);
  });

  test('without a declared version it stops afterwards, names the entry, and can be refilled', async () => {
    const world = await rolledBack(Newer);
    const c = named(world, 'c');
    // Let the rounds after the restart end. One that began before both others had applied the entry would find no majority.
    await world.until(() => statusOf(c).verifiedIndex === statusOf(world.leader ?? c).lastIndex);
    await world.clock.advance(1_000);
    await outcomeOf(world, 'c', 'double');
    const index = statusOf(c).appliedIndex;
    await world.until(() => isClosed(c), 2_500);
    expect([c.errors, statusOf(c).divergedAtIndex]).toEqual([['REPLICA_DIVERGED'], index]);
    expect(c.messages[0]).toContain(`differs from a, b at entry ${index}`);
    await expect(c.replica.read(() => 0)).rejects.toMatchObject({ code: 'NODE_CLOSED' });
    world.createMachine = () => new Newer();
    const refilled = await world.refill(c);
    await world.until(() => statusOf(refilled).counts);
    expect(await outcomeOf(world, 'c', 'add')).toBe(3);
    await expectAgreement(world);
  });

  /** The damage gets into a snapshot. Then the right code returns, and no command follows. */
  async function damagedForGood(): Promise<SimulatedReplica> {
    const world = await rolledBack(Newer);
    await outcomeOf(world, 'c', 'double');
    await world.settled(named(world, 'c').replica.takeSnapshot());
    const c = await deploy(world, 'c', new Newer());
    await world.clock.advance(3_000);
    return c;
  }

  test('damage in a snapshot is found after a restart', async () => {
    expect((await damagedForGood()).errors).toEqual(['REPLICA_DIVERGED']);
  });

  test('mutant: without checksums of outcomes it serves a wrong state, and reports nothing', async () => {
    vi.spyOn(Checksums.prototype, 'add').mockReturnValue();
    const c = await damagedForGood();
    expect([c.errors, isClosed(c), c.tally.commands]).toEqual([[], false, 1]);
  });

  test('older code refuses a snapshot of the newer version: its own, and that of a leader', async () => {
    const world = await start({}, () => new Versioned());
    for (const command of ['add', 'double']) {
      await outcomeOf(world, 'a', command);
      await world.clock.advance(100);
      for (const { replica } of world.replicas) await world.settled(replica.takeSnapshot());
    }
    const former = named(world, 'c');
    await expect(deploy(world, 'c', new Older())).rejects.toMatchObject({ code: 'MACHINE_TOO_OLD' });
    world.replicas.push(former);
    const c = await world.refill(former);
    await world.until(() => isClosed(c));
    expect([c.errors, c.tally.commands]).toEqual([['MACHINE_TOO_OLD'], 0]);
  });
});

describe('a rolling upgrade', () => {
  async function halfUpgraded(): Promise<SimulatedReplicas> {
    const world = await start({}, () => new Older());
    await outcomeOf(world, 'a', 'add');
    const { replica } = await deploy(world, 'a', new Versioned());
    await world.clock.advance(2_000);
    if (!replica.election.isLeader()) await world.settled(world.leader.replica.election.transfer({ to: 'a' }));
    await world.clock.advance(3_000);
    return world;
  }

  test('can be rolled back until the last member has the new version, which then takes effect', async () => {
    const world = await halfUpgraded();
    expect(await outcomeOf(world, 'a', 'double')).toBe('unknown command');
    for (const machine of [new Versioned(), new Older(), new Versioned()]) await deploy(world, 'b', machine);
    await expectAgreement(world);
    expect(world.replicas.map((each) => statusOf(each).machineVersion)).toEqual([1, 1, 1]);
    await deploy(world, 'c', new Versioned());
    await world.until(() => world.replicas.every((each) => statusOf(each).machineVersion === 2));
    expect(await outcomeOf(world, 'b', 'double')).toBe(2);
    await expectAgreement(world);
  });

  test('mutant: a leader that does not wait for all members stops the majority', async () => {
    vi.spyOn(MachineVersions.prototype, 'commonVersion').mockReturnValue(2);
    const world = await halfUpgraded();
    expect(world.replicas.filter(isClosed).map(({ id }) => id)).toEqual(['b', 'c']);
  });

  test('the first command of a new cluster already has the version', async () => {
    const world = await start({}, () => new Versioned());
    expect(await outcomeOf(world, world.leader.id, 'double')).toBe(0);
  });
});

describe('checksums', () => {
  /** Returns `result`, or throws it if it is an error. */
  const returning = (result: unknown): Tally =>
    Object.assign(new Tally(), {
      apply() {
        if (result instanceof Error) throw result;
        return result;
      },
    });
  const cycle = (id: string): object => Object.assign(Object.create(null), { [id]: 1n, self: globalThis });

  test.each<[string, (id: string) => unknown]>([
    ['errors that name their host', (id) => new Error(`rejected on ${id}`)],
    ['messages that differ', (id) => `stored on ${id}`],
    ['results that cannot be encoded, and whose fields differ', cycle],
    ['symbols', (id) => Symbol(id)],
    ['NaN', () => Number.NaN],
  ])('raise no alarm for %s', async (_, resultOn) => {
    const world = await start({}, (id) => returning(resultOn(id)));
    await outcomeOf(world, 'a', 'add');
    await expectAgreement(world);
  });

  test('stop nobody if no majority agrees, and everybody reports that once', async () => {
    const world = await start({}, (id) => returning(id.charCodeAt(0) + 0.5));
    await outcomeOf(world, 'a', 'add');
    await world.clock.advance(5_000);
    const seen = world.replicas.map((each) => [each.errors, isClosed(each), statusOf(each).divergedAtIndex]);
    expect(seen).toEqual(Array(3).fill([['REPLICAS_DIFFER'], false, 2]));
  });

  test('are not compared with compareChecksums: false', async () => {
    const world = await start({ compareChecksums: false }, (id) => returning(id === 'c'));
    await outcomeOf(world, 'a', 'add');
    await world.clock.advance(3_000);
    expect(world.replicas.flatMap(({ errors }) => errors)).toEqual([]);
  });

  test.each<[string, (id: string) => unknown]>([
    ['a local result', (id) => id === 'c'],
    ['a local listener that throws', (id) => (id === 'c' ? new Error('listener') : 0)],
  ])('stop an outvoted machine with %s, although it declares no version', async (_, resultOn) => {
    const world = await start({}, (id) => returning(resultOn(id)));
    await outcomeOf(world, 'a', 'add');
    await world.until(() => isClosed(named(world, 'c')));
    expect(named(world, 'c').messages).toEqual([expect.stringMatching(/so it closes.*compareChecksums: false/)]);
    expect(world.replicas.filter(isClosed).map(({ id }) => id)).toEqual(['c']);
  });

  test('stop a leader that differs, and the others continue', async () => {
    const world = await SimulatedReplicas.start({ compareChecksums: true });
    const { leader } = world;
    leader.tally.commands = 7;
    await outcomeOf(world, leader.id, 'add');
    await world.until(() => isClosed(leader) && world.leader !== undefined);
    expect([leader.errors, await outcomeOf(world, world.leader.id, 'add')]).toEqual([['REPLICA_DIVERGED'], 2]);
  });

  /** Its results say nothing about its state. */
  class Quiet extends Tally {
    override apply(command: string, entry: Entry): number {
      return 0 * super.apply(command, entry);
    }

    stateChecksum(): number {
      return this.commands;
    }
  }

  test('of the state find a restore() that loses data', async () => {
    const world = await start({}, () => new Quiet());
    await outcomeOf(world, 'c', 'add');
    await world.settled(named(world, 'c').replica.takeSnapshot());
    await deploy(world, 'c', new Quiet());
    await expectAgreement(world);
    const c = await deploy(world, 'c', Object.assign(new Quiet(), { restore: () => undefined }));
    await world.until(() => isClosed(c));
    expect(c.messages).toEqual([expect.stringMatching(/state of replica c differs/)]);
  });

  test('of the state are compared only within a machine version, and one that throws is reported once', async () => {
    const machines = {
      a: new Quiet(),
      b: new Quiet(),
      c: Object.assign(new Quiet(), { machineVersion: 2, stateChecksum: () => 99 }),
    };
    const world = await start({}, (id) => machines[id]);
    await outcomeOf(world, 'a', 'add');
    await expectAgreement(world);
    machines.b.stateChecksum = () => JSON.parse('');
    for (const id of ['a', 'b']) await outcomeOf(world, id, 'add');
    await world.clock.advance(3_000);
    expect(world.replicas.flatMap(({ errors }) => errors)).toEqual(['STATE_MACHINE_FAILED']);
  });

  test('begin again after a snapshot of release 03c27d7, which has none', async () => {
    const world = await SimulatedReplicas.start({ compareChecksums: true });
    await outcomeOf(world, 'c', 'add');
    vi.spyOn(Checksums.prototype, 'outcomes', 'get').mockReturnValue(undefined);
    await world.settled(named(world, 'c').replica.takeSnapshot());
    vi.restoreAllMocks();
    const c = await deploy(world, 'c', new Tally());
    for (const _ of [1, 2]) {
      await world.clock.advance(2_000);
      await outcomeOf(world, 'a', 'add');
    }
    await expectAgreement(world);
    c.tally.commands += 1;
    await outcomeOf(world, 'a', 'add');
    await world.until(() => isClosed(c));
    expect(c.errors).toEqual(['REPLICA_DIVERGED']);
  });

  test('can be compared with a replica that is far behind', () => {
    const [ahead, behind] = [100_000, 70_001].map((last) => {
      const checksums = new Checksums({}, () => undefined);
      for (let index = 1; index <= last; index++) checksums.record(index);
      return checksums;
    });
    expect(behind.samplesAfter(0).filter(({ index }) => ahead.at(index) !== undefined)).not.toEqual([]);
    expect(ahead.samplesAfter(0).length).toBeLessThanOrEqual(34);
  });

  test('of a map depend on its keys and versions, not on how it got them', () => {
    const [map, restored] = [new MapMachine<number>(), new MapMachine<number>()];
    const seen = [map.stateChecksum()];
    for (const [at, command] of [
      { key: 'x', value: 1 },
      { key: 'y', value: 1 },
      { key: 'x', value: 2 },
      { key: 'y' },
    ].entries()) {
      map.apply(command, { index: 2 ** 50 + at, timeMs: 0 });
      restored.restore(map.snapshot());
      expect(restored.stateChecksum()).toBe(map.stateChecksum());
      seen.push(map.stateChecksum());
    }
    expect(new Set(seen).size).toBe(5);
  });
});

describe('optional methods', () => {
  test('a stateChecksum() that returns no number is reported once, and the replicas keep serving', async () => {
    const world = await start({}, () => Object.assign(new Tally(), { stateChecksum: () => 'c0ffee' }));
    expect(await outcomeOf(world, 'c', 'add')).toBe(1);
    await world.clock.advance(3_000);
    expect(await outcomeOf(world, 'c', 'add')).toBe(2);
    expect(world.replicas.map(({ errors }) => errors)).toEqual(Array(3).fill(['STATE_MACHINE_FAILED']));
    expect(named(world, 'c').messages[0]).toContain('returned a string instead of a number');
  });

  async function restartedWith(members: object): Promise<SimulatedReplica> {
    const world = await SimulatedReplicas.start();
    await outcomeOf(world, 'c', 'add');
    await world.settled(named(world, 'c').replica.takeSnapshot());
    return await deploy(world, 'c', Object.assign(new Tally(), members));
  }

  test('a restoreStream() that skips the snapshot is not overruled by restore()', async () => {
    const restore = vi.fn();
    const restoreStream = async () => undefined;
    const { errors } = await restartedWith({ restoreStream, restore });
    expect([restore.mock.calls, errors]).toEqual([[], []]);
  });

  test('a restoreStream() that fails before reading is not hidden by an empty restore()', async () => {
    const members = { restoreStream: () => Promise.reject(new Error('no database')), restore: () => undefined };
    await expect(restartedWith(members)).rejects.toThrow('restoreStream() of the state machine failed: no database');
  });
});
