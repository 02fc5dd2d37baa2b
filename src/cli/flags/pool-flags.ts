import { MAX_TIMER_MS } from '../../base/instants.js';
import { BucketClient, type PoolClient, VoterClient } from '../../pool/client/pool-client.js';
import type { PoolName } from '../../pool/index.js';
import { DEFAULT_BUCKET } from '../../pool/member/keeper.js';
import { NatsRpcDriver } from '../../transport/nats/index.js';
import { JetstreamBucketDriver } from '../../transport/nats/jetstream/jetstream-bucket-driver.js';
import type { CommandCall } from '../command.js';
import { durationText } from '../text/time-text.js';
import type { Flags, FlagValues } from './flags.js';
import { jetstreamApiPrefix, NATS_FLAGS, natsSource, TLS_FLAGS } from './nats-flags.js';

export const POOL_FLAGS = {
  pool: { value: 'NAME', help: "the pool's name, the same in every copy of the service" },
} as const satisfies Flags;

/** The options of a pool whose votes are kept by JetStream. */
export const JETSTREAM_FLAGS = {
  jetstream: { help: 'a bucket of JetStream keeps the votes; no voters are needed' },
  bucket: { value: 'NAME', help: 'the bucket, on JetStream', default: DEFAULT_BUCKET },
  'js-domain': { value: 'NAME', help: "the bucket's JetStream domain, such as that of a hub" },
  'js-api-prefix': { value: 'PREFIX', help: 'the prefix of a JetStream API from another account' },
} as const satisfies Flags;

/** The options for the connection. Pools use NATS only. */
export const POOL_TRANSPORT_FLAGS = [
  { title: 'NATS, as the nats command line calls it', flags: NATS_FLAGS },
  { title: 'TLS', flags: TLS_FLAGS },
] as const;

/**
 * Makes the driver of a voter or a member. It waits for a first connection without an end, as it does for a lost one.
 * @param name the name of the connection on the server.
 */
export async function createPoolDriver({ given, env }: CommandCall, name: string): Promise<NatsRpcDriver> {
  return new NatsRpcDriver(await natsSource(given, env, name), { initTimeoutMs: MAX_TIMER_MS });
}

/** Does the same as {@link createPoolDriver}, for a pool on JetStream. */
export async function createBucketDriver({ given, env }: CommandCall, name: string): Promise<JetstreamBucketDriver> {
  const limits = { openTimeoutMs: MAX_TIMER_MS, closeTimeoutMs: 1_000 };
  return new JetstreamBucketDriver(await natsSource(given, env, name), limits, await jetstreamApiPrefix(given, env));
}

/** Creates the driver of a one-off query, which fails if NATS cannot be reached. */
export async function createQueryDriver({ given, env }: CommandCall): Promise<NatsRpcDriver> {
  return new NatsRpcDriver(await natsSource(given, env, 'graft'));
}

/** Opens a client for a pool on voters or, with `--jetstream`, on a bucket. */
export async function openPoolClient(call: CommandCall, pool: PoolName): Promise<PoolClient> {
  const { given, env, signal } = call;
  if (!given.switch('jetstream')) return VoterClient.open(await createQueryDriver(call), pool, signal);
  const apiPrefix = await jetstreamApiPrefix(given, env);
  const timeouts = { openTimeoutMs: 5_000, closeTimeoutMs: 1_000 };
  const driver = new JetstreamBucketDriver(await natsSource(given, env, 'graft'), timeouts, apiPrefix);
  return BucketClient.open(driver, { pool, bucket: given.text('bucket') ?? DEFAULT_BUCKET }, signal);
}

const DEFAULT_TIMEOUT_MS = 1_000;

export const TIMEOUT_FLAG = {
  timeout: { value: 'TIME', help: 'how long an answer may take', default: durationText(DEFAULT_TIMEOUT_MS) },
} as const satisfies Flags;

/** The options of a command that asks about one pool. */
export function askingPoolFlags() {
  return [
    { title: 'The pool', flags: { ...POOL_FLAGS, ...JETSTREAM_FLAGS, ...TIMEOUT_FLAG } },
    ...POOL_TRANSPORT_FLAGS,
  ] as const;
}

export function readTimeoutFlag(given: FlagValues): number {
  return given.durationMs('timeout') ?? DEFAULT_TIMEOUT_MS;
}
