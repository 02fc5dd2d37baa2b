// Each tenant has its own queue and its own shard, so its jobs run in order and its failures delay nobody else.
//
// Run it with `pool.lead({ name: 'tenant', shards: tenants }, perTenant(connection, handle), { retry: true })`.
//
// `handle` must be idempotent. A job that always throws blocks its tenant, unless you set `max_deliver`. The shard's
// name is also that of the consumer, where JetStream allows no dots, so encode names such as `acme.com`.
import type { NamedShardWork } from 'graft-election/pool';
import { AckPolicy, type JsMsg, type NatsConnection, nanos } from 'nats';

type Handle = (job: JsMsg, how: { token: number; lost: AbortSignal }) => Promise<void>;

/** Consumes `jobs.<tenant>` of the existing stream `jobs`. */
export function perTenant(connection: NatsConnection, handle: Handle): NamedShardWork {
  return async ({ shard, term, signal, lost, isLeader }) => {
    const manager = await connection.jetstreamManager();
    await manager.consumers.add('jobs', {
      durable_name: shard,
      filter_subject: `jobs.${shard}`,
      ack_policy: AckPolicy.Explicit,
      max_ack_pending: 1,
      ack_wait: nanos(10_000), // longer than your slowest job
    });
    const consumer = await connection.jetstream().consumers.get('jobs', shard);
    while (!signal.aborted) {
      // No prefetch: a job left in a buffer would block the next leader until ack_wait.
      const job = await consumer.next({ expires: 1_000 });
      if (job === null) continue;
      try {
        if (!isLeader()) return job.nak();
        await handle(job, { token: term, lost });
        await job.ackAck();
      } catch (error) {
        job.nak();
        throw error; // the shard backs off, and graft status shows the error
      }
    }
  };
}
