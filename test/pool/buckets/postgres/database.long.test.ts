// Databases with publications, policies, revoked functions, rotating roles and missing standbys.
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { type PostgresServer, startPgBouncer } from '../../../../scripts/harness/postgres-server.mjs';
import { ensurePgBouncer } from '../../../../scripts/install/ensure-postgres.mjs';
import { Pool } from '../../../../src/pool/index.ts';
import { startPostgres } from '../../../support/pool-backends.ts';
import { Contest, closedAfterTest, LIMIT, refusalOf, urlOfNewRole } from './members.ts';

async function expectLeader(postgres: string, postgresSchema: string): Promise<void> {
  // The member need not keep its lease, and a longer one would only delay the first election.
  const contest = new Contest({ postgres, postgresSchema, promiseMs: 2_000 });
  const { pool } = await contest.join();
  expect((await contest.leader()).codes).not.toContain('BUCKET_UNFIT');
  await pool.close();
}

describe.each(['postgres', 'postgres-18'])('%s', (tool) => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await startPostgres(tool, { settings: { wal_level: 'logical' } });
  }, 300_000);
  afterAll(() => server[Symbol.asyncDispose]());

  /** Creates the tables in a schema, and a role of the same name with the manual's grants. */
  async function grantedRole(name: string): Promise<string> {
    await (await Pool.join({ name, postgres: server.url, postgresSchema: name, initTimeoutMs: 30_000 })).close();
    const url = await urlOfNewRole(server, name);
    await server.sql(
      `GRANT USAGE ON SCHEMA ${name} TO ${name}; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA ${name} TO ${name}`,
    );
    return url;
  }

  async function expectCure(postgres: string, postgresSchema: string, cause: RegExp): Promise<void> {
    const refusal = await refusalOf(postgres, { postgresSchema });
    expect(refusal).toMatch(cause);
    await server.sql(/^BUCKET_UNFIT: .* run: (.*)$/.exec(refusal)[1]);
    await expectLeader(postgres, postgresSchema);
  }

  test.each([
    ['everything', 'ALL TABLES'],
    ['published', 'TABLES IN SCHEMA published'],
  ])(
    'under a publication of %s, the advised statements keep the subscriber running',
    async (name, tables) => {
      const primary = closedAfterTest(await startPostgres(tool, { settings: { wal_level: 'logical' } }));
      const copy = closedAfterTest(await startPostgres(tool));
      for (const each of [primary, copy]) await each.sql(`CREATE SCHEMA ${name} CREATE TABLE orders (id int)`);
      await primary.sql(`CREATE PUBLICATION reports FOR ${tables}`);
      await copy.sql(`CREATE SUBSCRIPTION reports CONNECTION '${primary.url}' PUBLICATION reports`);

      const refusal = await refusalOf(primary.url, { postgresSchema: name });
      const [, everywhere, here] =
        /^BUCKET_UNFIT: .*"reports".* first, and then here: (.*) And then only here: (.*)$/.exec(refusal);
      expect(await primary.sql(`SELECT to_regclass('${name}.graft_keys')`)).toBe('');
      await copy.sql(everywhere);
      await primary.sql(everywhere, here);
      await expectLeader(primary.url, name);
      await primary.sql(`INSERT INTO ${name}.orders VALUES (7)`);
      await vi.waitFor(async () => expect(await copy.sql(`TABLE ${name}.orders`)).toBe('7'), LIMIT);
    },
    180_000,
  );

  test('a publication of other tables is no obstacle', async () => {
    await server.sql('CREATE SCHEMA shop CREATE TABLE orders (); CREATE PUBLICATION shop FOR TABLES IN SCHEMA shop');
    await expectLeader(server.url, 'unpublished');
  });

  test.each([
    ['unprotected', 'graft_keys', []],
    ['messages', 'graft_messages', []],
    ['others', 'graft_keys', ['TO graft USING (true)']],
    ['nobody', 'graft_keys', ['USING (false)']],
    [
      'undeletable',
      'graft_keys',
      ['FOR INSERT WITH CHECK (true)', 'FOR SELECT USING (true)', 'FOR UPDATE USING (true)'],
    ],
    ['blind', 'graft_messages', ['FOR INSERT WITH CHECK (true)']],
  ])('row-level security (%s) is refused with a policy that cures it', async (name, table, policies) => {
    const postgres = await grantedRole(name);
    await server.sql(
      `ALTER TABLE ${name}.${table} ENABLE ROW LEVEL SECURITY`,
      ...policies.map((policy, at) => `CREATE POLICY p${at} ON ${name}.${table} ${policy}`),
    );
    await expectCure(postgres, name, /row-level security/);
    await server.sql(`DROP POLICY graft_${name} ON ${name}.${table}`);
    await expectCure(postgres, name, /row-level security/);
    expect(await server.sql(`SELECT count(*) FROM ${name}.graft_keys WHERE key LIKE '%probe'`)).toBe('0');
  });

  test.each([
    'pg_relation_filepath(regclass)',
    'pg_postmaster_start_time()',
    'pg_current_xact_id()',
    'set_config(text,text,boolean)',
  ])('a revoked %s is refused with the grant that cures it', async (signature) => {
    const name = `no_${/\w+/.exec(signature)}`;
    const postgres = await grantedRole(name);
    await server.sql(`REVOKE EXECUTE ON FUNCTION ${signature} FROM PUBLIC`);
    await expectCure(postgres, name, /denies this role functions/);
    await server.sql(`GRANT EXECUTE ON FUNCTION ${signature} TO PUBLIC`);
  });

  test('a role that may not read pg_proc joins', async () => {
    const postgres = await grantedRole('hardened');
    await server.sql('REVOKE SELECT ON pg_proc FROM PUBLIC');
    await expectLeader(postgres, 'hardened');
  });

  test("the advised grants name the role, and not a pooler's login", async () => {
    await urlOfNewRole(server, 'app');
    const names = { login: 'app.project', role: 'app' };
    const bouncer = closedAfterTest(await startPgBouncer(await ensurePgBouncer(), server, names));
    await expectCure(bouncer.url, 'pooled', /TO "app";$/);
  });

  test('logins that select a role share the tables that the first of them has created', async () => {
    await server.sql('CREATE ROLE owner; CREATE SCHEMA rotated AUTHORIZATION owner');
    for (const login of ['monday', 'tuesday']) {
      const url = await urlOfNewRole(server, login);
      await server.sql(`GRANT owner TO ${login}`);
      await expectLeader(`${url}?options=-c%20role=owner`, 'rotated');
      await server.sql(`DROP ROLE ${login}`);
    }
    await urlOfNewRole(server, 'friday');
    await server.sql('GRANT owner TO friday; ALTER ROLE friday NOINHERIT; ALTER ROLE friday SET role = owner');
    const bouncer = closedAfterTest(await startPgBouncer(await ensurePgBouncer(), server, { role: 'friday' }));
    await expectLeader(bouncer.url, 'rotated');
  });
});

test.each(['local', 'off'])('with synchronous_commit %s, a member leads while the standby is down', async (setting) => {
  const settings = { synchronous_commit: setting, synchronous_standby_names: 'missing' };
  await expectLeader(closedAfterTest(await startPostgres('postgres', { settings })).url, 'public');
});
