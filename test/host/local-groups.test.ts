// A host keeps its copies in line with the catalogue, without any request (docs/internals/groups.md, rules G2 and G17).
import { buffer } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import { ReplicatedMap } from '../../src/replica/index.ts';
import { Hosts } from './hosts.ts';

test('a copy that is moved away while it joins stops asking, and is deleted', async () => {
  const hosts = await Hosts.start();
  await hosts.handTo('a');
  const map = await hosts.settle(hosts.host('a').open('x', { voters: ['a'] }));
  await hosts.settle(map.set('k', 1));
  await hosts.settle(hosts.host('a').move('x', { voters: ['a', 'b'] }));
  await hosts.until(() => hosts.host('b').peek('x') !== undefined);
  await hosts.settle(hosts.host('a').move('x', { voters: ['a'] }));
  await hosts.until(() => hosts.host('b').status().local === 0, 5_000);
  await hosts.untilResting(['a']);
  expect(hosts.membersOf('x')).toEqual(['a']);
});

test.each(['LOG_READ_FAILED', 'LOG_WRITE_FAILED'])('a copy whose start meets %s is started again', async (code) => {
  const failures = [new GraftError(code, 'the shared log is being reopened')];
  const start = (options) => (failures.length > 0 ? Promise.reject(failures.pop()) : ReplicatedMap.start(options));
  const hosts = await Hosts.start({ start }, ['a']);
  await expect(hosts.settle(hosts.host('a').open('x'))).rejects.toMatchObject({ code });
  await hosts.until(() => hosts.leadersOf('x').length === 1, 5_000);
});

describe('a start function that never returns', () => {
  async function startHanging(when) {
    let hasHung = false;
    const start = async (options, name) => {
      if (name !== 'x') return await ReplicatedMap.start(options);
      if (when === 'after') await ReplicatedMap.start(options);
      hasHung = true;
      return await new Promise(() => undefined);
    };
    const hosts = await Hosts.start({ start }, ['a']);
    const opening = hosts
      .host('a')
      .open('x')
      .catch(({ code }) => code);
    await hosts.until(() => hasHung);
    return { hosts, opening };
  }

  test.each(['before', 'after'])('%s its replica has started lets the host close', async (when) => {
    const { hosts, opening } = await startHanging(when);
    await hosts.settle(hosts.host('a').close(), 20_000);
    expect(await opening).toBe('NODE_CLOSED');
  });

  test.each(['before', 'after'])('%s its replica has started lets groups be removed and created', async (when) => {
    const { hosts } = await startHanging(when);
    expect(await hosts.settle(hosts.host('a').remove('x'), 20_000)).toBe(true);
    await hosts.create(1);
    expect(hosts.host('a').status().local).toBe(1);
  });
});

/** Restarts a host, and lets `change` replace methods of its shared log. */
async function restartWithLog(hosts, id, change) {
  const storage = hosts.disks.get(id);
  const open = storage.open.bind(storage);
  storage.open = async (ports) => {
    const log = await open(ports);
    change(log);
    return log;
  };
  hosts.kill(id);
  await hosts.start(id);
}

test('a copy whose deletion has failed runs again when its group is moved back', async () => {
  const hosts = await Hosts.start();
  await hosts.handTo('a');
  const map = await hosts.settle(hosts.host('a').open('x'));
  await hosts.settle(map.set('k', 1));
  let removals = 0;
  await restartWithLog(hosts, 'c', (log) => {
    const remove = log.remove.bind(log);
    const failure = new GraftError('LOG_WRITE_FAILED', 'the disk is full');
    log.remove = (group) => (++removals === 1 ? Promise.reject(failure) : remove(group));
  });
  await hosts.untilResting();
  await hosts.settle(hosts.host('a').move('x', { voters: ['a', 'b'] }));
  await hosts.until(() => removals === 1);
  await hosts.settle(hosts.host('a').move('x'));
  await hosts.until(() => hosts.membersOf('x').join() === 'a,b,c', 20_000);
  expect(await hosts.get('c', 'x', 'k')).toBe(1);
});

test('refill() keeps the only copy of a group whose members have not followed a move yet', async () => {
  let isReady = false;
  const start = (options) =>
    isReady || options.id === 'a' ? ReplicatedMap.start(options) : Promise.reject(new Error('later'));
  const hosts = await Hosts.start({ start });
  const map = await hosts.settle(hosts.host('a').open('x', { voters: ['a'] }));
  await hosts.settle(map.set('k', 1));
  await hosts.settle(hosts.host('a').move('x'));
  await expect(hosts.settle(hosts.host('a').refill('x'))).rejects.toMatchObject({ code: 'UNSAFE_CHANGE' });
  isReady = true;
  expect(await hosts.get('b', 'x', 'k')).toBe(1);
});

test('a name that is removed while it is being restored does not hold up other groups', async () => {
  const hosts = await Hosts.start({}, ['a']);
  const paused: (() => void)[] = [];
  let pausesNext = false;
  await restartWithLog(hosts, 'a', (log) => {
    const storageOf = log.storageOf.bind(log);
    const open = async (group, ports) => {
      const view = await storageOf(group).open(ports);
      if (pausesNext && paused.length === 0) await new Promise<void>((resolve) => paused.push(resolve));
      return view;
    };
    log.storageOf = (group) => ({ format: 2, open: (ports) => open(group, ports) });
  });
  const host = hosts.host('a');
  await hosts.create(1);
  const file = await hosts.settle(host.snapshot('g0').then(buffer));
  const before = await hosts.snapshotsOf('a');
  pausesNext = true;
  const restoring = host.restore('x', file).catch(({ code }) => code);
  await hosts.until(() => paused.length > 0);
  expect(await hosts.settle(host.remove('x'))).toBe(false);
  await hosts.settle(host.open('y'));
  for (const resume of paused) resume();
  expect(await hosts.settle(restoring)).toBe('BUSY');
  await hosts.clock.advance(1_000);
  expect(await hosts.snapshotsOf('a')).toEqual(before);
});

test('refill() on one host after the other loses nothing', async () => {
  const hosts = await Hosts.start();
  await hosts.create(1);
  for (const id of hosts.ids) await hosts.settle(hosts.host(id).refill('g0'));
  expect(await hosts.get('a', 'g0', 'name')).toBe('g0');
});
