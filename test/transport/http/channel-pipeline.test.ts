// Bulk data follows a channel's request in flight on the same connection, without waiting for the response.
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { expect, test, vi } from 'vitest';
import { parseNodeId } from '../../../src/base/names.js';
import { ChannelPipeline } from '../../../src/transport/http/channel-pipeline.js';
import { OutgoingStream } from '../../../src/transport/http/channel-stream.js';
import { channelFrame, channelPayloads } from '../../../src/transport/http/protocol.js';
import { ChannelQueue } from '../../../src/transport/peers/queues.js';
import { HttpCluster } from './http-cluster.js';

const patient = { bodyTimeoutMs: 60_000, connectTimeoutMs: 60_000, requestTimeoutMs: 60_000 };
const until = (condition: () => unknown) => vi.waitUntil(condition, { timeout: 30_000, interval: 5 });
const bulk = (byte: number) => new Uint8Array(1_048_576).fill(byte);

test('bulk data arrives in order without responses, and is not repeated when the connection breaks', async () => {
  await using cluster = await HttpCluster.of(['a', 'b']);
  const [received, held]: [number[], ServerResponse[]] = [[], []];
  const server = createServer(async (incoming, response) => {
    if (incoming.method !== 'POST') return void response.end();
    const [[byte]] = channelPayloads(await buffer(incoming));
    received.push(byte);
    if (byte === 0) response.writeHead(202).end();
    else held.push(response);
  }).listen(await cluster.vacate('b'), '127.0.0.1');
  using _ = { [Symbol.dispose]: () => server.close().closeAllConnections() };
  await once(server, 'listening');
  const { driver } = await cluster.join('a', patient);
  const channel = driver.openPeerChannel(() => undefined);
  for (const byte of [0, 1, 2, 3, 4]) channel.send(parseNodeId('b'), bulk(byte));
  await until(() => held.length === 4);
  held[0].destroy();
  await until(() => driver.counts.replicas['b'].failed === 1);
  channel.send(parseNodeId('b'), bulk(0));
  await until(() => received.length > 5);
  expect(received).toEqual([0, 1, 2, 3, 4, 0]);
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
