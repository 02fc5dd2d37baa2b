// A queue with one consumer. Every instance can publish, and the leader consumes the messages one at a time, in order.
//
// If the leader dies or loses NATS before `ackAck()`, the message is redelivered after `ack_wait`. Make `handle`
// idempotent by recording a random id that the publisher puts into each order. `order.seq` does not do: a stream that is
// restored or has lost writes uses its numbers again.
import type { Work } from 'graft-election';
import { AckPolicy, type JsMsg, type NatsConnection, nanos } from 'nats';

type Handle = (order: JsMsg, how: { token: number; lost: AbortSignal }) => Promise<void>;

/** Consumes the existing stream `orders`. */
export function inOrder(connection: NatsConnection, handle: Handle): Work {
  return async ({ term, signal, lost, isLeader }) => {
    const manager = await connection.jetstreamManager();
    await manager.consumers.add('orders', {
      durable_name: 'billing',
      ack_policy: AckPolicy.Explicit,
      max_ack_pending: 1, // one message in flight at a time
      ack_wait: nanos(10_000), // redeliver after 10 s if the consumer died
    });
    const consumer = await connection.jetstream().consumers.get('orders', 'billing');
    while (!signal.aborted) {
      // No prefetch: an order left in a buffer would block the next leader until ack_wait.
      const order = await consumer.next({ expires: 1_000 });
      if (order === null) continue;
      try {
        if (!isLeader()) return order.nak();
        await handle(order, { token: term, lost });
        await order.ackAck();
      } catch (error) {
        order.nak();
        throw error;
      }
    }
  };
}
