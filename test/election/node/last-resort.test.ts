/** A node whose work has failed, or does not stop, leads only while no other voter can (rule 10, last resort). */
import { describe, expect, test } from 'vitest';
import type { Work } from '../../../src/runtime/work/leader-task.ts';
import { type Member, Sim } from './sim.ts';

const throwing: Work = () => Promise.reject(new Error('no database'));

/** Calls lead() with work that runs until its signal aborts. The node's id is in `running` while the work runs. */
function work({ node }: Member, running: Set<string>): void {
  void node.lead(async ({ signal }) => {
    running.add(node.id);
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
    running.delete(node.id);
  });
}

/** Makes one lead() call fail on every node. */
async function failEverywhere(sim: Sim): Promise<void> {
  await sim.run(Promise.allSettled([...sim.members.values()].map(({ node }) => node.lead(throwing))));
}

const leaders = (sim: Sim) => [...sim.members.values()].filter(({ node }) => node.isLeader());

describe('work has thrown once on every node', () => {
  test.each([[['a']], [['a', 'b', 'c']], [['a', 'b', 'c', 'd', 'e']]])(
    'with voters %j, one node leads again within four election timeouts, runs its other work, and stays leader',
    async (voters) => {
      const sim = new Sim(voters);
      await sim.elect();
      const running = new Set<string>();
      for (const member of sim.members.values()) work(member, running);
      await failEverywhere(sim);
      await sim.clock.advanceUntil(() => running.size > 0, 4000);
      const { node } = sim.elected.leader;
      const { term } = node;
      await sim.clock.advance(15_000);
      expect({ running: [...running], token: node.fencingToken }).toEqual({ running: [node.id], token: term });
      expect(node.status().work).toBe('failed');
      expect([...sim.members.values()].flatMap(({ told }) => told.codes)).toEqual([]);
    },
  );

  test('a cluster with no work left still elects a leader, and replaces it after a crash', async () => {
    const sim = new Sim();
    await sim.elect();
    await failEverywhere(sim);
    await sim.clock.advanceUntil(() => sim.isAgreed(), 4000);
    sim.crash(sim.elected.leader.node.id);
    await sim.clock.advanceUntil(() => leaders(sim).length === 1, 4000);
  });

  test.each(['calls lead() again', 'is restarted'])(
    'a last-resort leader hands over to a follower that %s',
    async (how) => {
      const sim = new Sim();
      await sim.elect();
      await failEverywhere(sim);
      await sim.clock.advance(10_000);
      let { other } = sim.elected;
      if (how === 'is restarted') {
        await sim.run(other.node.close());
        other = await sim.start(other.node.id);
      }
      const running = new Set<string>();
      work(other, running);
      await sim.clock.advanceUntil(() => running.size > 0, how === 'is restarted' ? 2000 : 500);
      await sim.clock.advance(15_000);
      expect([...running]).toEqual([other.node.id]);
    },
  );

  test('a last-resort leader that calls lead() again keeps leading in the same term', async () => {
    const sim = new Sim();
    await sim.elect();
    await failEverywhere(sim);
    await sim.clock.advance(10_000);
    const { leader, other } = sim.elected;
    const { term } = leader.node;
    const running = new Set<string>();
    work(leader, running);
    work(other, running);
    await sim.clock.advance(15_000);
    expect({ running: [...running], term: leader.node.term }).toEqual({ running: [leader.node.id], term });
  });

  test('if more work throws on a last-resort leader, a node that still has that work takes over', async () => {
    const sim = new Sim();
    await sim.elect();
    let fail: (() => void) | undefined;
    const ranOn: string[] = [];
    for (const { node } of sim.members.values()) {
      const second: Work = ({ signal }) =>
        new Promise((resolve, reject) => {
          ranOn.push(node.id);
          fail = () => reject(new Error('no queue'));
          signal.addEventListener('abort', () => resolve());
        });
      node.lead(second).catch(() => undefined);
    }
    await failEverywhere(sim);
    ranOn.length = 0;
    for (const runs of [1, 2, 3]) {
      await sim.clock.advanceUntil(() => ranOn.length === runs, 4000);
      await sim.clock.advance(1000);
      fail?.();
    }
    expect(ranOn.sort()).toEqual(['a', 'b', 'c']);
  });
});

test('if work ignores its signal on every node, one node leads again after drainTimeoutMs', async () => {
  const sim = new Sim();
  await sim.elect(() => ({ drainTimeoutMs: 3000 }));
  for (const { node } of sim.members.values()) void node.lead(() => new Promise(() => undefined));
  for (const _ of sim.voters) {
    await sim.clock.advance(500);
    await sim.run(sim.elected.leader.node.stepDown());
  }
  await sim.clock.advance(3000);
  expect(leaders(sim)).toEqual([]);
  await sim.clock.advanceUntil(() => sim.isAgreed(), 4000);
  expect(sim.elected.leader.node.status().work).toBe('stopping');
});

test('a failed node that wins the election after a long outage hands over to a healthy one', async () => {
  const sim = new Sim();
  const { leader: failed, followers } = await sim.elect();
  const running = new Set<string>();
  for (const member of followers) work(member, running);
  await sim.clock.advance(300);
  await sim.run(failed.node.lead(throwing).catch(() => undefined));
  for (let outage = 0; outage < 10; outage++) {
    for (const id of sim.voters) sim.network.isolate(id);
    await sim.clock.advance(5000);
    sim.network.heal();
    await sim.clock.advanceUntil(() => running.size === 1, 1500);
  }
  const timesElected = failed.told.path.filter((state) => state === 'LEADER').length;
  expect(timesElected, 'it has won after at least one outage').toBeGreaterThan(1);
});

describe('nodes that are not a last resort', () => {
  test('a node does not lead as a last resort during a `retry` backoff', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    void leader.node.lead(throwing, { retry: { firstPauseMs: 20_000 } });
    await sim.clock.advance(19_000);
    expect(leader.told.changes.filter(({ to }) => to === 'LEADER')).toHaveLength(1);
  });

  test('a witness never leads as a last resort', async () => {
    const sim = new Sim();
    await sim.elect((id) => ({ priority: id === 'c' ? 0 : 1 }));
    await sim.run(Promise.allSettled(['a', 'b'].map((id) => sim.member(id).node.lead(throwing))));
    await sim.clock.advance(15_000);
    expect(sim.member('c').told.path).not.toContain('LEADER');
    expect(leaders(sim)).toHaveLength(1);
  });

  test('interop mode has no last resort, because a leader cannot tell that another node has recovered', async () => {
    const sim = new Sim();
    await sim.elect(() => ({ interop: true, cluster: { name: 'test', size: 3 } }));
    await failEverywhere(sim);
    await sim.clock.advance(20_000);
    expect(leaders(sim)).toEqual([]);
  });
});
