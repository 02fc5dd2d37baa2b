// Slow work, long lists and tenant ids as shard names, over a real server with a small max_payload.
import { describe, expect, test, vi } from 'vitest';
import { BUCKET_BACKENDS, POOL_BACKENDS } from '../../../support/pool-backends.ts';
import { Tenants } from '../../member/tenants.ts';
import { LIMIT, MANY_NAMES, smallServer } from './small-server.ts';

describe.each(POOL_BACKENDS)('on %s', (backend) => {
  test('graft step-down and graft drain succeed only when the work has returned', async () => {
    const { join, graft } = await smallServer(backend);
    const tenants = new Tenants();
    tenants.lead(await join('a'), ['acme']);
    await vi.waitFor(async () => expect((await graft('status', '--election', 'tenant.acme')).code).toBe(0), LIMIT);
    const release = tenants.holdStops();
    new Tenants().lead(await join('b'), ['acme']);
    const stderr = expect.stringContaining('its work on tenant.acme still runs');
    expect(await graft('step-down', '--member', 'a', '--timeout', '4s')).toMatchObject({ code: 10 });
    await vi.waitFor(async () => {
      expect(await graft('drain', '--member', 'a', '--timeout', '1s')).toMatchObject({ code: 10, stderr });
      expect(await graft('status')).toMatchObject({ code: 4, stdout: expect.stringContaining('is still running') });
    }, LIMIT);
    const draining = graft('drain', '--member', 'a');
    release();
    expect(await draining).toMatchObject({ code: 0 });
    await vi.waitFor(async () => expect((await graft('status')).code).toBe(0), LIMIT);
  });

  test('graft drain fails if the member restarts meanwhile, and does not drain the new instance', async () => {
    const { join, graft } = await smallServer(backend);
    const [tenants, first] = [new Tenants(), await join('a')];
    tenants.lead(first, ['acme']);
    await vi.waitFor(async () => expect((await graft('status', '--election', 'tenant.acme')).code).toBe(0), LIMIT);
    const release = tenants.holdStops();
    const draining = graft('drain', '--member', 'a', '--timeout', '30s');
    await vi.waitUntil(() => first.isDraining, LIMIT);
    await first.close();
    const second = await join('a');
    new Tenants().lead(second, ['acme']);
    expect(await draining).toMatchObject({ code: 10, stderr: expect.stringContaining('a has restarted') });
    expect(second.isDraining).toBe(false);
    release();
    await vi.waitFor(
      async () => expect((await graft('drain', '--member', 'a', '--timeout', '2s')).code).toBe(0),
      LIMIT,
    );
  });

  test('lists beyond max_payload are led, reported, looked up and handed over', async () => {
    const { join, graft, errors } = await smallServer(backend);
    const tenants = new Tenants();
    const [a, b] = await Promise.all([join('a'), join('b')]);
    tenants.lead(a, MANY_NAMES.slice(1));
    tenants.lead(b, MANY_NAMES);
    await vi.waitFor(async () => {
      expect(tenants.on('a').length).toBeGreaterThan(90);
      const { code, stdout } = await graft('status', '--json');
      expect([code, JSON.parse(stdout)]).toMatchObject([0, { memberCount: 2, electionCount: 200 }]);
    }, LIMIT);
    expect(await graft('drain', '--member', 'a')).toMatchObject({ code: 0 });
    await vi.waitFor(async () => {
      const leaders = await Promise.all(MANY_NAMES.map((name) => a.leaderOf(`tenant.${name}`)));
      expect(leaders.filter((leader) => leader?.member === 'b')).toHaveLength(200);
    }, LIMIT);
    expect(errors.filter((error) => /^(DRIVER_FAILED|MALFORMED)/.test(error))).toEqual([]);
  });

  test('domains and e-mail addresses appear everywhere as they were given', async () => {
    const { join, graft } = await smallServer(backend);
    const names = ['*.>', 'acme.com', 'acme_2ecom', 'ann+eu@example.org'];
    const elections = names.map((name) => `tenant.${name}`);
    const tenants = new Tenants();
    const [a, b, gateway] = await Promise.all([join('a'), join('b'), join('gateway')]);
    const elected = new Set<string>();
    for (const pool of [a, b]) {
      pool.on('elected', ({ election }) => elected.add(election));
      tenants.lead(pool, names);
    }
    const routes = new Map<string, string | undefined>();
    void (async () => {
      for await (const { election, leader } of gateway.watchLeaders(elections)) routes.set(election, leader?.member);
    })();
    await vi.waitFor(() => expect(tenants.running).toEqual(names), LIMIT);
    expect([...elected].sort()).toEqual(elections);
    for (const name of ['acme.com', 'ann+eu@example.org']) {
      const election = `tenant.${name}`;
      await vi.waitFor(async () => {
        const stdout = expect.stringContaining(`has handed ${election} over`);
        expect(await graft('step-down', '--election', election, '--timeout', '5s')).toMatchObject({ code: 0, stdout });
      }, LIMIT);
      await vi.waitFor(async () => {
        const owner = tenants.memberOf(name) === 'a' ? a : b;
        const term = owner.fencingToken(election);
        expect(owner.status().elections).toContainEqual(expect.objectContaining({ election, role: 'leading' }));
        expect(await gateway.leaderOf(election)).toMatchObject({ member: owner.member, term });
        expect(routes.get(election)).toBe(owner.member);
        const { stdout } = await graft('status', '--election', election, '--json');
        expect(JSON.parse(stdout)).toMatchObject({ election, leader: owner.member, term });
      }, LIMIT);
    }
    tenants.errors.set('globex.com', 'no database');
    for (const pool of [a, b]) pool.setShards('tenant', ['acme.com', 'globex.com']);
    await vi.waitFor(async () => {
      expect(tenants.running).toEqual(['acme.com']);
      const { stdout } = await graft('status', '--timeout', '300ms');
      expect(stdout).toMatch(/tenant\.globex\.com +failing/);
      expect(stdout).not.toMatch(/acme\.com|___/);
    }, LIMIT);
  });
});

test.each(BUCKET_BACKENDS)('on %s, graft drain waits for a scheduled run', async (backend) => {
  const { join, graft } = await smallServer(backend);
  const runs: (() => void)[] = [];
  void (await join('a')).schedule('report', '* * * * * *', () => new Promise<void>((resolve) => runs.push(resolve)));
  await vi.waitUntil(() => runs.length > 0, LIMIT);
  await vi.waitFor(async () => {
    const stderr = expect.stringContaining('its work on report still runs');
    expect(await graft('drain', '--member', 'a', '--timeout', '1s')).toMatchObject({ code: 10, stderr });
  }, LIMIT);
  for (const finish of runs) finish();
  expect(await graft('drain', '--member', 'a')).toMatchObject({ code: 0 });
});

test.each(BUCKET_BACKENDS)(
  'on %s, graft step-down does not take a restarted member for the one whose work still runs',
  async (backend) => {
    const { join, graft } = await smallServer(backend);
    const [tenants, first] = [new Tenants(), await join('a')];
    tenants.lead(first, ['acme']);
    await vi.waitFor(async () => expect((await graft('status', '--election', 'tenant.acme')).code).toBe(0), LIMIT);
    const release = tenants.holdStops();
    first.on('deposed', () => void first.close());
    new Tenants().lead(await join('a'), ['acme']);
    const { stderr } = await graft('step-down', '--member', 'a', '--timeout', '4s');
    expect(stderr).toMatch(/still runs|unknown whether its work has ended/);
    release();
  },
);
