// Changes of members under faults (docs/internals/hazards.md). mutants.long.test.ts has further hazards.
// The names in brackets are the scenarios of etcd-io/raft and hashicorp/raft that a test restates.
import { describe, expect, test } from 'vitest';
import { Cluster, codeOf, type Flight, isLog, type Member } from './cluster.ts';

/** Commits enough for the leader to compact everything that a member lacks now. */
async function compact(cluster: Cluster): Promise<void> {
  for (let count = 0; count < 12; count++) await cluster.settled(cluster.leader.map.set('large', 'x'.repeat(9_000)));
}

const SNAPSHOTS = () => ({ snapshotAfterBytes: 1 });
const isSnapshot = ({ message }: Flight): boolean => message.kind === 'snapshotPart';

describe('an uncommitted configuration', () => {
  /** `a` has appended the removal of `c`, which `b` has not acknowledged. */
  async function removing(reachesB: boolean) {
    const cluster = new Cluster();
    const [a, b, c] = await cluster.found('abc');
    let isAppended = false;
    const heal = cluster.drop((flight) => {
      isAppended ||= a.roles === 'a b';
      return isAppended && (reachesB ? flight.message.kind === 'acknowledgement' : isLog(flight));
    });
    void codeOf(a.members.remove('c'));
    await cluster.until(() => (reachesB ? b : a).roles === 'a b');
    return { cluster, a, b, c, heal };
  }

  test('H42: counts after a restart', async () => {
    const { cluster, a } = await removing(false);
    await cluster.run(20);
    expect((await cluster.restart(a)).roles).toBe('a b');
  });

  test('H43: is undone when its entry is truncated', async () => {
    const { cluster, a, b, heal } = await removing(false);
    a.kill();
    heal();
    await cluster.write('other', b);
    const again = await cluster.restart(a);
    await cluster.write('last', again);
    expect(again.roles).toBe('a b c');
  });

  test('delays the next change, also under a new leader (NewLeaderPendingConfig)', async () => {
    const { cluster, a, b, heal } = await removing(true);
    const added = codeOf(b.members.add('d'));
    await cluster.restart(a);
    await cluster.run(3_000);
    expect(cluster.leader.roles).toBe('a b');
    heal();
    expect([await cluster.settled(added), cluster.leader.roles]).toEqual(['done', 'a b d:staging']);
  });
});

describe('a removed member', () => {
  test('H47: that is never told deposes nobody (RemoveFollower_SplitCluster)', async () => {
    const cluster = new Cluster();
    const [a, b, c] = await cluster.found('abc');
    cluster.drop(({ to, message }) => to === c && !('granted' in message));
    await cluster.settled(a.members.remove('c'));
    const { term } = a.status;
    await cluster.run(3_000);
    expect([c.status.state, a.isLeader, a.status.term, ...a.codes, ...b.codes]).toEqual(['PRE_CANDIDATE', true, term]);
  });

  test('that was down learns it when it starts, even from another leader', async () => {
    const cluster = new Cluster('addresses');
    const [a, b, c] = await cluster.found('abc');
    c.kill();
    await cluster.settled(a.members.remove('c'));
    await cluster.elect(b);
    const again = await cluster.restart(c);
    await cluster.until(() => again.status.state === 'CLOSED');
    expect(again.codes).toEqual(['MEMBER_REMOVED']);
  });

  test('that was cut off learns it when nobody sends it the log', async () => {
    const cluster = new Cluster();
    const [a, b, c] = await cluster.found('abc');
    const heal = cluster.cutOff(c);
    await cluster.settled(a.members.remove('c'));
    await cluster.elect(b);
    heal();
    await cluster.until(() => c.role === 'removed');
  });

  test('H66: comes back with rejoin, with its directory or an empty one, but not twice (ReJoinFollower)', async () => {
    const cluster = new Cluster();
    const [a, b, c] = await cluster.found('abc');
    await cluster.settled(a.members.remove('b', 'c'));
    for (const gone of [b, c]) gone.kill();
    const kept = await cluster.join('b', { storage: b.storage, rejoin: true });
    await cluster.join('c', { rejoin: true });
    expect([a.roles, kept.codes]).toEqual(['a b c', []]);
    await cluster.settled(a.members.remove('b'));
    await cluster.until(() => kept.role === 'removed');
    expect(a.roles).toBe('a c');
  });

  test('H61, H44: is added again, and replays its own removal and a cluster of one', async () => {
    const cluster = new Cluster();
    const [a] = await cluster.found('a');
    const b = await cluster.join('b');
    await cluster.settled(b.map.replica.leave());
    await cluster.settled(a.members.add('b'));
    const views = new Set<string>();
    const empty = await cluster.start('b', { join: true });
    await cluster.until(() => views.add(empty.roles) && empty.role === 'voter');
    expect([[...views], empty.codes]).toEqual([['', 'a b:staging', 'a b'], []]);
  });
});

test('H67: neither close() nor silence removes a member', async () => {
  const cluster = new Cluster();
  const [a, , c] = await cluster.found('abc');
  await cluster.settled(c.map.close());
  await cluster.run(12_000);
  expect(a.roles).toBe('a b c');
});

test('H50, H62: an empty directory under a reused id is no part of a quorum', async () => {
  const cluster = new Cluster();
  const [a, b, c] = await cluster.found('abc');
  const heal = cluster.cutOff(b);
  await cluster.write('without b');
  for (const gone of [a, c]) gone.kill();
  const empty = await cluster.start('c', c.options);
  heal();
  await cluster.run(3_000);
  expect([cluster.hasLeader, empty.role]).toEqual([false, 'joining']);
  await cluster.restart(a);
  expect(await cluster.settled(empty.map.get('without b'))).toBe(true);
});

test('H63: a new member takes a snapshot from before its admission (SnapshotRestore_PeerChange)', async () => {
  const cluster = new Cluster();
  await cluster.found('a', SNAPSHOTS);
  await compact(cluster);
  const parts = cluster.record(isSnapshot);
  const b = await cluster.join('b');
  expect([parts.length > 0, b.roles, b.map.peek('first')]).toEqual([true, 'a b', true]);
  expect((await cluster.restart(b)).roles).toBe('a b');
});

test('a snapshot brings a demotion and a promotion (RestoreVoterToLearner, RestoreLearnerPromotion)', async () => {
  const cluster = new Cluster();
  const [a, , c] = await cluster.found('abc', SNAPSHOTS);
  const parts = cluster.record(isSnapshot);
  let heal = cluster.cutOff(c);
  await cluster.settled(a.members.demote('c'));
  await compact(cluster);
  heal();
  await cluster.until(() => c.role === 'learner');
  const afterDemotion = parts.length;
  heal = cluster.drop((flight) => flight.to === c && isLog(flight) && a.roles === 'a b c');
  await cluster.settled(a.members.promote('c'));
  await compact(cluster);
  expect(c.role).toBe('staging');
  heal();
  await cluster.until(() => c.role === 'voter');
  expect([afterDemotion > 0, parts.length > afterDemotion]).toEqual([true, true]);
});

test('H71: a learner neither campaigns nor takes over (LearnerCampaign, LeadershipTransferIgnoresNonvoters)', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  const b = await cluster.join('b', { role: 'learner', priority: 9 });
  await cluster.run(1_500);
  const { election } = a.map.replica;
  expect([await cluster.outcome(election.transfer()), await cluster.outcome(election.transfer({ to: 'b' }))]).toEqual([
    'NO_HEIR',
    'NO_HEIR',
  ]);
  const campaigns = cluster.record(({ message }) => 'candidate' in message);
  a.kill();
  await cluster.run(3_000);
  expect([campaigns, b.status.state]).toEqual([[], 'FOLLOWER']);
});

test.each(['remove', 'demote'] as const)(
  'a transfer that fails leaves %s of its successor to go ahead (LeaderTransferRemoveNode)',
  async (verb) => {
    const cluster = new Cluster();
    const [a, , c] = await cluster.found('abc');
    cluster.drop((flight) => flight.to === c && isLog(flight));
    await cluster.write('without c');
    const calls = [a.map.replica.election.transfer({ to: 'c' }), a.members[verb]('c')];
    expect([await cluster.settled(Promise.all(calls.map(codeOf))), a.isLeader]).toEqual([['NO_HEIR', 'done'], true]);
  },
);

test('a single voter needs the second one for its lease as soon as that votes, and not before (AddNodeCheckQuorum)', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  const { term } = a.status;
  await cluster.settled(a.members.add('b'));
  await cluster.run(1_500);
  const b = await cluster.join('b');
  expect([a.isLeader, a.status.term]).toEqual([true, term]);
  b.kill();
  await cluster.run(500);
  expect(a.isLeader).toBe(false);
});

test('a learner with a higher term makes the cluster elect again (ClusterCanRegainStability_WhenNonVoterWithHigherTermJoin)', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  const b = await cluster.join('b', { role: 'learner' });
  const { clusterId } = a.status;
  b.election?.receive({
    kind: 'heartbeat',
    term: 50,
    leader: a.id,
    round: 1,
    heir: undefined,
    incarnation: 1,
    clusterId,
  });
  await cluster.until(() => a.isLeader && a.status.term > 50);
  await cluster.write('last', b);
});

test('H68: a restart of the new member or of the leader does not stall a join', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  const b = await cluster.start('b', { join: true });
  await cluster.until(() => a.roles === 'a b:staging');
  const [again] = [await cluster.restart(b), await cluster.restart(a)];
  await cluster.until(() => again.role === 'voter');
});

test('the report of a missing leader names the current voters that are silent', async () => {
  const cluster = new Cluster();
  const [a] = await cluster.found('a');
  (await cluster.join('b')).kill();
  await cluster.until(() => a.codes.includes('NO_LEADER'), 40_000);
  expect(a.errors.find(({ code }) => code === 'NO_LEADER')?.message).toContain('no message arrived from b');
});

describe('founding', () => {
  test('H69: all founders lose their disks, and join the members that came later', async () => {
    const cluster = new Cluster();
    const founders = await cluster.found('ab', () => ({ join: true }));
    const later = [await cluster.join('c'), await cluster.join('d'), await cluster.join('e')];
    for (const founder of founders) founder.kill();
    const empty = [await cluster.start('a', founders[0]?.options), await cluster.start('b', founders[1]?.options)];
    await cluster.until(() => empty.every(({ role }) => role === 'voter'));
    expect(new Set([...later, ...empty].map(({ status }) => status.clusterId)).size).toBe(1);
  });

  test('a replica with join that is no founder waits for a cluster', async () => {
    const cluster = new Cluster();
    const b = await cluster.start('b', { join: true, voters: ['a'] });
    await cluster.run(3_000);
    expect(b.status).toMatchObject({ role: 'joining', members: [], term: 0 });
    await cluster.start('a', { voters: ['a'] });
    await cluster.until(() => b.role === 'voter');
  });

  test('other voters are refused until the members have changed, and only logged afterwards', async () => {
    const cluster = new Cluster();
    const [a] = await cluster.found('a');
    await expect(cluster.restart(a, { voters: ['a', 'b'] })).rejects.toMatchObject({ code: 'INVALID_CLUSTER' });
    const again = await cluster.restart(a);
    await cluster.settled(again.members.add('c'));
    await cluster.run(50);
    const lines: string[] = [];
    const log = (text: string) => void lines.push(text);
    await cluster.restart(again, { voters: ['a', 'b'], logger: { debug: log, info: log, warn: log, error: log } });
    expect(lines).toContainEqual(expect.stringContaining('the members are a, c, as the log says, and not a, b'));
  });

  test('two clusters of one name report each other, and change nothing', async () => {
    const cluster = new Cluster();
    const [a] = await cluster.found('a');
    const heal = cluster.cutOff(a);
    const x = await cluster.start('x', { voters: ['x'] });
    await cluster.until(() => x.isLeader);
    heal();
    await cluster.run(500);
    expect([a.codes, x.codes, a.roles, x.roles]).toEqual([['CLUSTER_MISMATCH'], ['CLUSTER_MISMATCH'], 'a', 'x']);
  });
});

describe('a cluster of format 1', () => {
  const upgrade = async (cluster: Cluster, members: readonly Member[]): Promise<Member[]> => {
    const upgraded: Member[] = [];
    for (const member of members) upgraded.push(await cluster.restart(member, { isOld: false }));
    await cluster.write('upgraded');
    return upgraded;
  };

  test('keeps its format until the first change, and its cluster id of 0 for ever', async () => {
    const cluster = new Cluster();
    const [a, b, c] = await upgrade(cluster, await cluster.found('abc', () => ({ isOld: true })));
    await cluster.run(2_000);
    expect(a.status).toMatchObject({ format: 1, role: 'voter' });
    const [back] = await upgrade(cluster, [await cluster.restart(c, { isOld: true })]);
    const d = await cluster.join('d');
    for (const { status } of [a, b, back, d]) expect(status).toMatchObject({ format: 2, clusterId: 0, size: 4 });
    await expect(cluster.restart(d, { isOld: true, join: false, voters: ['d'] })).rejects.toMatchObject({
      code: 'UPGRADE_NEEDED',
    });
  });

  test('names the members that are not upgraded, and sends an old leader no new kind of message', async () => {
    const cluster = new Cluster();
    const [a, b, c] = await cluster.found('abc', (id) => ({ isOld: id === 'a' }));
    const requests = cluster.record(({ to, message }) => to === a && message.kind === 'changeRequest');
    await expect(cluster.settled(b.members.add('d'))).rejects.toThrow(
      /while a has a driver or storage without format: 2/,
    );
    expect(await cluster.settled(b.members.list())).toHaveLength(3);
    await cluster.elect(b);
    await expect(cluster.settled(c.members.add('d'))).rejects.toThrow(
      /while a has a driver or storage without format: 2/,
    );
    const d = await cluster.start('d', { join: true });
    await cluster.until(() => d.codes.includes('UPGRADE_NEEDED'));
    expect([requests, b.status.format]).toEqual([[], 1]);
    await upgrade(cluster, [a]);
    await cluster.until(() => d.role === 'voter');
  });

  test('can remove a dead member of the old release', async () => {
    const cluster = new Cluster();
    const [a, , c] = await cluster.found('abc', (id) => ({ isOld: id === 'c' }));
    c.kill();
    await cluster.settled(a.members.remove('c'));
    expect([a.roles, a.status.format]).toEqual(['a b', 2]);
  });

  test('does not let the first change depend on an old member that is to be removed next', async () => {
    const cluster = new Cluster();
    const [a] = await cluster.found('abc', (id) => ({ isOld: id !== 'a', timeoutMs: 1_000 }));
    expect([await cluster.outcome(a.members.remove('b', 'c')), a.status.format]).toEqual(['UNSAFE_CHANGE', 1]);
  });

  test('is not joined by a replica that only has a wrong list of voters', async () => {
    const cluster = new Cluster();
    const [a] = await upgrade(cluster, await cluster.found('ab', () => ({ isOld: true })));
    await cluster.start('c', { voters: ['a', 'b', 'c'] });
    await cluster.run(2_000);
    expect([a.roles, a.status.format]).toEqual(['a b', 1]);
  });

  test('replaces a lost directory without leaving its format', async () => {
    const cluster = new Cluster();
    const [, , c] = await upgrade(cluster, await cluster.found('abc', () => ({ isOld: true })));
    c.kill();
    const empty = await cluster.start('c', c.options);
    await cluster.until(() => empty.role === 'voter');
    expect(empty.status.format).toBe(1);
  });
});
