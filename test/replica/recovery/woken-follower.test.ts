// Rule 43, recovery: a hold is lifted if it rests only on a follower that believed in a dead leader.
import { afterEach, expect, test, vi } from 'vitest';
import { ProvisionalHold } from '../../../src/core/raft/provisional-hold.js';
import { Succession } from '../../../src/core/raft/succession.js';
import { type Host, RecoveryWorld } from './recovery-world.js';

afterEach(() => void vi.restoreAllMocks());

const isHeld = ({ status }: Host): boolean => status.replica?.isHeld === true;

/** A follower freezes with heartbeats in its socket, the leader dies, and the third node is forced and started. */
async function wakeFollower(when: 'before' | 'after', format: 1 | 2 = 2) {
  const world = new RecoveryWorld();
  const [leader, frozen, recovered] = await world.found(format);
  await recovered.put('colour', 'blue');
  frozen.clock.pause();
  await world.clock.advance(1_000);
  for (const host of [leader, recovered]) host.kill();
  await recovered.force();
  await recovered.start();
  await (when === 'after' ? recovered.put('size', 'large') : world.clock.advance(300));
  frozen.clock.resume();
  await world.until(() => isHeld(recovered));
  return { world, leader, frozen, recovered };
}

test.each([
  ['before', 2],
  ['after', 2],
  ['after', 1],
] as const)('a follower that wakes %s the first write only delays a recovery from format %i', async (when, format) => {
  const { world, leader, frozen, recovered } = await wakeFollower(when, format);
  await recovered.put('colour', 'red');
  expect(recovered.errors.filter(({ message }) => /is held/.test(message))).toEqual([]);
  recovered.kill();
  recovered.storage.cutPower();
  await recovered.start();
  // An empty directory would accept a configuration of format 1 from the old member.
  world.network.isolate(frozen.id);
  const joined = await world.host(leader.id).start({ join: true });
  await joined.get('colour');
  world.network.heal();
  await world.until(() => frozen.codes.includes('CLUSTER_REPLACED'));
  expect([(await joined.get('colour'))?.value, isHeld(joined)]).toEqual(['red', false]);
});

test('the node is held again if the old leader returns after all', async () => {
  const { world, leader, recovered } = await wakeFollower('after');
  await recovered.put('colour', 'red');
  world.network.isolate(recovered.id);
  await (await leader.start()).get('colour');
  world.network.heal();
  await world.clock.advance(8_000);
  recovered.kill();
  world.network.isolate(recovered.id);
  expect([(await leader.get('colour'))?.value, isHeld(await recovered.start())]).toEqual(['blue', true]);
});

/** The old cluster works, but the recovered node reaches only its follower. */
async function besideFollower() {
  const world = new RecoveryWorld();
  const [leader, follower, recovered] = await world.found();
  await recovered.put('colour', 'blue');
  recovered.kill();
  await recovered.force();
  world.network.cut({ from: leader.id, to: recovered.id });
  await recovered.start();
  await world.until(() => isHeld(recovered));
  await world.clock.advance(20);
  return { world, leader, follower, recovered };
}

type Story = (scene: Awaited<ReturnType<typeof besideFollower>>) => unknown;

const STORIES: Record<string, Story> = {
  'the follower falls silent': ({ world, recovered }) => world.network.isolate(recovered.id),
  'the follower has a leader for longer than stale heartbeats explain': async ({ world, leader }) => {
    await world.clock.advance(1_900);
    leader.kill();
  },
  'the follower has lost its leader after a long silence': async ({ world, leader, recovered }) => {
    world.network.isolate(recovered.id);
    await world.clock.advance(5_000);
    leader.kill();
    await world.clock.advance(2_000);
    world.network.heal();
  },
  'the follower denies its leader only briefly': async ({ world, leader, follower, recovered }) => {
    leader.kill();
    await world.until(() => follower.status.leader === undefined);
    await world.clock.advance(300);
    world.network.isolate(recovered.id);
  },
  'a heartbeat arrives before the leader dies': async ({ world, leader, recovered }) => {
    world.network.heal();
    world.network.cut({ from: recovered.id, to: leader.id });
    await world.clock.advance(200);
    leader.kill();
  },
  'a quorum responds without a leader': async ({ world, leader, follower }) => {
    leader.kill();
    await world.clock.advance(20);
    world.network.heal();
    world.network.cut({ from: leader.id, to: follower.id });
    await leader.start();
  },
  'the node loses power': async ({ leader, recovered }) => {
    for (const host of [leader, recovered]) host.kill();
    recovered.storage.cutPower();
    await recovered.start();
  },
};

async function statusAfter(story: string) {
  const scene = await besideFollower();
  await STORIES[story](scene);
  await scene.world.clock.advance(8_000);
  return scene.recovered.status;
}

test.each(Object.keys(STORIES))('a hold lasts if %s', async (story) => {
  expect(await statusAfter(story)).toMatchObject({ isLeader: false, replica: { isHeld: true } });
});

test('mutant: if a hold is lifted without a retraction, the node leads beside a working cluster', async () => {
  const { world, leader, recovered } = await besideFollower();
  world.network.isolate(recovered.id);
  vi.spyOn(ProvisionalHold.prototype, 'isRefuted').mockReturnValue(true);
  await world.until(() => recovered.status.isLeader && leader.status.isLeader);
});

test('mutant: if a hold stays provisional, a later outage of the working cluster lifts it', async () => {
  vi.spyOn(ProvisionalHold.prototype, 'isConfirmed').mockReturnValue(false);
  expect((await statusAfter('the follower has lost its leader after a long silence')).isLeader).toBe(true);
});

/** The working cluster loses power just after the first contact, and its follower is back first. */
async function restartWitness() {
  const scene = await besideFollower();
  for (const host of [scene.leader, scene.follower]) host.kill();
  await scene.follower.start();
  await scene.world.clock.advance(6_000);
  return scene;
}

test('a witness that retracts because it has restarted is not replaced, and its cluster wins', async () => {
  const { world, leader, follower, recovered } = await restartWitness();
  world.network.heal();
  await leader.start();
  await follower.put('colour', 'green');
  await world.until(() => isHeld(recovered));
});

test('mutant: if a lifted hold spares nobody, a restarted witness is replaced', async () => {
  vi.spyOn(Succession.prototype, 'spares').mockReturnValue(false);
  expect((await restartWitness()).follower.codes).toContain('CLUSTER_REPLACED');
});
