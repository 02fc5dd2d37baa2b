/**
 * Tests that `warmUp` of a driver encodes and decodes its message as for a real one. The driver suite shows that it
 * sends nothing.
 */
import { expect, test } from 'vitest';
import type { NodeId } from '../../src/base/names.js';
import { GrantVoteDriver } from '../../src/thread/worker/drivers.js';
import { HttpRpcDriver } from '../../src/transport/http/index.js';
import { NatsRpcDriver } from '../../src/transport/nats/index.js';
import type { RpcDriver } from '../../src/transport/rpc-driver.js';
import { heartbeat } from './nats/recorder.js';

const peers = { a: 'http://127.0.0.1:7400' };
const overNats = () => new NatsRpcDriver({ servers: 'nats://127.0.0.1:4222' });

test.each<[driver: string, create: () => RpcDriver, field: string]>([
  ['NatsRpcDriver', overNats, 'Leader'],
  ['HttpRpcDriver in protobuf', () => new HttpRpcDriver({ peers }), 'Leader'],
  ['HttpRpcDriver in JSON', () => new HttpRpcDriver({ peers, body: 'json' }), 'leader_id'],
  ['the driver that asks the application first', () => new GrantVoteDriver(overNats(), async () => true), 'Leader'],
])(
  '%s encodes the message in warmUp, and throws if it cannot be decoded, before it is opened',
  (_name, create, field) => {
    const driver = create();
    driver.warmUp?.(heartbeat(1));
    // Only a decoder checks ids, and its error names the field as on the wire.
    const spoilt = { ...heartbeat(1), leader: 'not a name!' as NodeId };
    expect(() => driver.warmUp?.(spoilt)).toThrow(
      expect.objectContaining({ code: 'MALFORMED_MESSAGE', message: expect.stringContaining(`: ${field} is`) }),
    );
  },
);
