import { GraftError } from '../../../base/errors.ts';
import { describe } from '../../../base/names.ts';
import type { PgResult } from './import-pg.ts';
import { FORMAT, type Tables } from './tables.ts';

/** The first version with `xid8`. */
const MIN_VERSION = 13;
/** The first version that can publish all tables of a schema. */
const SCHEMA_PUBLICATIONS_VERSION = 15;
export const NO_PRIVILEGE = '42501';

export interface Setup {
  readonly tables: Tables;
  /** The server's host and port. */
  readonly address: string;
  /** Runs the statements as one transaction, and rejects with the errors of `pg`. */
  readonly query: (statements: readonly string[]) => Promise<readonly PgResult[]>;
  /** False for an operator's command, which must leave no tables in a database that it was given by mistake. */
  readonly createsTables: boolean;
  /** Called with the first schema of the search path, before any table is created. */
  readonly checkSchema: ((current: string | null | undefined) => Promise<void>) | undefined;
}

/**
 * Checks that a pool can run on a new connection, and creates the tables if they are missing.
 * @throws GraftError `BUCKET_UNFIT` with the cure, and `DRIVER_DISCONNECTED` for a read-only server.
 */
export async function setUp(setup: Setup): Promise<void> {
  const { tables, query } = setup;
  const found = (await query([tables.inspect()]))[0]?.rows[0] ?? {};
  const { version, read_only, current_schema, comment, schema, revoked } = found;
  const { has_keys, has_messages, has_privileges, has_row_security } = found;
  // Behind a pooler, the login need not be a role.
  const role = String(found['role']);
  const major = Math.floor(Number(version) / 10_000);
  if (major < MIN_VERSION) throw unfit(setup, `has version ${major}: upgrade it to ${MIN_VERSION} or newer`);
  if (read_only === 'on') {
    // During a failover, the name of the primary can lead to a standby.
    const text = `PostgreSQL at ${setup.address} is read-only: connect to the primary, with a role that may write`;
    throw new GraftError('DRIVER_DISCONNECTED', text);
  }
  await setup.checkSchema?.(current_schema);
  const format = Number(/^graft-election format (\d+)$/.exec(comment ?? '')?.[1]);
  if (format > FORMAT) throw unfit(setup, `has graft_keys in format ${format}: upgrade graft-election`);
  if (revoked)
    throw unfit(setup, 'denies this role functions that a pool needs', [tables.grantFunctions(role, revoked)]);

  if (has_keys !== 't' || has_messages !== 't') {
    if (!setup.createsTables) {
      throw unfit(setup, 'has no graft_keys: start a member first, or check the database and --postgres-schema');
    }
    const creation = tables.create({ withSchema: schema === null });
    // The other table is unlogged, so it is never published.
    if (has_keys !== 't') await refusePublication(setup, { major, role, creation });
    // Two sessions that create a table at once would collide in the catalog, despite `IF NOT EXISTS`.
    await query(["SELECT pg_advisory_xact_lock(hashtext('graft_keys'))", ...creation]).catch((error: unknown) => {
      throw isDenial(error) ? denied(setup, [...creation, ...tables.grant(role)]) : error;
    });
    // An event trigger may have changed the new tables.
    return await setUp({ ...setup, createsTables: false, checkSchema: undefined });
  }
  if (has_privileges !== 't') throw denied(setup, tables.grant(role));
  if (has_row_security === 't' && !(await passesPolicies(setup))) {
    const problem =
      "denies this role the pool's rows through row-level security. Exempt it from any restrictive policy";
    throw unfit(setup, problem, tables.createPolicies(role));
  }
}

/** A subscriber that receives a change to a table that it lacks stops applying the changes of all tables. */
async function refusePublication(
  setup: Setup,
  { major, role, creation }: { readonly major: number; readonly role: string; readonly creation: readonly string[] },
): Promise<void> {
  const { tables, query } = setup;
  const [found] = await query([tables.publications({ ofSchemas: major >= SCHEMA_PUBLICATIONS_VERSION })]);
  const name = found?.rows[0]?.['pubname'];
  if (name === undefined) return;
  const text =
    `has the publication ${describe(name)}, whose subscribers would stop at a new table. Have an administrator run ` +
    `this on every subscriber first, and then here: ${creation.join('; ')}; And then only here: ${tables.grant(role).join('; ')};`;
  throw unfit(setup, text);
}

/** A policy can be any expression, so only an attempt shows whether it admits this role. */
async function passesPolicies({ tables, query }: Setup): Promise<boolean> {
  try {
    const results = await query([...tables.probe(), 'BEGIN', 'ROLLBACK']);
    return results.every(({ rowCount }) => rowCount !== 0);
  } catch (error) {
    if (isDenial(error)) return false;
    throw error;
  }
}

function isDenial(error: unknown): boolean {
  return Object(error).code === NO_PRIVILEGE;
}

function denied(setup: Setup, cure: readonly string[]): GraftError {
  return unfit(setup, "denies this role the pool's tables", cure);
}

function unfit({ address }: Setup, problem: string, cure?: readonly string[]): GraftError {
  const advice = cure === undefined ? '' : `. Have an administrator run: ${cure.join('; ')};`;
  return new GraftError('BUCKET_UNFIT', `PostgreSQL at ${address} ${problem}${advice}`);
}
