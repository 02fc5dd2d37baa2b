// What a host tells `graft groups` about a group, and why it waits.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MockRpcDriver } from '../../../src/testing/index.ts';
import { eventually } from '../operations/scenarios.ts';
import { ZonedHosts } from './clusters.ts';

let init: ReturnType<typeof vi.spyOn>;
beforeEach(() => {
  init = vi.spyOn(MockRpcDriver.prototype, 'init');
});
afterEach(() => init.mockRestore());

async function ask(hosts, op, args = {}) {
  const [{ node }] = init.mock.calls.findLast(([{ id }]) => id === hosts.ids[0]);
  return (await hosts.settle(node.admin(`groups.${op}`, { group: 'g0', ...args }, new AbortController().signal)))
    .result;
}

const waitOf = async (hosts) => (await ask(hosts, 'show')).group.waiting;

async function withGroup(ids, options = {}) {
  const hosts = await ZonedHosts.start(ids, { repairAfterMs: 6_000 });
  await hosts.fill(1, options);
  return hosts;
}

async function lose(hosts, ...ids) {
  for (const id of ids) hosts.kill(id);
  await hosts.clock.advance(2_500);
}

test('a repair is not due at first, and then happens', async () => {
  const hosts = await withGroup('e1 n1 w1 w2');
  const { group } = await ask(hosts, 'show');
  expect(group).toMatchObject({
    policy: { copies: 3 },
    target: hosts.membersOf('g0'),
    isAtTarget: true,
    waiting: undefined,
  });
  expect(group.members.map(({ zone }) => zone)).toEqual(['e', 'n', 'w']);
  await lose(hosts, group.target[2]);
  expect(await waitOf(hosts)).toEqual({
    reason: 'notDue',
    text: expect.stringMatching(/^w\d does not answer, .* about [1-6] s/),
  });
  await eventually(hosts, () => hosts.any.status().underReplicated === 0 && hosts.any.status().moving === 0);
  expect(await waitOf(hosts)).toBeUndefined();
});

test.each([
  ['noRoom', 'a b c', 'c'],
  ['costsZone', 'e1 e2 n1 w1', 'w1'],
  ['tooManySilent', 'e1 e2 n1 w1 w2', 'w1 w2'],
])('a repair waits with %s among %s without %s, and the planner agrees', async (reason, ids, lost) => {
  const hosts = await withGroup(ids);
  await hosts.fill(1);
  const { target } = (await ask(hosts, 'show')).group;
  await lose(hosts, ...lost.split(' '));
  await hosts.clock.advance(7_000);
  expect((await ask(hosts, 'show')).group).toMatchObject({ target, waiting: { reason } });
});

test('a copy that cannot start is shown as not joined, and later as stalled', async () => {
  const hosts = await withGroup('a', { copies: 1 });
  await hosts.fill(1, { copies: 1 });
  await hosts.start('b', { start: () => Promise.reject(new Error('no database')) });
  await eventually(hosts, () => hosts.any.status().moving === 1);
  expect((await waitOf(hosts)).text).toMatch(/on b has not joined/);
  await hosts.clock.advance(62_000);
  expect((await waitOf(hosts)).text).toMatch(/on b has stalled/);
});

test('bad moves are refused; without a quorum, a group is shown as stale and is not moved', async () => {
  const hosts = await withGroup('a b c', { voters: ['a', 'b', 'c'] });
  for (const args of [
    {},
    { copies: 2 },
    { copies: '3' },
    { voters: 'a' },
    { voters: ['a'], copies: 1 },
    { group: 7 },
  ]) {
    await expect(ask(hosts, 'move', args)).rejects.toMatchObject({ code: 'INVALID_OPTION' });
  }
  await lose(hosts, 'c');
  expect(await waitOf(hosts)).toMatchObject({ reason: 'hostSilent' });
  await lose(hosts, 'b');
  expect(await ask(hosts, 'show')).toMatchObject({ isCurrent: false, group: { waiting: { reason: 'noQuorum' } } });
  await expect(ask(hosts, 'show', { group: 'x' })).rejects.toMatchObject({ code: 'NO_LEADER' });
  await expect(ask(hosts, 'move', { voters: ['a'] })).rejects.toThrow('was not moved');
});
