// Planned changes of members, through the public API (docs/internals/replication.md, rules 33 to 44). The names in brackets
// are the scenarios of etcd-io/raft and hashicorp/raft that a test restates.
import { describe, expect, test } from 'vitest';
import { Cluster, codeOf, isLog, type Member } from './cluster.ts';

/** Writes through `by` without a pause. The result stops that, and returns the outcomes. */
function keepWriting(cluster: Cluster, by: Member): () => Promise<readonly string[]> {
  const outcomes: string[] = [];
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) {
      outcomes.push(await codeOf(by.map.set('count', outcomes.length)));
      await new Promise<void>((resolve) => cluster.clock.setTimer(20, resolve));
    }
  })();
  return async () => {
    isWriting = false;
    await cluster.settled(writing);
    return [...new Set(outcomes)];
  };
}

describe.each(['subjects', 'addresses'] as const)('on a transport with %s', (transport) => {
  test('H68: a cluster grows from one to five and shrinks to three, and no write fails (JoinNode, RemoveFollower)', async () => {
    const cluster = new Cluster(transport);
    const [a] = await cluster.found('a');
    const stop = keepWriting(cluster, a);
    const [b, c, d, e] = [
      await cluster.join('b'),
      await cluster.join('c'),
      await cluster.join('d'),
      await cluster.join('e'),
    ];
    expect([e.roles, e.status.size, e.map.peek('first')]).toEqual(['a b c d e', 5, true]);
    await cluster.settled(b.members.remove('d', 'e'));
    expect(await stop()).toEqual(['done']);
    await cluster.until(() => d.status.state === 'CLOSED' && e.status.state === 'CLOSED');
    expect([c.roles, d.role, d.codes, e.codes]).toEqual(['a b c', 'removed', ['MEMBER_REMOVED'], ['MEMBER_REMOVED']]);
    expect([a.status.term, ...a.codes, ...b.codes, ...c.codes]).toEqual([1]);
    a.kill();
    await cluster.write('last', c);
  });

  test('H46: a leader that is removed hands over first, and no write fails (RemoveLeader, remove_leader)', async () => {
    const cluster = new Cluster(transport);
    const [a, b, c] = await cluster.found('abc');
    const stop = keepWriting(cluster, c);
    const startMs = cluster.clock.nowMs();
    await cluster.settled(a.members.remove('a'));
    expect(cluster.clock.nowMs() - startMs).toBeLessThan(400);
    expect(await stop()).toEqual(['done']);
    await cluster.until(() => a.role === 'removed');
    expect([b.roles, a.isLeader, cluster.mostLeaders]).toEqual(['b c', false, 1]);
    expect(await cluster.settled(a.map.get('first'))).toBe(true);
  });

  test('a learner serves reads and forwards writes, and votes once it is promoted (ReadOnlyWithLearner)', async () => {
    const cluster = new Cluster(transport);
    const [a] = await cluster.found('a');
    const b = await cluster.join('b', { role: 'learner', reads: 'quorum' });
    await cluster.write('forwarded', b);
    await cluster.write('last', a);
    expect([await cluster.settled(b.map.get('last')), b.status.counts]).toEqual([true, false]);
    await cluster.settled(b.members.promote('b'));
    expect([a.roles, b.status.counts]).toEqual(['a b', true]);
  });

  test('a restart is the same call, and changes no role', async () => {
    const cluster = new Cluster(transport);
    const [a] = await cluster.found('a');
    const b = await cluster.join('b');
    await cluster.settled(a.members.demote('b'));
    const [again] = [await cluster.restart(b), await cluster.restart(a)];
    await cluster.write('last', again);
    expect([again.roles, again.codes]).toEqual(['a b:learner', []]);
  });

  test('a directory that was lost is replaced under the same id, without a command', async () => {
    const cluster = new Cluster(transport);
    const [a, b, c] = await cluster.found('abc');
    c.kill();
    const replacement = await cluster.start('c', c.options);
    await cluster.until(() => replacement.role === 'voter');
    await cluster.run(200);
    a.kill();
    await cluster.write('last', b);
    expect([replacement.map.peek('first'), replacement.codes]).toEqual([true, []]);
  });
});

test('list() has roles, addresses and activity on any member, and peek() needs no leader', async () => {
  const cluster = new Cluster('addresses');
  const [a, b, c] = await cluster.found('abc');
  await cluster.settled(a.members.add('d', { role: 'learner', address: 'at://d' }));
  await cluster.run(100);
  c.kill();
  await cluster.write('missed');
  await cluster.run(2_000);
  const listed = await cluster.settled(b.members.list());
  expect(listed).toMatchObject([
    { id: 'a', role: 'voter', address: 'at://a', isLeader: true, isActive: true, entriesBehind: 0 },
    { id: 'b', isLeader: false, isActive: true, entriesBehind: 0 },
    { id: 'c', isActive: false, entriesBehind: 1 },
    { id: 'd', role: 'learner', address: 'at://d', isActive: false, lastHeardMs: undefined, entriesBehind: undefined },
  ]);
  expect(listed[2]?.lastHeardMs).toBeGreaterThanOrEqual(2_000);
  a.kill();
  expect(await cluster.outcome(b.members.list())).toBe('NO_ANSWER');
  expect(b.members.peek()[0]).toMatchObject({ id: 'a', isLeader: false, isActive: undefined });
});

test('add() reserves an id, and the first hello supplies the directory and keeps the role (add_single)', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  await cluster.settled(Promise.all([a.members.add('b'), a.members.add('c', { role: 'learner' })]));
  expect(a.roles).toBe('a b:staging c:learner');
  await cluster.write('alone');
  const c = await cluster.start('c', { join: true });
  await cluster.join('b');
  expect([c.roles, c.map.peek('alone')]).toEqual(['a b c:learner', true]);
});

test('repeating a change is harmless, and a wrong one says why (AddKnownPeer, RemoveUnknownPeer)', async () => {
  const cluster = new Cluster();
  const [a, b] = await cluster.found('abc');
  await cluster.settled(b.members.remove('c'));
  const { lastIndex } = a.status;
  const { members } = b;
  const calls = [members.remove('c'), members.add('b'), members.promote('b'), members.remove('x'), members.demote('x')];
  calls.push(members.add('b', { role: 'learner' }), members.remove('a', 'b'));
  const refusals = ['UNKNOWN_MEMBER', 'UNKNOWN_MEMBER', 'INVALID_CHANGE', 'UNSAFE_CHANGE'];
  expect(await cluster.settled(Promise.all(calls.map(codeOf)))).toEqual(['done', 'done', 'done', ...refusals]);
  expect(a.status.lastIndex).toBe(lastIndex);
});

test('a change that would cost the quorum is refused, and names the silent member', async () => {
  const cluster = new Cluster();
  const [a, , c] = await cluster.found('abc');
  c.kill();
  await expect(cluster.settled(a.members.remove('b'))).rejects.toMatchObject({
    code: 'UNSAFE_CHANGE',
    message: expect.stringContaining('no quorum without c'),
  });
  await cluster.settled(a.members.remove('b', 'c'));
  await cluster.write('alone');
  expect([a.roles, await cluster.outcome(a.map.replica.leave()), a.isLeader]).toEqual(['a', 'UNSAFE_CHANGE', true]);
});

test('H64: the leader of two leaves, and the other one goes on alone (replace_leader)', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  const b = await cluster.join('b');
  await cluster.settled(a.map.replica.leave());
  await cluster.write('alone', b);
  expect([b.roles, a.status.state, a.codes]).toEqual(['b', 'CLOSED', []]);
});

test('H64: an entry that lacked a quorum commits when a removal makes the quorum smaller (CommitAfterRemoveNode)', async () => {
  const cluster = new Cluster();
  const [a, b] = await cluster.found('ab');
  cluster.drop((flight) => flight.to === b && isLog(flight));
  const write = a.map.set('waiting', true);
  await cluster.settled(a.members.remove('b'));
  expect(await cluster.outcome(write)).toBe('done');
});

test('a leader that is demoted hands over, and goes on as a learner (remove_leader_stepdown)', async () => {
  const cluster = new Cluster();
  const [a, b] = await cluster.found('abc');
  await cluster.settled(b.members.demote('a'));
  await cluster.write('last', a);
  expect([a.roles, a.isLeader, a.codes]).toEqual(['a:learner b c', false, []]);
});

test('promote() of a member that does not catch up says so, and the member votes once it has', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  const b = await cluster.join('b', { role: 'learner' });
  const heal = cluster.cutOff(b);
  await expect(cluster.settled(a.members.promote('b'))).rejects.toThrow(/b has not caught up .* it stays staging/);
  heal();
  await cluster.until(() => b.role === 'voter');
});

test('a cluster has 32 members at most', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  for (let count = 1; count < 32; count++) await cluster.settled(a.members.add(`m${count}`));
  expect(await cluster.outcome(a.members.add('b'))).toBe('INVALID_CHANGE');
  const b = await cluster.start('b', { join: true });
  await cluster.until(() => b.codes.includes('INVALID_CHANGE'));
  await cluster.settled(a.members.remove('m1'));
  await cluster.until(() => b.role === 'voter');
});

test('H70: all members move to new addresses at once, and find each other through join', async () => {
  const cluster = new Cluster('addresses');
  const founders = await cluster.found('abc');
  for (const founder of founders) founder.kill();
  for (const each of founders) await cluster.restart(each, { address: `new://${each.id}`, join: 'new://a' });
  await cluster.write('moved');
  const addresses = () => cluster.leader.members.peek().map(({ address }) => address);
  await cluster.until(() => addresses().join() === 'new://a,new://b,new://c');
  await cluster.settled(cluster.leader.members.update('b', { address: 'proxy://b' }));
  await cluster.run(2_000);
  expect(addresses()).toEqual(['new://a', 'proxy://b', 'new://c']);
});

test('over subjects, entries go once to all voters, and a learner gets only committed ones, in its inbox', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  const [b, c, d] = [await cluster.join('b'), await cluster.join('c'), await cluster.join('d')];
  await cluster.settled(a.members.demote('d'));
  await cluster.elect(b);
  const flights = cluster.record(({ message }) => message.kind === 'appendRequest' && message.entries.length > 0);
  await cluster.write('last');
  await cluster.run(50);
  const { lastIndex } = b.status;
  expect(flights).toMatchObject([
    { to: { id: a.id }, subject: 'graft.map.b.to.followers' },
    { to: { id: c.id }, subject: 'graft.map.b.to.followers' },
    { to: { id: d.id }, subject: 'graft.map.d.replica', message: { commitIndex: lastIndex } },
  ]);
});

test.each([
  [{ voters: ['a'] }, /is not one of cluster.voters .* add join/],
  [{}, /has no voters, and join is not given/],
  [{ join: 'at://a' }, /join must be true or false/],
  [{ voters: ['b'], role: 'learner' }, /"b" is one of cluster.voters/],
  [{ join: true, role: 'witness' }, /role is "witness"/],
  [{ join: true, isOld: true }, /rpc does not declare format: 2/],
] as const)('a start with %j is refused', async (options, message) => {
  await expect(new Cluster().start('b', options)).rejects.toThrow(message);
});

test.each([true, [], '', 7, ['at://a', 'a b']])('with addresses, join: %j is refused', async (join) => {
  await expect(new Cluster('addresses').start('b', { join })).rejects.toMatchObject({ code: 'INVALID_OPTION' });
});

test('wrong arguments and a closed replica are refused', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  const { members } = a;
  const calls = [
    members.remove(),
    members.add('b', { role: 'staging' }),
    members.update('a', {}),
    members.demote('a b'),
  ];
  expect(await Promise.all(calls.map(codeOf))).toEqual([
    'INVALID_OPTION',
    'INVALID_OPTION',
    'INVALID_OPTION',
    'INVALID_ID',
  ]);
  await cluster.settled(a.map.close());
  expect(await codeOf(members.list())).toBe('NODE_CLOSED');
});
