// Rule 42, backups: the window of a download, between the real client and server on a simulated link.
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DEFAULT_TIMINGS } from '../../src/base/timings.ts';
import { AdminClient } from '../../src/client/admin-client.ts';
import { AdminServer } from '../../src/transport/control/admin.ts';
import { ControlServer } from '../../src/transport/control/control-server.ts';
import { STREAM_IDLE_MS, STREAM_WINDOW_PARTS } from '../../src/transport/control/reply-stream.ts';
import { recorder } from '../transport/nats/recorder.ts';

const PART_BYTES = 1_024;
const PARTS = 100;
const CONTENT = randomBytes(PARTS * PART_BYTES);

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** The functions take the number of a request, or of a consumed part. `partMs` is how long a part occupies the link. */
async function download({
  roundTripMs = (_at: number): number => 50,
  partMs = (_at: number): number => 1,
  consumeMs = (_at: number): number => 0,
  isLost = (_at: number): boolean => false,
  proxyLimit = Infinity,
  Server = AdminServer as typeof AdminServer | typeof ControlServer,
  signal = undefined as AbortSignal | undefined,
}) {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const received: Uint8Array[] = [];
  const seen = { inFlight: [] as number[], maxAhead: 0, maxQueueMs: 0, isClosed: false };
  async function* source() {
    try {
      for (let at = 0; at < PARTS; at++) {
        seen.maxAhead = Math.max(seen.maxAhead, at - received.length);
        yield CONTENT.subarray(at * PART_BYTES, (at + 1) * PART_BYTES);
      }
    } finally {
      seen.isClosed = true;
    }
  }
  const context = { ...recorder(), node: { admin: async () => ({ stream: source() }) } };
  const server = new Server(context as never, { allowAdmin: true });
  let [inFlight, freeAtMs] = [0, 0];
  const exchange = async (request: { readonly payload: Uint8Array }) => {
    if (inFlight >= proxyLimit) return Buffer.from('503 Service Unavailable');
    const at = seen.inFlight.push(++inFlight);
    await sleep(roundTripMs(at));
    const payload =
      server instanceof ControlServer
        ? await server.administer(request.payload, 2 * PART_BYTES)
        : (await server.serve(request.payload, 2 * PART_BYTES)).payload;
    freeAtMs = Math.max(freeAtMs, performance.now()) + (payload.length > PART_BYTES ? partMs(at) : 0);
    seen.maxQueueMs = Math.max(seen.maxQueueMs, freeAtMs - performance.now());
    await sleep(freeAtMs - performance.now());
    inFlight -= 1;
    return isLost(at) ? new Promise(() => undefined) : payload;
  };
  const status = async () => ({ nodes: [{ id: 'a', allowAdmin: true }] });
  const client = new AdminClient(context.cluster, { exchange } as never, { status } as never);
  const consume = async () => {
    const begunMs = performance.now();
    const { stream = [] } = await client.request({ op: 'snapshot', limitMs: 60_000, signal });
    let error: unknown;
    try {
      for await (const part of stream) await sleep(consumeMs(received.push(part)));
    } catch (cause) {
      error = cause;
    }
    return { ...seen, error, isWhole: Buffer.concat(received).equals(CONTENT), tookMs: performance.now() - begunMs };
  };
  const [result] = await Promise.all([consume(), vi.runAllTimersAsync()]);
  return result;
}

const WHOLE = { isWhole: true, error: undefined };

test.each([50, 300])('a round trip of %i ms opens the whole window', async (ms) => {
  const result = await download({ roundTripMs: () => ms });
  expect(result).toMatchObject(WHOLE);
  expect(Math.max(...result.inFlight)).toBe(STREAM_WINDOW_PARTS);
  expect(result.tookMs).toBeLessThan((PARTS * ms) / 4);
});

test('a slow link carries one part at a time, and each only once', async () => {
  // The other four requests start the backup, measure the round trip, find the end and close the stream.
  expect(await download({ partMs: () => 500 })).toMatchObject({ ...WHOLE, inFlight: Array(PARTS + 4).fill(1) });
});

test.each([200, 2_000])('the window closes when a part suddenly takes %i ms', async (ms) => {
  const result = await download({ partMs: (at) => (at < 50 ? 1 : ms) });
  expect(result).toMatchObject(WHOLE);
  expect(Math.max(...result.inFlight.slice(70))).toBe(1);
});

const SUDDENLY_SLOW = { partMs: (at: number) => (at < 50 ? 1 : 200) };

test('heartbeats that share the connection queue behind at most one part when the link slows down', async () => {
  expect(await download({ ...SUDDENLY_SLOW, Server: ControlServer })).toMatchObject({ ...WHOLE, maxQueueMs: 200 });
});

test('mutant: with a window on that connection, they queue for longer than any election timeout', async () => {
  const { maxQueueMs } = await download({ ...SUDDENLY_SLOW, Server: AdminServer });
  expect(maxQueueMs).toBeGreaterThan(DEFAULT_TIMINGS.electionTimeoutMaxMs);
});

test('without a window, a lost part is read again', async () => {
  expect(await download({ isLost: (at) => at % 23 === 0, Server: ControlServer })).toMatchObject(WHOLE);
});

test('a slow consumer keeps the stream alive, and at most a window is read ahead', async () => {
  const result = await download({ consumeMs: (at) => (at < 50 ? 0 : STREAM_IDLE_MS - 1_000) });
  expect(result).toMatchObject(WHOLE);
  expect(result.maxAhead).toBeLessThanOrEqual(STREAM_WINDOW_PARTS);
});

test.each([
  [
    'requests overtake each other, and responses are lost',
    { roundTripMs: (at) => (at * 17) % 40, isLost: (at) => at % 23 === 0 },
  ],
  ['a whole window is lost', { isLost: (at) => at >= 50 && at < 58 }],
  ['the probe of the round trip is lost', { isLost: (at) => at === 2 }],
  ['a proxy rejects concurrent requests', { proxyLimit: 1 }],
])('the stream arrives whole although %s', async (_, link) => {
  expect(await download(link)).toMatchObject(WHOLE);
});

test('a link that stays down ends the download', async () => {
  expect(await download({ isLost: (at) => at > 50 })).toMatchObject({ isWhole: false, error: { code: 'NO_ANSWER' } });
});

test('an abort with parts in flight closes the source', async () => {
  const abort = new AbortController();
  const consumeMs = (at: number) => {
    if (at === 50) abort.abort('enough');
    return 0;
  };
  expect(await download({ consumeMs, signal: abort.signal })).toMatchObject({ error: 'enough', isClosed: true });
});
