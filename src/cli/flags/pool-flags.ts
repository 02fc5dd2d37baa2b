import { MAX_TIMER_MS } from '../../base/instants.ts';
import { JetstreamBucketDriver } from '../../pool/buckets/jetstream/jetstream-bucket-driver.ts';
import { POSTGRES_BUCKET, PostgresBucketDriver } from '../../pool/buckets/postgres/postgres-bucket-driver.ts';
import {
  DEFAULT_SCHEMA,
  parsePostgresSchema,
  parsePostgresSource,
} from '../../pool/buckets/postgres/postgres-options.ts';
import { queryByGivenName } from '../../pool/client/given-names.ts';
import { BucketClient, type PoolClient, VoterClient } from '../../pool/client/pool-client.ts';
import type { PoolOverview } from '../../pool/client/pool-overview.ts';
import { type ElectionName, parsePoolName } from '../../pool/core/ids.ts';
import { storedElections } from '../../pool/core/shard-names.ts';
import type { PoolName } from '../../pool/index.ts';
import type { FoundLeader } from '../../pool/member/leaders/leader-source.ts';
import { DEFAULT_BUCKET, DEFAULT_PROMISE_MS } from '../../pool/member/options.ts';
import { NatsRpcDriver } from '../../transport/nats/index.ts';
import type { CommandCall } from '../command.ts';
import { durationText } from '../text/time-text.ts';
import type { Flags, FlagValues } from './flags.ts';
import { jetstreamApiPrefix, NATS_FLAGS, natsSource, TLS_FLAGS } from './nats-flags.ts';

export const POOL_FLAGS = {
  pool: { value: 'NAME', help: 'name of the pool, the same in every instance of the service' },
} as const satisfies Flags;

const JETSTREAM_FLAGS = {
  jetstream: { help: 'use a JetStream bucket instead of voters' },
  bucket: { value: 'NAME', help: 'name of the bucket', default: DEFAULT_BUCKET },
  'js-domain': { value: 'NAME', help: "JetStream domain of the bucket, such as a hub's" },
  'js-api-prefix': { value: 'PREFIX', help: 'prefix of a JetStream API imported from another account' },
} as const satisfies Flags;

const POSTGRES_FLAGS = {
  postgres: { value: 'URL', help: 'use PostgreSQL instead of voters', env: 'GRAFT_POSTGRES_URL' },
  'postgres-schema': {
    value: 'NAME',
    help: 'schema of its tables',
    default: DEFAULT_SCHEMA,
    env: 'GRAFT_POSTGRES_SCHEMA',
  },
} as const satisfies Flags;

/** The flags that choose a backend other than voters. */
export const BUCKET_FLAGS = { ...POSTGRES_FLAGS, ...JETSTREAM_FLAGS } as const satisfies Flags;

/** @throws UsageError for a flag that belongs to another backend. */
export function readBackendFlags(flags: FlagValues): 'postgres' | 'jetstream' | 'voters' {
  if (flags.text('postgres') !== undefined) {
    flags.refuse(
      Object.keys({ ...JETSTREAM_FLAGS, ...NATS_FLAGS, ...TLS_FLAGS }),
      `has no meaning with ${flags.source('postgres')}: leave out or unset one of them. The login and TLS of PostgreSQL are set in its URL`,
    );
    return 'postgres';
  }
  flags.refuse(['postgres-schema'], 'is for pools on PostgreSQL: give --postgres too');
  if (flags.switch('jetstream')) return 'jetstream';
  flags.refuse(Object.keys(JETSTREAM_FLAGS), 'is for pools on JetStream: give --jetstream too');
  flags.refuse(['promise'], 'is for pools without voters: give --postgres or --jetstream too');
  return 'voters';
}

/** @throws GraftError `INVALID_OPTION`, which names the flag or the variable. */
export function readPostgresFlags(flags: FlagValues): { readonly config: object; readonly schema: string | undefined } {
  const config = parsePostgresSource(flags.text('postgres'), flags.source('postgres'));
  return {
    config,
    schema: parsePostgresSchema(flags.text('postgres-schema'), config, flags.source('postgres-schema')),
  };
}

/** The flags of the connection to voters or JetStream. */
export const POOL_TRANSPORT_FLAGS = [
  { title: 'NATS (named as in the nats CLI)', flags: NATS_FLAGS },
  { title: 'TLS', flags: TLS_FLAGS },
] as const;

/**
 * Creates the driver of a voter or a member. It waits indefinitely for the first connection, as it does after losing
 * one.
 * @param name the connection name that the server shows.
 */
export async function createPoolDriver({ flags, env }: CommandCall, name: string): Promise<NatsRpcDriver> {
  return new NatsRpcDriver(await natsSource(flags, env, name), { initTimeoutMs: MAX_TIMER_MS });
}

/** Does the same as {@link createPoolDriver}, for a pool on JetStream. */
export async function createBucketDriver({ flags, env }: CommandCall, name: string): Promise<JetstreamBucketDriver> {
  const limits = { openTimeoutMs: MAX_TIMER_MS, closeTimeoutMs: 1_000 };
  return new JetstreamBucketDriver(await natsSource(flags, env, name), limits, await jetstreamApiPrefix(flags, env));
}

/** Creates the driver of a one-off query, which fails if NATS cannot be reached. */
export async function createQueryDriver({ flags, env }: CommandCall): Promise<NatsRpcDriver> {
  return new NatsRpcDriver(await natsSource(flags, env, 'graft'));
}

/** Opens a client for a pool on voters, or on the backend that `--postgres` or `--jetstream` selects. */
export async function openPoolClient(call: CommandCall, pool: PoolName): Promise<PoolClient> {
  const { flags, env, signal } = call;
  const backend = readBackendFlags(flags);
  if (backend === 'voters') return VoterClient.open(await createQueryDriver(call), pool, signal);
  const timeouts = { openTimeoutMs: 5_000, closeTimeoutMs: 1_000 };
  if (backend === 'postgres') {
    const driver = new PostgresBucketDriver({
      ...readPostgresFlags(flags),
      ...timeouts,
      promiseMs: DEFAULT_PROMISE_MS,
    });
    return BucketClient.open(driver, { pool, bucket: POSTGRES_BUCKET }, signal);
  }
  const apiPrefix = await jetstreamApiPrefix(flags, env);
  const driver = new JetstreamBucketDriver(await natsSource(flags, env, 'graft'), timeouts, apiPrefix);
  return BucketClient.open(driver, { pool, bucket: flags.text('bucket') ?? DEFAULT_BUCKET }, signal);
}

const DEFAULT_TIMEOUT_MS = 1_000;

export const TIMEOUT_FLAG = {
  timeout: { value: 'TIME', help: 'how long to wait for responses', default: durationText(DEFAULT_TIMEOUT_MS) },
} as const satisfies Flags;

/** The flags of a command that queries one pool. */
export const POOL_CLIENT_FLAGS = [
  { title: 'The pool', flags: { ...POOL_FLAGS, ...BUCKET_FLAGS, ...TIMEOUT_FLAG } },
  ...POOL_TRANSPORT_FLAGS,
] as const;

export function readTimeoutFlag(flags: FlagValues): number {
  return flags.durationMs('timeout') ?? DEFAULT_TIMEOUT_MS;
}

const MIN_INTERVAL_PER_ELECTION_MS = 0.1;
const MAX_POOL_INTERVAL_MS = 60_000;

/**
 * A voter's report takes time for each election, so polling faster than this would use up its time budget, and make other
 * commands wait.
 */
export function minPollIntervalMs({ electionCount }: PoolOverview): number {
  return Math.min(MAX_POOL_INTERVAL_MS, MIN_INTERVAL_PER_ELECTION_MS * electionCount);
}

/** A connection for querying the pool named on the command line, with its `--timeout`. */
export class PoolQuery implements AsyncDisposable {
  readonly pool: PoolName;
  readonly limitMs: number;
  readonly #client: PoolClient;

  private constructor(pool: PoolName, limitMs: number, client: PoolClient) {
    this.pool = pool;
    this.limitMs = limitMs;
    this.#client = client;
  }

  static async open(call: CommandCall): Promise<PoolQuery> {
    const pool = parsePoolName(call.flags.required('pool'));
    return new PoolQuery(pool, readTimeoutFlag(call.flags), await openPoolClient(call, pool));
  }

  overview(signal: AbortSignal, election?: ElectionName): Promise<PoolOverview> {
    return queryByGivenName(
      (stored) =>
        this.#client.overview(
          this.pool,
          { timeoutMs: this.limitMs, signal, findsOrphans: election === undefined },
          stored,
        ),
      election,
    );
  }

  /** Asks the voters for the leader of one election. Resolves with `undefined` if there is none, or there are no voters. */
  async lookUp(election: ElectionName): Promise<FoundLeader | undefined> {
    const stored = storedElections(election);
    const found = await this.#client.leaders?.lookUp(stored);
    return stored.flatMap((each) => found?.get(each) ?? [])[0];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client[Symbol.asyncDispose]();
  }
}
