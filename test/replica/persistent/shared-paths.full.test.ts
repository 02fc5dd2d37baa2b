// A host never has another copy's database deleted, whatever paths the application chooses (rule G24).
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { DatabaseRules } from '../../../src/host/core/database-rules.ts';
import { GroupDatabases } from '../../../src/host/local/group-databases.ts';
import { diskFull, mutate } from './ledger.ts';
import { PATHS, TenantHosts } from './tenant-hosts.ts';

const [LIVE, RESTORED] = ['saved,live', 'saved,recovered'];
/** A crash at every step takes six minutes, so by default it comes only around the check and the deletion. */
const TRIES_EVERY_STEP = process.env.GRAFT_EVERY_CRASH === '1';
const DELETION_STEPS = ['close', 'delete', 'deleted'];
const ELSEWHERE = { voters: ['b', 'c'] };
const ignore = () => undefined;
const never = () => new Promise(ignore);
const openSecondName = ({ hosts }) => hosts.settle(hosts.host('a').open('ACME').catch(ignore));
const moveDatabasesAway = ({ files }) => files.clear();

let warnings = [];
beforeEach(() => {
  warnings = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((message) => void warnings.push(message));
  return () => spy.mockRestore();
});

/** Each makes host `a` delete a copy. `ends` lists what `acme` may contain afterwards, if it exists. */
const REASONS = {
  'a removal': { run: ({ hosts }) => hosts.host('b').remove('acme'), ends: [] },
  'a removal and a new group of that name': {
    run: ({ hosts }) =>
      hosts
        .host('b')
        .remove('acme')
        .then(() => hosts.host('b').open('acme')),
    ends: [''],
  },
  'a move': { run: ({ hosts }) => hosts.host('b').move('acme', ELSEWHERE) },
  'a refill': { run: ({ hosts }) => hosts.host('a').refill('acme') },
  'a restore with replace': { run: (tenants) => tenants.restore(), ends: [LIVE, RESTORED] },
  'a restore through another host': {
    run: ({ hosts, backup }) => hosts.host('b').restore('acme', backup, { replace: true }),
    ends: [LIVE, RESTORED],
  },
  'a restore that only this host refuses': {
    prepare: ({ files }) => files.delete('b/acme') && files.delete('c/acme'),
    run: ({ hosts, backup }) => hosts.host('b').restore('acme', backup, { replace: true }),
    ends: [RESTORED],
  },
  'a restore after the old databases were moved away': {
    prepare: moveDatabasesAway,
    run: ({ hosts, backup }) => hosts.host('b').restore('acme', backup, { replace: true }),
    ends: [RESTORED],
  },
  'a restore that is handed to other hosts': { run: (tenants) => tenants.restore('other', ELSEWHERE) },
  'a restore under a second name': { run: (tenants) => tenants.restore('ACME') },
  'the removal of a second name': { prepare: openSecondName, run: ({ hosts }) => hosts.host('b').remove('ACME') },
};

/** Crashes host `a` at its nth call of the application or step of a disk write. Returns whether there were that many. */
async function checkCrashAt(crashAt, pathOf, { prepare, run, ends = [LIVE] }) {
  const tenants = await TenantHosts.start(pathOf);
  const { hosts, files } = tenants;
  // A request that waits for a crashed leader may fail, which would leave the outcome open.
  await hosts.handTo('b');
  await prepare?.(tenants);
  let [steps, endsAtMs] = [0, Number.POSITIVE_INFINITY];
  tenants.onStep = (step) => (TRIES_EVERY_STEP || DELETION_STEPS.includes(step)) && ++steps >= crashAt && never();
  if (TRIES_EVERY_STEP) hosts.beforeWrite.set('a', tenants.onStep);
  void run(tenants)
    .catch(ignore)
    .then(() => (endsAtMs = hosts.clock.nowMs() + 2_000));
  await hosts.until(() => steps >= crashAt || hosts.clock.nowMs() > endsAtMs);
  tenants.onStep = ignore;
  hosts.beforeWrite.clear();
  if (steps >= crashAt) {
    tenants.kill();
    await hosts.settle(tenants.startHost('a'));
    await hosts.clock.advance(20_000);
  }
  const where = `crash at step ${crashAt}`;
  expect(tenants.victims, where).toEqual([]);
  const holders = hosts.ids.filter((id) => hosts.host(id).status().local > 0);
  for (const id of holders) expect(ends, where).toContain(await tenants.read(id));
  expect(holders.length >= 2, where).toBe(ends.length > 0);
  expect(files.size, where).toBe(holders.reduce((sum, id) => sum + hosts.host(id).status().local, 0));
  for (const id of hosts.ids) hosts.kill(id);
  return steps >= crashAt;
}

describe.each(TRIES_EVERY_STEP ? Object.keys(PATHS) : ['name'])('paths made of the %s', (paths) => {
  test.each(Object.keys(REASONS))('%s neither loses nor leaves a database, despite a crash', async (reason) => {
    let step = 1;
    while (await checkCrashAt(step, PATHS[paths], REASONS[reason])) step += 1;
  });
});

const withoutCheck = () => mutate(DatabaseRules, 'mayBeShared', () => false);

const HAZARDS = [
  {
    title: 'a copy whose name the application looks up by its id',
    wrapDelete: (deleteDatabase) => (id) => deleteDatabase(id, 'acme'),
    mutant: withoutCheck,
    run: (tenants) => tenants.hosts.settle(tenants.restore().catch(ignore)),
  },
  {
    title: 'a restore that a crash has interrupted, whose name the application looks up by its id',
    wrapDelete: (deleteDatabase) => (id) => deleteDatabase(id, 'acme'),
    mutant: () => mutate(DatabaseRules, 'mayBeShared', ({ hasSeenSharing }) => hasSeenSharing),
    async run(tenants) {
      const { hosts } = tenants;
      await hosts.handTo('b');
      tenants.onStep = vi.fn((step) => step === 'open' && never());
      void tenants.restore().catch(ignore);
      await hosts.until(() => tenants.onStep.mock.calls.flat().includes('open'));
      tenants.kill();
      tenants.onStep = ignore;
      await hosts.clock.advance(30_000);
      await hosts.settle(tenants.startHost('a'));
    },
  },
  {
    title: 'an abandoned restore',
    mutant: () => mutate(DatabaseRules, 'mayDelete', () => true),
    run: (tenants) => expect(tenants.hosts.settle(tenants.restore())).rejects.toThrow(/only if no group uses it/),
  },
  {
    title: 'a copy that could not open a locked database',
    mutant: () => mutate(DatabaseRules, 'mayDelete', (ownership) => ownership !== 'foreign'),
    async run(tenants) {
      tenants.onStep = (step) => step === 'open' && Promise.reject(new Error('locked'));
      await tenants.hosts.settle(tenants.restore('ACME').catch(ignore));
    },
  },
  ...Object.entries({
    restored: (tenants) => tenants.restore('alias'),
    new: ({ hosts }) =>
      hosts
        .host('a')
        .open('alias')
        .catch(() => hosts.host('a').remove('alias')),
  }).map(([kind, operation]) => ({
    title: `a ${kind} copy of an unrelated name that could not open a locked database`,
    pathOf: () => 'acme',
    mutant: () => mutate(DatabaseRules, 'isSoleClaimant', ({ hasRival }) => !hasRival),
    async run(tenants) {
      tenants.onStep = (step) => step === 'open' && Promise.reject(new Error('locked'));
      await tenants.hosts.settle(operation(tenants).catch(ignore));
    },
  })),
  {
    title: 'a copy whose path a second name has taken and locked',
    mutant: () => mutate(DatabaseRules, 'isSoleClaimant', ({ hasRun }) => hasRun),
    async run(tenants) {
      moveDatabasesAway(tenants);
      await openSecondName(tenants);
      await tenants.hosts.settle(tenants.hosts.host('a').peek('ACME').propose('second'));
      await tenants.hosts.settle(tenants.hosts.host('a').peek('ACME').takeSnapshot());
      await removeWhileDown(tenants, (step) => step === 'open' && Promise.reject(new Error('locked')));
    },
  },
  {
    title: 'a copy whose path an unrelated name has taken after a failed deletion',
    pathOf: () => 'acme',
    mutant: () => mutate(DatabaseRules, 'maySkipCheck', () => true),
    async run(tenants) {
      const { hosts } = tenants;
      tenants.onStep = (step) => step === 'deleted' && diskFull();
      await hosts.settle(hosts.host('a').remove('acme').catch(ignore));
      await hosts.settle(hosts.host('a').open('alias'));
    },
  },
  {
    title: 'a copy that has failed before it opened its database',
    mutant: withoutCheck,
    async run(tenants) {
      tenants.onStep = vi.fn().mockImplementationOnce(diskFull);
      await tenants.hosts.settle(tenants.restore('ACME').catch(ignore));
    },
  },
  {
    title: 'a replaced copy whose database was moved away',
    mutant: withoutCheck,
    async run(tenants) {
      moveDatabasesAway(tenants);
      await tenants.hosts.settle(tenants.restore());
    },
  },
  {
    title: 'a copy whose name has a default value',
    wrapDelete:
      (deleteDatabase) =>
      (id, name = 'acme') =>
        deleteDatabase(id, name),
    mutant: withoutCheck,
    async run(tenants) {
      moveDatabasesAway(tenants);
      await tenants.hosts.settle(tenants.restore());
    },
  },
  {
    title: 'a copy whose database was moved away for a second name',
    mutant: withoutCheck,
    async run(tenants) {
      await openSecondName(tenants);
      moveDatabasesAway(tenants);
      await openSecondName(tenants);
      await tenants.hosts.settle(tenants.hosts.host('a').remove('acme'));
    },
  },
  {
    title: 'a copy whose first deletion has failed halfway',
    mutant: withoutCheck,
    async run(tenants) {
      tenants.onStep = (step) => step === 'deleted' && diskFull();
      await tenants.hosts.settle(tenants.hosts.host('a').remove('acme').catch(ignore));
      await openSecondName(tenants);
    },
  },
  {
    title: 'an empty database while its name is used again',
    mutant: () => mutate(GroupDatabases, 'exclusively', (_copy, action) => action()),
    async run(tenants) {
      const { hosts } = tenants;
      moveDatabasesAway(tenants);
      tenants.onStep = (step) => step === 'delete' && new Promise((resolve) => hosts.clock.setTimer(4_000, resolve));
      await hosts.settle(hosts.host('b').remove('acme'));
      await hosts.settle(hosts.host('a').open('acme'));
    },
  },
];

describe.each(HAZARDS)('the deletion of $title', ({ run, mutant, pathOf, wrapDelete }) => {
  async function victims() {
    const tenants = await TenantHosts.start(pathOf, wrapDelete);
    await run(tenants);
    await tenants.hosts.clock.advance(5_000);
    return tenants.victims;
  }

  test('spares the other database', async () => {
    expect(await victims()).toEqual([]);
  });

  test('mutant: hits the other database', async () => {
    mutant();
    expect(await victims()).toContain('a/acme');
  });
});

test.each([
  ['a refill', (host) => host.refill('ACME')],
  ['a move', (host) => host.move('ACME', ELSEWHERE)],
])('%s of a second name that collides on one host spares the first', async (_title, operation) => {
  const tenants = await TenantHosts.start();
  const { hosts } = tenants;
  await hosts.settle(hosts.host('a').move('acme', { voters: ['a'] }));
  await hosts.until(() => tenants.files.size === 1);
  await hosts.settle((await hosts.settle(hosts.host('b').open('ACME'))).propose('second'));
  void operation(hosts.host('a')).catch(ignore);
  await hosts.until(() => warnings.some((text) => /not called for .* "ACME": .* belongs to/.test(text)));
  expect([tenants.victims, await tenants.read('a')]).toEqual([[], LIVE]);
  expect(JSON.stringify(tenants.logger.warn.mock.calls)).toContain('was not called');
});

test('the removal of a group without a database does not call start', async () => {
  const tenants = await TenantHosts.start();
  const { hosts } = tenants;
  await hosts.settle(hosts.host('a').open('memory'));
  tenants.onStep = vi.fn();
  await hosts.settle(hosts.host('a').remove('memory'));
  expect(tenants.onStep.mock.calls.flat()).toEqual(['delete', 'deleted']);
});

test.each([
  ['can be reopened', ignore, 1],
  ['cannot be reopened', diskFull, 2],
])('a replaced database is deleted with the fewest calls of start if its machine %s', async (_how, open, starts) => {
  const tenants = await TenantHosts.start(PATHS['name and id']);
  const { hosts, files } = tenants;
  await hosts.settle(
    hosts
      .host('a')
      .peek('acme')
      .read((ledger) => (ledger.before = { open })),
  );
  tenants.onStep = vi.fn();
  await hosts.settle(tenants.restore());
  await hosts.until(() => files.size === 3);
  expect(tenants.onStep.mock.calls.filter(([step]) => step === 'start')).toHaveLength(starts);
});

/** Removes `acme` while host `a` is down, and restarts that. */
async function removeWhileDown(tenants, onStep) {
  const { hosts } = tenants;
  await hosts.handTo('b');
  tenants.kill();
  await hosts.settle(hosts.host('b').remove('acme'));
  tenants.onStep = onStep;
  await hosts.settle(tenants.startHost('a'));
}

test.each([
  ['throws', diskFull],
  ['hangs', never],
])('if start %s for a removed group, its database is deleted', async (_how, start) => {
  const tenants = await TenantHosts.start(PATHS['name and id']);
  await removeWhileDown(tenants, (step) => step === 'start' && start());
  await tenants.hosts.until(() => tenants.hosts.host('a').status().local === 0);
  expect([tenants.files.size, warnings]).toEqual([0, []]);
});

test('the removal of a running group calls neither start nor open', async () => {
  const tenants = await TenantHosts.start(PATHS['name and id']);
  tenants.onStep = vi.fn();
  await tenants.hosts.settle(tenants.hosts.host('a').remove('acme'));
  expect(tenants.onStep.mock.calls.flat()).toEqual(['close', 'delete', 'deleted']);
});

test.each(['a refill', 'a removal and a new group of that name'])('%s replaces a corrupt database', async (reason) => {
  const tenants = await TenantHosts.start();
  const { hosts, files } = tenants;
  const { run, ends = [LIVE] } = REASONS[reason];
  const corrupt = files.get('a/acme');
  await hosts.handTo('b');
  tenants.kill();
  tenants.onStep = (step) => step === 'open' && files.get('a/acme') === corrupt && diskFull();
  if (reason !== 'a refill') await hosts.settle(run(tenants));
  await hosts.settle(tenants.startHost('a'));
  if (reason === 'a refill') await hosts.settle(run(tenants));
  await hosts.clock.advance(5_000);
  expect([await tenants.read('a')]).toEqual(ends);
});

test('a deleteDatabase that takes only the id is called although start fails', async () => {
  const tenants = await TenantHosts.start(
    (id) => id,
    (deleteDatabase) => (id) => deleteDatabase(id),
  );
  await removeWhileDown(tenants, (step) => step === 'start' && diskFull());
  await tenants.hosts.until(() => tenants.files.size === 0);
});

test('a host that closes during the check leaves the deletion to its next start', async () => {
  const tenants = await TenantHosts.start();
  const { hosts, files } = tenants;
  const start = vi.fn(never).mockImplementationOnce(diskFull);
  await removeWhileDown(tenants, (step) => step === 'start' && start());
  await hosts.until(() => start.mock.calls.length === 2);
  await hosts.settle(hosts.host('a').close());
  expect([files.size, warnings]).toEqual([1, []]);
  tenants.onStep = ignore;
  await hosts.settle(tenants.startHost('a'));
  await hosts.until(() => files.size === 0);
});
