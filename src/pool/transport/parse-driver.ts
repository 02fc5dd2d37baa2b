import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import type { ChannelDriver } from '../../transport/channel-driver.js';

/**
 * Checks the driver.
 * @throws GraftError `MISSING_DRIVER` when `rpc` has no `openChannel()`.
 */
export function parseDriver(rpc: ChannelDriver | undefined): ChannelDriver {
  if (typeof rpc === 'object' && rpc !== null && typeof rpc.openChannel === 'function') return rpc;
  const given = typeof rpc === 'object' && rpc !== null ? 'a driver without openChannel()' : describe(rpc);
  throw new GraftError(
    'MISSING_DRIVER',
    `rpc is ${given}: pools need a driver that carries bytes by subject, for example a NatsRpcDriver`,
  );
}
