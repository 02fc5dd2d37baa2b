// Short messages between replicas share a request whose body is streamed, where the peer and the gateways allow that.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, request } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { OutgoingStream, StreamPolicy } from '../../../src/transport/http/channel-stream.ts';
import { channelFrame, channelPayloads, FrameSplitter } from '../../../src/transport/http/protocol.ts';
import { ChannelQueue } from '../../../src/transport/peers/queues.ts';
import { HttpCluster } from './http-cluster.ts';

const B = parseNodeId('b');
const patient = { bodyTimeoutMs: 60_000, connectTimeoutMs: 60_000, requestTimeoutMs: 60_000 };
const until = (condition: () => unknown) => vi.waitUntil(condition, { timeout: 30_000, interval: 5 });
const frameOf = (byte: number) => channelFrame(Uint8Array.of(byte));

describe('the receiver', () => {
  async function start() {
    const cluster = await HttpCluster.of(['a', 'b']);
    const b = await cluster.join('b', patient);
    const received: number[] = [];
    b.driver.openPeerChannel((_, [byte]) => {
      if (byte === 0xff) throw new Error('a bug');
      received.push(byte);
    });
    const open = (more = {}) => {
      const headers = { 'graft-from': 'a', 'graft-stream': '1', ...more };
      const sent = request(`${b.url}/replica`, { method: 'POST', agent: false, headers }).on('error', () => undefined);
      const response = once(sent, 'response').then(([{ statusCode, headers }]) => [
        statusCode,
        headers['graft-stream'],
      ]);
      return { sent, response };
    };
    return { b, received, open, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
  }

  test('handles each message before the body has ended, and offers to take the next stream', async () => {
    await using peer = await start();
    const { sent, response } = peer.open();
    sent.write(Buffer.concat([frameOf(1), frameOf(2).subarray(0, 3)]));
    await until(() => peer.received.length === 1);
    sent.write(frameOf(2).subarray(3));
    await until(() => peer.received.length === 2);
    sent.end();
    expect([await response, peer.received]).toEqual([
      [202, '1'],
      [1, 2],
    ]);
  });

  test('takes a stream that a gateway has buffered, and withdraws its offer', async () => {
    await using peer = await start();
    const { sent, response } = peer.open({ 'content-length': 5 });
    sent.end(frameOf(1));
    expect([await response, peer.received]).toEqual([[202, undefined], [1]]);
  });

  test.each([
    ['a truncated message', frameOf(1).subarray(0, 4), {}, 400],
    ['more than 256 KiB', channelFrame(new Uint8Array(262_141)), {}, 413],
    ['the name of a stranger', frameOf(1), { 'graft-from': 'x' }, 403],
  ])('rejects a stream with %s', async (_, body, headers, status) => {
    await using peer = await start();
    const { sent, response } = peer.open(headers);
    sent.write(body);
    sent.end();
    expect([await response, peer.received]).toEqual([[status, undefined], []]);
  });

  test('reports a replica that throws', async () => {
    await using peer = await start();
    const { sent, response } = peer.open();
    sent.end(frameOf(0xff));
    await response;
    expect(peer.b.node.errors).toMatchObject([{ code: 'INTERNAL' }]);
  });
});

describe('the sender', () => {
  const isStream = ({ headers }: IncomingMessage) => headers['graft-stream'] !== undefined;

  /** Sends three messages, each after the response to the one before. Returns which were streamed, and what arrived. */
  async function sendThree(respond: RequestListener) {
    await using cluster = await HttpCluster.of(['a', 'b']);
    const [streamed, received]: [boolean[], number[]] = [[], []];
    const server = createServer(async (incoming, response) => {
      if (incoming.method !== 'POST') return void response.end();
      received.push(...channelPayloads(await buffer(incoming)).map(([byte]) => byte));
      streamed.push(isStream(incoming));
      respond(incoming, response);
    }).listen(await cluster.vacate('b'), '127.0.0.1');
    using _ = { [Symbol.dispose]: () => server.close().closeAllConnections() };
    await once(server, 'listening');
    // Time stands still for the policy, so that its pause outlasts the test.
    const { allows } = StreamPolicy.prototype;
    const asked = vi.spyOn(StreamPolicy.prototype, 'allows').mockImplementation(function (this: StreamPolicy) {
      return allows.call(this, 0);
    });
    const answered = vi.spyOn(StreamPolicy.prototype, 'afterWholeBody');
    const a = await cluster.join('a', patient);
    const channel = a.driver.openPeerChannel(() => undefined);
    for (const byte of [1, 2, 3]) {
      await until(() => {
        // After a failure, the message stays queued while the link backs off.
        if (asked.mock.calls.length < byte && !a.driver.counts.replicas?.['b']?.queuedBytes)
          channel.send(B, Uint8Array.of(byte));
        return answered.mock.calls.length === byte;
      });
    }
    return { streamed, received, errors: a.node.errors };
  }

  afterEach(() => void vi.restoreAllMocks());

  const offer = { 'graft-stream': '1' };
  test.each<[string, RequestListener, boolean[]]>([
    ['streams once the peer has offered it', (_, out) => out.writeHead(202, offer).end(), [false, true, true]],
    ['never streams to an older release', (_, out) => out.writeHead(202).end(), [false, false, false]],
    [
      'stops streaming through a gateway that buffers',
      (incoming, out) => out.writeHead(202, isStream(incoming) ? {} : offer).end(),
      [false, true, false],
    ],
    [
      'stops streaming through a gateway that needs a length',
      (incoming, out) => (isStream(incoming) ? out.writeHead(411) : out.writeHead(202, offer)).end(),
      [false, true, false],
    ],
  ])('%s', async (_, respond, streamed) => {
    expect(await sendThree(respond)).toEqual({ streamed, received: [1, 2, 3], errors: [] });
  });

  test('keeps the order of short and long messages', async () => {
    await using cluster = await HttpCluster.of(['a', 'b']);
    const [a, b] = [await cluster.join('a', patient), await cluster.join('b', patient)];
    const lengths = Array.from({ length: 200 }, (_, at) => (at % 50 === 49 ? 20_000 + at : 1 + at));
    const received: number[] = [];
    const channel = a.driver.openPeerChannel(() => undefined);
    const send = (from: number) => {
      for (const length of lengths.slice(from, from + 2)) channel.send(B, new Uint8Array(length));
    };
    b.driver.openPeerChannel((_, { length }) => received.push(length) % 2 === 0 && send(received.length));
    send(0);
    await until(() => received.length === lengths.length);
    expect(received).toEqual(lengths);
  });
});

describe('a streamed body', () => {
  afterEach(() => void vi.useRealTimers());

  /** Queues a message every `everyMs`, and returns how many of them the body has. */
  async function countWritten({ length, everyMs }: { length: number; everyMs: number }): Promise<number> {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    const queue = new ChannelQueue(channelFrame);
    const stream = new OutgoingStream(queue);
    queue.push(new Uint8Array(length));
    const chunks = stream[Symbol.asyncIterator]();
    for (let count = 0, next = chunks.next(); ; count++) {
      if ((await next).done) return count;
      next = chunks.next();
      await (everyMs === 0 ? undefined : vi.advanceTimersByTimeAsync(everyMs));
      queue.push(new Uint8Array(length));
      stream.wake();
    }
  }

  test.each([
    ['after 5 ms without a message', { length: 1, everyMs: 5 }, 1],
    ['before 50 ms', { length: 1, everyMs: 4 }, 13],
    ['at 16 KiB', { length: 4_092, everyMs: 1 }, 4],
    ['at 1,024 messages', { length: 1, everyMs: 0 }, 1_024],
  ])('ends %s', async (_, traffic, count) => {
    expect(await countWritten(traffic)).toBe(count);
  });

  test('ends without waiting for the next message once another of that size would not fit', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    const queue = new ChannelQueue(channelFrame);
    queue.push(new Uint8Array(10_000));
    const chunks = new OutgoingStream(queue)[Symbol.asyncIterator]();
    await chunks.next();
    const ended = vi.fn();
    void chunks.next().then(ended);
    await vi.advanceTimersByTimeAsync(0);
    expect(ended).toHaveBeenCalledWith({ done: true });
  });

  test('leaves the queue to the next request once its own has failed', async () => {
    const queue = new ChannelQueue(channelFrame);
    const stream = new OutgoingStream(queue);
    queue.push(Uint8Array.of(1));
    stream.end();
    expect([await stream[Symbol.asyncIterator]().next(), queue.length]).toEqual([{ done: true }, 1]);
  });

  test('is split into the same messages wherever it is cut', () => {
    const body = Buffer.concat([frameOf(1), channelFrame(new Uint8Array()), frameOf(2)]);
    for (let cut = 0; cut <= body.length; cut++) {
      const splitter = new FrameSplitter();
      const payloads = [body.subarray(0, cut), body.subarray(cut)].flatMap((part) => splitter.push(part));
      expect([payloads.map((payload) => [...payload]), splitter.isComplete]).toEqual([[[1], [], [2]], true]);
    }
  });
});

test('the pause after a failed stream doubles, until streams have worked for a second', () => {
  const policy = new StreamPolicy();
  const offer = { statusCode: 202, text: '', stream: '1' };
  const pauseAfterFailure = (atMs: number) => {
    policy.afterStream(undefined, atMs);
    policy.afterWholeBody(offer);
    return [1_000, 2_000, 4_000].find((pauseMs) => policy.allows(atMs + pauseMs));
  };
  expect([0, 10_000, 20_000].map(pauseAfterFailure)).toEqual([1_000, 2_000, 4_000]);
  policy.afterStream(offer, 30_000);
  expect(pauseAfterFailure(31_000)).toBe(1_000);
  expect(policy.allows(31_999)).toBe(false);
});

describe('the limits of the next stream', () => {
  const short = { idleMs: 5, durationMs: 50, bytes: 16_384 };
  const long = { idleMs: 50, durationMs: 250, bytes: 262_144 };
  const answer = (streamSpan) => ({ statusCode: 202, text: '', stream: '1', streamSpan });

  test.each([
    ['stay short for release 0.3, which reports no span', answer(undefined), 1, short],
    ['are short after a failure', undefined, 1, short],
    ['are short after a span that is no number', answer('soon'), 1, short],
    ['keep the short times at a gateway that buffers', answer('0'), 50, { ...short, bytes: 32_000 }],
    [
      'double while the stream arrives piece by piece',
      answer('50'),
      50,
      { idleMs: 50, durationMs: 100, bytes: 64_000 },
    ],
    ['keep the short size on a slow link', answer('250'), 600, { ...long, bytes: 16_384 }],
    ['have a maximum', answer('1e9'), 1, long],
  ])('%s', (_, response, tookMs, limits) => {
    const policy = new StreamPolicy();
    policy.resize({ bytes: 200_000, startMs: 0 }, answer('250'), 250);
    expect(policy.limits).toEqual(long);
    policy.resize({ bytes: 16_000, startMs: 0 }, response, tookMs);
    expect(policy.limits).toEqual(limits);
  });

  test.each([
    ['grow after a whole body that was fast', answer(undefined), 5, 262_144],
    ['grow to twice the throughput of a whole body', answer(undefined), 200, 32_768],
    ['stay short after a whole body on a slow link', answer(undefined), 600, 16_384],
    ['stay short after a whole body that failed at once', undefined, 1, 16_384],
  ])('%s', (_, response, tookMs, bytes) => {
    const policy = new StreamPolicy();
    policy.afterWholeBody(response);
    policy.grow({ bytes: 65_536, startMs: 0 }, tookMs);
    expect(policy.limits).toEqual({ ...short, bytes });
  });

  test('let messages of 64 KiB, each sent after the last has arrived, share a request between two drivers', async () => {
    await using cluster = await HttpCluster.of(['a', 'b']);
    const [a, b] = [await cluster.join('a', patient), await cluster.join('b', patient)];
    using resized = vi.spyOn(StreamPolicy.prototype, 'resize');
    const haveShared = () => resized.mock.calls.some(([stream]) => stream.bytes > 2 * 65_536);
    const channel = a.driver.openPeerChannel(() => undefined);
    const [sent, received] = [[], []];
    const send = () => {
      sent.push(sent.length % 256);
      channel.send(B, new Uint8Array(65_536).fill(sent.at(-1)));
    };
    b.driver.openPeerChannel((_, payload) => received.push(payload.at(-1)) && !haveShared() && send());
    send();
    await until(() => haveShared() && received.length === sent.length);
    expect(received).toEqual(sent);
  });

  test('reach their longest times between two drivers, and no message is lost or reordered', async () => {
    await using cluster = await HttpCluster.of(['a', 'b']);
    const [a, b] = [await cluster.join('a', patient), await cluster.join('b', patient)];
    using resized = vi.spyOn(StreamPolicy.prototype, 'resize');
    const hasGrown = () => resized.mock.calls.some(([stream]) => stream.limits.durationMs === 250);
    const channel = a.driver.openPeerChannel(() => undefined);
    const received = [];
    b.driver.openPeerChannel((_, [byte]) => received.push(byte));
    const sent = [];
    await until(() => {
      sent.push(sent.length % 256);
      channel.send(B, Uint8Array.of(sent.at(-1)));
      return hasGrown();
    });
    await a.driver.close();
    await until(() => received.length >= sent.length);
    expect(received).toEqual(sent);
  });
});
