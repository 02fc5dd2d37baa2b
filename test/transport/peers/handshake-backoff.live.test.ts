// TLS handshakes that fail together must not be retried together, and a peer that returns must not wait.
import { EventEmitter, once } from 'node:events';
import { createServer } from 'node:net';
import { connect, createServer as createTlsServer } from 'node:tls';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { HandshakeBackoff, MAX_BACKOFF_MS } from '../../../src/transport/peers/handshake-backoff.ts';
import { Authority, type Identity } from '../http/certificates.ts';
import { HttpCluster } from '../http/http-cluster.ts';
import { heartbeat } from '../nats/recorder.ts';

const TIMEOUT_MS = 2_000;

describe('in simulated time', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** A backoff that always draws its whole window, and the sockets that it has dialed. */
  function paced() {
    const backoff = new HandshakeBackoff(() => 1);
    const sockets = [];
    const dial = () =>
      backoff.schedule(() => sockets[sockets.push(Object.assign(new EventEmitter(), { bytesRead: 0 })) - 1]);
    /** Fails the last attempt, starts another one, and returns the delay before it. */
    const retry = (afterMs: number, events = ['connect']) => {
      for (const event of events) sockets.at(-1).emit(event);
      vi.advanceTimersByTime(afterMs);
      sockets.at(-1).emit('close');
      const failedMs = performance.now();
      dial();
      vi.runAllTimers();
      return performance.now() - failedMs;
    };
    dial();
    return { backoff, sockets, dial, retry };
  }

  test('the window starts at the duration of the attempt, doubles up to a limit, and ends with an answer', () => {
    const { backoff, retry } = paced();
    expect([1, 2, 3, 4].map(() => retry(TIMEOUT_MS))).toEqual([2_000, 4_000, MAX_BACKOFF_MS, MAX_BACKOFF_MS]);
    backoff.reset();
    // The attempt that was under way at the answer does not count.
    expect([retry(TIMEOUT_MS), retry(TIMEOUT_MS)]).toEqual([0, 2_000]);
    const quick = paced();
    expect([1, 2, 3, 4, 5].map(() => quick.retry(0))).toEqual([0, 100, 200, 400, 400]);
  });

  test('a refused connection or an unreachable host is retried at once, and ends the backoff', () => {
    const { retry } = paced();
    expect([retry(TIMEOUT_MS), retry(0, []), retry(TIMEOUT_MS, [])]).toEqual([2_000, 0, 0]);
  });

  test('a spare connection that was never used delays nothing when the peer dies', () => {
    const { backoff, sockets, retry } = paced();
    for (const event of ['connect', 'secureConnect']) sockets[0].emit(event);
    backoff.reset();
    expect(retry(3_000, [])).toBe(0);
  });

  test('a second connection waits for the handshake of the first; closing releases it', () => {
    const { backoff, sockets, dial } = paced();
    dial();
    dial();
    expect(sockets).toHaveLength(1);
    sockets[0].emit('secureConnect');
    expect(sockets).toHaveLength(2);
    backoff.close();
    expect([sockets.length, vi.getTimerCount()]).toEqual([3, 0]);
  });

  test('a request of the peer cuts one delay short, but not every one', () => {
    const { backoff, sockets, dial } = paced();
    const failAndHear = () => {
      sockets.at(-1).emit('connect');
      vi.advanceTimersByTime(TIMEOUT_MS);
      sockets.at(-1).emit('close');
      dial();
      backoff.wake();
      return sockets.length;
    };
    expect([failAndHear(), failAndHear()]).toEqual([2, 2]);
    backoff.close();
    expect(vi.getTimerCount()).toBe(0);
  });

  /** Returns how many of 42 links come up in a minute, if handshakes share a CPU and each needs 100 ms of it. */
  function linksUp(random: () => number): number {
    const running = new Map<EventEmitter, { leftMs: number; ageMs: number; redial: () => void }>();
    let up = 0;
    for (let link = 0; link < 42; link++) {
      const backoff = new HandshakeBackoff(random);
      const redial = () =>
        backoff.schedule(() => {
          const socket = Object.assign(new EventEmitter(), { bytesRead: 0 });
          running.set(socket, { leftMs: 100, ageMs: 0, redial });
          return socket;
        });
      redial();
    }
    for (let nowMs = 0; nowMs < 60_000 && up < 42; nowMs += 20) {
      vi.advanceTimersByTime(20);
      const shareMs = 20 / running.size;
      for (const [socket, handshake] of [...running]) {
        if (handshake.ageMs === 0) socket.emit('connect');
        handshake.leftMs -= shareMs;
        handshake.ageMs += 20;
        if (handshake.leftMs > 0 && handshake.ageMs < TIMEOUT_MS) continue;
        running.delete(socket);
        socket.emit(handshake.leftMs > 0 ? 'close' : 'secureConnect');
        if (handshake.leftMs > 0) handshake.redial();
        else up += 1;
      }
    }
    return up;
  }

  test('42 handshakes that time out together all succeed later; controls: none does without backoff, or without jitter', () => {
    let draws = 0;
    // Multiples of the golden ratio cover the window evenly, and are the same in every run.
    expect(linksUp(() => (++draws * 0.618_034) % 1)).toBe(42);
    expect([linksUp(() => 0), linksUp(() => 1)]).toEqual([0, 0]);
  });
});

describe('with real certificates', () => {
  let authority: Authority;
  let a: Identity;
  let b: Identity;
  beforeAll(async () => {
    authority = await Authority.create();
    [a, b] = [await authority.issue(['a']), await authority.issue(['b'])];
  });
  afterAll(async () => await authority?.[Symbol.asyncDispose]());

  test.each([
    { response: '', delays: 1 },
    { response: 'HTTP', delays: 0 },
  ])(
    'a connection that ends after the handshake and the response "$response" causes $delays delays',
    async ({ response, delays }) => {
      const server = createTlsServer(b, (socket) => socket.on('error', () => undefined).end(response)).listen(
        0,
        '127.0.0.1',
      );
      onTestFinished(() => void server.close());
      await once(server, 'listening');
      const random = vi.fn(() => 0);
      const backoff = new HandshakeBackoff(random);
      const socket = connect({ host: '127.0.0.1', port: server.address().port, servername: 'b', ca: a.ca }).resume();
      backoff.schedule(() => socket);
      await once(socket, 'close');
      await new Promise((resolve) => backoff.schedule(() => void resolve(undefined)));
      expect(random).toHaveBeenCalledTimes(delays);
    },
  );

  test('the driver backs off from a peer whose handshake times out, and reaches it as soon as it is back', async () => {
    await using cluster = await HttpCluster.of(['a', 'b'], 'https');
    let dials = 0;
    const silent = createServer((socket) => {
      dials += 1;
      socket.on('error', () => undefined).resume();
    }).listen(await cluster.vacate('b'), '127.0.0.1');
    onTestFinished(() => void silent.close());
    await once(silent, 'listening');
    // Makes the delay far longer than this test, so that only the peer's return can end it.
    const random = vi.spyOn(Math, 'random').mockReturnValue(10_000);
    onTestFinished(() => random.mockRestore());
    const from = await cluster.join('a', { tls: a, connectTimeoutMs: 1_000 });
    let round = 0;
    const sendUntil = (condition: () => boolean) =>
      vi.waitUntil(
        () => {
          from.driver.broadcast(heartbeat(++round));
          return condition();
        },
        { timeout: 25_000, interval: 50 },
      );
    await sendUntil(() => random.mock.calls.length > 0);
    random.mockReturnValue(0);
    const delayedAt = round;
    await sendUntil(() => round > delayedAt + 5);
    expect(dials).toBe(1);
    await new Promise((resolve) => silent.close(resolve));
    const to = await cluster.join('b', { tls: b });
    await sendUntil(() => to.node.received.length > 0);
  });
});
