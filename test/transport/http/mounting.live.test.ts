// One handler works in every server that passes (req, res).
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import express from 'express';
import fastify from 'fastify';
import { describe, expect, test, vi } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { type HttpDriverOptions, type HttpHandler, HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { heartbeat, recorder } from '../nats/recorder.ts';
import { PATIENT } from './http-cluster.ts';

const secret = 'the-secret-of-the-cluster';
const headers = { authorization: `Bearer ${secret}` };

interface Mounted {
  readonly url: string;
  readonly close: () => Promise<void>;
}

type Mount = (handler: HttpHandler) => Promise<Mounted>;

async function listen(server: Server): Promise<Mounted> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const close = async () => {
    server.close().closeAllConnections();
    await once(server, 'close');
  };
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close };
}

const STYLES: readonly { readonly style: string; readonly mount: Mount; readonly path?: string }[] = [
  {
    style: 'node:http, beside other paths',
    mount: (handler) =>
      listen(
        createServer((request, response) => {
          if (request.url?.startsWith('/cluster/')) handler(request, response);
          else response.end('the application');
        }),
      ),
  },
  {
    style: 'Express, for the whole application',
    mount: (handler) => {
      const app = express();
      app.use(handler);
      app.use(express.json());
      app.get('/', (_request, response) => void response.send('the application'));
      return listen(createServer(app));
    },
  },
  {
    style: 'Express, at the prefix',
    mount: (handler) => {
      const app = express();
      app.use('/cluster', handler);
      app.get('/', (_request, response) => void response.send('the application'));
      return listen(createServer(app));
    },
  },
  {
    style: 'Express, in a router below another path',
    path: '/internal',
    mount: (handler) => {
      const app = express();
      app.use('/internal', express.Router().use(handler));
      app.get('/', (_request, response) => void response.send('the application'));
      return listen(createServer(app));
    },
  },
  {
    style: 'Fastify',
    mount: async (handler) => {
      const app = fastify();
      await app.register(async (cluster) => {
        // The driver reads the bodies itself, and limits their length.
        cluster.removeAllContentTypeParsers();
        cluster.addContentTypeParser('*', (_request, _payload, done) => done(null));
        cluster.all('/cluster/*', (request, reply) => {
          reply.hijack();
          handler(request.raw, reply.raw);
        });
      });
      app.get('/', async () => 'the application');
      return { url: await app.listen({ port: 0, host: '127.0.0.1' }), close: () => app.close() };
    },
  },
];

describe.each(STYLES)('HttpRpcDriver mounted into $style', ({ mount, path = '' }) => {
  /** Starts two nodes. The one that listens is mounted, so that its address is known before its driver is made. */
  async function withPair(
    body: HttpDriverOptions['body'],
    run: (pair: { listener: ReturnType<typeof recorder>; speaker: HttpRpcDriver; url: string }) => Promise<void>,
  ): Promise<void> {
    const proxied: { handler?: HttpHandler } = {};
    const mounted = await mount((...args) => proxied.handler?.(...args));
    const peers = { a: `http://127.0.0.1:${await freePort()}`, b: `${mounted.url}${path}` };
    const [driver, speaker] = [peers, peers].map(
      (peers) => new HttpRpcDriver({ peers, secret, listen: 'mounted', body: body ?? 'protobuf', ...PATIENT }),
    ) as [HttpRpcDriver, HttpRpcDriver];
    proxied.handler = driver.handler;
    try {
      expect((await fetch(`${mounted.url}${path}/cluster/id`)).status).toBe(503);
      const listener = recorder({ id: 'b' });
      await driver.init(listener);
      await speaker.init(recorder({ id: 'a' }));
      await run({ listener, speaker, url: mounted.url });
    } finally {
      await Promise.all([driver.close(), speaker.close()]);
      expect((await fetch(`${mounted.url}${path}/cluster/id`)).status).toBe(503);
      await mounted.close();
    }
  }

  test.each(['protobuf', 'json'] as const)('it accepts messages in %s and serves operators', async (body) => {
    await withPair(body, async ({ listener, speaker, url }) => {
      speaker.broadcast(heartbeat(1));
      await vi.waitUntil(() => listener.received.length === 1, 10_000);
      expect(listener.received).toEqual([heartbeat(1)]);
      const response = await fetch(`${url}${path}/cluster/id?who`, { headers });
      expect(await response.json()).toEqual({ id: 'b', cluster: 'orders' });
    });
  });

  test('leaves paths outside the prefix to the application', async () => {
    await withPair('protobuf', async ({ url }) => {
      expect(await (await fetch(url)).text()).toBe('the application');
    });
  });
});

test('a handler on its own answers 404 outside its prefix', async () => {
  const driver = new HttpRpcDriver({ peers: { a: 'http://127.0.0.1:9' }, secret, listen: 'mounted' });
  const mounted = await listen(createServer((request, response) => driver.handler(request, response)));
  await driver.init(recorder());
  expect((await fetch(`${mounted.url}/elsewhere`, { headers })).status).toBe(404);
  expect((await fetch(`${mounted.url}/clusters/id`, { headers })).status).toBe(404);
  await driver.close();
  await mounted.close();
});

test('behind a body parser it reports the mistake, and does not wait for a body that was already read', async () => {
  const peers = { a: 'http://127.0.0.1:9', b: `http://127.0.0.1:${await freePort()}` };
  const driver = new HttpRpcDriver({ peers, secret, listen: 'mounted' });
  const app = express();
  app.use(express.json());
  app.use(driver.handler);
  const mounted = await listen(createServer(app));
  await driver.init(recorder());
  const response = await fetch(`${mounted.url}/cluster/appendentries`, {
    method: 'POST',
    headers: { ...headers, 'content-type': 'application/json' },
    body: JSON.stringify({ term: 7, leader_id: 'b' }),
  });
  expect(response.status).toBe(500);
  expect(await response.json()).toMatchObject({
    error: 'bodyTaken',
    message: expect.stringContaining('before any body parser'),
  });
  await driver.close();
  await mounted.close();
});

test('a driver with its own server and no credentials does not hand out its handler', () => {
  const driver = new HttpRpcDriver({ peers: { a: 'http://127.0.0.1:9' } });
  expect(() => driver.handler).toThrow('a mounted driver needs secret, secretFile or tls');
});
