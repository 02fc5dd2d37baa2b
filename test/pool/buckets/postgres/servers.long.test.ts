// The driver's promises and a pool's elections on Debian's PostgreSQL, on the newest, and behind PgBouncer.
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { type PostgresServer, startPgBouncer } from '../../../../scripts/harness/postgres-server.mjs';
import { ensurePgBouncer } from '../../../../scripts/install/ensure-postgres.mjs';
import { Pool } from '../../../../src/pool/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { startPostgres } from '../../../support/pool-backends.ts';
import { Tenants } from '../../member/tenants.ts';
import { Contest, LIMIT, PROMISE_MS, proxyOf } from './members.ts';
import { openBucket } from './open-bucket.ts';

/** Defaults of a database that the driver has to override or withstand. */
const UNUSUAL = {
  standard_conforming_strings: 'off',
  default_transaction_isolation: 'serializable',
  synchronous_commit: 'off',
  bytea_output: 'escape',
  search_path: 'elsewhere',
};
const AWKWARD = `it's "a" \\' \\\\ $$ ; -- Ж 日本 😀`;

describe.each([
  { title: "Debian's version", tool: 'postgres' },
  { title: 'the newest version', tool: 'postgres-18' },
  { title: 'PgBouncer in transaction mode', tool: 'postgres', isPooled: true },
])('$title', ({ tool, isPooled }) => {
  let server: PostgresServer;
  let front: { url: string; port: number } & AsyncDisposable;
  beforeAll(async () => {
    server = await startPostgres(tool, { settings: UNUSUAL });
    front = isPooled ? await startPgBouncer(await ensurePgBouncer(), server) : server;
  }, 300_000);
  afterAll(async () => {
    await front[Symbol.asyncDispose]();
    await server[Symbol.asyncDispose]();
  });

  test('ten members that start at once create the schema and the tables, and hand over without LISTEN', async () => {
    using queries = vi.spyOn(pg.Client.prototype, 'query');
    const contest = new Contest({ postgres: front.url, postgresSchema: 'raced' });
    await Promise.all(Array.from({ length: 10 }, () => contest.join()));
    const { pool } = await contest.leader();
    await Promise.all([contest.nextLeader(), pool.close()]);
    contest.expectSafety();
    expect(contest.members.flatMap(({ codes }) => codes)).toEqual([]);
    // PostgreSQL would wake every listener for each of the service's own notifications.
    expect(queries.mock.calls.flatMap(([{ text }]) => text.match(/LISTEN|NOTIFY/i) ?? [])).toEqual([]);
  });

  test('of the writes that expect one revision exactly one succeeds, and everybody hears each once', async () => {
    const buckets = await Promise.all([1, 2, 3, 4].map(() => openBucket(front.url, 'counters')));
    const keys = ['a', 'b', 'c'].map((name) => `counters.${name}`);
    const increment = async (bucket: (typeof buckets)[number], key: string) => {
      for (let done = 0; done < 15;) {
        const { revision, value = '0' } = await bucket.read(key);
        const reply = await bucket.write(key, revision, String(Number(value) + 1));
        if (reply.kind === 'refused') continue;
        expect(reply.revision).toBeGreaterThan(revision);
        done += 1;
      }
    };
    // Opposite orders of keys in one batch would deadlock without the sorting.
    const orders = [keys, keys.toReversed()];
    await Promise.all(buckets.flatMap((bucket, at) => orders[at % 2].map((key) => increment(bucket, key))));
    const all = keys.flatMap((key) => Array.from({ length: 60 }, (_, index) => `${key}=${index + 1}`)).sort();
    for (const { heard } of buckets) await vi.waitFor(() => expect(heard.toSorted()).toEqual(all), LIMIT);
    expect(buckets.flatMap(({ problems }) => problems)).toEqual([]);
  });

  test('a key that is missing or has another revision refuses a write, also twice in one batch', async () => {
    const bucket = await openBucket(front.url, 'refusals');
    expect(await bucket.write('refusals.a', 7, 'x')).toEqual({ kind: 'refused' });
    const replies = await Promise.all(['first', 'second'].map((value) => bucket.write('refusals.a', 0, value)));
    expect(replies.map(({ kind }) => kind)).toEqual(['written', 'refused']);
    expect(await bucket.read('refusals.a')).toEqual({ revision: replies[0].revision, value: 'first' });
  });

  test('a write comes with its revision, unless it has been replaced since', async () => {
    const [reader, writer] = [await openBucket(front.url, 'replaced'), await openBucket(front.url, 'replaced')];
    const first = await writer.write('replaced.a', 0, 'old');
    const second = await writer.write('replaced.a', first.revision, 'new');
    await server.sql(
      `INSERT INTO public.graft_messages (pool, position, key, payload) VALUES ('replaced', 0, 'replaced.a', 'other')`,
    );
    await vi.waitUntil(() => reader.heard.length === 3, LIMIT);
    expect(reader.revisions.get('replaced.a=new')).toBe(second.revision);
    expect(reader.revisions.get('replaced.a=other')).toBeUndefined();
    expect([first.revision, undefined]).toContain(reader.revisions.get('replaced.a=old'));
  });

  test('a routine notice waits for the next query of its sender, and all notices for a poll', async () => {
    // Without timers, nobody polls.
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const [receiver, sender] = [await openBucket(front.url, 'polled'), await openBucket(front.url, 'polled')];
    sender.tell('ear', 'first', 'routine');
    await receiver.read('polled.a');
    sender.tell('ear', 'second');
    while (sender.told.length < 2) await sleep(5);
    expect(receiver.told).toEqual([]);
    // The receiver may still be sweeping, and then sets its timer later.
    for (; receiver.told.length < 2; await sleep(5)) vi.advanceTimersByTime(10);
    vi.useRealTimers();
    expect(receiver.told).toEqual(['first', 'second']);
  });

  test('a message whose transaction commits after a later one is delivered, once', async () => {
    const bucket = await openBucket(front.url, 'late');
    const slow = new pg.Client(server.url);
    await slow.connect();
    onTestFinished(() => slow.end());
    const insert = (text: string) =>
      `INSERT INTO public.graft_messages (pool, position, ear, payload) VALUES ('late', 0, 'ear', '${text}')`;
    await slow.query(`BEGIN; ${insert('slow')}`);
    for (const [text, count] of [
      ['quick', 1],
      ['last', 3],
    ] as const) {
      await server.sql(insert(text));
      await vi.waitUntil(() => bucket.told.length >= count, LIMIT);
      if (text === 'quick') await slow.query('COMMIT');
    }
    expect(bucket.told).toEqual(['quick', 'slow', 'last']);
  });

  test('keys, values and inboxes stay data', async () => {
    const bucket = await openBucket(front.url, AWKWARD, { ear: AWKWARD, schema: AWKWARD });
    const { revision } = await bucket.write(`${AWKWARD}.bucket`, 0, `${AWKWARD}\0`);
    expect(await bucket.read(`${AWKWARD}.bucket`)).toEqual({ revision, value: `${AWKWARD}\0` });
    bucket.tell(AWKWARD, AWKWARD);
    await vi.waitFor(() => expect(bucket.told).toEqual([AWKWARD]), LIMIT);
  });

  test('names of shards, metadata and errors stay data, in any schema', async () => {
    const postgresSchema = `"; DROP \\ ' Ж`;
    const options = { name: 'tenants', member: 'a', postgres: front.url, postgresSchema, promiseMs: PROMISE_MS };
    await using pool = await Pool.join({ ...options, metadata: { [AWKWARD]: AWKWARD } });
    pool.on('asyncError', () => undefined);
    const [tenants, name] = [new Tenants(), `o'r"k\\$$;`];
    tenants.errors.set('failing', `cannot reach ${AWKWARD}`);
    tenants.lead(pool, [name, 'failing']);
    await using gateway = await Pool.join({ ...options, member: 'gateway' });
    await vi.waitFor(async () => {
      expect(await gateway.leaderOf(`tenant.${name}`)).toMatchObject({ member: 'a', metadata: { [AWKWARD]: AWKWARD } });
      const env = { GRAFT_POSTGRES_URL: front.url, GRAFT_POSTGRES_SCHEMA: postgresSchema };
      const { stdout } = await graftHere(['status', '--pool', 'tenants'], { env });
      expect(stdout).toMatch(/tenant\.failing +failing.*cannot reach \.\.\./);
    }, LIMIT);
  });

  test('reset connections and terminated backends cost no leadership', async () => {
    const { link, url } = await proxyOf(front);
    const contest = new Contest({ name: 'reset', postgres: url, promiseMs: 6_000 });
    await Promise.all([contest.join(), contest.join()]);
    const { pool } = await contest.leader();
    const renewals = async () =>
      Number(
        await server.sql(
          `SELECT convert_from(value, 'UTF8')::json->>'renewal' FROM public.graft_keys WHERE key = 'reset.sessions.${pool.status().session}'`,
        ),
      );
    // Four renewals take longer than a lease.
    for (const last = (await renewals()) + 4; (await renewals()) < last;) {
      link.cut()();
      await vi.waitUntil(() => link.lines === 2, LIMIT);
      await server.sql(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()",
      );
    }
    expect([contest.tokens.length, pool.isLeader('nightly')]).toEqual([1, true]);
  });

  test('a leader in a black hole stops before its successor begins, and takes part again afterwards', async () => {
    const { silence, url } = await proxyOf(front);
    const contest = new Contest({ name: 'hole', promiseMs: 1_500 });
    const first = await contest.join({ postgres: url });
    await contest.leader();
    const second = await contest.join({ postgres: front.url });
    const cures = silence();
    expect(await contest.nextLeader()).toBe(second);
    await vi.waitFor(
      () => expect(first.codes).toEqual(expect.arrayContaining(['BUCKET_SILENT', 'DRIVER_DISCONNECTED'])),
      LIMIT,
    );
    await expect(first.pool.leaderOf('other')).rejects.toMatchObject({
      code: 'NO_ANSWER',
      message: expect.stringMatching(/^PostgreSQL .* --postgres$/),
    });
    for (const cure of cures) cure();
    const next = contest.nextLeader();
    await second.pool.close();
    expect(await next).toBe(first);
    contest.expectSafety();
  });
});
