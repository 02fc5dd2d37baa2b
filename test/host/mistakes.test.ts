// Wrong uses of a host get an error that says what to do, and do no harm.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Replica, ReplicatedMap } from '../../src/replica/index.ts';
import { SimulatedLogStorage } from '../../src/testing/disk/simulated-log-storage.ts';
import { MockRpcDriver, NodeClock, seededRng } from '../../src/testing/index.ts';
import { Hosts } from './hosts.ts';

const counter = (step = 1) => {
  let count = 0;
  return {
    apply: () => (count += step),
    snapshot: () => [Uint8Array.of(count)],
    restore: ([bytes]) => ([count] = bytes),
  };
};
const ownStorage = (id) => new SimulatedLogStorage({ owner: { cluster: 'shop', id }, rng: seededRng(9) });

/** Opens a group on a single host. */
async function openWith(start) {
  const hosts = await Hosts.start({ start }, ['a']);
  return await hosts.settle(hosts.host('a').open('x'));
}

describe('a start function', () => {
  // With longer timings than the host's, a lease would outlast the promise of a beat.
  test.each([
    ['timings', { timings: 'relaxed' }],
    ['clock', { clock: undefined }],
    ['storage', { storage: ownStorage('a') }],
    ['cluster', { cluster: { name: 'x', voters: ['a'] } }],
    ['id', { id: 'z' }],
    ['join', { join: false }],
  ])('must not change %s', async (name, changed) => {
    await expect(openWith((options) => ReplicatedMap.start({ ...options, ...changed }))).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringContaining(`start() has changed or left out ${name},`),
    });
  });

  test('that forgets its options is told to pass them on', async () => {
    await expect(openWith(() => Replica.start({ machine: counter() }))).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringContaining('Replica.start({ ...options, machine'),
    });
  });

  test.each([
    [{ machineVersion: '1.2.0' }, 'machine.machineVersion is "1.2.0"'],
    [{ stateChecksum: 5 }, 'machine.stateChecksum is a number'],
    [{ async apply() {} }, 'apply() of the state machine is async'],
  ])('whose machine has %o does not open the log of its group', async (members, text) => {
    const opened = [];
    const start = (options) => {
      opened.push(vi.spyOn(options.storage, 'open'));
      return Replica.start({ ...options, machine: { ...counter(), ...members } });
    };
    onTestFinished(() => void vi.restoreAllMocks());
    const error = { code: 'INVALID_OPTION', message: expect.stringContaining(text) };
    await expect(openWith(start)).rejects.toMatchObject(error);
    expect(opened.flatMap(({ mock }) => mock.calls)).toEqual([]);
  });

  test('must return something', async () => {
    const start = async (options) => void (await ReplicatedMap.start(options));
    await expect(openWith(start)).rejects.toThrow('start() has returned nothing');
  });

  test('that does not wait for its replica leaves none running, so the next start succeeds', async () => {
    let stray: Promise<unknown> | undefined;
    const start = async (options) => {
      if (stray !== undefined) return await ReplicatedMap.start(options);
      stray = ReplicatedMap.start(options).catch((error) => error);
      return 'too early';
    };
    const hosts = await Hosts.start({ start }, ['a']);
    await expect(hosts.settle(hosts.host('a').open('x'))).rejects.toThrow('without starting a replica');
    expect(await hosts.settle(stray)).toMatchObject({ code: 'INVALID_OPTION' });
    const map = await hosts.settle(hosts.host('a').open('x'));
    expect(await hosts.settle(map.update('key', () => 1))).toBe(1);
  });

  test('must not give one machine to two replicas', async () => {
    const machine = counter();
    const hosts = await Hosts.start({ start: (options) => Replica.start({ ...options, machine }) }, ['a']);
    await hosts.settle(hosts.host('a').open('x'));
    await expect(hosts.settle(hosts.host('a').open('y'))).rejects.toThrow('create a new one in each call');
  });

  test('that differs on one host makes its copy diverge, and the report names refill()', async () => {
    const startWith = (step) => (options) => Replica.start({ ...options, machine: counter(step) });
    const hosts = await Hosts.start({ start: startWith(1) });
    hosts.kill('c');
    await hosts.start('c', { start: startWith(2) });
    await hosts.settle((await hosts.settle(hosts.host('a').open('x'))).propose('add'));
    await hosts.until(() => hosts.errors.length > 0);
    const message = expect.stringContaining('refill("x")');
    expect(hosts.errors).toEqual([{ id: 'c', code: 'REPLICA_DIVERGED', message }]);
  });
});

describe('a stand-alone replica with the name of the hosts', () => {
  async function joinAlone(hosts) {
    const clock = new NodeClock(hosts.clock);
    onTestFinished(() => clock.kill());
    const handler = { asyncError: ({ code }) => void hosts.errors.push({ id: 'd', code }) };
    const own = { id: 'd', clock, rpc: new MockRpcDriver(hosts.network, { clock }), storage: ownStorage('d'), handler };
    return await hosts.settle(
      ReplicatedMap.start({ ...own, rng: seededRng(9), cluster: { name: 'shop' }, join: true }),
    );
  }

  test('is reported once, by its id', async () => {
    const hosts = await Hosts.start();
    await joinAlone(hosts);
    await hosts.clock.advance(15_000);
    const message = expect.stringMatching(/^member d .* ReplicaHost/);
    expect(hosts.errors).toEqual([{ id: hosts.host('a').election.leader, code: 'CLUSTER_MISMATCH', message }]);
  });

  test('twin: a host that is down is not reported', async () => {
    const hosts = await Hosts.start();
    hosts.kill(hosts.host('a').election.leader);
    await hosts.clock.advance(15_000);
    expect(hosts.errors).toEqual([]);
  });

  test('closes when it writes, since the catalogue rejects its command', async () => {
    const hosts = await Hosts.start();
    const map = await joinAlone(hosts);
    await hosts.settle(map.set('key', 1));
    await hosts.until(() => hosts.errors.some(({ id, code }) => id === 'd' && code === 'REPLICA_DIVERGED'));
    expect(await hosts.create(1)).toEqual(['g0']);
  });
});

test('a group that has lost its majority advises a restore, not the recovery of a healthy cluster', async () => {
  const hosts = await Hosts.start();
  const map = await hosts.settle(hosts.host('a').open('x', { voters: ['a', 'b'] }));
  await hosts.settle(map.set('key', 1));
  hosts.kill('b');
  await hosts.until(() => hosts.errors.length > 0);
  const message = expect.stringMatching(/lost for good, restore the group with replace: true \([\w/.#]+\)$/);
  expect(hosts.errors).toEqual([{ id: 'a', code: 'NO_LEADER', message }]);
});
