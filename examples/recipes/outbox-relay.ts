// Sends the rows of the table `outbox` to a webhook, and deletes them. docs/guide/recipes.md has the two tables.
//
// Delivery is at least once, so the receiver must ignore a key that it has seen. Replace `publish` to use a broker.
import { Pool } from 'graft-election/pool';
import pg from 'pg';

const POLL_MS = 500;
const TIMEOUT_MS = 15_000;

interface Message {
  readonly id: string;
  /** Random, since ids are used again after the database is restored. */
  readonly key: string;
  /** JSON, as text so that large numbers keep their digits. */
  readonly payload: string;
}

const { DATABASE_URL, WEBHOOK_URL } = process.env;
if (!DATABASE_URL || !WEBHOOK_URL) throw new Error('set DATABASE_URL and WEBHOOK_URL');
const webhook = new URL(WEBHOOK_URL);

/** Resolves only once the receiver has accepted the message. */
async function publish({ id, key, payload }: Message, lost: AbortSignal): Promise<void> {
  // Not AbortSignal.timeout(), which can be garbage collected inside AbortSignal.any() and then never fires.
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(new Error(`no response to message ${id}`)), TIMEOUT_MS);
  const response = await fetch(webhook, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'idempotency-key': key },
    body: payload,
    redirect: 'error', // a redirect could turn the POST into a GET, which succeeds without the message
    signal: AbortSignal.any([lost, timeout.signal]),
  }).finally(() => clearTimeout(timer));
  await response.body?.cancel();
  if (!response.ok) throw new Error(`the webhook responded to message ${id} with ${response.status}`);
}

const db = new pg.Pool({
  connectionString: DATABASE_URL,
  connectionTimeoutMillis: TIMEOUT_MS,
  query_timeout: TIMEOUT_MS,
});
// Without a listener, an idle connection that breaks would crash the process. The next query opens another.
db.on('error', (error) => console.warn(`an idle connection has failed: ${error.message}`));

/** From here on, the statements of earlier leaders change nothing. */
async function raiseFence(term: number): Promise<void> {
  const { rowCount } = await db.query('UPDATE outbox_fence SET token = $1 WHERE token <= $1', [term]);
  if (rowCount === 0) throw new Error('outbox_fence has a newer token, or lacks its row');
}

async function remove({ id }: Message, term: number): Promise<void> {
  // Without FOR SHARE, this could pass the check, and then commit after the next leader has raised the fence.
  const { rowCount } = await db.query(
    'DELETE FROM outbox WHERE id = $2 AND EXISTS (SELECT FROM outbox_fence WHERE token <= $1 FOR SHARE)',
    [term, id],
  );
  if (rowCount === 0) throw new Error(`message ${id} was not deleted: a newer leader has taken over, or it is gone`);
}

const pool = await Pool.join({ name: 'outbox', postgres: db, logger: console });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => pool.close());

await pool.lead(
  'relay',
  async ({ term, signal, lost, isLeader, sleep }) => {
    await raiseFence(term);
    while (!signal.aborted) {
      // Always read from the start: a row can commit after one with a higher id, so a cursor would skip it.
      const { rows } = await db.query<Message>(
        'SELECT id::text, key, payload::text FROM outbox ORDER BY outbox.id LIMIT 100',
      );
      for (const message of rows) {
        if (signal.aborted || !isLeader()) return;
        await publish(message, lost);
        await remove(message, term);
      }
      if (rows.length === 0) await sleep(POLL_MS);
    }
  },
  { retry: true }, // after an error, this or another instance starts again with the oldest row
);
await db.end();
