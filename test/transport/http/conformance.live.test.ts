import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buildConnector, Client, type Dispatcher, Pool } from 'undici';
import { beforeAll, describe, test } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import type { Message } from '../../../src/base/messages.ts';
import type { NodeId } from '../../../src/base/names.ts';
import type { DriverContext, RpcDriver } from '../../../src/election/rpc-driver.ts';
import type { SuiteNetwork } from '../../../src/testing/driver-suite/bench.ts';
import { describeRpcDriver } from '../../../src/testing/driver-suite/suite.ts';
import {
  type HttpDriverOptions,
  type HttpHandler,
  HttpInquirer,
  HttpRpcDriver,
} from '../../../src/transport/http/index.ts';
import { variants } from '../../support/rounds.ts';
import { SUITE_IDS as IDS } from '../peers/peer-cluster.ts';
import { Authority, type Identity } from './certificates.ts';

/**
 * There is one request at a time to each peer, so messages stay in order and none is repeated. Of several waiting
 * heartbeats, only the newest is sent.
 */
const capabilities = {
  ordered: true,
  unrepeated: true,
  injectable: true,
  changingPeers: true,
  peerChannels: true,
  namedChannels: true,
  administration: true,
} as const;
/** Long enough for a busy machine. */
const limits = { timeoutMs: 30_000 } as const;
/** The order holds while no request is overdue. After that, the next message may overtake it on a second connection. */
const requestTimeoutMs = 2_000;

/** A driver whose addresses depend on the cluster, which is known only at `init`. */
class AddressedDriver implements RpcDriver {
  readonly #create: (context: DriverContext) => Promise<RpcDriver>;
  #driver: RpcDriver | undefined;
  #isClosed = false;

  constructor(create: (context: DriverContext) => Promise<RpcDriver>) {
    this.#create = create;
  }

  async init(context: DriverContext, signal?: AbortSignal): Promise<void> {
    const driver = this.#driver ?? (await this.#create(context));
    this.#driver = driver;
    const starting = driver.init(context, signal);
    if (this.#isClosed) await driver.close();
    await starting;
  }

  broadcast(message: Message): void {
    this.#driver?.broadcast(message);
  }

  send(to: NodeId, message: Message): void {
    this.#driver?.send(to, message);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#driver?.close();
  }
}

const NEVER_STARTED: Dispatcher.DispatchController = {
  aborted: false,
  paused: false,
  reason: null,
  rawHeaders: null,
  rawTrailers: null,
  abort: () => undefined,
  pause: () => undefined,
  resume: () => undefined,
};

/**
 * undici's own pool, except that it gives up at once where nobody listens. Otherwise the many members that never join
 * would take time.
 */
const undiciTo = (isThere: (origin: string, path: string) => boolean) => ({
  buildConnector,
  Pool: class extends Pool {
    readonly #origin: string;

    constructor(origin: string, options: Pool.Options) {
      super(origin, options);
      this.#origin = origin;
    }

    override dispatch(options: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
      if (isThere(this.#origin, options.path)) return super.dispatch(options, handler);
      const refused = Object.assign(new Error('nobody is there'), { code: 'ECONNREFUSED' });
      queueMicrotask(() => handler.onResponseError?.(NEVER_STARTED, refused));
      return true;
    }
  },
});

const ids = (addressOf: (id: string, index: number) => string) =>
  Object.fromEntries(IDS.map((id, index) => [id, addressOf(id, index)]));

/** Mounts all nodes into one server, each below a path that is removed before the handler sees the request. */
async function mountedNetwork(): Promise<SuiteNetwork> {
  const secret = 'the-secret-of-the-cluster';
  const handlers = new Map<string, HttpHandler>();
  const server = createServer((request, response) => {
    const [, owner = '', rest = ''] = /^(\/[^/]+\/[^/]+)(.*)$/.exec(request.url ?? '') ?? [];
    request.url = rest;
    const handler = handlers.get(owner);
    if (handler === undefined) response.writeHead(503).end();
    else handler(request, response);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const addressOf = (cluster: string, id: string) => `${origin}/${cluster}/${id}`;
  return {
    createDriver: () =>
      new AddressedDriver(async ({ cluster, id }) => {
        const peers = ids((peer) => addressOf(cluster, peer));
        const driver = new HttpRpcDriver({
          peers,
          secret,
          listen: 'mounted',
          requestTimeoutMs,
          undici: undiciTo((_, path) => handlers.has(path.split('/').slice(0, 3).join('/'))),
        });
        handlers.set(`/${cluster}/${id}`, driver.handler);
        return driver;
      }),
    createMember: (permissions) => {
      const path = `/members/${handlers.size}`;
      const driver = new HttpRpcDriver({ address: origin + path, secret, listen: 'mounted', ...permissions });
      handlers.set(path, driver.handler);
      return driver;
    },
    createInquirer: (peers) => new HttpInquirer({ peers, secret }),
    injectGarbage: ({ cluster, to, bytes }) =>
      post(origin, `/${cluster}/${to}`, bytes, { authorization: `Bearer ${secret}` }),
    close: async () => {
      server.close().closeAllConnections();
      await once(server, 'close');
    },
  };
}

/** Gives every node a server of its own. */
async function ownServers(
  options: () => Omit<HttpDriverOptions, 'peers'>,
  scheme: 'http' | 'https' = 'http',
): Promise<SuiteNetwork> {
  const books = new Map<string, Promise<ReservedPorts>>();
  const bookOf = (cluster: string): Promise<ReservedPorts> => {
    const book = books.get(cluster) ?? ReservedPorts.reserve(IDS.length);
    books.set(cluster, book);
    return book;
  };
  const portOf = async (cluster: string, id: string) => (await bookOf(cluster)).all[IDS.indexOf(id)] ?? 0;
  return {
    createDriver: () =>
      new AddressedDriver(async ({ cluster, id }) => {
        const book = await bookOf(cluster);
        await book.take(await portOf(cluster, id));
        return new HttpRpcDriver({
          peers: ids((_, index) => `${scheme}://127.0.0.1:${book.all[index]}`),
          undici: undiciTo((origin) => book.isTaken(Number(new URL(origin).port))),
          requestTimeoutMs,
          ...options(),
        });
      }),
    createMember: async (permissions) => {
      const book = await bookOf('members');
      const port = book.all.find((each) => !book.isTaken(each)) ?? 0;
      await book.take(port);
      const { tls, ...others } = options();
      return new HttpRpcDriver({
        ...others,
        ...permissions,
        address: `${scheme}://127.0.0.1:${port}`,
        tls: tls && { ...tls, members: '*' },
      });
    },
    createInquirer: (peers) => {
      const { secret, tls } = options();
      return new HttpInquirer({ peers, secret, tls });
    },
    injectGarbage: async ({ cluster, to, bytes }) => {
      const { secret, tls } = options();
      const authorization = secret === undefined ? {} : { authorization: `Bearer ${secret}` };
      const connect = tls && { ...tls, checkServerIdentity: () => undefined };
      await post(`${scheme}://127.0.0.1:${await portOf(cluster, to)}`, '', bytes, authorization, connect);
    },
    close: async () => {
      for (const book of books.values()) await (await book)[Symbol.asyncDispose]();
    },
  };
}

async function post(origin: string, base: string, body: Uint8Array, headers = {}, connect: object = {}): Promise<void> {
  const client = new Client(origin, { connect });
  const type = { 'content-type': 'application/x-protobuf' };
  const path = `${base}/cluster/timeoutnow`;
  const response = await client.request({ method: 'POST', path, body, headers: { ...type, ...headers } });
  await response.body.dump();
  await client.destroy();
}

let identity: Identity;
beforeAll(async () => {
  await using authority = await Authority.create();
  identity = await authority.issue(IDS);
});

const NETWORKS = {
  'all nodes mounted into one server': mountedNetwork,
  'each node with a server of its own, a shared secret and JSON': () =>
    ownServers(() => ({ secret: 'correct-horse-battery', body: 'json' })),
  'each node with a server of its own and mutual TLS': () => ownServers(() => ({ tls: identity }), 'https'),
};

for (const [name, createNetwork] of variants(Object.entries(NETWORKS))) {
  describeRpcDriver({
    runner: { describe, test },
    name: `HttpRpcDriver, ${name},`,
    createNetwork,
    capabilities,
    limits,
  });
}
