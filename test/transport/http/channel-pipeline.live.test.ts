// Bulk data follows a channel's request in flight on the same connection, without waiting for the response.
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { ChannelPipeline } from '../../../src/transport/http/channel-pipeline.ts';
import { OutgoingStream } from '../../../src/transport/http/channel-stream.ts';
import { channelFrame, channelPayloads } from '../../../src/transport/http/protocol.ts';
import { ChannelQueue } from '../../../src/transport/peers/queues.ts';
import { HttpCluster } from './http-cluster.ts';

const patient = { bodyTimeoutMs: 60_000, connectTimeoutMs: 60_000, requestTimeoutMs: 60_000 };
const until = (condition: () => unknown) => vi.waitUntil(condition, { timeout: 30_000, interval: 5 });
const bulk = (byte: number) => new Uint8Array(1_048_576).fill(byte);

/** Connects a channel to a server that answers the message 0 at once, and leaves the other responses to the test. */
async function channelToServer() {
  const cluster = await HttpCluster.of(['a', 'b']);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const [received, held]: [number[], ServerResponse[]] = [[], []];
  const server = createServer(async (incoming, response) => {
    if (incoming.method !== 'POST') return void response.end();
    const [[byte]] = channelPayloads(await buffer(incoming));
    received.push(byte);
    if (byte === 0) response.writeHead(202).end();
    else held.push(response);
  }).listen(await cluster.vacate('b'), '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const { driver } = await cluster.join('a', patient);
  const channel = driver.openPeerChannel(() => undefined);
  const send = (...bytes: number[]) => {
    for (const byte of bytes) channel.send(parseNodeId('b'), bulk(byte));
  };
  return { received, held, send, counts: () => driver.counts.replicas['b'] };
}

test('bulk data arrives in order without responses, and is not repeated when the connection breaks', async () => {
  const { received, held, send, counts } = await channelToServer();
  send(0, 1, 2, 3, 4);
  await until(() => held.length === 4);
  held[0].destroy();
  await until(() => counts().failed === 1);
  send(0);
  await until(() => received.length > 5);
  expect(received).toEqual([0, 1, 2, 3, 4, 0]);
});

test('the requests that a gateway ignores after "connection: close" are repeated, but only once', async () => {
  const { received, held, send, counts } = await channelToServer();
  send(0, 1, 2, 3, 4);
  await until(() => held.length === 4);
  held[0].writeHead(202, { connection: 'close' }).end();
  await until(() => held.length === 7 || counts().failed > 0);
  expect([received.slice(5), counts().failed]).toEqual([[2, 3, 4], 0]);
  held[4].writeHead(202).end();
  held[5].writeHead(202, { connection: 'close' }).end();
  await until(() => held.length > 7 || counts().failed > 0);
  expect(held).toHaveLength(7);
});

test('on a slow link, the timeout of a pipelined request counts from the response before it', async () => {
  const { held, send, counts } = await channelToServer();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  using _ = { [Symbol.dispose]: () => vi.useRealTimers() };
  const timeoutMs = patient.connectTimeoutMs + patient.bodyTimeoutMs;
  send(0);
  for (let byte = 1; byte <= 17; byte++) {
    send(byte);
    await until(() => held.length === byte);
  }
  // The pipeline is full, so each further request shows that a response has arrived.
  send(18, 19);
  held[0].writeHead(202).end();
  for (const index of [1, 2]) {
    vi.advanceTimersByTime(0.4 * timeoutMs * index);
    held[index].writeHead(202).end();
    await until(() => held.length === 17 + index || counts().failed > 0);
  }
  expect(counts().failed).toBe(0);
  vi.advanceTimersByTime(timeoutMs);
  await until(() => counts().failed === 1);
});

/** Returns a function that queues messages behind a request, and resolves with how many requests follow that at once. */
function pipelineTo(statusCode: number) {
  const queue = new ChannelQueue(channelFrame);
  const post = vi.fn(async () => ({ statusCode }));
  const pipeline = new ChannelPipeline(queue, post);
  return async (payloads: Uint8Array[]) => {
    post.mockClear();
    queue.clear();
    pipeline.open();
    for (const payload of payloads) {
      queue.push(payload);
      pipeline.wake();
      await Promise.resolve();
    }
    const count = post.mock.calls.length;
    await pipeline.close(true);
    return count;
  };
}

test('up to 16 MiB are pipelined, and short messages only behind bulk data', async () => {
  const send = pipelineTo(202);
  expect(await send([...Array(18).keys()].map(bulk))).toBe(16);
  expect([await send([Uint8Array.of(1)]), await send([bulk(1), Uint8Array.of(1)])]).toEqual([0, 2]);
});

test('a gateway that refuses pipelined requests gets none for a time that doubles', async () => {
  using now = vi.spyOn(performance, 'now');
  const send = pipelineTo(400);
  const counts: number[] = [];
  for (const nowMs of [0, 999, 1_000, 2_999, 3_000]) {
    now.mockReturnValue(nowMs);
    counts.push(await send([bulk(1)]));
  }
  expect(counts).toEqual([1, 0, 1, 0, 1]);
});

test.each([
  ['a stream keeps its message if bulk data ends it before it is written', true],
  ['mutant: it is empty if it takes the message only then', false],
])('%s', async (_claim, begins) => {
  const queue = new ChannelQueue(channelFrame);
  const stream = new OutgoingStream(queue);
  queue.push(Uint8Array.of(1));
  if (begins) stream.begin();
  queue.push(bulk(2));
  stream.end();
  expect(channelPayloads(await buffer(stream))).toHaveLength(begins ? 1 : 0);
});
