// Rule 28, snapshots: a join that makes progress needs one snapshot, however slow it is and whoever leads meanwhile.
import { describe, expect, test, vi } from 'vitest';
import { OutgoingSnapshots } from '../../src/replica/core/raft/snapshots/outgoing-snapshots.ts';
import { ReplicaLog } from '../../src/replica/log/replica-log.ts';
import { ApplyQueue } from '../../src/replica/machine/apply-queue.ts';
import { DatabasePersistence } from '../../src/replica/machine/persistent/database-persistence.ts';
import { ReplicaShell } from '../../src/replica/replica-shell.ts';
import { Compactor } from '../../src/replica/snapshots/compactor.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { Cluster } from './members/cluster.ts';
import { inMemory, Ledger, memberWith, mutate } from './persistent/ledger.ts';

const ledgerOf = ({ options: { machine } }) => machine.ledger ?? machine;
const isData = ({ message }) => message.kind === 'snapshotPart' && message.data.length > 0;

/** A cluster with a state of 200 kB and compacted logs. */
async function compacted(ids: string, machine, transport?: 'addresses') {
  const cluster = new Cluster(transport);
  const members = await cluster.found(ids, () => memberWith(machine()));
  async function compact(bytes = 5_000) {
    for (let round = 0; round < 4; round++) {
      await cluster.write('x'.repeat(bytes));
      await cluster.run(20);
      for (const { map } of members) await cluster.settled(map.replica.takeSnapshot());
    }
  }
  await compact(50_000);
  const parts = cluster.record(isData);
  const join = (ledger = new Ledger()) =>
    cluster.start('z', { ...memberWith(ledger), join: transport ? 'at://a' : true });
  /**
   * Waits until a member is a voter, and returns the sender of each transfer that went beyond its first window. That much may
   * leave before a leader learns that no snapshot is needed.
   */
  async function sendersTo(member) {
    await cluster.until(() => member.role === 'voter');
    expect([ledgerOf(member).count('restore'), member.codes]).toEqual([1, []]);
    expect(ledgerOf(member).rows).toEqual(ledgerOf(cluster.leader).rows);
    const later = parts.filter(({ message: { offset, data } }) => offset <= 16_384 && offset + data.length > 16_384);
    return later.map(({ from }) => from.id);
  }
  const slowDown = () => cluster.delay(({ message }) => message.kind === 'snapshotPart', 700);
  const untilUnderway = () => cluster.until(() => parts.at(-1)?.message.offset > 16_384);
  return { cluster, members, parts, compact, join, sendersTo, slowDown, untilUnderway };
}

describe.each([
  ['in memory', inMemory],
  ['in a database', () => new Ledger()],
])('with a state %s', (_where, machine) => {
  async function duringRestore(ids: string) {
    const world = await compacted(ids, machine);
    const ledger = new Ledger();
    let endRestore: () => void;
    const ended = new Promise((resolve) => {
      endRestore = resolve;
    });
    ledger.before.chunk = () => ended;
    const z = await world.join(ledger);
    await world.cluster.until(() => ledger.count('chunk') === 1);
    return { ...world, z, endRestore };
  }

  test("a restore outlasts the leader's timeout and its compactions, and keeps no snapshot open", async () => {
    const { cluster, members, z, compact, endRestore, sendersTo } = await duringRestore('a');
    await cluster.run(65_000);
    await compact();
    expect(ledgerOf(members[0]).openSnapshots).toBe(0);
    endRestore();
    expect(await sendersTo(z)).toEqual(['a']);
  });

  test('a restore outlasts an election, and the new leader continues from its log', async () => {
    const { cluster, members, z, endRestore, sendersTo } = await duringRestore('ab');
    await cluster.write('later');
    await cluster.run(20);
    await cluster.settled(members[1].map.replica.takeSnapshot());
    await cluster.elect(members[1]);
    await cluster.run(6_000);
    endRestore();
    expect(await sendersTo(z)).toEqual(['a']);
  });

  test.each([
    ['the same leader', 'a', undefined],
    ['changing leaders', 'abc', undefined],
    ['changing leaders, on a transport with addresses', 'abc', 'addresses'],
  ])('a transfer outlasts many terms with %s', async (_who, ids, transport) => {
    const { cluster, members, join, sendersTo, slowDown, untilUnderway } = await compacted(ids, machine, transport);
    slowDown();
    const z = await join();
    await untilUnderway();
    let terms = 0;
    while (ledgerOf(z).count('restore') === 0) {
      expect(++terms).toBeLessThan(40);
      if (ids === 'a') await cluster.settled(members[0].map.replica.election.stepDown());
      await cluster.elect(members[terms % members.length]);
    }
    expect(terms).toBeGreaterThan(1);
    expect(await sendersTo(z)).toEqual(['a']);
  });

  test('the new leader takes over from one that is cut off, which closes its snapshot', async () => {
    const { cluster, members, join, sendersTo, slowDown, untilUnderway } = await compacted('abc', machine);
    slowDown();
    const z = await join();
    await untilUnderway();
    cluster.cutOff(members[0]);
    expect(await sendersTo(z)).toEqual(['a', cluster.leader.id]);
    expect(ledgerOf(members[0]).openSnapshots).toBe(0);
  });

  test.each(['restarts', 'loses its disk', 'outlives the sender'])(
    'a member that %s after an election gets the snapshot of the new leader',
    async (fault) => {
      const { cluster, members, join, slowDown, untilUnderway } = await compacted('abc', machine);
      slowDown();
      let z = await join();
      await untilUnderway();
      await cluster.elect(members[1]);
      if (fault === 'restarts') z = await cluster.restart(z, memberWith(new Ledger(ledgerOf(z).file)));
      else if (fault === 'outlives the sender') await cluster.settled(members[1].members.remove('a'));
      else {
        z.kill();
        z = await join();
      }
      await cluster.until(() => z.role === 'voter');
      expect([ledgerOf(z).rows, z.codes]).toEqual([ledgerOf(cluster.leader).rows, []]);
      await cluster.until(() => members.every((member) => ledgerOf(member).openSnapshots === 0));
    },
  );

  test('a re-elected leader starts over for a member that ignores the earlier term, as release 0.3 does', async () => {
    const { cluster, members, join, sendersTo, slowDown, untilUnderway } = await compacted('a', machine);
    cluster.drop(({ from, message }) => message.kind === 'snapshotPart' && message.term < from.status.term);
    slowDown();
    const z = await join();
    await untilUnderway();
    await cluster.settled(members[0].map.replica.election.stepDown());
    expect(await sendersTo(z)).toEqual(['a', 'a']);
  });
});

/** `z` installs the snapshot of `a` only after `b` has been elected, and has sent it the log and a later write. */
async function afterLateSnapshot() {
  const cluster = new Cluster();
  const [a, b] = await cluster.found('abc', (id) => ({
    ...memberWith(new Ledger()),
    ...(id !== 'a' && { snapshotAfterBytes: 100_000_000 }),
  }));
  for (let round = 0; round < 4; round++) {
    await cluster.write('x'.repeat(50_000));
    await cluster.settled(a.map.replica.takeSnapshot());
  }
  const { expectSnapshot } = DatabasePersistence.prototype;
  let install: () => void;
  mutate(DatabasePersistence, 'expectSnapshot', async function (last) {
    await new Promise((resolve) => {
      install = resolve;
    });
    await expectSnapshot.call(this, last);
  });
  const z = await cluster.start('z', { ...memberWith(new Ledger()), join: true });
  await cluster.until(() => install !== undefined);
  await cluster.elect(b);
  await cluster.write('later');
  await cluster.until(() => z.role === 'voter' && ledgerOf(z).commands.includes('later'));
  cluster.cutOff(z);
  install();
  await cluster.run(100);
  return { cluster, b, z };
}

test("a former leader's snapshot does not undo what the new leader has replicated meanwhile", async () => {
  const { cluster, b, z } = await afterLateSnapshot();
  expect([z.role, ledgerOf(z).rows, z.codes]).toEqual(['voter', ledgerOf(b).rows, []]);
  cluster.drop(() => true);
  const restarted = await cluster.restart(z, memberWith(new Ledger(ledgerOf(z).file)));
  expect([restarted.role, ledgerOf(restarted).rows]).toEqual(['voter', ledgerOf(b).rows]);
});

test('mutant: restored over a newer state, that snapshot loses an applied write', async () => {
  mutate(ApplyQueue, 'replace', (_index, restore) => restore());
  const { b, z } = await afterLateSnapshot();
  expect([b, z].map((member) => ledgerOf(member).commands.includes('later'))).toEqual([true, false]);
});

test('a former leader that needs a snapshot itself reports no failure of its own transfer', async () => {
  const { cluster, members, compact, untilUnderway } = await compacted('abc', () => new Ledger());
  // The sender reads ahead, and must not have reached the end.
  for (let round = 0; round < 6; round++) await compact(50_000);
  const [a, b] = members;
  cluster.delay(({ from, message }) => from === a && message.kind === 'snapshotPart', 1_500);
  // For a staging member, the next leader would keep its log.
  const z = await cluster.start('z', { ...memberWith(new Ledger()), join: true, role: 'learner' });
  await untilUnderway();
  await cluster.elect(b);
  const heal = cluster.drop(({ to, message }) => to === a && message.kind === 'appendRequest');
  for (let round = 0; round < 4; round++) {
    await cluster.write('x'.repeat(5_000));
    await cluster.run(20);
    await cluster.settled(b.map.replica.takeSnapshot());
  }
  heal();
  await cluster.until(() => ledgerOf(a).count('restore') === 1);
  await cluster.until(() => ledgerOf(z).rows.length === ledgerOf(b).rows.length);
  expect([ledgerOf(a).rows, ledgerOf(z).rows]).toEqual([ledgerOf(b).rows, ledgerOf(b).rows]);
  expect([a.codes, z.codes]).toEqual([[], []]);
});

test('a leader that is re-elected while it measures its database does not read it again', async () => {
  const { cluster, members, join, sendersTo } = await compacted('a', () => new Ledger());
  const ledger = ledgerOf(members[0]);
  ledger.before.read = () => timePassed(cluster.clock, 1_500);
  const z = await join();
  await cluster.until(() => ledger.openSnapshots === 1);
  await cluster.settled(members[0].map.replica.election.stepDown());
  expect([await sendersTo(z), ledger.count('snapshot')]).toEqual([['a'], 1]);
});

test.each([
  ['a database that is captured after an election is not sent under the earlier term', false],
  ['mutant: otherwise its parts claim a term whose leader lacked those entries', true],
])('%s', async (_claim, isMutant) => {
  if (isMutant) mutate(OutgoingSnapshots, 'mayBeOfLaterTerm', () => false);
  const { cluster, members, join, sendersTo } = await compacted('a', () => new Ledger());
  const { capture } = DatabasePersistence.prototype;
  let captures = 0;
  mutate(DatabasePersistence, 'capture', async function () {
    if (++captures === 1) await timePassed(cluster.clock, 5_000);
    return await capture.call(this);
  });
  const mislabelled = cluster.record(({ message }) => message.last?.term > message.term);
  const z = await join();
  await cluster.until(() => captures === 1);
  await cluster.settled(members[0].map.replica.election.stepDown());
  expect([await sendersTo(z), captures, mislabelled.length > 0]).toEqual([['a'], 2, isMutant]);
});

test("a follower answers a new leader's first probe as soon as the term is durable", async () => {
  const { cluster, members, compact, parts } = await compacted('abc', inMemory);
  const [a, b, c] = members;
  cluster.drop(({ from, to }) => from === a && to === c);
  await compact();
  const { logWritten } = ReplicaShell.prototype;
  mutate(ReplicaShell, 'logWritten', function (write) {
    cluster.clock.setTimer(this.settings.id === c.id ? 20 : 0, () => logWritten.call(this, write));
  });
  const timesMs: number[] = [];
  cluster.record(
    ({ from, message }) => from === b && message.kind === 'snapshotPart' && timesMs.push(cluster.clock.nowMs()),
  );
  await cluster.elect(b);
  await cluster.until(() => parts.length > 0);
  expect(timesMs.at(-1) - timesMs[0]).toBeLessThan(50);
});

test.each([
  ['logGrown', true],
  ['corruptEntries', false],
  ['memory', false],
  ['idle', false],
  ['cleaning', false],
] as const)('a compaction for %s keeps the log for a staging member that is down: %s', async (reason, isKept) => {
  using request = vi.spyOn(Compactor.prototype, 'request');
  const { cluster, compact, join } = await compacted('a', inMemory);
  cluster.drop(({ message }) => message.kind === 'snapshotPart');
  const z = await join();
  await cluster.until(() => cluster.leader.roles.includes('staging'));
  z.kill();
  await compact();
  await cluster.write('later');
  await cluster.run(3_000);
  using dropPrefix = vi.spyOn(ReplicaLog.prototype, 'dropPrefix');
  await cluster.settled(request.mock.contexts[0].request(reason));
  expect(dropPrefix.mock.calls.length === 0).toBe(isKept);
});
