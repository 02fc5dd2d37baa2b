// The SQL of "Fencing tokens" in the guide to elections, on a real PostgreSQL.
import pg from 'pg';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { PostgresServer } from '../../scripts/harness/postgres-server.mjs';
import { ensurePostgres } from '../../scripts/install/ensure-postgres.mjs';
import { codeBlocks } from './code-blocks.ts';
import { readPage } from './pages.ts';

const { path, text } = await readPage('docs/guide/elections.md');
const listing = codeBlocks(path, text).find(({ mark }) => mark === 'runs: fenced ledger')?.code ?? '';
const [addColumn, ...steps] = listing.replace(/--.*/g, '').trim().split(/;\s*/).filter(Boolean);
const write = steps.pop();
/** Tokens are times in milliseconds. */
const [OLD, NEW] = [1_800_000_000_000, 1_800_000_000_001];

let server: PostgresServer;
let db: pg.Pool;

beforeAll(async () => {
  server = await PostgresServer.start(await ensurePostgres());
  db = new pg.Pool({ connectionString: server.url });
}, 600_000);

afterAll(async () => {
  await db?.end();
  await server?.[Symbol.asyncDispose]();
});

beforeEach(async () => {
  await db.query('DROP TABLE IF EXISTS ledger; CREATE TABLE ledger (id int, balance int)');
  await db.query(`INSERT INTO ledger VALUES (42, 100); ${addColumn}`);
});

/** Runs the listing up to its write. The result makes that write, which adds 10, and tells whether it was accepted. */
async function beginDeposit(token: number, on = db): Promise<() => Promise<boolean>> {
  let balance: number;
  for (const step of steps) balance = (await on.query(step, step.includes('$1') ? [token] : [])).rows[0]?.balance;
  return async () => (await on.query(write, [token, balance + 10])).rowCount === 1;
}

const balance = async () => Number(await server.sql('SELECT balance FROM ledger'));

test('a leader can write repeatedly to a row that is older than the token column', async () => {
  for (const token of [OLD, OLD, NEW]) expect(await (await beginDeposit(token))()).toBe(true);
  expect(await balance()).toBe(130);
});

test("a deposed leader's write is rejected if it arrives between its successor's read and write", async () => {
  const late = await beginDeposit(OLD);
  const current = await beginDeposit(NEW);
  expect([await late(), await current(), await balance()]).toEqual([false, true, 110]);
});

test('a deposed leader that begins late cannot lower the token', async () => {
  const current = await beginDeposit(NEW);
  const late = await beginDeposit(OLD);
  expect([await late(), await current(), await balance()]).toEqual([false, true, 110]);
});

test("in transactions, a leader's concurrent deposits all count", async () => {
  const deposit = async () => {
    const client = await db.connect();
    await client.query('BEGIN');
    await (await beginDeposit(NEW, client))();
    await client.query('COMMIT');
    client.release();
  };
  await Promise.all(Array.from({ length: 20 }, deposit));
  expect(await balance()).toBe(300);
});
