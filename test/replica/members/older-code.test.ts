// Rule 37, joining, and rule 38, a lost disk: a member that stores the log but cannot apply it gets no vote.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { MemberChanges } from '../../../src/replica/core/raft/member-changes.ts';
import { WriteProbe } from '../../../src/replica/core/raft/write-probe.ts';
import { EntrySender } from '../../../src/replica/core/replication/entry-sender.ts';
import { ReplicatedState } from '../../../src/replica/machine/replicated-state.ts';
import { Cluster, isLog, type Member } from './cluster.ts';

afterEach(() => void vi.restoreAllMocks());

/** All processes that start after the founders have machine version 1, until `upgrade` is called. */
async function foundBeforeRollback(ids: string): Promise<{ cluster: Cluster; founders: Member[]; upgrade(): void }> {
  const { requireVersion } = ReplicatedState.prototype;
  const spy = vi.spyOn(ReplicatedState.prototype, 'requireVersion');
  const cluster = new Cluster();
  const founders = await cluster.found(ids);
  await cluster.until(() => founders.every(({ status }) => status.machineVersion === 4));
  const newer = new Set(spy.mock.contexts);
  spy.mockImplementation(function (version, source) {
    if (!newer.has(this)) Object.assign(this, { codeVersion: 1 });
    requireVersion.call(this, version, source);
  });
  return { cluster, founders, upgrade: () => spy.mockRestore() };
}

/** The log arrives just after the member has answered a heartbeat. */
async function failsToApply(cluster: Cluster, start: () => Promise<Member>, afterMs = 300): Promise<Member> {
  const log = cluster.hold(isLog);
  const member = await start();
  await cluster.run(afterMs);
  const responses = cluster.record(({ from, message }) => from === member && message.kind === 'heartbeatResponse');
  await cluster.until(() => responses.length > 0);
  log.stop();
  log.deliver();
  await cluster.until(() => member.status.state === 'CLOSED');
  expect(member.codes).toEqual(['MACHINE_TOO_OLD']);
  return member;
}

describe('a replica with older code joins a cluster of one', () => {
  async function joined(restarts: number) {
    const { cluster, founders, upgrade } = await foundBeforeRollback('a');
    const [a] = founders;
    let b = await failsToApply(cluster, () => cluster.start('b', { join: true }));
    for (let restart = 0; restart < restarts; restart++) {
      await cluster.run(130);
      b = await cluster.restart(b);
      await cluster.until(() => b.status.state === 'CLOSED');
    }
    await cluster.run(2_000);
    return { cluster, a, b, upgrade };
  }

  test.each([0, 10])('it stays staging through %i restarts, and votes once it has the newer code', async (restarts) => {
    const { cluster, a, b, upgrade } = await joined(restarts);
    expect([a.roles, a.isLeader]).toEqual(['a b:staging', true]);
    await cluster.write('second');
    upgrade();
    const upgraded = await cluster.restart(b);
    await cluster.until(() => upgraded.role === 'voter');
  });

  test('mutant: if an earlier heartbeat counts, it is promoted, and nobody leads', async () => {
    vi.spyOn(MemberChanges.prototype, 'hasSurvivedCatchUp').mockReturnValue(true);
    // This replica closes so fast that the write probe alone would stop it too.
    vi.spyOn(WriteProbe.prototype, 'isPersistedBy').mockReturnValue(true);
    const { a } = await joined(0);
    expect([a.roles, a.isLeader]).toEqual(['a b', false]);
  });

  test('mutant: if a restarted process is not told the commit index, it is promoted, and nobody leads', async () => {
    vi.spyOn(EntrySender.prototype, 'onHello').mockReturnValue();
    const { a } = await joined(10);
    expect([a.roles, a.isLeader]).toEqual(['a b', false]);
  });
});

describe('a new directory with older code appears under the id of a silent voter', () => {
  async function rolesAfterwards(): Promise<string> {
    const { cluster, founders } = await foundBeforeRollback('abc');
    const [a, , c] = founders;
    c.kill();
    await failsToApply(cluster, () => cluster.start('c', c.options), 1_500);
    await cluster.run(2_000);
    return a.roles;
  }

  test('it does not replace the listed one', async () => {
    expect(await rolesAfterwards()).toBe('a b c');
  });

  test('mutant: if an earlier heartbeat counts, the listed one loses its vote', async () => {
    vi.spyOn(MemberChanges.prototype, 'hasSurvivedCatchUp').mockReturnValue(true);
    expect(await rolesAfterwards()).toBe('a b c:staging');
  });
});
