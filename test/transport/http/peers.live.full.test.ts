// A peer with problems affects no other peer, and makes no queue grow.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTcpServer, type Socket } from 'node:net';
import { expect, test, vi } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { grant, heartbeat, heartbeatRounds } from '../nats/recorder.ts';
import { HttpCluster } from './http-cluster.ts';

const b = parseNodeId('b');

interface Ill {
  readonly how: string;
  /** The time in which it takes one message. Default: it takes none. */
  readonly takesMs?: number;
  readonly begin: (port: number) => Promise<AsyncDisposable>;
}

const served = (answer: (request: IncomingMessage, response: ServerResponse) => void) => async (port: number) => {
  const server = createServer(answer).listen(port, '127.0.0.1');
  await once(server, 'listening');
  return {
    [Symbol.asyncDispose]: async () => {
      server.close().closeAllConnections();
      await once(server, 'close');
    },
  };
};

const taken = (accept: (socket: Socket) => void) => async (port: number) => {
  const sockets = new Set<Socket>();
  const server = createTcpServer((socket) => {
    sockets.add(socket.on('error', () => undefined));
    accept(socket);
  }).listen(port, '127.0.0.1');
  await once(server, 'listening');
  return {
    [Symbol.asyncDispose]: async () => {
      for (const socket of sockets) socket.destroy();
      server.close();
      await once(server, 'close');
    },
  };
};

const ILLS: readonly Ill[] = [
  { how: 'is dead: nobody listens there', begin: async () => ({ [Symbol.asyncDispose]: async () => undefined }) },
  { how: 'is silent: it accepts and never answers', begin: taken(() => undefined) },
  { how: 'flaps: it accepts and hangs up', begin: taken((socket) => socket.destroy()) },
  {
    how: 'is slow: it answers after a second',
    takesMs: 1_000,
    begin: served((_, response) => setTimeout(() => response.end(), 1_000)),
  },
  {
    how: 'lies: it answers without end',
    begin: served((_, response) => {
      const pour = () => response.write('x'.repeat(65_536)) && setImmediate(pour);
      response.on('drain', pour).on('error', () => undefined);
      pour();
    }),
  },
  { how: 'lies: it speaks something else', begin: taken((socket) => socket.write('220 mail.example ESMTP\r\n')) },
  {
    how: 'lies: it sends everybody elsewhere',
    begin: served((_, response) => response.writeHead(307, { location: '/' }).end()),
  },
];

test.each(ILLS)(
  'while one peer $how, 100 heartbeats reach the other in order, and memory stays bounded',
  async ({ begin, takesMs = Number.POSITIVE_INFINITY }) => {
    const startedMs = performance.now();
    await using cluster = await HttpCluster.of(['a', 'b', 'ill']);
    await using _ = await begin(await cluster.vacate('ill'));
    // A busy machine may take its time to answer.
    const from = await cluster.join('a', { requestTimeoutMs: 5_000 });
    const to = await cluster.join('b');
    for (let round = 1; round <= 100; round += 1) {
      from.driver.broadcast(heartbeat(round));
      from.driver.send(parseNodeId('ill'), { ...grant, round });
      await vi.waitUntil(() => heartbeatRounds(to.node.received).at(-1) === round, { timeout: 30_000, interval: 1 });
    }
    expect(heartbeatRounds(to.node.received)).toEqual(Array.from({ length: 100 }, (_, index) => index + 1));
    const { taken: got, queued } = from.driver.counts.peers['ill'] ?? {};
    expect(got).toBeLessThanOrEqual((performance.now() - startedMs) / takesMs);
    expect(queued).toBeLessThanOrEqual(32);
  },
);

test('of heartbeats that wait for a slow peer, only the newest is sent; other messages are kept', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  const heard: string[] = [];
  const held: (() => void)[] = [];
  const server = served((request, response) => {
    let body = '';
    request.on('data', (chunk) => {
      body += chunk;
    });
    request.on('end', () => {
      if (request.method === 'POST') heard.push(`${request.url?.split('/').at(-1)} ${JSON.parse(body).round}`);
      if (request.method === 'POST' && held.length === 0) held.push(() => response.writeHead(202).end());
      else response.writeHead(request.method === 'POST' ? 202 : 200).end();
    });
  });
  await using _ = await server(await cluster.vacate('b'));
  const { driver } = await cluster.join('a', { body: 'json', requestTimeoutMs: 5_000 });
  await vi.waitUntil(() => driver.counts.peers['b']?.isAnswering, 10_000);
  driver.broadcast(heartbeat(1));
  await vi.waitUntil(() => heard.length === 1, 10_000);
  driver.broadcast(heartbeat(2));
  driver.send(b, { ...grant, round: 77 });
  driver.broadcast(heartbeat(3));
  driver.broadcast(heartbeat(4));
  expect(driver.counts.peers['b']).toMatchObject({ queued: 2, dropped: 2 });
  held[0]?.();
  await vi.waitUntil(() => heard.length === 3, 10_000);
  expect(heard).toEqual(['appendentries 1', 'voteresponse 77', 'appendentries 4']);
});

test('a peer that is slow for a moment keeps its connection, and the next message goes on a second one', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  const connections = new Set<Socket>();
  const answers: (() => void)[] = [];
  let posts = 0;
  await using _ = await served((request, response) => {
    connections.add(request.socket);
    if (request.method === 'POST') posts += 1;
    if (request.method === 'POST' && posts === 1) answers.push(() => response.writeHead(202).end());
    else response.writeHead(202).end();
  })(await cluster.vacate('b'));
  const { driver } = await cluster.join('a', { requestTimeoutMs: 200 });
  /** Sends a heartbeat again only if it has gone stale in the queue, as it may on a busy machine. */
  const post = async (round: number) => {
    let droppedBefore: number | undefined;
    await vi.waitUntil(() => {
      const dropped = driver.counts.peers['b']?.dropped ?? 0;
      if (dropped !== droppedBefore) driver.broadcast(heartbeat(round));
      droppedBefore = dropped;
      return posts === round;
    }, 10_000);
  };
  await post(1);
  await post(2);
  await vi.waitUntil(() => driver.counts.peers['b']?.taken === 1, 10_000);
  for (const answer of answers) answer();
  await vi.waitUntil(() => driver.counts.peers['b']?.taken === 2, 10_000);
  expect(driver.counts.peers['b']?.failed).toBe(0);
  expect([...connections].filter(({ destroyed }) => destroyed)).toEqual([]);
});

test('with both connections to a peer held up, nothing more is sent until one request is aborted after twelve timeouts; then the newest heartbeat goes first', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  const limitMs = 50;
  const heard: { readonly round: number; readonly socket: Socket; readonly atMs: number }[] = [];
  await using _ = await served((request, response) => {
    if (request.method === 'GET') {
      response.end('{}');
      return;
    }
    request.on('data', (body) =>
      heard.push({ round: JSON.parse(body).round, socket: request.socket, atMs: performance.now() }),
    );
  })(await cluster.vacate('b'));
  const { driver } = await cluster.join('a', { body: 'json', requestTimeoutMs: limitMs });
  await vi.waitUntil(() => driver.counts.peers['b']?.isAnswering, 10_000);
  const startedMs = performance.now();
  let round = 0;
  /** Sends more heartbeats, whatever becomes of them. */
  const heardAfterMore = (count: number) => {
    if (heard.length < count) driver.broadcast(heartbeat(++round));
    return heard.length >= count;
  };
  await vi.waitUntil(() => heardAfterMore(2), { timeout: 10_000, interval: 10 });
  const roundBefore = round;
  await vi.waitUntil(() => heardAfterMore(3), { timeout: 10_000, interval: 10 });
  expect(new Set(heard.map(({ socket }) => socket)).size).toBe(3);
  expect(heard[2]?.round).toBeGreaterThanOrEqual(roundBefore);
  // A timer may be a millisecond early.
  expect((heard[2]?.atMs ?? 0) - startedMs).toBeGreaterThan(12 * limitMs - 2);
  expect(driver.counts.peers['b']?.taken).toBe(0);
});

test('50 heartbeats in a row use two connections at most, which stay open', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  const connections = new Set<Socket>();
  await using _ = await served((request, response) => {
    connections.add(request.socket);
    response.writeHead(202).end();
  })(await cluster.vacate('b'));
  const { driver } = await cluster.join('a', { requestTimeoutMs: 10_000 });
  for (let round = 1; round <= 50; round += 1) {
    driver.broadcast(heartbeat(round));
    await vi.waitUntil(() => driver.counts.peers['b']?.taken === round, { timeout: 10_000, interval: 1 });
  }
  expect(connections.size).toBeLessThanOrEqual(2);
});

test('peers without any messages for each other are connected too, and stay so', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  const asked: string[] = [];
  await using _ = await served((request, response) => {
    asked.push(`${request.method} ${request.url}`);
    response.end('{}');
  })(await cluster.vacate('b'));
  await cluster.join('a');
  await vi.waitUntil(() => asked.length >= 2, 10_000);
  expect(new Set(asked)).toEqual(new Set(['GET /cluster/id']));
});
