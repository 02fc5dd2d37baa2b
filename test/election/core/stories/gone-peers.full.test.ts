// Rule 10 among several nodes: how much a hint that a process is gone speeds up failover, and that a wrong hint does no
// harm. Every message takes 1 ms unless a test sets a latency.
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import { Cluster } from '../cluster.ts';
import type { MakeElector } from '../electors.ts';
import { WithHintsForProof } from '../mutants/without.ts';
import { firstViolation } from '../world/world.ts';

const gone = (id: string) => ({ kind: 'peerGone', id: parseNodeId(id) }) as const;

const THREE = ['a', 'b', 'c'];
const FIVE = ['a', 'b', 'c', 'd', 'e'];

interface Led {
  readonly cluster: Cluster;
  readonly leader: string;
  readonly heir: string;
  readonly others: readonly string[];
  readonly term: number;
}

/** A cluster whose links all take `delayMs`. Its leader has had time to designate a successor. */
function led(ids: readonly string[], { delayMs = 1, make }: { delayMs?: number; make?: MakeElector } = {}): Led {
  const nodes = Object.fromEntries(ids.map((id, index) => [id, { draw: index / 5, ...(make && { make }) }]));
  const cluster = new Cluster({ nodes });
  for (const from of ids) for (const to of ids) cluster.delay(from, to, delayMs);
  cluster.startAll().runTo(4000);
  const [leader = ''] = cluster.leaders;
  const { heir = '', term } = cluster.elector(leader);
  cluster.transcript.take();
  return { cluster, leader, heir, others: ids.filter((id) => id !== leader && id !== heir), term };
}

/**
 * The time without a leader after `dead` are killed at 4000. If `told`, the others receive the hint once no message
 * from the dead nodes is in flight.
 */
function gapMs({ cluster, heir, others }: Led, dead: readonly string[], { told }: { readonly told: boolean }): number {
  for (const id of dead) cluster.kill(id);
  cluster.runTo(4200);
  const alive = [heir, ...others].filter((id) => !dead.includes(id));
  if (told) for (const id of alive) for (const other of dead) cluster.command(id, gone(other));
  for (let nowMs = 4201; nowMs < 8000; nowMs++) {
    if (cluster.runTo(nowMs).leaders.length > 0) return nowMs - 4000;
  }
  throw new Error('nobody leads again');
}

describe('a leader dies and its address refuses connections', () => {
  test.each([5, 20, 33])('the hint speeds up failover by one message latency: %d ms', (delayMs) => {
    const [one, other] = [led(THREE, { delayMs }), led(THREE, { delayMs })];
    const withoutHints = gapMs(one, [one.leader], { told: false });
    expect(withoutHints - gapMs(other, [other.leader], { told: true })).toBe(delayMs);
  });

  test("the successor's pre-vote is granted as soon as the voter's lease grant expires", () => {
    const { cluster, leader, heir, others } = led(THREE, { delayMs: 20 });
    expect([leader, heir, others]).toEqual(['a', 'b', ['c']]);
    cluster.kill('a').runTo(4100).command('b', gone('a')).command('c', gone('a'));
    cluster.transcript.take();
    expect(cluster.runTo(4800).transcript.take()).toMatchInlineSnapshot(`
      "  4370  b -> a c: would you vote for me, term 4?
        4370  b: FOLLOWER -> PRE_CANDIDATE, term 3 (electionTimeout)
        4390  c -> b: I would: no, term 3, ask later
        4450  b -> a c: would you vote for me, term 4?
        4470  c -> b: I would: yes, term 4
        4490  b: PRE_CANDIDATE -> CANDIDATE, term 4 (won)
        4490  b -> a c: vote for me, term 4, and stand by me
        4510  c -> b: vote: yes, term 4
        4530  b -> a c: I lead term 4
        4530  b: CANDIDATE -> LEADER, term 4 (won)
        4550  c -> b: heard, term 4"
    `);
  });

  test("if the designated successor has died too, the hint shortens the other voters' wait", () => {
    const [one, other] = [led(FIVE), led(FIVE)];
    const withoutHints = gapMs(one, [one.leader, one.heir], { told: false });
    const withHints = gapMs(other, [other.leader, other.heir], { told: true });
    expect([withoutHints, withHints]).toEqual([615, 435]);
  });

  test('a voter that receives the hint does not compete with the designated successor', () => {
    const { cluster, leader, heir, others, term } = led(THREE);
    cluster.kill(leader);
    for (const id of others) cluster.command(id, gone(leader));
    cluster.runTo(4700);
    expect([cluster.leaders, cluster.elector(heir).term]).toEqual([[heir], term + 1]);
  });
});

describe('every node keeps receiving false hints that a live leader is gone', () => {
  const sendFalseHints = (cluster: Cluster, ids: readonly string[], untilMs: number) => {
    for (let nowMs = 4000; nowMs < untilMs; nowMs += 7) {
      for (const id of ids) for (const to of THREE) cluster.command(to, gone(id));
      cluster.runTo(nowMs);
    }
    return cluster;
  };

  test('false hints cause no pre-vote, no new term and no change of leader', () => {
    const { cluster, leader, term } = led(THREE);
    sendFalseHints(cluster, THREE, 14_000);
    expect([cluster.leaders, cluster.overlaps, cluster.elector(leader).term]).toEqual([[leader], [], term]);
    expect(cluster.transcript.take()).not.toMatch(/vote|term \d+ \(/);
  });

  test('false hints do not let a successor that misses the heartbeats raise its term or depose the leader', () => {
    const { cluster, leader, heir, term } = led(THREE);
    sendFalseHints(cluster.cutOneWay(leader, heir), THREE, 14_000);
    expect([cluster.leaders, cluster.overlaps, cluster.elector(heir).term]).toEqual([[leader], [], term]);
    expect(cluster.transcript.take()).toMatch(/would you vote for me/);
  });

  test('false hints add at most 8 messages from a successor that misses the heartbeats', () => {
    const sentBySuccessor = (ids: readonly string[]) => {
      const { cluster, leader, heir } = led(THREE);
      const before = cluster.sentBy(heir);
      return sendFalseHints(cluster.cutOneWay(leader, heir), ids, 6_000).sentBy(heir) - before;
    };
    const withoutHints = sentBySuccessor([]);
    expect(withoutHints).toBeGreaterThan(50);
    expect(sentBySuccessor(THREE) - withoutHints).toBeLessThanOrEqual(8);
  });
});

describe('a false hint about a leader that is only cut off', () => {
  const credulous: MakeElector = (start) => new WithHintsForProof(start);

  function cutOffLeader(make?: MakeElector): Cluster {
    const { cluster, leader, heir, others } = led(THREE, { ...(make && { make }) });
    cluster.isolate(leader);
    for (const id of [heir, ...others]) cluster.command(id, gone(leader));
    return cluster.runTo(5_000);
  }

  test('mutant: voters that treat a hint as proof elect a second leader within the lease of the first', () => {
    expect(cutOffLeader(credulous).overlaps).not.toEqual([]);
  });

  test('voters honor their lease grants despite a hint, so leaders do not overlap', () => {
    const cluster = cutOffLeader();
    expect([cluster.overlaps, cluster.leaders]).toEqual([[], ['b']]);
  });

  test('mutant: if hints count as proof, a world has two leaders within 30 seeds; real electors do not', () => {
    expect(firstViolation(30, { makeElector: credulous }, 101)?.violation).toMatch(/^one leader at any instant/);
    expect(firstViolation(30, {}, 101)).toBeUndefined();
  });
});
