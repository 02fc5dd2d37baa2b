import { MAX_TIMER_MS } from '../../base/instants.js';
import { type ElectionName, parsePoolName } from '../../core/pool/ids.js';
import { queryByGivenName } from '../../pool/client/given-names.js';
import { BucketClient, type PoolClient, VoterClient } from '../../pool/client/pool-client.js';
import type { PoolOverview } from '../../pool/client/pool-overview.js';
import type { PoolName } from '../../pool/index.js';
import { DEFAULT_BUCKET } from '../../pool/member/options.js';
import { NatsRpcDriver } from '../../transport/nats/index.js';
import { JetstreamBucketDriver } from '../../transport/nats/jetstream/jetstream-bucket-driver.js';
import type { CommandCall } from '../command.js';
import { durationText } from '../text/time-text.js';
import type { Flags, FlagValues } from './flags.js';
import { jetstreamApiPrefix, NATS_FLAGS, natsSource, TLS_FLAGS } from './nats-flags.js';

export const POOL_FLAGS = {
  pool: { value: 'NAME', help: 'name of the pool, the same in every instance of the service' },
} as const satisfies Flags;

export const JETSTREAM_FLAGS = {
  jetstream: { help: 'use a JetStream bucket instead of voters' },
  bucket: { value: 'NAME', help: 'name of the bucket', default: DEFAULT_BUCKET },
  'js-domain': { value: 'NAME', help: "JetStream domain of the bucket, such as a hub's" },
  'js-api-prefix': { value: 'PREFIX', help: 'prefix of a JetStream API imported from another account' },
} as const satisfies Flags;

/** @throws UsageError if a flag that needs `--jetstream` is given without it. */
export function readJetstreamFlag(flags: FlagValues): boolean {
  if (flags.switch('jetstream')) return true;
  flags.refuse([...Object.keys(JETSTREAM_FLAGS), 'promise'], 'is for pools on JetStream: give --jetstream too');
  return false;
}

/** Pools use NATS only. */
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

/** Opens a client for a pool on voters or, with `--jetstream`, on a bucket. */
export async function openPoolClient(call: CommandCall, pool: PoolName): Promise<PoolClient> {
  const { flags, env, signal } = call;
  if (!readJetstreamFlag(flags)) return VoterClient.open(await createQueryDriver(call), pool, signal);
  const apiPrefix = await jetstreamApiPrefix(flags, env);
  const timeouts = { openTimeoutMs: 5_000, closeTimeoutMs: 1_000 };
  const driver = new JetstreamBucketDriver(await natsSource(flags, env, 'graft'), timeouts, apiPrefix);
  return BucketClient.open(driver, { pool, bucket: flags.text('bucket') ?? DEFAULT_BUCKET }, signal);
}

const DEFAULT_TIMEOUT_MS = 1_000;

export const TIMEOUT_FLAG = {
  timeout: { value: 'TIME', help: 'how long to wait for responses', default: durationText(DEFAULT_TIMEOUT_MS) },
} as const satisfies Flags;

/** The flags of a command that queries one pool. */
export const POOL_CLIENT_FLAGS = [
  { title: 'The pool', flags: { ...POOL_FLAGS, ...JETSTREAM_FLAGS, ...TIMEOUT_FLAG } },
  ...POOL_TRANSPORT_FLAGS,
] as const;

export function readTimeoutFlag(flags: FlagValues): number {
  return flags.durationMs('timeout') ?? DEFAULT_TIMEOUT_MS;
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

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client[Symbol.asyncDispose]();
  }
}
