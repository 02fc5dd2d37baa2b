import { GraftError } from '../../../base/errors.js';
import { describe } from '../../../base/names.js';
import { checkValue } from '../../../base/options.js';

/** A `postgres://` URL, the configuration of a `pg.Client`, or a `pg.Pool`, of which only the configuration is used. */
export type PostgresSource = string | object;

export const DEFAULT_SCHEMA = 'public';
/** PostgreSQL would silently cut a longer name. */
const MAX_NAME_BYTES = 63;

/**
 * Returns the configuration of a `pg.Client`. No error shows the value, which has a password.
 * @param name the option or flag, for errors.
 * @throws GraftError `INVALID_OPTION`
 */
export function parsePostgresSource(source: unknown, name = 'postgres'): object {
  if (typeof source === 'string') return { connectionString: checkUrl(source, name) };
  if (typeof source === 'object' && source !== null) {
    // A pool hides its password from enumeration, so a copy of its options would lack it.
    const config = 'totalCount' in source && 'options' in source ? Object(source.options) : source;
    // `pg` would take any other object, such as an ORM's client, for a configuration without a host, and use localhost.
    if (Object.getPrototypeOf(Object.getPrototypeOf(config) ?? Object.prototype) === null) {
      if (config.connectionString) checkUrl(String(config.connectionString), `${name}.connectionString`);
      return config;
    }
  }
  throw new GraftError('INVALID_OPTION', `${name} must be a postgres:// URL, the options of a pg.Client, or a pg.Pool`);
}

/** `pg` reads almost any text as a URL, and errors would then show parts of the password as the port or the database. */
function checkUrl(url: string, name: string): string {
  const [, rest] = /^postgres(?:ql)?:\/\/[^/?#]*(.*)$/.exec(url) ?? [];
  if (rest !== undefined && !rest.includes('@')) return url;
  const advice =
    rest === undefined
      ? 'give one line that begins with postgres://, without quotation marks'
      : 'percent-encode any /, ? or # in its password, and any @ after its host';
  throw new GraftError('INVALID_OPTION', `${name} is ${url === '' ? 'empty' : 'not a valid URL'}: ${advice}`);
}

/**
 * @param config the result of {@link parsePostgresSource}.
 * @throws GraftError `INVALID_OPTION`
 */
export function parsePostgresSchema(schema: string | undefined, config: object, name = 'postgresSchema'): string {
  // Prisma's parameter. Ignoring it would merge the pools of two environments, and following it would split a pool whose
  // members do not all have it.
  const inUrl = new URLSearchParams(/\?.*/.exec(Object(config).connectionString)?.[0]).get('schema') ?? DEFAULT_SCHEMA;
  if (schema === undefined && inUrl !== DEFAULT_SCHEMA) {
    const text = `the URL names the schema ${describe(inUrl)}, which pg ignores: give ${name}, the same in every member`;
    throw new GraftError('INVALID_OPTION', text);
  }
  return checkValue(name, schema === undefined ? DEFAULT_SCHEMA : schema, {
    accepts: (value) =>
      typeof value === 'string' && /^\P{Cc}+$/u.test(value) && Buffer.byteLength(value) <= MAX_NAME_BYTES,
    advice: `give the name of a schema, of 1 to ${MAX_NAME_BYTES} bytes`,
  });
}
