// An RpcDriver on PostgreSQL's LISTEN and NOTIFY. Its limits are in docs/reference/drivers.md.
import { createHash } from 'node:crypto';
import { Client, type ClientConfig } from 'pg';
import { PubSubRpcDriver } from './pub-sub-driver.js';
import type { Connection } from './session.js';

// All commits that notify take one lock. A backend that waits for it does not notice that its client has left, so it must
// give up before the session's probes do, or every reconnection would leave one more behind. The setting is local to the
// transaction, so that a pooler does not pass it on to other clients.
const NOTIFY_ALL = `
  SELECT set_config('lock_timeout', '3s', true), pg_notify(channel, payload)
  FROM unnest($1::text[], $2::text[]) AS batch(channel, payload)`;

export class PostgresRpcDriver extends PubSubRpcDriver {
  /** @param server a URL such as `postgres://user:password@host:5432/database`, or the options of a `pg` client. */
  constructor(server: string | ClientConfig) {
    super({ name: 'PostgreSQL', maxPayloadBytes: 7_999, createConnection: () => createConnection(server) });
  }
}

/** A channel name has at most 63 bytes, and a topic can be longer. The hash needs no quoting either. */
function channelOf(topic: string): string {
  return `graft_${createHash('sha256').update(topic).digest('hex').slice(0, 56)}`;
}

function createConnection(server: string | ClientConfig): Connection {
  // Behind a pooler in transaction mode, a single client could receive its own probes while it misses other messages.
  const publisher = new Client(server);
  const listener = new Client(server);
  const clients = [publisher, listener];

  return {
    async open(topics, onPayload, onLost) {
      for (const client of clients) client.on('error', onLost);
      listener.on('notification', ({ payload = '' }) => onPayload(payload));
      await Promise.all(clients.map((client) => client.connect()));
      await listener.query(topics.map((topic) => `LISTEN ${channelOf(topic)}`).join(';'));
    },
    async publish(batch) {
      const channels = batch.map(({ topic }) => channelOf(topic));
      await publisher.query(NOTIFY_ALL, [channels, batch.map(({ payload }) => payload)]);
    },
    destroy() {
      for (const client of clients) {
        void client.end();
        // end() waits for the server to close the socket, which a frozen server never does.
        client.connection.stream.destroy();
      }
    },
  };
}
