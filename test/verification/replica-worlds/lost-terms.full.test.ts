// Rule 22, lost disk: a replica with an empty directory has forgotten its term too.
import { afterEach, expect, test, vi } from 'vitest';
import { LeaderRole } from '../../../src/election/core/leader-role.ts';
import { SimulatedReplicas } from './simulated-replicas.ts';

afterEach(() => void vi.restoreAllMocks());

/** Lets a replica win, and suspends it before it has a lease. */
async function suspendWinner(world: SimulatedReplicas) {
  // Nobody is the heir after a start. An heir would get its lease with the votes.
  world.network.partition(['a'], ['b'], ['c']);
  for (const machine of [...world.replicas]) await world.restart(machine);
  world.network.heal();
  const wins = vi.spyOn(LeaderRole.prototype, 'begin');
  await world.until(() => wins.mock.calls.length > 0);
  const winner = world.replicas.find(({ replica }) => replica.election.state === 'CANDIDATE');
  if (winner === undefined) throw new Error('nobody waits for a lease');
  world.network.isolate(winner.id);
  winner.clock.suspend();
  return winner;
}

/** Another replica leads meanwhile. Its voter loses its directory, and then hears nobody but the first winner. */
async function leadsWithOlderToken(format: 1 | 2): Promise<boolean> {
  const world = await SimulatedReplicas.start({}, format);
  const winner = await suspendWinner(world);
  await world.until(() => world.leader !== undefined);
  const { leader } = world;
  const voter = world.replicas.find((machine) => machine !== leader && machine !== winner);
  if (leader === undefined || voter === undefined) throw new Error('nobody leads');
  world.network.isolate(leader.id);
  await world.restart(voter, () => voter.disk.replace());
  await world.clock.advance(2_000);
  world.network.heal();
  world.network.isolate(leader.id);
  winner.clock.resume();
  await world.clock.advance(300);
  expect(winner.replica.election.term).toBeLessThan(leader.replica.election.term);
  return winner.replica.election.isLeader();
}

test.each([1, 2] as const)(
  'a replica that has lost its directory helps no older winner to a lease in format %i',
  async (format) => {
    expect(await leadsWithOlderToken(format)).toBe(false);
  },
);

test('mutant: if its answer counts like any other, the fencing token falls', async () => {
  const { onHeartbeatResponse } = LeaderRole.prototype;
  vi.spyOn(LeaderRole.prototype, 'onHeartbeatResponse').mockImplementation(function (this: LeaderRole, answer, at) {
    const round = this.state.leaderState?.rounds.newest ?? 0;
    onHeartbeatResponse.call(
      this,
      answer.newLog ? { ...answer, round, newLog: false, storageId: undefined } : answer,
      at,
    );
  });
  expect(await leadsWithOlderToken(1)).toBe(true);
});
