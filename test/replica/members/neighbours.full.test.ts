import { expect, test } from 'vitest';
import { Cluster, type Member } from './cluster.ts';

async function startAll(cluster: Cluster, ids: string, isOld = false): Promise<Member[]> {
  const members: Member[] = [];
  for (const id of ids) members.push(await cluster.start(id, { voters: [...ids], isOld }));
  return members;
}

async function upgrade(cluster: Cluster, members: readonly Member[]): Promise<Member[]> {
  const upgraded: Member[] = [];
  for (const member of members) {
    upgraded.push(await cluster.restart(member, { isOld: false }));
    await cluster.run(3_000);
  }
  return upgraded;
}

test('two clusters of format 1 with one name and other voters keep their members through an upgrade', async () => {
  const cluster = new Cluster();
  const ours = await cluster.found('abc', () => ({ isOld: true }));
  const theirs = await startAll(cluster, 'xyz', true);
  await cluster.run(3_000);
  // A lost disk gives their configuration a higher version than ours.
  theirs.pop()?.kill();
  theirs.push(await cluster.start('z', { voters: [...'xyz'], isOld: true }));
  await cluster.run(5_000);
  const upgraded = await upgrade(cluster, [...ours, ...theirs]);
  expect(upgraded.map(({ roles }) => roles)).toEqual(['a b c', 'a b c', 'a b c', 'x y z', 'x y z', 'x y z']);
  expect(upgraded.filter(({ isLeader }) => isLeader)).toHaveLength(2);
});

test('a change of members in one of two such clusters does not capture the other', async () => {
  const cluster = new Cluster();
  const founded = [...(await cluster.found('abc', () => ({ isOld: true }))), ...(await startAll(cluster, 'xyz', true))];
  await cluster.run(3_000);
  const [a, , , x] = await upgrade(cluster, founded);
  expect(a.status.term).toBeGreaterThan(x.status.term);
  await cluster.settled(a.members.add('d'));
  await cluster.run(500);
  expect(await cluster.outcome(x.map.set('theirs', true))).toBe('done');
  expect([a.map.peek('theirs'), x.map.peek('theirs')]).toEqual([undefined, true]);
});

test.each([1, 2])(
  'founders without join stay out of a cluster of format %i that has none of their ids',
  async (format) => {
    const cluster = new Cluster();
    const founded = await cluster.found('abc', () => ({ isOld: format === 1 }));
    const ours = format === 1 ? await upgrade(cluster, founded) : founded;
    const theirs = await startAll(cluster, 'xyz');
    await cluster.run(5_000);
    expect([...ours, ...theirs].map(({ roles }) => roles)).toEqual([
      'a b c',
      'a b c',
      'a b c',
      'x y z',
      'x y z',
      'x y z',
    ]);
    expect(theirs.filter(({ isLeader }) => isLeader)).toHaveLength(1);
  },
);
