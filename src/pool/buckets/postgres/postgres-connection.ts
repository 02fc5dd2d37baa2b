import { causeText, GraftError, rawMessage } from '../../../base/errors.js';
import { Attempt } from '../../../runtime/timeouts.js';
import type { Pg, PgClient, PgResult } from './import-pg.js';
import { FORMAT, type Tables } from './tables.js';

/** The first version with `xid8`. */
const MIN_VERSION = 13;
const NO_PRIVILEGE = '42501';
/** The service may have replaced the global type parsers of `pg`. */
const AS_TEXT = { getTypeParser: () => String };

export interface ConnectionSettings {
  readonly pg: Pg;
  /** The configuration of a `pg.Client`. */
  readonly config: object;
  readonly tables: Tables;
  /** How long the server may take to respond, after which the connection is replaced. */
  readonly timeoutMs: number;
  /** False for an operator's command, which must leave no tables in a database that it was given by mistake. */
  readonly createsTables: boolean;
  /** Ends the operation in progress. */
  readonly signal: AbortSignal;
}

/** One connection to the primary, which is opened when needed and dropped after any error. It keeps no session state. */
export class PostgresConnection {
  /** The server's host and port. */
  readonly address: string;
  readonly #settings: ConnectionSettings;
  readonly #role: string;
  #client: PgClient | undefined;

  /** @throws GraftError `INVALID_OPTION` if `pg` refuses the configuration, or cannot read a file that it names. */
  constructor(settings: ConnectionSettings) {
    this.#settings = settings;
    try {
      const { host, port, user = '' } = new settings.pg.Client(settings.config);
      this.address = `${host}:${port}`;
      this.#role = user;
    } catch (error) {
      // It is not kept as the cause, since an error about a URL has that URL as a field.
      throw new GraftError('INVALID_OPTION', `pg refuses the URL or options of PostgreSQL: ${causeText(error)}`);
    }
  }

  /**
   * Runs `statements` as one transaction, and resolves with their results after the commit. Call it once at a time.
   * @throws GraftError `BUCKET_UNFIT` or `DRIVER_FAILED` if the set-up is wrong, and `DRIVER_DISCONNECTED` if trying again
   *   may help. The transaction may still have been committed.
   */
  async transact(statements: readonly string[]): Promise<readonly PgResult[]> {
    try {
      return await this.#query(this.#client ?? (await this.#connect()), statements);
    } catch (error) {
      // The server may have been demoted, and its name may lead to the new primary by now.
      this.disconnect();
      throw this.#explain(error);
    }
  }

  disconnect(): void {
    // `end()` alone would wait for a server that does not respond.
    void this.#client?.end();
    this.#client?.connection.stream.destroy();
    this.#client = undefined;
  }

  async #connect(): Promise<PgClient> {
    const { pg, config, tables, createsTables } = this.#settings;
    const client = new pg.Client(config);
    this.#client = client;
    // The next transaction then reconnects first, so a reset of an idle connection loses no request.
    client.on('error', () => client === this.#client && this.disconnect());
    await this.#inTime(client.connect());
    const ifDenied = (creation: readonly string[]) => (error: unknown) => {
      throw Object(error).code === NO_PRIVILEGE ? this.#denied(creation) : error;
    };
    // Without USAGE on the schema, not even the existence of the tables is known.
    const [inspected] = await this.#query(client, [tables.inspect()]).catch(
      ifDenied(tables.create({ withSchema: false })),
    );
    const { version, read_only, schema, comment, has_tables, has_privileges } = inspected?.rows[0] ?? {};
    const major = Math.floor(Number(version) / 10_000);
    if (major < MIN_VERSION) throw this.#unfit(`has version ${major}: upgrade it to ${MIN_VERSION} or newer`);
    if (read_only === 'on') throw this.#unfit('is read-only: connect to the primary, with a role that may write');
    const format = Number(/^graft-election format (\d+)$/.exec(comment ?? '')?.[1]);
    if (format > FORMAT) throw this.#unfit(`has graft_keys in format ${format}: upgrade graft-election`);
    if (has_tables === 't') {
      if (has_privileges !== 't') throw this.#denied([]);
      return client;
    }
    if (!createsTables) {
      throw this.#unfit('has no graft_keys: start a member first, or check the database and --postgres-schema');
    }
    const creation = tables.create({ withSchema: schema === null });
    // Two sessions that create a table at once would collide in the catalog, despite `IF NOT EXISTS`.
    const lock = "SELECT pg_advisory_xact_lock(hashtext('graft_keys'))";
    await this.#query(client, [lock, ...creation]).catch(ifDenied(creation));
    return client;
  }

  /** Sends one simple query, which the server runs as one transaction without waiting for this client. */
  async #query(client: PgClient, statements: readonly string[]): Promise<readonly PgResult[]> {
    const { timeoutMs } = this.#settings;
    // These override the defaults of the role, the database and the client.
    const head = [
      'SET TRANSACTION ISOLATION LEVEL READ COMMITTED',
      `SET LOCAL statement_timeout = ${Math.ceil(timeoutMs / 3)}`,
      "SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') IN ('off', 'local')",
    ];
    const text = [...head, ...statements].join(';\n');
    const results = await this.#inTime(client.query({ text, types: AS_TEXT, query_timeout: 2 * timeoutMs }));
    return results.slice(head.length);
  }

  async #inTime<T>(response: Promise<T>): Promise<T> {
    const { timeoutMs, signal } = this.#settings;
    const expired = () => new Error(`no response within ${timeoutMs} ms`);
    const attempt = new Attempt({ limitMs: timeoutMs, expired, signal });
    return await attempt.settle(response).finally(() => attempt.end());
  }

  #explain(cause: unknown): GraftError {
    if (cause instanceof GraftError) return cause;
    const { code } = Object(cause);
    // PgBouncer and `pg` itself give no specific code for a refused login.
    const isRefused =
      /^(?:28|3D|42501)/.test(code) ||
      /authentication|password|certificate|support SSL|no such/i.test(rawMessage(cause));
    const text = `PostgreSQL at ${this.address} ${isRefused ? 'cannot be used' : 'is unavailable'}: ${causeText(cause)}`;
    return isRefused
      ? new GraftError('DRIVER_FAILED', `${text}. Check the URL, the login and the TLS settings`, { cause })
      : new GraftError('DRIVER_DISCONNECTED', text, { cause });
  }

  #unfit(problem: string): GraftError {
    return new GraftError('BUCKET_UNFIT', `PostgreSQL at ${this.address} ${problem}`);
  }

  #denied(creation: readonly string[]): GraftError {
    const statements = [...creation, ...this.#settings.tables.grant(this.#role)];
    return this.#unfit(`denies this role the pool's tables. Have an administrator run: ${statements.join('; ')};`);
  }
}
