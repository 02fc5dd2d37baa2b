// No receiver of snapshots holds up the others (docs/internals/groups.md, rule G12, bounds).
import { expect, onTestFinished, test, vi } from 'vitest';
import { Replica } from '../../src/replica/index.ts';
import { ReplicaChannel } from '../../src/replica/peers/replica-channel.ts';
import { Hosts } from './hosts.ts';

const LEARNER = { role: 'learner' };

/** Host `a` leads groups that a new host can only get as snapshots of several parts. */
async function compacted(count) {
  const [filled, broken] = [new Set(), new Set()];
  const start = async (options, name) => {
    const copy = `${options.id}/${name}`;
    if (broken.has(copy)) throw new Error('no schema');
    const machine = { apply() {}, snapshot: () => [new Uint8Array(100_000)], restore: () => void filled.add(copy) };
    return await Replica.start({ ...options, machine });
  };
  const hosts = await Hosts.start({ start, balance: false }, ['a', 'x']);
  const names = Array.from({ length: count }, (_, at) => `g${at}`);
  for (const name of names) {
    const group = await hosts.settle(hosts.host('a').open(name));
    await hosts.untilResting();
    if (!group.election.isLeader()) await hosts.settle(hosts.host('x').peek(name).election.transfer({ to: 'a' }));
    for (const command of [1, 2, 3]) await hosts.settle(group.propose(command).then(() => group.takeSnapshot()));
  }
  const has = (id, wanted = names) => wanted.every((name) => filled.has(`${id}/${name}`));
  return { hosts, names, broken, has };
}

/** Starts host `b`, and loses the data of its snapshots while `isStuck`. It answers probes, as over a very slow link. */
async function stuckReceiver(hosts) {
  const link = { isStuck: true, senders: new Set() };
  const { send } = ReplicaChannel.prototype;
  const spy = vi.spyOn(ReplicaChannel.prototype, 'send').mockImplementation(function (to, message) {
    const isPart = to === 'b' && message.kind === 'snapshotPart' && message.leader === 'a';
    if (isPart) link.senders.add(this);
    if (!(isPart && link.isStuck && message.data.length > 0)) send.call(this, to, message);
  });
  onTestFinished(() => spy.mockRestore());
  await hosts.start('b', LEARNER);
  await hosts.until(() => link.senders.size === 2);
  await hosts.clock.advance(2_000);
  expect(link.senders.size).toBe(2);
  return link;
}

test('a slow host keeps its two transfers, and another host is filled meanwhile', async () => {
  const { hosts, has } = await compacted(4);
  const link = await stuckReceiver(hosts);
  await hosts.start('c', LEARNER);
  await hosts.until(() => has('c'), 4_000);
  expect(link.senders.size).toBe(2);
  link.isStuck = false;
  await hosts.until(() => has('b'));
});

test.each(['dies', 'is cut off'])('no transfer begins to a host that %s, and it is filled later', async (fate) => {
  const { hosts, has } = await compacted(4);
  const link = await stuckReceiver(hosts);
  if (fate === 'dies') hosts.kill('b');
  else hosts.network.isolate('b');
  await hosts.start('c', LEARNER);
  await hosts.until(() => has('c'), 4_000);
  await hosts.clock.advance(3_000);
  expect(link.senders.size).toBe(2);
  link.isStuck = false;
  if (fate === 'dies') await hosts.start('b', LEARNER);
  else hosts.network.heal();
  await hosts.until(() => has('b'), 10_000);
});

test.each([
  [
    'its copies of the others have stopped',
    ({ hosts, broken }, name) => {
      broken.add(`b/${name}`);
      return hosts.host('b').peek(name).close();
    },
  ],
  ['the others were moved away', ({ hosts }, name) => hosts.host('a').move(name, { voters: ['a', 'x'] })],
  ['the others were removed', ({ hosts }, name) => hosts.host('a').remove(name)],
  ['the others have another leader', ({ hosts }, name) => hosts.host('a').peek(name).election.transfer({ to: 'x' })],
])('a host gets the last group in the queue when %s', async (_title, end) => {
  const world = await compacted(6);
  const { hosts, names, has } = world;
  const link = await stuckReceiver(hosts);
  await hosts.settle(Promise.all(names.slice(0, -1).map((name) => end(world, name))));
  await hosts.until(() => link.senders.size > 2, 7_000);
  link.isStuck = false;
  await hosts.until(() => has('b', names.slice(-1)), 2_000);
  expect(link.senders.size).toBe(3);
});

test('transfers that have paused for a stalled disk are resumed', async () => {
  const { hosts, has } = await compacted(4);
  const link = await stuckReceiver(hosts);
  const stall = new Promise((resolve) => hosts.clock.setTimer(12_000, resolve));
  hosts.beforeWrite.set('b', () => stall);
  link.isStuck = false;
  await hosts.settle(stall);
  await hosts.until(() => has('b'), 5_000);
});
