// Leader election on session-level advisory locks, written with care. With a limit of 3 s, a member checks its connection
// every 500 ms, and stops its work if a response takes 2 s. That is before the server ends a session that is idle for 3 s.
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';

/** Finds this member's share of $1 shards, and fills it up from the shards $2, given that it holds $3. */
const TAKE_SHARE = `
  SELECT share, ARRAY(
    SELECT shard FROM unnest($2::int[]) AS shard WHERE pg_try_advisory_lock(shard) LIMIT greatest(0, share - $3::int)
  ) AS taken
  FROM (
    SELECT ceil($1::float / count(*))::int AS share FROM pg_stat_activity
    WHERE datname = current_database() AND backend_type = 'client backend'
  ) AS members`;

/** One member, with one connection, and a lock for each shard that it leads. */
export class AdvisoryLock {
  #settings;
  #client;
  #held = new Set();
  #isClosed = false;

  /** @param {{ url: string, shards: number, limitMs: number, report: (shard: number, leads: boolean) => void }} settings */
  constructor({ limitMs, ...settings }) {
    this.#settings = { ...settings, limitMs, pingMs: limitMs / 6, timeoutMs: (limitMs * 2) / 3 };
    void this.#run();
  }

  async close() {
    this.#isClosed = true;
    this.#stopWork([...this.#held]);
    await this.#client.end();
  }

  async #run() {
    const { url, shards, limitMs, pingMs, timeoutMs } = this.#settings;
    while (!this.#isClosed) {
      const options = `-c idle_session_timeout=${limitMs}`;
      const client = new pg.Client({ connectionString: url, connectionTimeoutMillis: timeoutMs, options });
      this.#client = client;
      client.on('error', () => client === this.#client && this.#stopWork([...this.#held]));
      try {
        await client.connect();
        await (shards === 1 ? this.#leadOne() : this.#leadShare());
      } catch {
        this.#stopWork([...this.#held]);
        client.connection.stream.destroy();
        await sleep(pingMs);
      }
    }
  }

  /** Waits in the server's queue, so it gets the lock as soon as that is free. */
  async #leadOne() {
    await this.#client.query('SELECT pg_advisory_lock(0)');
    this.#startWork([0]);
    for (;;) {
      await sleep(this.#settings.pingMs);
      await this.#query('SELECT');
    }
  }

  /** A connection can wait for only one lock, and cannot ping meanwhile. So each ping tries the locks instead. */
  async #leadShare() {
    const { shards, pingMs } = this.#settings;
    const all = Array.from({ length: shards }, (_, shard) => shard);
    for (;;) {
      const others = all.filter((shard) => !this.#held.has(shard));
      const [{ share, taken }] = await this.#query(TAKE_SHARE, [shards, others, this.#held.size]);
      this.#startWork(taken);
      const surplus = [...this.#held].slice(share);
      this.#stopWork(surplus);
      if (surplus.length > 0) await this.#query('SELECT pg_advisory_unlock(unnest($1::int[]))', [surplus]);
      await sleep(pingMs);
    }
  }

  async #query(text, values) {
    return (await this.#client.query({ text, values, query_timeout: this.#settings.timeoutMs })).rows;
  }

  #startWork(shards) {
    if (this.#isClosed) return;
    for (const shard of shards) {
      this.#held.add(shard);
      this.#settings.report(shard, true);
    }
  }

  #stopWork(shards) {
    for (const shard of shards) {
      this.#held.delete(shard);
      this.#settings.report(shard, false);
    }
  }
}
