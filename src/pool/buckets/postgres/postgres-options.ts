import { GraftError } from '../../../base/errors.ts';
import { describe } from '../../../base/names.ts';
import { checkValue } from '../../../base/options.ts';
import type { PgPool } from './import-pg.ts';

/** A URL, the configuration of a `pg.Client`, or a `pg.Pool`, of which only the configuration is used. */
export type PostgresSource = string | URL | object;

export const DEFAULT_SCHEMA = 'public';
/** PostgreSQL would silently cut a longer name. */
const MAX_NAME_BYTES = 63;

/** Precedes any advice that may lead to other tables: during that deploy, old and new members would each elect a leader. */
const KEEP_PLACE =
  "If this pool already runs, keep its place: the database that it really uses, and postgresSchema: 'public' " +
  '(--postgres-schema public) unless it has another. Stop all members before you move it, or two will lead.';

/** The options of `pg.Client` and `pg.Pool`, without `connection`, which would serve only once. */
const PG_OPTIONS: readonly string[] = [
  ...['connectionString', 'host', 'port', 'database', 'user', 'password', 'options', 'replication', 'stream'],
  ...[
    'ssl',
    'sslnegotiation',
    'enableChannelBinding',
    'scramMaxIterations',
    'keepAlive',
    'keepAliveInitialDelayMillis',
  ],
  ...['connectionTimeoutMillis', 'query_timeout', 'statement_timeout', 'lock_timeout'],
  ...['idle_in_transaction_session_timeout', 'application_name', 'fallback_application_name'],
  ...['client_encoding', 'binary', 'types', 'pipeline', 'Promise', 'Client', 'onConnect', 'verify', 'log'],
  ...['max', 'min', 'poolSize', 'maxUses', 'maxLifetimeSeconds', 'idleTimeoutMillis', 'allowExitOnIdle'],
];

/**
 * Returns the configuration of a `pg.Client`. No error shows the value, which has a password.
 * @param name the option or flag, for errors.
 * @throws GraftError `INVALID_OPTION`
 */
export function parsePostgresSource(source: unknown, name = 'postgres'): object {
  if (typeof source === 'string' || source instanceof URL) {
    return { connectionString: checkUrl(String(source).trim(), name) };
  }
  if (typeof source === 'object' && source !== null) {
    const config = isPool(source) ? Object(source.options) : source;
    // `pg` would take any other object, such as an ORM's client, for a configuration without a host, and use localhost.
    if (Object.getPrototypeOf(Object.getPrototypeOf(config) ?? Object.prototype) === null) {
      // A pool leads where the service's own queries go, whatever an ORM has added to its options.
      if (!isPool(source)) checkKeys(config, name);
      if (config.connectionString) checkUrl(String(config.connectionString), `${name}.connectionString`);
      return config;
    }
  }
  throw new GraftError('INVALID_OPTION', `${name} must be a postgres:// URL, the options of a pg.Client, or a pg.Pool`);
}

function isPool(source: unknown): source is PgPool {
  return 'totalCount' in Object(source) && 'options' in Object(source);
}

/** Returns `source` if it is a `pg.Pool` with hooks, which may set a search path that the member's own connection lacks. */
export function poolWithHooks(source: unknown): PgPool | undefined {
  return isPool(source) && (source.options.onConnect || source.listenerCount('connect') > 0) ? source : undefined;
}

/** `pg` ignores other keys: with `url` it would use its default database, and with `sslmode` no TLS. */
function checkKeys(config: object, name: string): void {
  const unknown = Object.entries(config).filter(([key, value]) => value !== undefined && !PG_OPTIONS.includes(key));
  if (unknown.length === 0) return;
  const text =
    `pg has no option ${unknown.map(([key]) => `${name}.${key}`).join(' or ')}. ${KEEP_PLACE} ` +
    `Use the names of pg, such as connectionString, user and ssl, and give a schema as postgresSchema, beside ${name}`;
  throw new GraftError('INVALID_OPTION', text);
}

/**
 * `pg` reads almost any text as a URL, and errors would then show parts of the password as the host, port or database. An
 * `@` after the host may be the end of such a password, unless a parameter of `pg` comes before it.
 */
function checkUrl(url: string, name: string): string {
  const [, rest] = /^(?:[a-z][\w+.-]*:\/\/[^/?#]*|socket:|(?=\/[^/]))(.*)$/is.exec(url) ?? [];
  const parameters = new RegExp(`[?&](?:${PG_OPTIONS.join('|')}|ssl\\w+|db|schema)=.*`, 's');
  if (rest?.replace(parameters, '').includes('@') === false) return url;
  const advice =
    rest === undefined
      ? 'give one that begins with postgres://, without quotation marks'
      : 'percent-encode any /, ? or # in its password, and any @ after its host';
  throw new GraftError('INVALID_OPTION', `${name} is ${url === '' ? 'empty' : 'not a valid URL'}: ${advice}`);
}

/**
 * @param config the result of {@link parsePostgresSource}.
 * @throws GraftError `INVALID_OPTION`
 */
export function parsePostgresSchema(
  schema: string | undefined,
  config: object,
  name = 'postgresSchema',
): string | undefined {
  if (schema !== undefined) {
    return checkValue(name, schema, {
      accepts: (value) =>
        typeof value === 'string' && /^\P{Cc}+$/u.test(value) && Buffer.byteLength(value) <= MAX_NAME_BYTES,
      advice: `give the name of a schema, of 1 to ${MAX_NAME_BYTES} bytes`,
    });
  }
  // Prisma's parameter. Ignoring it would merge the pools of two environments, and following it would split a pool whose
  // members do not all have it.
  const inUrl = new URLSearchParams(/\?.*/.exec(Object(config).connectionString)?.[0]).get('schema') ?? DEFAULT_SCHEMA;
  if (inUrl === DEFAULT_SCHEMA) return undefined;
  const text = `the URL names the schema ${describe(inUrl)}, which pg ignores: give ${name}, the same in every member`;
  throw new GraftError('INVALID_OPTION', text);
}

/**
 * For a pool without `postgresSchema`.
 * @param current the value of `current_schema()`.
 * @throws GraftError `INVALID_OPTION`
 */
export function checkSearchPath(current: string | null | undefined): void {
  if ((current ?? DEFAULT_SCHEMA) === DEFAULT_SCHEMA) return;
  const text =
    `the search path selects the schema ${describe(current)}, but a pool does not follow it, and would share public ` +
    `with other environments. ${KEEP_PLACE} For a new pool, give postgresSchema, the same in every member`;
  throw new GraftError('INVALID_OPTION', text);
}
