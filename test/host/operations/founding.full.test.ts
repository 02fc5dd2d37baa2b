// The first configuration of a group needs a majority that can vote (docs/internals/groups.md, rule G3).
import { afterEach, describe, expect, test, vi } from 'vitest';
import { LiveFacts } from '../../../src/host/catalogue/live-facts.ts';
import { Beats } from '../../../src/host/core/covers/beats.ts';
import { FoundingRules } from '../../../src/host/core/founding-rules.ts';
import { Hosts } from '../hosts.ts';
import { backupOf, FAILOVER_MS, outcomeOf, write } from './scenarios.ts';

afterEach(() => void vi.restoreAllMocks());

const serve = (map, value) => map.set('plan', value);
const NAMES = ['g0', 'g1', 'g2', 'g3', 'g4', 'g5'];

/** Host c leads the catalogue, and has noticed that a is down. The disk of a is lost. */
async function afterLostDisk(options = {}) {
  const hosts = await Hosts.start({ serve, balance: false, timeoutMs: 5_000, ...options });
  await write(hosts, 'c', 'saved', 'gold', { voters: ['c'] });
  await hosts.handTo('c');
  hosts.loseDisk('a');
  await hosts.clock.advance(FAILOVER_MS);
  return hosts;
}

/** Starts a on a new disk, and returns once it answers the beats of c. The catalogue still has its old directory then. */
async function returnOnNewDisk(hosts) {
  await hosts.start('a');
  const problem = () =>
    hosts
      .host('c')
      .status()
      .hosts.find(({ id }) => id === 'a').problem;
  await hosts.until(() => problem() !== 'silent');
  expect(hosts.host('a').election.status().replica.counts).toBe(false);
}

const outcomesOf = (hosts, calls) => hosts.settle(Promise.all(calls.map(outcomeOf)));
const callAll = (hosts, via, options) => NAMES.map((name) => hosts.host(via).call(name, 'silver', options));
const ignoreDirectories = () => vi.spyOn(LiveFacts.prototype, 'storageIdOf').mockReturnValue(undefined);

describe.each([
  ['copies: 1', { copies: 1 }],
  ['that host as their only voter', { voters: ['a'] }],
  ['that host as one of two voters', { voters: ['a', 'b'] }],
])('groups with %s, which are created just after a host has returned on a new disk,', (_, placement) => {
  async function create(via) {
    const hosts = await afterLostDisk({ copies: 1 });
    await returnOnNewDisk(hosts);
    return await outcomesOf(hosts, callAll(hosts, via, placement));
  }

  test.each(['a', 'c'])('serve if %s creates them', async (via) => {
    expect(await create(via)).toEqual(NAMES.map(() => 'ok'));
  });

  test('mutant: get no leader if the directory that answers is ignored', async () => {
    ignoreDirectories();
    expect(await create('c')).toContain('NO_LEADER');
  });
});

describe('a group on all hosts, which is created just after a host has returned on a new disk,', () => {
  async function createAndLoseAnother() {
    const hosts = await afterLostDisk();
    await returnOnNewDisk(hosts);
    await hosts.settle(hosts.host('c').open('tenant'));
    hosts.kill('b');
    await hosts.clock.advance(FAILOVER_MS);
    return await hosts.settle(outcomeOf(hosts.host('c').call('tenant', 'silver')));
  }

  test('is founded on the new directory, and survives the loss of another host', async () => {
    expect(await createAndLoseAnother()).toBe('ok');
  });

  test('mutant: has no quorum then if it is founded on the old directory', async () => {
    ignoreDirectories();
    expect(await createAndLoseAnother()).toBe('NO_LEADER');
  });
});

describe('a group whose voters have no reachable majority', () => {
  async function createTwice() {
    const hosts = await afterLostDisk();
    const call = () => hosts.settle(outcomeOf(hosts.host('c').call('tenant', 'silver', { voters: ['a', 'c'] })));
    const first = await call();
    await hosts.start('a');
    await hosts.clock.advance(FAILOVER_MS);
    return [first, await call()];
  }

  test('is refused, and can be created when the host is back on a new disk', async () => {
    expect(await createTwice()).toEqual(['BUSY', 'ok']);
  });

  test('mutant: never gets a leader if it is created anyway', async () => {
    vi.spyOn(FoundingRules.prototype, 'hasMajority').mockReturnValue(true);
    expect(await createTwice()).toEqual(['NO_LEADER', 'NO_LEADER']);
  });

  test('is not listed, and its error names the silent host', async () => {
    const hosts = await afterLostDisk();
    await expect(hosts.settle(hosts.host('c').open('tenant', { voters: ['a', 'c'] }))).rejects.toThrow(
      'group "tenant" was not created: it needs a majority of a, c, and a does not answer',
    );
    expect(await hosts.settle(hosts.host('c').names())).toEqual(['saved']);
  });
});

describe('a group on all hosts, whose majority needs an id for which a second process answers for a while,', () => {
  async function createTwice() {
    const hosts = await afterLostDisk();
    const call = () => hosts.settle(outcomeOf(hosts.host('c').call('tenant', 'silver')));
    const answers = vi.spyOn(Beats.prototype, 'storageIdOf').mockImplementation((id) => (id === 'b' ? 1 : undefined));
    const first = await call();
    answers.mockRestore();
    return [first, await call()];
  }

  test('is refused until that process is gone', async () => {
    expect(await createTwice()).toEqual(['BUSY', 'ok']);
  });

  test('mutant: never gets a leader if it is founded on the directory of that process', async () => {
    vi.spyOn(FoundingRules.prototype, 'hasMajority').mockReturnValue(true);
    expect(await createTwice()).toEqual(['NO_LEADER', 'NO_LEADER']);
  });
});

test('a group is created while a minority of its voters is silent', async () => {
  const hosts = await afterLostDisk();
  const placements = [{}, { voters: ['a', 'b', 'c'] }];
  const calls = placements.map((placement, at) => hosts.host('c').call(NAMES[at], 'silver', placement));
  expect(await outcomesOf(hosts, calls)).toEqual(['ok', 'ok']);
});

test.each([
  ['a', { voters: ['a'] }],
  ['c', { voters: ['a', 'b'] }],
  ['c', { copies: 1 }],
  ['a', {}],
])('groups that %s restores with %j just after a host has returned on a new disk serve', async (via, placement) => {
  const hosts = await afterLostDisk(placement.copies && { copies: 1 });
  const backup = await backupOf(hosts, 'c', 'saved');
  await returnOnNewDisk(hosts);
  const names = NAMES.slice(0, 3);
  await hosts.settle(Promise.all(names.map((name) => hosts.host(via).restore(name, backup, placement))));
  const calls = names.map((name) => hosts.host('c').call(name, 'silver', { create: false }));
  expect(await outcomesOf(hosts, calls)).toEqual(['ok', 'ok', 'ok']);
});
