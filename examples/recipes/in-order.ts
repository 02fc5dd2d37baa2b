// A queue with one consumer. Every instance can publish, and the leader consumes the messages one at a time, in order.
//
// If the leader dies between `handle` and `ackAck()`, the message is redelivered. Make `handle` idempotent, for example
// by recording `order.seq`.
import type { Work } from 'graft-election';
import { AckPolicy, type JsMsg, type NatsConnection, nanos } from 'nats';

/** Consumes the existing stream `orders`. */
export function inOrder(connection: NatsConnection, handle: (order: JsMsg, lost: AbortSignal) => Promise<void>): Work {
  return async ({ signal, lost = signal, isLeader }) => {
    const manager = await connection.jetstreamManager();
    await manager.consumers.add('orders', {
      durable_name: 'billing',
      ack_policy: AckPolicy.Explicit,
      max_ack_pending: 1, // one message in flight at a time
      ack_wait: nanos(10_000), // redeliver after 10 s if the consumer died
    });
    const consumer = await connection.jetstream().consumers.get('orders', 'billing');
    const orders = await consumer.consume({ max_messages: 1 });
    signal.addEventListener('abort', () => orders.stop());
    for await (const order of orders) {
      if (!isLeader()) break;
      await handle(order, lost);
      await order.ackAck();
    }
  };
}
