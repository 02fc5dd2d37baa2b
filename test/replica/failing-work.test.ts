// Failing work under `lead()` does not leave replicas without a leader (docs/internals/election.md, rule 10).
import { afterEach, describe, expect, test, vi } from 'vitest';
import { ReplicaShell } from '../../src/replica/replica-shell.ts';
import { Hosts } from '../host/hosts.ts';
import { Cluster } from './members/cluster.ts';

afterEach(() => void vi.restoreAllMocks());

const untilAborted = ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve));

/** Starts replicas whose work throws, except on those in `healthy`. */
async function failing(ids: string, retry: boolean) {
  const cluster = new Cluster();
  const members = await cluster.found(ids);
  const [healthy, runs] = [new Set<string>(), [] as string[]];
  for (const { id, map } of members) {
    const work = async (leadership) => {
      runs.push(id);
      if (!healthy.has(id)) throw new Error('a bad row');
      await untilAborted(leadership);
    };
    map.replica.lead(work, { retry }).catch(() => undefined);
  }
  return { cluster, members, healthy, runs };
}

async function longestWithoutLeaderMs(cluster: Cluster, forMs: number): Promise<number> {
  let [longestMs, currentMs] = [0, 0];
  for (let passedMs = 0; passedMs < forMs; passedMs += 20) {
    await cluster.run(20);
    currentMs = cluster.all.some(({ isLeader }) => isLeader) ? 0 : currentMs + 20;
    longestMs = Math.max(longestMs, currentMs);
  }
  return longestMs;
}

describe.each(['a', 'abc', 'abcde'])('work throws on all of the replicas %s', (ids) => {
  test.each([true, false])('with retry: %s, they lack a leader only during transfers', async (retry) => {
    const { cluster, runs } = await failing(ids, retry);
    expect(await longestWithoutLeaderMs(cluster, 40_000)).toBeLessThanOrEqual(20);
    await cluster.write('later');
    // The backoffs are 1, 2, 4, 8 and 16 s.
    for (const id of ids) expect(runs.filter((each) => each === id)).toHaveLength(retry ? 6 : 1);
  });
});

test.each([
  ['a loop around lead()', undefined],
  ['retry with a pause of 1 ms', { firstPauseMs: 1, longestPauseMs: 1 }],
])('%s runs failing work at most once per election timeout in one term', async (_how, retry) => {
  const cluster = new Cluster();
  const [{ map }] = await cluster.found('a');
  const work = vi.fn(() => Promise.reject(new Error('a bad row')));
  const leadAgain = () => {
    if (work.mock.calls.length < 1_000) map.replica.lead(work, { retry }).catch(leadAgain);
  };
  leadAgain();
  expect(await longestWithoutLeaderMs(cluster, 5_000)).toBe(0);
  expect(work.mock.calls.length).toBeGreaterThan(2);
  expect(work.mock.calls.length).toBeLessThanOrEqual(11);
});

test('lead() rejects with the failure if the replica closes during that pause', async () => {
  const cluster = new Cluster();
  const [{ map }] = await cluster.found('a');
  const outcome = map.replica.lead(() => Promise.reject(new Error('a bad row'))).catch(({ code }) => code);
  await cluster.run(20);
  await cluster.settled(map.close());
  expect(await outcome).toBe('WORK_FAILED');
});

test('mutant: replicas that back off like nodes have no leader for most of the time', async () => {
  vi.spyOn(ReplicaShell.prototype, 'needsLeader', 'get').mockReturnValue(false);
  const { cluster } = await failing('abc', true);
  expect(await longestWithoutLeaderMs(cluster, 40_000)).toBeGreaterThan(10_000);
});

test.each([...'abc'])('leadership ends up on %s once its work succeeds', async (id) => {
  const { cluster, healthy, runs } = await failing('abc', true);
  await cluster.run(10_000);
  healthy.add(id);
  await cluster.run(10_000);
  const count = runs.length;
  await cluster.run(60_000);
  expect([cluster.leader.id, cluster.leader.status.work, runs.length]).toEqual([id, 'running', count]);
});

test('other work goes on while the leader has no successor', async () => {
  const { cluster, members } = await failing('a', true);
  const other = vi.fn(untilAborted);
  void members[0].map.replica.lead(other);
  await cluster.run(20_000);
  expect(other.mock.calls.map(([{ signal }]) => signal.aborted)).toEqual([false]);
});

test.each([
  ['dies', (leader) => leader.kill()],
  ['closes', (leader) => void leader.map.close()],
])('if the leader %s while all back off, another leads within two election timeouts', async (_how, end) => {
  const { cluster } = await failing('abc', true);
  await cluster.run(35_000);
  end(cluster.leader);
  expect(await longestWithoutLeaderMs(cluster, 10_000)).toBeLessThanOrEqual(2_000);
});

test('if the leader dies while aborted work hangs on the others, one leads within two election timeouts', async () => {
  const cluster = new Cluster();
  const members = await cluster.found('abc');
  for (const { map } of members) void map.replica.lead(() => new Promise(() => undefined));
  await cluster.run(1_000);
  for (const to of 'bc') {
    await cluster.settled(cluster.leader.map.replica.election.transfer({ to }));
    await cluster.run(1_000);
  }
  expect(members.map(({ status }) => status.work)).toEqual(['stopping', 'stopping', 'running']);
  cluster.leader.kill();
  expect(await longestWithoutLeaderMs(cluster, 10_000)).toBeLessThanOrEqual(2_000);
});

test("a host's group serves while its work throws on every host", async () => {
  const hosts = await Hosts.start();
  const work = vi.fn(() => Promise.reject(new Error('a bad row')));
  const maps = await hosts.settle(Promise.all(hosts.ids.map((id) => hosts.host(id).open('tenant'))));
  for (const map of maps) void map.replica.lead(work, { retry: true });
  for (let second = 0; second < 40; second++) {
    const startMs = hosts.clock.nowMs();
    await hosts.settle(maps[0].set('visits', second));
    expect(hosts.clock.nowMs() - startMs).toBeLessThan(500);
    await hosts.clock.advance(1_000);
  }
  expect(work.mock.calls.length).toBeGreaterThanOrEqual(15);
});
