import type { BucketWrite } from '../bucket-driver.js';
import type { Pg } from './import-pg.js';

/** The version of the tables, which is stored as the comment of `graft_keys`; see docs/internals/formats.md. */
export const FORMAT = 1;
/** A member that has not polled for this long may have missed messages. */
export const KEEP_MESSAGES_MS = 10_000;
/** The most rows that one transaction deletes from a table, so that a backlog does not delay a renewal. */
export const MAX_SWEPT = 2_000;

export interface OutgoingNotice {
  readonly ear: string;
  readonly payload: Uint8Array;
}

/**
 * The SQL for one pool's rows in the two tables. Values are escaped literals, since parameters would need a round trip for
 * each statement, and a client that froze between two of them would keep its locks.
 *
 * Names are always qualified: roles with different search paths would each create tables, and each elect a leader.
 */
export class Tables {
  readonly #literal: Pg['escapeLiteral'];
  readonly #identifier: Pg['escapeIdentifier'];
  readonly #scope: string;
  readonly #schema: string;
  readonly #keys: string;
  readonly #messages: string;
  /** Changes whenever confirmed writes may be gone: on another server, after a restart, and in a restored table or database. */
  readonly #incarnation: string;

  constructor(pg: Pg, { schema, scope }: { readonly schema: string; readonly scope: string }) {
    this.#literal = pg.escapeLiteral;
    this.#identifier = pg.escapeIdentifier;
    this.#scope = scope;
    this.#schema = pg.escapeIdentifier(schema);
    this.#keys = `${this.#schema}.graft_keys`;
    this.#messages = `${this.#schema}.graft_messages`;
    this.#incarnation = `(extract(epoch FROM pg_postmaster_start_time()) * 1e6)::bigint || '/' || pg_relation_filepath(${this.#literal(this.#keys)})`;
  }

  /** One row about the server and the tables. It runs on any version, and without any privilege on the tables. */
  inspect(): string {
    const [schema, keys, messages] = [this.#schema, this.#keys, this.#messages].map((name) => this.#literal(name));
    return `SELECT current_setting('server_version_num') AS version, current_setting('transaction_read_only') AS read_only,
      to_regnamespace(${schema}) AS schema, obj_description(to_regclass(${keys}), 'pg_class') AS comment,
      count(name) = count(*) AS has_tables, bool_and(has_table_privilege(name, privilege)) AS has_privileges
      FROM unnest(ARRAY[to_regclass(${keys}), to_regclass(${messages})]) AS name,
        unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) AS privilege`;
  }

  /** `IF NOT EXISTS` needs the privilege to create even if the object exists, so run only what is needed. */
  create({ withSchema }: { readonly withSchema: boolean }): readonly string[] {
    return [
      ...(withSchema ? [`CREATE SCHEMA IF NOT EXISTS ${this.#schema}`] : []),
      `CREATE TABLE IF NOT EXISTS ${this.#keys} (key text COLLATE "C" PRIMARY KEY, revision bigint NOT NULL, value bytea NOT NULL, written timestamptz NOT NULL DEFAULT now(), expires timestamptz)`,
      `CREATE UNLOGGED TABLE IF NOT EXISTS ${this.#messages} (pool text COLLATE "C", xid xid8 DEFAULT pg_current_xact_id(), position int, ear text, key text, payload bytea NOT NULL, sent timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (pool, xid, position))`,
      `COMMENT ON TABLE ${this.#keys} IS 'graft-election format ${FORMAT}'`,
    ];
  }

  grant(role: string): readonly string[] {
    return [
      `GRANT USAGE ON SCHEMA ${this.#schema} TO ${this.#identifier(role)}`,
      `GRANT SELECT, INSERT, UPDATE, DELETE ON ${this.#keys}, ${this.#messages} TO ${this.#identifier(role)}`,
    ];
  }

  /**
   * A compare-and-set for each write, of which no two may have the same key. It returns `i` and the new `revision` of those
   * that succeed, and publishes them as messages.
   *
   * Sorting gives all members one lock order. The clock keeps a revision from being used again after writes were lost.
   */
  write(writes: readonly BucketWrite[]): string {
    const rows = writes.map(({ key, expected, value, keepSeconds = 'NULL' }, i) => {
      return `(${i}, ${this.#storedKey(key)}, ${expected}::bigint, ${bytea(value)}, ${keepSeconds}::int)`;
    });
    return `WITH asked (i, key, expected, value, keep) AS (VALUES ${rows}),
      done AS (
        INSERT INTO ${this.#keys} AS stored (key, revision, value, expires)
        SELECT key, greatest(expected + 1, (extract(epoch FROM clock_timestamp()) * 1e6)::bigint), value, now() + keep * interval '1 s'
        FROM asked WHERE expected = coalesce((SELECT revision FROM ${this.#keys} WHERE key = asked.key), 0) ORDER BY key COLLATE "C"
        ON CONFLICT (key) DO UPDATE
        SET revision = excluded.revision, value = excluded.value, written = excluded.written, expires = excluded.expires
        WHERE stored.revision = (SELECT expected FROM asked WHERE key = excluded.key)
        RETURNING key, revision),
      published AS (
        INSERT INTO ${this.#messages} (pool, position, key, payload)
        SELECT ${this.#literal(this.#scope)}, i, key, value FROM asked JOIN done USING (key))
      SELECT i, revision FROM asked JOIN done USING (key)`;
  }

  /** @param from the first position that the writes of the same transaction leave free. */
  tell(notices: readonly OutgoingNotice[], from: number): string {
    const pool = this.#literal(this.#scope);
    const rows = notices.map(
      ({ ear, payload }, i) => `(${pool}, ${from + i}, ${this.#literal(ear)}, ${bytea(payload)})`,
    );
    return `INSERT INTO ${this.#messages} (pool, position, ear, payload) VALUES ${rows}`;
  }

  /** Returns `i`, `revision`, `value` in base64 and `written_ms` of the keys that exist. */
  read(keys: readonly string[]): string {
    const rows = keys.map((key, i) => `(${i}, ${this.#storedKey(key)})`);
    // LIMIT makes the planner use the index for each key, whatever its statistics say.
    return `SELECT i, revision, encode(value, 'base64') AS value, (extract(epoch FROM written) * 1e3)::bigint AS written_ms
      FROM (VALUES ${rows}) AS asked (i, key), LATERAL (SELECT * FROM ${this.#keys} WHERE key = asked.key LIMIT 1) AS stored`;
  }

  /** Returns each `key` that begins with `prefix`. */
  list(prefix: string, limit: number): string {
    return `SELECT key FROM ${this.#keys} WHERE starts_with(key, ${this.#literal(prefix)}) ORDER BY length(key) LIMIT ${limit}`;
  }

  /** Deletes the old messages and expired keys of all pools, and the ids of former incarnations. It waits for no lock. */
  sweep(): readonly string[] {
    const isFormerId = `key ~ '^[^.]+[.]bucket@' AND split_part(key, '@', 2) <> ${this.#incarnation}`;
    return [
      [this.#messages, `sent < now() - interval '${KEEP_MESSAGES_MS} ms'`],
      [this.#keys, `expires < now() OR expires IS NULL AND ${isFormerId}`],
    ].map(([table, condition]) => {
      return `DELETE FROM ${table} WHERE ctid = ANY (ARRAY(SELECT ctid FROM ${table} WHERE ${condition} LIMIT ${MAX_SWEPT} FOR UPDATE SKIP LOCKED))`;
    });
  }

  /**
   * Returns one row: the next `cursor`, the `incarnation`, and as JSON the `messages` that the snapshot `cursor` could not see.
   * Transaction ids, like sequences, are not in commit order, so that includes the transactions that were still open.
   */
  poll(ear: string, cursor: string | undefined): string {
    const [, next, open = ''] = cursor?.split(':') ?? [];
    const isNew =
      next === undefined
        ? 'false'
        : `(xid >= ${this.#literal(next)} AND xid < pg_snapshot_xmax(pg_current_snapshot()) OR xid = ANY (${this.#literal(`{${open}}`)}))`;
    return `SELECT pg_current_snapshot() AS cursor, ${this.#incarnation} AS incarnation,
      (SELECT json_agg(json_build_array(key, encode(payload, 'base64')) ORDER BY xid, position) FROM ${this.#messages}
        WHERE pool = ${this.#literal(this.#scope)} AND ${isNew} AND (ear IS NULL OR ear = ${this.#literal(ear)})
        AND sent > now() - interval '${KEEP_MESSAGES_MS} ms') AS messages`;
  }

  /** The pool's id is stored for each incarnation, so rules J11 and J12 treat a failover or a restore as a new bucket. */
  #storedKey(key: string): string {
    return key === `${this.#scope}.bucket` ? `${this.#literal(`${key}@`)} || ${this.#incarnation}` : this.#literal(key);
  }
}

function bytea(value: Uint8Array): string {
  return `decode('${Buffer.from(value).toString('base64')}', 'base64')`;
}
