// Rule 43, recovery: a restore or a forced cluster on one node does not end a cluster that works.
import { buffer } from 'node:stream/consumers';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Succession } from '../../../src/replica/core/raft/succession.ts';
import { variants } from '../../support/rounds.ts';
import { type Host, RecoveryWorld, VOTERS } from './recovery-world.ts';

afterEach(() => void vi.restoreAllMocks());

const YEAR_MS = 365 * 86_400_000;
const isHeld = ({ status }: Host): boolean => status.replica?.isHeld === true;
const isClosed = ({ status }: Host): boolean => status.state === 'CLOSED';
const stopNetwork = (world: RecoveryWorld): void => world.network.partition(...VOTERS.map((id) => [id]));

interface Repair {
  readonly world: RecoveryWorld;
  readonly healthy: readonly Host[];
  readonly repaired: Host;
  readonly backup: Uint8Array;
}

/** One of three nodes is recovered with `blue`, and not started yet. The other two have acknowledged `green` since. */
async function repair(how: 'restore' | 'force' = 'restore', format: 1 | 2 = 2): Promise<Repair> {
  const world = new RecoveryWorld();
  const [leader, follower, broken] = await world.found(format);
  await broken.put('colour', 'blue');
  const backup = await leader.backup();
  broken.kill();
  const repaired = how === 'force' ? broken : world.host(broken.id);
  await (how === 'force' ? repaired.force() : repaired.restore(backup));
  await leader.put('colour', 'green');
  return { world, healthy: [leader, follower], repaired, backup };
}

/** Restarts all machines, the repaired one first. Nothing but its directory can then keep it from taking over. */
async function expectSurvivesPowerCut({ world, healthy, repaired }: Repair): Promise<void> {
  for (const host of [...healthy, repaired]) host.kill();
  repaired.storage.cutPower();
  await repaired.start();
  await world.clock.advance(3_000);
  for (const host of healthy) await host.start();
  expect((await healthy[0].get('colour'))?.value).toBe('green');
  expect(repaired.status).toMatchObject({ isLeader: false, replica: { isHeld: true, counts: false } });
}

async function beginDuringOutage({ world, repaired }: Repair): Promise<void> {
  stopNetwork(world);
  await repaired.start();
  await world.clock.advance(3_000);
  await repaired.put('size', 'large');
  world.network.heal();
  await world.clock.advance(3_000);
}

describe.each(variants([2, 1] as const))('beside a cluster of format %i', (format) => {
  test.each(['restore', 'force'] as const)('after %s, a node is held through an outage and a reboot', async (how) => {
    const scene = await repair(how, format);
    const { world, repaired } = scene;
    await repaired.start();
    await world.clock.advance(500);
    stopNetwork(world);
    await world.clock.advance(3_000);
    expect(repaired.status.isLeader).toBe(false);
    world.network.heal();
    await expectSurvivesPowerCut(scene);
  });

  test('a node that has begun during an outage is held afterwards, and keeps its own writes', async () => {
    const scene = await repair('restore', format);
    const { healthy, repaired } = scene;
    await beginDuringOutage(scene);
    await expectSurvivesPowerCut(scene);
    for (const host of [...healthy, repaired]) host.kill();
    await repaired.force();
    expect((await (await repaired.start()).get('size'))?.value).toBe('large');
  });
});

test('mutant: if members that were never stopped obey a single node, an outage ends them', async () => {
  vi.spyOn(Succession.prototype, 'mayBeWorking').mockReturnValue(false);
  const scene = await repair();
  await beginDuringOutage(scene);
  expect(scene.healthy.map(isClosed)).toEqual([true, true]);
});

test('mutant: if the hold is not stored, the node takes over after a power cut', async () => {
  vi.spyOn(Succession.prototype, 'markHeld').mockImplementation((list) => list);
  const scene = await repair();
  await scene.repaired.start();
  await scene.world.clock.advance(500);
  await expect(expectSurvivesPowerCut(scene)).rejects.toMatchObject({ code: 'NODE_CLOSED' });
  expect(scene.healthy[0].codes).toContain('CLUSTER_REPLACED');
});

test('a failed write of the hold is repeated, even if the old cluster is out of reach by then', async () => {
  const scene = await repair();
  const { world, repaired } = scene;
  world.network.isolate(repaired.id);
  await repaired.start();
  repaired.passage = () => Promise.reject(new Error('no space left'));
  world.network.heal();
  await world.until(() => repaired.codes.includes('LOG_WRITE_FAILED'));
  world.network.isolate(repaired.id);
  await world.clock.advance(2_000);
  repaired.passage = undefined;
  await world.clock.advance(3_000);
  world.network.heal();
  await expectSurvivesPowerCut(scene);
});

test('heartbeats alone hold a node whose hellos get no answer', async () => {
  const scene = await repair();
  const { world, healthy, repaired } = scene;
  for (const { id } of healthy) world.network.cut({ from: repaired.id, to: id });
  await repaired.start();
  await world.clock.advance(500);
  world.network.heal();
  await expectSurvivesPowerCut(scene);
});

describe('while the old cluster is in an election', () => {
  async function startBesideCandidates(): Promise<Repair> {
    const scene = await repair();
    const { world, healthy, repaired } = scene;
    for (const host of healthy) host.kill();
    world.network.cut({ from: healthy[0].id, to: healthy[1].id });
    for (const host of [...healthy, repaired]) await host.start();
    await world.clock.advance(4_000);
    world.network.heal();
    return scene;
  }

  test('a quorum of its voters holds the node', async () => {
    await expectSurvivesPowerCut(await startBesideCandidates());
  });

  test('mutant: if only a leader holds it, the voters are replaced', async () => {
    vi.spyOn(Succession.prototype, 'completesQuorum').mockReturnValue(false);
    expect((await startBesideCandidates()).healthy.map(isClosed)).toEqual([true, true]);
  });
});

test('forcing again while the old cluster works holds the node again', async () => {
  const scene = await repair('force');
  const { world, repaired } = scene;
  await beginDuringOutage(scene);
  repaired.kill();
  await repaired.force();
  expect((await repaired.force()).formerMembers.toSorted()).toEqual(VOTERS);
  await repaired.start();
  await world.clock.advance(500);
  await expectSurvivesPowerCut(scene);
});

test('an empty node does not join a held one, and both can join the old cluster', async () => {
  const { world, healthy, repaired } = await repair();
  await repaired.start();
  await world.until(() => isHeld(repaired));
  world.network.partition([repaired.id, 'd']);
  const empty = await world.host('d').start({ join: true });
  await world.clock.advance(3_000);
  expect(empty.status.replica).toMatchObject({ role: 'joining', lastIndex: 0 });
  world.network.heal();
  expect((await empty.get('colour'))?.value).toBe('green');
  repaired.kill();
  const refilled = await world.host(repaired.id).start();
  await world.until(() => refilled.status.replica?.role === 'voter');
  expect(refilled.status.replica?.clusterId).toBe(healthy[0].status.replica?.clusterId);
});

test('a held node says how to decide, and never that a majority may be lost', async () => {
  const { world, healthy, repaired } = await repair();
  await repaired.start();
  await world.until(() => isHeld(repaired));
  for (const host of healthy) host.kill();
  repaired.errors.length = 0;
  await world.clock.advance(61_000);
  const messages = repaired.errors.map(({ message }) => message);
  expect(messages.filter((text) => /is held.*force-new-cluster/.test(text))).toHaveLength(1);
  expect(messages.filter((text) => /majority is lost/.test(text))).toEqual([]);
});

test('a minority that was not stopped holds nobody, and closes when the new cluster has grown', async () => {
  const { world, healthy, repaired } = await repair('force');
  const [lost, forgotten] = healthy;
  const learner = await world.host('d').start({ join: true, role: 'learner' });
  await learner.get('colour');
  lost.kill();
  await world.clock.advance(3_000);
  expect((await (await repaired.start()).get('colour'))?.value).toBe('blue');
  await world.host(lost.id).start();
  await world.until(() => [forgotten, learner].every(isClosed));
  expect(forgotten.codes).toContain('CLUSTER_REPLACED');
});

test('a recovery that was completed behind a partition replaces the old majority', async () => {
  const { world, healthy, repaired } = await repair('force');
  world.network.partition([repaired.id, 'd']);
  await repaired.start();
  const joined = await world.host('d').start({ join: true });
  await world.until(() => joined.status.replica?.role === 'voter');
  await joined.put('colour', 'red');
  world.network.heal();
  await world.until(() => healthy.every(isClosed));
  expect((await repaired.get('colour'))?.value).toBe('red');
});

test('a cluster that was founded by mistake and a recovered one do not stop each other', async () => {
  const world = new RecoveryWorld();
  const old = await world.found();
  const recovered = world.host('d');
  await recovered.restore(await old[0].backup());
  for (const host of old) host.kill();
  world.network.isolate('d');
  await (await recovered.start({ join: true })).put('colour', 'blue');
  const [founded] = await world.found();
  world.network.heal();
  await world.clock.advance(3_000);
  for (const { status, codes } of [recovered, founded]) {
    expect([status.isLeader, codes]).toEqual([true, ['CLUSTER_MISMATCH']]);
  }
});

describe.each([
  ['the first', YEAR_MS, 0],
  ['the second', 0, YEAR_MS],
])('one backup is restored twice, and the clock of %s restore is a year ahead', (_which, firstMs, secondMs) => {
  async function restoreTwice() {
    const world = new RecoveryWorld();
    const old = await world.found();
    const backup = await old[0].backup();
    for (const host of old) host.kill();
    const [first, second] = [world.host('a'), world.host('d')];
    await first.restore(backup, firstMs);
    const production = [await first.start(), ...(await world.refill(first))];
    await first.put('colour', 'green');
    await second.restore(backup, secondMs);
    return { world, production, second };
  }

  test.each(['beside it', 'in isolation'])('the working cluster outlasts a node that starts %s', async (where) => {
    const { world, production, second } = await restoreTwice();
    if (where === 'in isolation') world.network.isolate('d');
    await second.start({ join: true });
    await world.clock.advance(2_000);
    world.network.heal();
    await world.until(() => isHeld(second) || isClosed(second));
    for (const host of production) expect((await host.get('colour'))?.value).toBe('green');
  });

  test('the clocks do not choose between two clusters that have both grown', async () => {
    const { world, production, second } = await restoreTwice();
    world.network.partition(['d', 'e']);
    const others = [await second.start({ join: true }), await world.host('e').start({ join: true })];
    await world.until(() => others[1].status.replica?.role === 'voter');
    await second.put('colour', 'red');
    world.network.heal();
    await world.clock.advance(2_000);
    expect([...production, ...others].filter((host) => isClosed(host) || isHeld(host)).map(({ id }) => id)).toEqual([]);
  });
});

describe('a restore that is repeated at every boot', () => {
  test('keeps a hold, and warns about it', async () => {
    const warning = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const scene = await repair();
    const { world, repaired, backup } = scene;
    await repaired.start();
    await world.clock.advance(500);
    const clusterId = repaired.status.replica?.clusterId;
    repaired.kill();
    const recovery = await repaired.restore(backup);
    await expectSurvivesPowerCut(scene);
    expect(recovery).toMatchObject({ clusterId, formerMembers: VOTERS });
    expect(warning).toHaveBeenCalledWith(expect.stringMatching(/is held.*force-new-cluster/), expect.anything());
  });

  test('does not revive a node that a later recovery has replaced', async () => {
    vi.spyOn(process, 'emitWarning').mockReturnValue();
    const { world, healthy, repaired, backup } = await repair();
    for (const host of healthy) host.kill();
    await healthy[0].force();
    await (await healthy[0].start()).get('colour');
    await repaired.start();
    await world.until(() => isClosed(repaired));
    await world.settled(repaired.replica.close());
    await repaired.restore(backup);
    await expect(repaired.start()).rejects.toMatchObject({ code: 'CLUSTER_REPLACED' });
  });
});

test('two recovered voters beside five are both held, and the hold does not pass into a backup', async () => {
  const { world, healthy, repaired } = await repair();
  const votes = ({ status }: Host): boolean => status.replica?.role === 'voter';
  const added = [await world.host('d').start({ join: true }), await world.host('e').start({ join: true })];
  await world.until(() => added.every(votes));
  world.network.partition([repaired.id, 'f']);
  const pair = [await repaired.start({ join: true }), await world.host('f').start({ join: true })];
  await world.until(() => pair.every(votes));
  await repaired.put('colour', 'red');
  world.network.heal();
  await world.until(() => pair.every(isHeld));
  for (const host of [...healthy, ...added]) expect((await host.get('colour'))?.value).toBe('green');

  const drill = world.host('a', 'drill');
  await drill.restore(await world.settled(repaired.replica.snapshot({ stale: true }).then(buffer)));
  expect((await (await drill.start()).get('colour'))?.value).toBe('red');
});
