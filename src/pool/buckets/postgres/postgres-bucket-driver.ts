import { GraftError } from '../../../base/errors.ts';
import { bindContext } from '../../../runtime/async-context.ts';
import { systemClock } from '../../../runtime/clock.ts';
import { Attempt, within } from '../../../runtime/timeouts.ts';
import type { BucketContext, BucketServers, ObservableBucketDriver, ObservedBucket } from '../bucket-driver.ts';
import { importPg, type PgPool } from './import-pg.ts';
import { fromBase64, PostgresBucket, type PostgresBucketSettings } from './postgres-bucket.ts';
import { DEFAULT_SCHEMA } from './postgres-options.ts';
import { POSTGRES_WORDS } from './postgres-words.ts';
import { Tables } from './tables.ts';

/** Members that exchange notices at all share their tables, so their buckets need no names to tell them apart. */
export const POSTGRES_BUCKET = 'graft_keys';

const MAX_POLL_MS = 250;
const POLLS_PER_PROMISE = 12;
/** A command waits for responses, and does not run for long. */
const OBSERVER_POLL_MS = 50;
/** A slow response does not cost the connection, however short `promiseMs` is. */
const MIN_TIMEOUT_MS = 3_000;
const DESCRIBE_TIMEOUT_MS = 1_000;

/**
 * Runs a bucket in the async context in which this module was loaded, since Node.js offers no empty one. In that of
 * `Pool.join`, an instrumentation of `pg` would add every poll to the caller's trace.
 */
const openDetached = bindContext((bucket: PostgresBucket) => bucket.open());

export interface PostgresDriverSettings {
  /** The result of `parsePostgresSource`. */
  readonly config: object;
  /** The result of `parsePostgresSchema`. */
  readonly schema: string | undefined;
  readonly hookedPool?: PgPool | undefined;
  readonly promiseMs: number;
  readonly openTimeoutMs: number;
}

/** Keeps the keys of pools in PostgreSQL; see docs/internals/pools.md. Each open bucket has a connection of its own. */
export class PostgresBucketDriver implements ObservableBucketDriver {
  readonly batchSize = 256;
  readonly #settings: PostgresDriverSettings;

  constructor(settings: PostgresDriverSettings) {
    this.#settings = settings;
  }

  /**
   * Creates the tables if they are missing.
   * @throws GraftError `MISSING_PACKAGE`; `INVALID_OPTION`; `BUCKET_UNFIT` or `DRIVER_FAILED` with advice.
   */
  async openBucket(context: BucketContext, signal?: AbortSignal): Promise<PostgresBucket> {
    const pollMs = Math.min(MAX_POLL_MS, this.#settings.promiseMs / POLLS_PER_PROMISE);
    return (await this.#open(context, { pollMs, createsTables: true }, signal)).bucket;
  }

  async observeBucket(context: BucketContext, signal?: AbortSignal): Promise<ObservedBucket> {
    // The observer keeps reconnecting, and `describe` tells why it has to.
    const quiet = { ...context, report: () => undefined };
    const { bucket, tables } = await this.#open(quiet, { pollMs: OBSERVER_POLL_MS, createsTables: false }, signal);
    return {
      words: POSTGRES_WORDS,
      // The members' poll for the notice, and then this one's for their responses.
      responseMs: MAX_POLL_MS + 2 * OBSERVER_POLL_MS,
      tell: (ear, payload) => bucket.tell(ear, payload),
      read: (request, key) => bucket.read(request, key),
      write: (request, write) => bucket.write(request, write),
      scan: (prefix, visit) => bucket.scan(prefix, visit),
      keys: async (prefix) => {
        const keys: string[] = [];
        return (await bucket.scan(prefix, (key) => keys.push(key) > 0)) ? keys : undefined;
      },
      get: async (key) => {
        const result = await bucket.query(tables.read([key]));
        const { value, written_ms = 0 } = result?.rows[0] ?? {};
        return result && { value: fromBase64(value), writtenMs: Number(written_ms) };
      },
      describe: () => describeServer(bucket),
      close: () => bucket.close(),
    };
  }

  async #open(
    context: BucketContext,
    role: Pick<PostgresBucketSettings, 'pollMs' | 'createsTables'>,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly bucket: PostgresBucket; readonly tables: Tables }> {
    const { config, schema, hookedPool, promiseMs, openTimeoutMs } = this.#settings;
    const pg = await importPg();
    signal?.throwIfAborted();
    const tables = new Tables(pg, { schema: schema ?? DEFAULT_SCHEMA, scope: context.scope });
    const timeoutMs = Math.max(MIN_TIMEOUT_MS, Math.ceil(promiseMs / 3));
    const checksSearchPath = schema === undefined;
    const bucket = new PostgresBucket(context, {
      ...role,
      pg,
      config,
      tables,
      timeoutMs,
      checksSearchPath,
      hookedPool,
    });
    const expired = (): GraftError => {
      const { message = `PostgreSQL at ${bucket.address} does not respond`, cause } = bucket.failure ?? {};
      const text = `${message}. Gave up after ${openTimeoutMs} ms: check the server, its address, the login and the TLS settings`;
      return new GraftError('DRIVER_FAILED', role.createsTables ? `${text}, or raise initTimeoutMs` : text, { cause });
    };
    const attempt = new Attempt({ limitMs: openTimeoutMs, expired, signal });
    try {
      await attempt.settle(openDetached(bucket));
      return { bucket, tables };
    } catch (error) {
      await bucket.close();
      throw error;
    } finally {
      attempt.end();
    }
  }
}

async function describeServer(bucket: PostgresBucket): Promise<BucketServers> {
  const response = bucket.query('SELECT');
  if ((await within(systemClock, DESCRIBE_TIMEOUT_MS, response)) && (await response) !== undefined) {
    return { servers: [{ server: bucket.address, leads: true, answers: true }], trouble: undefined };
  }
  const trouble = bucket.failure?.message ?? `PostgreSQL at ${bucket.address} does not respond`;
  return { servers: [], trouble, isSilent: true };
}
