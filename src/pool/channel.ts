import { GraftError } from '../base/errors.ts';
import { describe } from '../base/names.ts';
import type { Clock } from '../runtime/clock.ts';
import { Runtime, SharedParts } from '../runtime/runtime.ts';
import type { ChannelContext, ChannelDriver } from '../transport/channel-driver.ts';
import { MAX_FRAGMENTED_BYTES, withFragments } from '../transport/fragments.ts';
import { TypedChannel } from '../transport/typed-channel.ts';
import { isPoolName, type PoolName, type Session } from './core/ids.ts';
import type { PoolMessage } from './core/messages.ts';
import type { ControlMessage } from './wire/codec.ts';
import { decodePoolMessage, encodePoolMessage } from './wire/codec.ts';

export type PoolChannel = TypedChannel<PoolMessage | ControlMessage>;

export interface PoolChannelOptions extends Omit<ChannelContext, 'receive' | 'permissions'> {
  readonly driver: ChannelDriver;
  /** Returns false if this kind of message does not belong on `subject`. It is then reported as malformed. */
  readonly receive: (message: PoolMessage | ControlMessage, subject: string) => boolean;
  readonly signal?: AbortSignal | undefined;
}

/** Opens the channel of a member, a voter or a client. Settles as `ChannelDriver.openChannel` does. */
export function openPoolChannel({ driver, receive, signal, ...context }: PoolChannelOptions): Promise<PoolChannel> {
  const codec = {
    encode: encodePoolMessage,
    decode: (payload: Uint8Array) => decodePoolMessage(payload, MAX_FRAGMENTED_BYTES),
  };
  const route = (message: PoolMessage | ControlMessage, subject: string): void => {
    if (receive(message, subject)) return;
    const text = `malformed pool message: the ${message.kind} was published to ${describe(subject)}, where it does not belong`;
    throw new GraftError('MALFORMED_MESSAGE', text);
  };
  const permissions = 'the permissions that pools need are in docs/reference/nats.md';
  return TypedChannel.onSubjects(withFragments(driver), { ...context, codec, receive: route, permissions }, signal);
}

/**
 * All subjects of a service start with `graft-pool.` and its pool's name, so one NATS permission lets it take part in
 * its own elections and no others.
 *
 * | subject | publisher | subscriber |
 * |---|---|---|
 * | `graft-pool.<pool>.voters` | a member | every voter |
 * | `graft-pool.<pool>.member.<session>` | a voter | the member |
 * | `graft-voters` | a voter | every voter |
 */
const POOL_PREFIX = 'graft-pool';

export const AMONG_VOTERS = 'graft-voters';

export const OF_ALL_POOLS = `${POOL_PREFIX}.*.voters`;

export function toVoters(pool: PoolName): string {
  return `${POOL_PREFIX}.${pool}.voters`;
}

export function toMember(pool: PoolName, session: Session): string {
  return `${POOL_PREFIX}.${pool}.member.${session}`;
}

/** The inverse of {@link toVoters}; `undefined` for any other subject. */
export function poolOf(subject: string): PoolName | undefined {
  const [prefix, pool, audience, ...rest] = subject.split('.');
  return prefix === POOL_PREFIX && audience === 'voters' && rest.length === 0 && isPoolName(pool) ? pool : undefined;
}

/** @throws GraftError `MISSING_DRIVER` if `rpc` has no `openChannel()`. */
export function parseDriver(rpc: ChannelDriver | undefined): ChannelDriver {
  if (typeof rpc === 'object' && rpc !== null && typeof rpc.openChannel === 'function') return rpc;
  const given = typeof rpc === 'object' && rpc !== null ? 'a driver without openChannel()' : describe(rpc);
  throw new GraftError(
    'MISSING_DRIVER',
    `rpc is ${given}: pools need a driver that carries bytes by subject, for example a NatsRpcDriver`,
  );
}

/** Members and voters whose drivers share a `NatsLink` share its runtime, as nodes do. */
export function runtimeOf(clock: Clock | undefined, driver: object): Runtime {
  return Runtime.of(clock, 'shared' in driver && driver.shared instanceof SharedParts ? driver.shared : undefined);
}
