// A real server crashes, is replaced by a standby that lacks the last writes, or is restored from a dump.
import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { PostgresServer } from '../../../../scripts/harness/postgres-server.mjs';
import { Tables } from '../../../../src/pool/buckets/postgres/tables.ts';
import { startPostgres } from '../../../support/pool-backends.ts';
import { Contest, closedAfterTest, LIMIT, proxyOf } from './members.ts';
import { openBucket } from './open-bucket.ts';

/** The WAL writer would otherwise save asynchronous commits within 200 ms. */
const CARELESS = { settings: { synchronous_commit: 'off', wal_writer_delay: '10s' } };

async function crashAfterWrites(): Promise<string> {
  await using server = await startPostgres('postgres', CARELESS);
  const bucket = await openBucket(server.url, 'orders');
  for (let index = 0; index < 20; index++) await bucket.write(`orders.${index}`, 0, 'x');
  await server.sql("INSERT INTO graft_keys VALUES ('plain', 1, '')");
  await server.stop();
  await server.start();
  return await server.sql(
    "SELECT count(*) FILTER (WHERE key <> 'plain'), count(*) FILTER (WHERE key = 'plain') FROM graft_keys",
  );
}

test('with synchronous_commit off, a crash loses a plain insert, but no confirmed write of the driver', async () => {
  expect(await crashAfterWrites()).toBe('20|0');
});

test('after a crash the members elect again, and a schedule misses and repeats no run', async () => {
  const server = closedAfterTest(await startPostgres('postgres', CARELESS));
  const contest = new Contest({ postgres: server.url });
  const runs = new Set<number>();
  const firstAttempts: number[] = [];
  for (const { pool } of [await contest.join(), await contest.join()]) {
    void pool.schedule('report', '* * * * * *', ({ scheduledAt, attempt }) => {
      runs.add(+scheduledAt / 1_000);
      if (attempt === 1) firstAttempts.push(+scheduledAt / 1_000);
    });
  }
  await vi.waitUntil(() => runs.size > 1, LIMIT);
  await server.stop();
  await server.start();
  await contest.nextLeader();
  const restartedAt = Date.now() / 1_000;
  await vi.waitUntil(() => Math.max(...runs) > restartedAt, LIMIT);
  expect([...runs].map((second) => second - Math.min(...runs))).toEqual([...[...runs].keys()]);
  expect(firstAttempts).toEqual([...new Set(firstAttempts)]);
  expect(contest.members[0].codes).toContain('BUCKET_RECREATED');
  contest.expectSafety();
});

/** Each saves the state of `server`, and returns a function that puts it in place and resolves with the port to use. */
const LOSSES = {
  async 'the promotion of a standby'(server: PostgresServer) {
    const { link } = await proxyOf(server);
    const standby = closedAfterTest(await server.startStandby(link.port));
    link.cut();
    await standby.sql('SELECT pg_promote()');
    return async () => {
      await server.stop();
      return standby.port;
    };
  },
  async 'a restored dump'(server: PostgresServer) {
    await server.run('pg_dump', server.url, '--clean', '-f', 'dump.sql');
    return async () => {
      await server.run('psql', server.url, '-X', '--single-transaction', '-v', 'ON_ERROR_STOP=1', '-f', 'dump.sql');
      return server.port;
    };
  },
};

/** The leader's claim is lost, and it does not notice. A member that starts then finds the election free. */
async function loseTheClaim(tool: string, loss: keyof typeof LOSSES): Promise<Contest> {
  const server = closedAfterTest(await startPostgres(tool));
  const contest = new Contest({ postgres: server.url });
  const founder = await contest.join({ promiseMs: 2_000 });
  await contest.leader();
  await founder.pool.close();
  const restore = await LOSSES[loss](server);
  const { url, silence } = await proxyOf(server);
  // Its lease has to outlast the restore on a busy machine.
  await contest.join({ postgres: url, promiseMs: 8_000 });
  await contest.nextLeader();
  silence();
  const port = await restore();
  await contest.join({ postgres: server.url.replace(`:${server.port}/`, `:${port}/`), promiseMs: 8_000 });
  await contest.nextLeader();
  return contest;
}

test.each([
  ['the promotion of a standby', 'postgres'],
  ['the promotion of a standby', 'postgres-18'],
  ['a restored dump', 'postgres'],
] as const)(
  'after %s that lacks the last claim, the next leader waits for its lease (%s)',
  { timeout: 300_000 },
  async (loss, tool) => {
    (await loseTheClaim(tool, loss)).expectSafety();
  },
);

test.each(Object.keys(LOSSES))('mutant: if the id survives %s, two members lead', async (loss) => {
  for (const method of ['read', 'write'] as const) {
    const original = Tables.prototype[method];
    const spy = vi.spyOn(Tables.prototype, method).mockImplementation(function (requests) {
      return original.call(this, requests).replaceAll(/bucket@' \|\| .*?pg_relation_filepath\(.*?\)/g, "bucket'");
    });
    onTestFinished(() => spy.mockRestore());
  }
  const { members } = await loseTheClaim('postgres', loss);
  expect(members.filter(({ pool }) => pool.isLeader('nightly'))).toHaveLength(2);
});

test('dropped tables are created again, and a lock on them only interrupts the leadership', async () => {
  const server = closedAfterTest(await startPostgres());
  const contest = new Contest({ postgres: server.url, promiseMs: 1_500 });
  await Promise.all([contest.join(), contest.join()]);
  await contest.leader();
  await server.sql('DROP TABLE graft_keys', 'DROP TABLE graft_messages');
  await contest.nextLeader();
  const next = contest.nextLeader();
  const backends = "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'";
  expect(
    Number(await server.sql(`LOCK graft_keys; DO 'BEGIN PERFORM pg_sleep(5); END'; ${backends}`)),
  ).toBeLessThanOrEqual(2);
  await next;
  contest.expectSafety();
});

test("the manual's command restores a dump into a new database, in which members have made their tables", async () => {
  const page = await readFile(new URL('../../../../docs/reference/postgres.md', import.meta.url), 'utf8');
  const [, command] = /`(pg_restore .*?)`/.exec(page);
  const server = closedAfterTest(await startPostgres());
  await server.sql('CREATE DATABASE orders');
  const url = new URL('orders', server.url).href;
  const sql = (text: string) => server.run('psql', url, '-XqAtc', text);
  const contest = new Contest({ postgres: url });
  await Promise.all([contest.join(), contest.join()]);
  await contest.leader();
  await sql('CREATE TABLE own AS SELECT 7');
  await server.run('pg_dump', url, '-Fc', '-f', 'dump');
  await server.sql('DROP DATABASE orders WITH (FORCE)', 'CREATE DATABASE orders');
  await contest.nextLeader();
  await server.run(...command.split(' '), '-d', url, 'dump');
  await contest.nextLeader();
  expect(await sql('TABLE own')).toBe('7');
  contest.expectSafety();
});

test('a blocked schedule resumes when the row of its record is deleted', async () => {
  const server = closedAfterTest(await startPostgres());
  const { pool, codes } = await new Contest({ postgres: server.url }).join();
  const key = `'${pool.name}.schedules.report'`;
  await server.sql(`INSERT INTO graft_keys VALUES (${key}, 1, 'no record')`);
  const job = vi.fn();
  void pool.schedule('report', '* * * * * *', job);
  await vi.waitUntil(() => codes.includes('SCHEDULE_BLOCKED'), LIMIT);
  expect(job).not.toHaveBeenCalled();
  await server.sql(`DELETE FROM graft_keys WHERE key = ${key}`);
  await vi.waitFor(() => expect(job).toHaveBeenCalled(), LIMIT);
});
