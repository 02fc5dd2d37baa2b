// An RpcDriver on Redis pub/sub. Its limits are in docs/reference/drivers.md.
import { Redis, type RedisOptions } from 'ioredis';
import { PubSubRpcDriver } from './pub-sub-driver.js';
import type { Connection } from './session.js';

type Options = Pick<RedisOptions, 'username' | 'password' | 'tls' | 'family' | 'keyPrefix'>;

export class RedisRpcDriver extends PubSubRpcDriver {
  /** @param url such as `redis://user:password@host:6379/0`, or `rediss://` for TLS. */
  constructor(url: string, options: Options = {}) {
    super({ name: 'Redis', maxPayloadBytes: Infinity, createConnection: () => createConnection(url, options) });
  }
}

function createConnection(url: string, options: Options): Connection {
  // The client may take a malformed URL for a host or a path, and print it with its password.
  if (!/^rediss?:\/\//.test(url) || !URL.canParse(url)) throw new Error('Invalid URL');
  const publisher = new Redis(url, {
    ...options,
    lazyConnect: true,
    retryStrategy: () => null,
    disconnectTimeout: 0,
    // Pub/sub works while the server still loads its data.
    enableReadyCheck: false,
  });
  const subscriber = publisher.duplicate();
  const clients = [publisher, subscriber];
  // Channels ignore the database number and the key prefix, which may be all that separates staging from production.
  const { keyPrefix, db } = publisher.options;
  const channelOf = (topic: string) => `${keyPrefix}graft:${db}:${topic}`;

  return {
    async open(topics, onPayload, onLost) {
      for (const client of clients) client.on('error', onLost).on('end', () => onLost(new Error('connection closed')));
      subscriber.on('message', (_channel, payload) => onPayload(payload));
      await Promise.all(clients.map((client) => client.connect()));
      await subscriber.subscribe(...topics.map(channelOf));
    },
    async publish(batch) {
      await Promise.all(batch.map(({ topic, payload }) => publisher.publish(channelOf(topic), payload)));
    },
    // A failover leaves clients connected to the demoted server, whose messages do not reach the new primary.
    async check() {
      // Unlike ROLE, HELLO needs no permission. A server or proxy that refuses it is assumed to be the primary.
      const reply = await publisher.hello().catch((): unknown[] => []);
      if (reply[reply.indexOf('role') + 1] === 'replica') throw new Error('the server is a replica, not the primary');
    },
    destroy() {
      for (const client of clients) client.disconnect();
    },
  };
}
