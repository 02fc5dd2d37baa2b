// Rule 43, recovery: a member reports a leader to another cluster only if it has current evidence of one.
import { afterEach, expect, test, vi } from 'vitest';
import { LeaderContact } from '../../../src/replica/core/raft/leader-contact.ts';
import { Succession } from '../../../src/replica/core/raft/succession.ts';
import { type Host, RecoveryWorld } from './recovery-world.ts';

afterEach(() => void vi.restoreAllMocks());

const isHeld = ({ status }: Host): boolean => status.replica?.isHeld === true;

/** One member freezes with messages in its socket, another dies, and the third is forced and started. */
async function wake(who: 'follower' | 'leader', when: 'before' | 'after', format: 1 | 2 = 2) {
  const world = new RecoveryWorld();
  const [leader, follower, recovered] = await world.found(format);
  const [frozen, lost] = who === 'leader' ? [leader, follower] : [follower, leader];
  await recovered.put('colour', 'blue');
  await world.clock.advance(1_000);
  frozen.clock.pause();
  await world.clock.advance(1_000);
  for (const host of [lost, recovered]) host.kill();
  await recovered.force();
  await recovered.start();
  await (when === 'after' ? recovered.put('size', 'large') : world.clock.advance(300));
  frozen.clock.resume();
  await world.clock.advance(4_000);
  return { frozen, recovered };
}

test.each([
  ['follower', 'before', 2],
  ['follower', 'after', 2],
  ['follower', 'after', 1],
  ['leader', 'before', 2],
  ['leader', 'after', 2],
] as const)('a %s that wakes %s the first write does not hold a recovery from format %i', async (who, when, format) => {
  const { frozen, recovered } = await wake(who, when, format);
  expect([isHeld(recovered), recovered.status.isLeader]).toEqual([false, true]);
  expect(frozen.codes).not.toContain('CLUSTER_REPLACED');
});

test('mutant: a follower that trusts a burst of heartbeats holds the recovery', async () => {
  vi.spyOn(LeaderContact.prototype, 'isSteady').mockReturnValue(true);
  expect(isHeld((await wake('follower', 'after')).recovered)).toBe(true);
});

/** The recovered node reaches only a follower, and starts asking `askedMs` before that learns of a newly elected leader. */
async function askBesideNewLeader(askedMs: number, { losesContact = false } = {}) {
  const world = new RecoveryWorld();
  const hosts = [...'abcde'].map((id) => world.host(id));
  const options = { cluster: { name: 'flags', voters: [...'abcde'] } };
  for (const host of hosts) await host.start(options);
  await hosts[0].put('colour', 'blue');
  const [recovered, follower, ...others] = hosts.sort((a, b) => Number(b.status.isLeader) - Number(a.status.isLeader));
  const cutOff = ({ id: to }: Host): void => {
    for (const { id: from } of others) world.network.cut({ from, to });
  };
  recovered.kill();
  await recovered.force();
  for (const host of [recovered, follower]) cutOff(host);
  await world.clock.advance(2_000);
  await others[0].put('colour', 'green');
  await recovered.start(options);
  await world.clock.advance(askedMs);
  world.network.heal();
  cutOff(recovered);
  if (losesContact) {
    await world.clock.advance(300);
    expect(isHeld(recovered)).toBe(false);
    world.network.isolate(recovered.id);
  }
  await world.until(() => isHeld(recovered) || recovered.status.isLeader);
  return recovered;
}

test.each([0, 400, 750])(
  'a follower that finds a live leader %i ms into the wait holds the node in time',
  async (ms) => {
    expect(isHeld(await askBesideNewLeader(ms))).toBe(true);
  },
);

test('mutant: a node that forgets a silent, unsure follower leads beside a working cluster', async () => {
  vi.spyOn(Succession.prototype, 'hasUnsureReport').mockReturnValue(false);
  expect((await askBesideNewLeader(400, { losesContact: true })).status.isLeader).toBe(true);
});

test('a node that loses contact with an unsure follower is held', async () => {
  expect(isHeld(await askBesideNewLeader(400, { losesContact: true }))).toBe(true);
});

test('a node that ignores `answer`, as release 0.4 does, is held by an unsure follower', async () => {
  const { onForeign } = Succession.prototype;
  vi.spyOn(Succession.prototype, 'onForeign').mockImplementation(function (this: Succession, message, ...rest) {
    return onForeign.call(this, { ...message, answer: undefined }, ...rest);
  });
  expect(isHeld(await askBesideNewLeader(750))).toBe(true);
});
