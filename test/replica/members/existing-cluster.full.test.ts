// Rule 40, founding, in the initial cluster state `existing`.
import { describe, expect, test } from 'vitest';
import { variants } from '../../support/rounds.ts';
import { RecoveryWorld, VOTERS } from '../recovery/recovery-world.ts';
import { Cluster, type Member, type StartOptions } from './cluster.ts';

const EXISTING = { initialClusterState: 'existing' } as const;
const UNMOUNTED = { ...EXISTING, storage: undefined } as const;

/** Stops all of these members before it starts any. */
async function restartAll(cluster: Cluster, members: readonly Member[], options: (id: string) => StartOptions) {
  for (const member of members) member.kill();
  const started: Member[] = [];
  for (const member of members) started.push(await cluster.restart(member, options(member.id)));
  return started;
}

async function expectIntact(cluster: Cluster, members: readonly Member[]): Promise<void> {
  await cluster.until(() => cluster.hasLeader && members.every(({ status }) => status.counts));
  await cluster.run(1_000);
  for (const { map, codes, status } of members) {
    expect(await cluster.settled(map.get('first'))).toBe(true);
    expect(codes).toEqual([]);
    expect(status).not.toHaveProperty('awaitsCluster');
  }
}

test('a misspelt state is rejected', async () => {
  await expect(new Cluster().start('a', { voters: ['a'], initialClusterState: 'exists' })).rejects.toMatchObject({
    code: 'INVALID_OPTION',
    message: expect.stringMatching(/initialClusterState is "exists".*new.*existing/),
  });
});

test.each(
  variants([
    ['abc', 'abc', 'subjects', 2],
    ['abc', 'abc', 'addresses', 2],
    ['abc', 'abc', 'subjects', 1],
    ['abc', 'a', 'subjects', 2],
    ['abc', 'c', 'subjects', 2],
    ['a', 'a', 'subjects', 2],
  ] as const),
)('empty %s wait if %s is existing (%s, format %i)', async (ids, set, transport, format) => {
  const cluster = new Cluster(transport);
  const originals = await cluster.found(ids, () => ({ isOld: format === 1 }));
  let empty = await restartAll(cluster, originals, (id) => (set.includes(id) ? UNMOUNTED : { storage: undefined }));
  // The second start finds the directories that the first has created.
  for (const isSecondStart of [false, true]) {
    if (isSecondStart) empty = await restartAll(cluster, empty, () => ({}));
    await cluster.run(5_500);
    for (const { id, status, errors } of empty) {
      expect(status).toMatchObject({ term: 0, lastIndex: 0, counts: false });
      expect(status.awaitsCluster).toBe(set.includes(id) || undefined);
      const message = expect.stringContaining(`(empty directory: ${[...ids].join(', ')})`);
      expect(errors).toMatchObject(set.includes(id) ? [{ code: 'CLUSTER_NOT_FOUND', message }] : []);
    }
  }
  for (const member of empty) member.kill();
  await expectIntact(cluster, await restartAll(cluster, originals, () => EXISTING));
});

test('the report names who does not respond, is repeated each minute, and ends when the state is new', async () => {
  const cluster = new Cluster();
  const members = [];
  for (const id of 'ab') members.push(await cluster.start(id, { voters: VOTERS, ...EXISTING }));
  await cluster.run(1_000);
  members[1].kill();
  await cluster.run(65_000);
  const reports = members[0].errors.filter(({ code }) => code === 'CLUSTER_NOT_FOUND');
  expect(reports.map(({ message }) => /\((.*?)\)/.exec(message)?.[1])).toEqual([
    'empty directory: a, b; no response: c',
    'empty directory: a; no response: b, c',
  ]);
  await cluster.start('c', { voters: VOTERS });
  const founders = await restartAll(cluster, members, () => ({ initialClusterState: 'new' }));
  await cluster.write('first');
  await expectIntact(cluster, founders);
});

describe.each(variants(['subjects', 'addresses'] as const))('over %s', (transport) => {
  test('one lost disk is refilled, without an error', async () => {
    const cluster = new Cluster(transport);
    const [, , c] = await cluster.found('abc');
    const refilled = await cluster.restart(c, UNMOUNTED);
    await cluster.run(6_000);
    await expectIntact(cluster, [refilled]);
  });

  test('the only founder of a grown cluster waits behind a partition, and is refilled afterwards', async () => {
    const cluster = new Cluster(transport);
    const [a] = await cluster.found('a');
    const heal = cluster.cutOff(await cluster.join('b'), await cluster.join('c'));
    const empty = await cluster.restart(a, UNMOUNTED);
    await cluster.run(4_000);
    heal();
    await expectIntact(cluster, [empty]);
    expect(cluster.mostLeaders).toBe(1);
  });

  test('an empty majority names the survivor, and the original directories still count', async () => {
    const cluster = new Cluster(transport);
    const [a, ...others] = await cluster.found('abc');
    await cluster.restart(a, EXISTING);
    const empty = await restartAll(cluster, others, () => UNMOUNTED);
    await cluster.run(6_000);
    expect(empty[0].errors[0].message).toContain('(empty directory: b, c; data but no leader: a)');
    expect(empty[0].errors[0].message).not.toContain('state new');
    for (const member of empty) member.kill();
    await expectIntact(cluster, await restartAll(cluster, others, () => EXISTING));
  });
});

test.each(variants([2, 1]))('a leader does not replace an empty majority (format %i)', async (format) => {
  const cluster = new Cluster();
  const [, ...others] = await cluster.found('abc', () => ({ isOld: format === 1 }));
  const empty = await restartAll(cluster, others, () => UNMOUNTED);
  await cluster.run(6_000);
  for (const member of empty) member.kill();
  await expectIntact(cluster, await restartAll(cluster, others, () => EXISTING));
});

test.each(variants([2, 1]))(
  'a founder whose proposal was refused is refilled when the others return (format %i)',
  async (format) => {
    const cluster = new Cluster();
    const originals = await cluster.found('abc', () => ({ isOld: format === 1 }));
    const [a, ...empty] = await restartAll(cluster, originals, (id) =>
      id === 'a' ? { storage: undefined } : UNMOUNTED,
    );
    await cluster.run(2_000);
    for (const member of empty) member.kill();
    await expectIntact(cluster, [a, ...(await restartAll(cluster, originals.slice(1), () => EXISTING))]);
  },
);

test.each(variants(['restore', 'force']))(
  '%s works in that state, on the directories of a refused start',
  async (tool) => {
    const world = new RecoveryWorld();
    const originals = await world.found();
    const [survivor] = originals;
    await survivor.put('key', 'kept');
    const backup = await survivor.backup();
    for (const host of originals) host.kill();
    const empty = VOTERS.map((id) => world.host(id));
    for (const host of empty) await host.start(EXISTING);
    await world.until(() => empty.every(({ codes }) => codes.includes('CLUSTER_NOT_FOUND')));
    const [refused] = empty.splice(VOTERS.indexOf(survivor.id), 1);
    refused.kill();
    await expect(refused.force()).rejects.toThrow('nothing to recover');
    await (tool === 'force' ? survivor.force() : refused.restore(backup));
    await (tool === 'force' ? survivor : refused).start(EXISTING);
    await world.until(() => empty.every(({ status }) => status.replica?.counts));
    for (const host of empty) expect(await host.get('key')).toMatchObject({ value: 'kept' });
  },
);
