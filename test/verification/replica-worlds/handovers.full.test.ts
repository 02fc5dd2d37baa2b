// Rule 25, transfer: a leader takes no more proposals and lets its heir catch up, before it asks the heir to stand.
import { afterEach, expect, test, vi } from 'vitest';
import { Replicator } from '../../../src/replica/core/replication/replicator.ts';
import { SimulatedReplicas } from './simulated-replicas.ts';

afterEach(() => void vi.restoreAllMocks());

/** Starts three replicas. The heir has just missed an entry, which the two others have committed. */
async function withHeirBehind() {
  const world = await SimulatedReplicas.start();
  await world.clock.advance(500);
  const { leader } = world;
  const heir = world.replicas.find(({ id }) => id === leader?.replica.election.status().heir);
  const other = world.replicas.find((machine) => machine !== leader && machine !== heir);
  if (leader === undefined || heir === undefined || other === undefined) throw new Error('nobody leads');
  world.network.isolate(heir.id);
  await world.settled(leader.replica.propose('missed by the heir'));
  world.network.heal();
  return { world, leader, heir, other, term: leader.replica.election.term };
}

test('an heir that lacks an entry gets it first, and wins the next term', async () => {
  const { world, leader, heir, term } = await withHeirBehind();
  expect(await world.settled(leader.replica.election.transfer({ to: heir.id }))).toBe(heir.id);
  expect(heir.replica.election.term).toBe(term + 1);
});

test('mutant: an heir that is asked at once is refused, and the next term has no leader', async () => {
  const { world, leader, heir, term } = await withHeirBehind();
  vi.spyOn(Replicator.prototype, 'isCaughtUp').mockReturnValue(true);
  await world.settled(leader.replica.election.transfer({ to: heir.id }).catch(() => undefined));
  await world.until(() => world.leader !== undefined);
  expect(world.leader).not.toBe(heir);
  expect(world.leader?.replica.election.term).toBeGreaterThan(term + 1);
});

test('proposals wait while the heir catches up, and the new leader appends them', async () => {
  const { world, leader, heir, other } = await withHeirBehind();
  heir.isDiskHanging = true;
  const handedOver = leader.replica.election.transfer({ to: heir.id });
  await world.clock.advance(1);
  const proposed = [leader, other].map(({ replica }) => replica.propose('during the handover'));
  await world.clock.advance(200);
  expect([world.leader?.id, leader.tally.commands]).toEqual([leader.id, 1]);
  heir.isDiskHanging = false;
  expect(await world.settled(handedOver)).toBe(heir.id);
  expect((await world.settled(Promise.all(proposed))).sort()).toEqual([2, 3]);
});

test('a leader goes on if the heir that was named does not catch up', async () => {
  const { world, leader, heir, term } = await withHeirBehind();
  heir.isDiskHanging = true;
  const handedOver = world.settled(leader.replica.election.transfer({ to: heir.id }));
  await expect(handedOver).rejects.toMatchObject({ code: 'NO_HEIR' });
  expect(await world.settled(leader.replica.propose('afterwards'))).toBe(2);
  expect(leader.replica.election.fencingToken).toBe(term);
});

test.each(['closes', 'fails at its work'])('a leader that %s passes over an heir that stays behind', async (how) => {
  const { world, leader, heir, other, term } = await withHeirBehind();
  heir.isDiskHanging = true;
  const { replica } = leader;
  const ended = how === 'closes' ? replica.close() : replica.lead(() => Promise.reject(new Error('failed')));
  await world.settled(ended.catch(() => undefined));
  await world.until(() => world.leader !== undefined);
  expect(other.replica.election.fencingToken).toBe(term + 1);
});
