// Each check of the hosts' operator, on a hand-made history that violates it.
import { crc32 } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { encodeOnlyHeader } from '../../../../../src/storage/wal/batch-file.ts';
import { NameWatch } from '../name-watch.ts';
import { Targets } from './targets.ts';
import { Traffic } from './traffic.ts';

function createWorld() {
  const violated: string[] = [];
  return { nowMs: 0, violated, violate: (name: string) => void violated.push(name), note: () => undefined };
}

/** Group 2 has the name `g`. A restore for three hosts has filled group 5 on these. */
function restoring(hosts: string) {
  const world = createWorld();
  const names = new NameWatch(world);
  const traffic = new Traffic(world, names);
  const { restores } = traffic;
  const state = Buffer.from('"origin 000"');
  const backup = Buffer.concat([encodeOnlyHeader(state.length, (seed) => crc32(state, seed)), state]);
  names.lookUp('g')(2);
  const restore = restores.begin({ name: 'g', backup, replace: true, isReadable: true, countTarget: () => 3 });
  const map = { replica: {}, peek: () => 'origin 001', set: () => undefined, list: () => ({ entries: [] }) };
  const handles = [...hosts].map((id) => ({
    name: 'g',
    number: 5,
    map,
    machine: { id },
    process: { isAlive: () => true },
  }));
  for (const handle of handles) restores.onReplica(handle);
  return { violated: world.violated, names, traffic, restores, restore, handle: handles[0] };
}

describe('a restored group', () => {
  test.each([
    [5, []],
    [2, ['no group is revived']],
    [undefined, ['no group is lost']],
  ])('serves, and then its name resolves to %s', (found, expected) => {
    const { violated, names, restores, handle } = restoring('ab');
    restores.served(handle, 'leads');
    names.lookUp('g')(found);
    expect(violated).toEqual(expected);
  });

  test('may not serve on one host of three', () => {
    const { violated, restores, handle } = restoring('a');
    restores.served(handle, 'leads');
    expect(violated).toEqual(['a restored group is replicated']);
  });

  test.each(['before', 'after'])('may not serve %s its restore has failed', (when) => {
    const { violated, restores, restore, handle } = restoring('abc');
    if (when === 'before') restores.served(handle, 'leads');
    restores.refused(restore, 'UNSAFE_CHANGE');
    if (when === 'after') restores.served(handle, 'leads');
    expect(violated).toEqual(['a failed restore serves nothing']);
  });

  test('does not excuse the loss of the old group unless it serves', () => {
    const { violated, names } = restoring('abc');
    names.lookUp('g')(undefined);
    expect(violated).toEqual(['no group is lost']);
  });

  test('may not forget a write', async () => {
    const { violated, traffic, handle } = restoring('abc');
    await traffic.write(handle);
    await traffic.read(handle);
    expect(violated).toEqual(['no acknowledged write is lost']);
  });
});

test.each([
  { hosts: 'abc', holders: 'bc', isReported: false, fits: true },
  { hosts: 'abc', holders: 'bc', isReported: true, fits: false },
  { hosts: 'abc', holders: 'ab', isReported: false, fits: false },
  { hosts: 'abc', holders: 'b', isReported: true, fits: false },
  { hosts: 'ab', holders: 'b', isReported: true, fits: true },
  { hosts: 'ab', holders: 'b', isReported: false, fits: false },
])('a group that was moved from ab to bc: %j', ({ hosts, holders, isReported, fits }) => {
  const world = createWorld();
  const targets = new Targets(world);
  targets.request('g', ['a', 'b'])('applied');
  world.nowMs += 1;
  targets.request('g', ['b', 'c'])('applied');
  expect(accepts(targets, { hosts, holders, isReported })).toBe(fits);
});

test.each([
  { keeps: true, holders: 'abc', fits: true },
  { keeps: true, holders: 'ab', fits: false },
  { keeps: false, holders: 'abc', fits: false },
])('a group of three copies that was replaced without a placement: %j', ({ keeps, holders, fits }) => {
  const world = createWorld();
  const targets = new Targets(world);
  targets.request('g', undefined, 3)('applied');
  world.nowMs += 1;
  targets.request('g', undefined, undefined, { replace: keeps })('applied');
  expect(accepts(targets, { hosts: 'abcd', holders })).toBe(fits);
});

test('only a removal before the upgrade may go unreported', () => {
  const targets = new Targets(createWorld());
  targets.request('g', ['a', 'b', 'c'])('applied');
  targets.retiredBeforeUpgrade('c');
  expect(accepts(targets, { hosts: 'ab', holders: 'ab' })).toBe(true);
  expect(accepts(targets, { hosts: 'a', holders: 'a' })).toBe(false);
});

test.each([true, false])('a restore forgets a removed voter only if the removal came first: %s', (isFirst) => {
  const world = createWorld();
  const targets = new Targets(world);
  targets.request('g', ['a', 'b', 'c'])('applied');
  if (isFirst) targets.noteLeaving('c');
  world.nowMs += 1;
  targets.request('g', undefined, undefined, { replace: true })('applied');
  if (!isFirst) targets.noteLeaving('c');
  expect(accepts(targets, { hosts: 'abd', holders: 'ab' })).toBe(isFirst);
});

function accepts(targets, { hosts, holders, isReported = false }) {
  const status = () => ({ unhealthy: isReported ? [{ name: 'g', problem: 'underReplicated' }] : [] });
  const machines = [...hosts].map((id) => ({ id, host: { status, peek: () => holders.includes(id) || undefined } }));
  return targets.findMismatch('g', machines) === undefined;
}
