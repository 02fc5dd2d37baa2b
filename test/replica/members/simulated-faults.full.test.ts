// Faults that random worlds have found (`npm run simulate -- --replicas`).
import { afterEach, describe, expect, test, vi } from 'vitest';
import { FormatUpgrade } from '../../../src/replica/core/raft/format-upgrade.ts';
import { Cluster, codeOf, isLog, type Member } from './cluster.ts';

test('a replica whose admission was lost with its leader joins again, though it has entries', async () => {
  const cluster = new Cluster();
  const [a, b, c] = await cluster.found('abc');
  cluster.drop((flight) => isLog(flight) && flight.from === a && [b, c].includes(flight.to) && a.roles !== 'a b c');
  const d = await cluster.start('d', { join: true });
  await cluster.until(() => d.status.lastIndex > 0);
  a.kill();
  await cluster.until(() => d.role === 'voter' || d.role === 'removed');
  expect([d.role, d.codes]).toEqual(['voter', []]);
});

test('a voter that has missed its promotion gets the log from a new leader, while the third voter is dead', async () => {
  const cluster = new Cluster('subjects');
  const [a, b] = await cluster.found('ab');
  const isPromoted = (): boolean => a.roles === 'a b c';
  const reconnect = cluster.drop((flight) => isLog(flight) && flight.to.id === 'c' && isPromoted());
  const c = await cluster.start('c', { join: true });
  await cluster.until(isPromoted);
  await cluster.write('second');
  await cluster.run(200);
  a.kill();
  reconnect();
  expect(c.role).toBe('staging');
  await cluster.write('third', b);
  expect(c.role).toBe('voter');
});

describe('a follower is rolled back just before the first change of members', () => {
  afterEach(() => void vi.restoreAllMocks());

  /** The leader has last heard from `c` that it knows format 2. */
  async function upgraded(): Promise<{ cluster: Cluster; a: Member; c: Member }> {
    const cluster = new Cluster();
    const members: Member[] = [];
    for (const member of await cluster.found('abc', () => ({ isOld: true, timeoutMs: 2_000 }))) {
      members.push(await cluster.restart(member, { isOld: false }));
    }
    const [a, , c] = members;
    await cluster.elect(a);
    await cluster.write('upgraded');
    await cluster.run(100);
    return { cluster, a, c };
  }

  async function changeAfterRollback(): Promise<readonly [outcome: string, format: number]> {
    const { cluster, a, c } = await upgraded();
    await cluster.restart(c, { isOld: true });
    return [await cluster.outcome(a.members.add('d')), a.status.format];
  }

  test('the change is refused, and the cluster keeps format 1', async () => {
    expect(await changeAfterRollback()).toEqual(['UPGRADE_NEEDED', 1]);
  });

  test('mutant: a leader that trusts an earlier acknowledgement locks the follower out', async () => {
    vi.spyOn(FormatUpgrade.prototype, 'isRecent').mockReturnValue(true);
    expect(await changeAfterRollback()).toEqual(['done', 2]);
  });

  test('a late acknowledgement of the newer release does not count', async () => {
    const { cluster, a, c } = await upgraded();
    const late = cluster.hold(({ from, message }) => from === c && message.kind === 'acknowledgement');
    await cluster.write('late');
    await cluster.run(50);
    await cluster.restart(c, { isOld: true });
    const slow = cluster.hold(({ from, message }) => from.id === 'b' && message.kind === 'acknowledgement');
    await cluster.outcome(a.members.add('d'));
    late.deliver();
    await cluster.run(5);
    const outcome = codeOf(a.members.add('d'));
    slow.stop();
    slow.deliver();
    expect([await cluster.settled(outcome), a.status.format]).toEqual(['UPGRADE_NEEDED', 1]);
  });

  test('while it is still down, a joining replica says what it waits for, and the log does not grow', async () => {
    const { cluster, a, c } = await upgraded();
    c.kill();
    const d = await cluster.start('d', { join: true });
    await cluster.until(() => d.codes.includes('UPGRADE_NEEDED'));
    const { lastIndex } = a.status;
    await cluster.run(3_000);
    expect(a.status).toMatchObject({ format: 1, lastIndex });
    await cluster.settled(a.members.remove('c'));
    await cluster.until(() => d.role === 'voter');
  });
});

test('a follower whose first change of members was never committed catches up while the member that it would remove leads', async () => {
  const cluster = new Cluster();
  const members: Member[] = [];
  for (const member of await cluster.found('abcde', () => ({ isOld: true }))) {
    members.push(await cluster.restart(member, { isOld: false }));
  }
  const [a, b, c] = members;
  await cluster.elect(a);
  cluster.drop((flight) => isLog(flight) && flight.from === a && flight.to !== b && a.status.format === 2);
  void codeOf(a.members.remove('c'));
  await cluster.until(() => b.status.format === 2);
  a.kill();
  // Failed campaigns raise its term, so it accepts no entries until it has rejected a heartbeat of the next leader.
  const { term } = b.status;
  const allowElections = cluster.drop(
    ({ from, message }) => message.kind === (from === b ? 'voteRequest' : 'preVoteRequest'),
  );
  // It waits longer for votes after each one (rule 5, slow writes).
  await cluster.until(() => b.status.term > term + 4, 120_000);
  allowElections();
  const heal = cluster.cutOff(b);
  await cluster.elect(c);
  await cluster.write('later');
  heal();
  expect(await cluster.outcome(b.map.get('later'))).toBe('done');
  expect([b.roles, b.status.format]).toEqual(['a b c d e', 1]);
});
