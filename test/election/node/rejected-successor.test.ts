/** Rules 9 and 13: a transfer to a node that `grantVote` rejects does not cost an election timeout. */
import { describe, expect, test } from 'vitest';
import { Sim } from './sim.ts';

/** Elects a leader, then assigns `positions` in order to the leader, its designated successor and the others. */
async function clusterWith(positions) {
  const sim = new Sim([...'abcde'].slice(0, positions.length));
  const positionOf = new Map();
  await sim.elect((id) => ({
    handler: {
      currentState: () => Uint8Array.of(positionOf.get(id) ?? 0),
      grantVote: ([position]) => position >= (positionOf.get(id) ?? 0),
    },
  }));
  await sim.clock.advance(1000);
  const { leader, heir, followers } = sim.elected;
  const nodes = [leader, heir, ...followers.filter((member) => member !== heir)].map(({ node }) => node);
  for (const [index, { id }] of nodes.entries()) positionOf.set(id, positions[index]);
  return { sim, nodes };
}

describe.each(['close', 'stepDown', 'transfer'])('%s() with a successor that a quorum rejects', (method) => {
  test.each([
    ['only the successor is behind', [2, 1, 2]],
    ['the leader is ahead of everybody, so the successor has to vote', [3, 1, 2]],
    ['two of five are behind', [2, 1, 1, 2, 2]],
    ['all five positions differ', [5, 1, 2, 3, 4]],
  ])('another node is elected within a heartbeat interval when %s', async (_what, positions) => {
    const { sim, nodes } = await clusterWith(positions);
    expect(await sim.timed(nodes[0][method]())).toBeLessThan(100);
    await sim.clock.advance(5);
    expect(nodes.findIndex((node) => node.isLeader())).toBeGreaterThan(1);
  });
});

test('transfer({ to }) to a rejected node resolves with the node that leads instead', async () => {
  const { sim, nodes } = await clusterWith([2, 2, 1]);
  expect(await sim.run(nodes[0].transfer({ to: nodes[2].id }), 100)).toBe(nodes[1].id);
});

test('a minority that rejects the successor does not disrupt it, even while its votes are slow to arrive', async () => {
  const { sim, nodes } = await clusterWith([1, 1, 2]);
  const [leader, successor] = nodes;
  const { term } = leader;
  sim.network.setLinkConditions({ from: leader.id, to: successor.id }, { delayMs: 50 });
  await sim.run(leader.stepDown());
  await sim.clock.advance(2000);
  expect(successor.fencingToken).toBe(term + 1);
});

test('the rejecting voters campaign one after another, so they do not split the vote while one of five is down', async () => {
  const { sim, nodes } = await clusterWith([2, 1, 2, 2, 2]);
  const { term } = nodes[0];
  sim.network.setConditions({ delayMs: 15 });
  sim.crash(nodes[4].id);
  const states = [];
  nodes[3].on('stateChange', ({ to }) => states.push(to));
  await sim.run(nodes[0].stepDown(), 300);
  expect(nodes[2].term).toBe(term + 2);
  expect(states).toEqual([]);
});
