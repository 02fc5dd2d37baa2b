// A group that is removed or replaced has no leader afterwards, and never runs again (docs/internals/groups.md, rule G32).
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Catalogue } from '../../../src/host/catalogue/catalogue.ts';
import { CopyStore } from '../../../src/host/local/copy-store.ts';
import { GroupRun } from '../../../src/host/local/group-run.ts';
import { LocalGroups } from '../../../src/host/local/local-groups.ts';
import { ZonedHosts } from '../placement/clusters.ts';
import { backupOf } from './scenarios.ts';

afterEach(() => void vi.restoreAllMocks());

/** `g0` has `copies`. The caller leads the catalogue and has no copy, and `successors` put a new `g0` on it. */
async function startWithGroup(ids, options, callerOptions) {
  const hosts = await ZonedHosts.start(ids, { balance: false, timeoutMs: 3_000, ...options });
  await hosts.fill(1);
  await hosts.untilResting(hosts.layout[0]);
  const [leader] = hosts.leadersOf('g0');
  const id = hosts.ids.find((each) => !hosts.layout[0].includes(each));
  if (callerOptions !== undefined) {
    await hosts.settle(hosts.host(id).close());
    await hosts.start(id, callerOptions);
    await hosts.clock.advance(6_000);
  }
  const [caller, backup] = [hosts.host(id), await backupOf(hosts, leader, 'g0')];
  await hosts.handTo(id);
  const successors = {
    remove: () => caller.remove('g0').then(() => caller.open('g0', { voters: [id] })),
    stage: () => caller.restore('g0', backup, { replace: true, voters: [id] }),
  };
  return { hosts, leader, id, caller, successors };
}

function beforeCommand(op, action) {
  const { propose } = Catalogue.prototype;
  vi.spyOn(Catalogue.prototype, 'propose').mockImplementation(function (command, waiting) {
    if (command.op === op) action();
    return propose.call(this, command, waiting);
  });
}

async function restartCutOff(hosts, id) {
  hosts.kill(id);
  hosts.network.isolate(id);
  await hosts.start(id);
  await hosts.clock.advance(3_000);
}

describe.each([
  ['a removal', 'remove'],
  ['a restore', 'stage'],
])('after %s', (_operation, op) => {
  test.each([
    ['the lease of a leader that was cut off has expired', false],
    ['mutant: two lead if hosts confirm before their grants expire', true],
  ])('%s', async (_claim, isMutant) => {
    // The old group's hosts grant longer leases than the caller would.
    const timings = { electionTimeoutMinMs: 2_000, electionTimeoutMaxMs: 2_500 };
    const { hosts, leader, id, successors } = await startWithGroup('a b c d', { timings }, { timings: undefined });
    if (isMutant) vi.spyOn(LocalGroups.prototype, 'grantsEndMs').mockReturnValue(0);
    beforeCommand(op, () => hosts.network.isolate(leader));
    const replacing = successors[op]();
    await hosts.until(() => hosts.leadersOf('g0').includes(id));
    expect(hosts.leadersOf('g0')).toEqual(isMutant ? [id, leader].sort() : [id]);
    await hosts.settle(replacing);
  });

  test.each([
    ['a host that restarts with the old copy does not run it', false],
    ['mutant: two lead if a host confirms a stop that is not on its disk', true],
  ])('%s', async (_claim, isMutant) => {
    const { hosts, leader, id, successors } = await startWithGroup('a b c', { copies: 1 });
    if (isMutant) vi.spyOn(Catalogue.prototype, 'savedIndex', 'get').mockReturnValue(Number.POSITIVE_INFINITY);
    vi.spyOn(CopyStore.prototype, 'delete').mockResolvedValue(undefined);
    beforeCommand('commit', () => hosts.network.isolate(leader));
    await hosts.settle(successors[op]());
    await restartCutOff(hosts, leader);
    expect(hosts.leadersOf('g0')).toEqual(isMutant ? [id, leader].sort() : [id]);
  });
});

test.each([
  ['a restore with force outlasts the lease of a leader that was cut off', false],
  ['mutant: two lead if a restore with force does not wait for the former cluster', true],
])('%s', async (_claim, isMutant) => {
  const { hosts, leader, id, caller } = await startWithGroup('a b c d');
  const backup = await backupOf(hosts, leader, 'g0');
  if (isMutant) {
    vi.spyOn(GroupRun.prototype, 'checkOptions').mockImplementation(function (this: GroupRun) {
      this.hasNoPredecessor = true;
    });
  }
  beforeCommand('stage', () => hosts.network.isolate(leader));
  const replacing = caller.restore('g0', backup, { replace: true, force: true, voters: [id] });
  await hosts.until(() => hosts.leadersOf('g0').includes(id));
  expect(hosts.leadersOf('g0')).toEqual(isMutant ? [id, leader].sort() : [id]);
  await hosts.settle(replacing);
});

test('after an abandoned restore, a host starts the old group without the catalogue again', async () => {
  const { hosts, leader, id, successors } = await startWithGroup('a b c', { copies: 1 });
  beforeCommand('commit', () => hosts.network.isolate(id));
  await expect(hosts.settle(successors.stage())).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  await restartCutOff(hosts, leader);
  expect(hosts.leadersOf('g0')).toEqual([leader]);
});

test('remove() says so if the group is cut off after the check, and may still be serving', async () => {
  const { hosts, leader, caller } = await startWithGroup('a b c', { copies: 1 });
  beforeCommand('remove', () => hosts.network.isolate(leader));
  await expect(hosts.settle(caller.remove('g0'))).rejects.toMatchObject({
    code: 'OUTCOME_UNKNOWN',
    message: expect.stringContaining(`no confirmation from ${leader}`),
  });
  expect([await hosts.settle(caller.names()), hosts.leadersOf('g0')]).toEqual([[], [leader]]);
});

test('remove() outlasts a short partition', async () => {
  const { hosts, leader, caller } = await startWithGroup('a b c', { copies: 1 });
  beforeCommand('remove', () => hosts.network.isolate(leader));
  hosts.clock.setTimer(1_500, () => hosts.network.heal());
  expect([await hosts.settle(caller.remove('g0')), hosts.leadersOf('g0')]).toEqual([true, []]);
});

test('remove() outlasts work that drains for longer than timeoutMs on another host', async () => {
  const { hosts, leader, caller } = await startWithGroup('a b c', { copies: 1, drainTimeoutMs: 10_000 });
  const { replica } = hosts.host(leader).peek('g0');
  void replica.lead(() => new Promise((resolve) => hosts.clock.setTimer(8_000, resolve)));
  expect(await hosts.settle(caller.remove('g0'))).toBe(true);
});

test.each([
  ['lets a removal finish', false, true],
  ['is named as the cause if a removal stays unconfirmed', true, expect.stringContaining('has closed during')],
])('close() %s', async (_claim, isCutOff, expected) => {
  const { hosts, leader, caller } = await startWithGroup('a b c', { copies: 1 });
  beforeCommand('remove', () => {
    if (isCutOff) hosts.network.isolate(leader);
    hosts.clock.setTimer(100, () => void caller.close());
  });
  vi.spyOn(CopyStore.prototype, 'delete').mockResolvedValue(undefined);
  expect(await hosts.settle(caller.remove('g0').catch(({ message }) => message))).toEqual(expected);
  await hosts.settle(caller.close());
});

describe('remove() waits for no lease', () => {
  const LESS_THAN_A_LEASE_MS = 300;

  test.each([{ copies: 3 }, { copies: undefined }])('while one host is down, with %o', async (options) => {
    const hosts = await ZonedHosts.start('a b c', options);
    await hosts.fill(3);
    hosts.kill('c');
    await hosts.clock.advance(2_000);
    for (const name of hosts.names) expect(await hosts.settle(hosts.any.remove(name), LESS_THAN_A_LEASE_MS)).toBe(true);
  });

  test('with force, of a group with voters whose majority is down', async () => {
    const hosts = await ZonedHosts.start('a b c');
    await hosts.fill(1, { voters: ['c'] });
    hosts.kill('c');
    await hosts.clock.advance(2_000);
    expect(await hosts.settle(hosts.any.remove('g0', { force: true }), LESS_THAN_A_LEASE_MS)).toBe(true);
  });
});

describe('a group with voters', () => {
  async function startPinned() {
    const hosts = await ZonedHosts.start('a b c', { copies: undefined, timeoutMs: 3_000 });
    await hosts.fill(1, { voters: ['c'] });
    await hosts.handTo('a');
    return { hosts, caller: hosts.host('a'), backup: await backupOf(hosts, 'c', 'g0') };
  }

  test.each(['remove', 'restore'])('that is cut off and still leads: %s needs force', async (call) => {
    const { hosts, caller, backup } = await startPinned();
    hosts.network.isolate('c');
    const calls = {
      remove: () => caller.remove('g0'),
      restore: () => caller.restore('g0', backup, { replace: true, voters: ['a'] }),
    };
    await expect(hosts.settle(calls[call]())).rejects.toMatchObject({
      code: 'UNSAFE_CHANGE',
      message: expect.stringMatching(/no answer from c.*force: true/),
    });
    expect([await hosts.settle(caller.names()), hosts.leadersOf('g0')]).toEqual([['g0'], ['c']]);
  });

  test('that is cut off after the check: remove() says that it may still be serving', async () => {
    const { hosts, caller } = await startPinned();
    beforeCommand('remove', () => hosts.network.isolate('c'));
    await expect(hosts.settle(caller.remove('g0'))).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  });

  test('mutant: two lead if the group is removed without the check', async () => {
    const { hosts, caller } = await startPinned();
    hosts.network.isolate('c');
    await hosts.settle(caller.remove('g0', { force: true }).then(() => caller.open('g0', { voters: ['a'] })));
    await hosts.until(() => hosts.leadersOf('g0').includes('a'));
    expect(hosts.leadersOf('g0')).toEqual(['a', 'c']);
  });
});
