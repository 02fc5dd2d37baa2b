// KvClient with silent nodes and too many calls, in simulated time. A replacement of `fetch` stands for the nodes.
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { kvClock } from '../../../src/kv/client/kv-clock.ts';
import { KvQueue } from '../../../src/kv/client/kv-queue.ts';
import { systemClock } from '../../../src/runtime/clock.ts';
import { clientOf as anyClientOf, CHECKS } from './gateway.ts';

const NEVER = 1e9;
const LINES = 'application/x-ndjson';
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const newNode = (port: number) => ({ url: `http://127.0.0.1:${port}`, delayMs: 1, writes: 0, error: undefined });
let nodes: ReturnType<typeof newNode>[];

const clientOf = (nodes, options = {}) => anyClientOf(nodes, { ...options, direct: false });
const isWrite = ({ method, body }) => method !== 'GET' && !CHECKS.includes(body);

function responseOf(init, path: string, error: string | undefined) {
  if (error !== undefined) return [503, { error, message: 'as told' }];
  const missing = { error: 'NO_SUCH_KEY', message: 'there is no key "graft-probe"' };
  if (path === '/changes') return [200, { version: 1, changes: [{ key: 'k', value: 'v' }] }, LINES];
  if (path === '/txn') return [200, isWrite(init) ? { status: 200, version: 1 } : { status: 404, ...missing }, LINES];
  return isWrite(init) ? [200, { key: 'k', version: 1 }] : [404, missing];
}

beforeEach(() => {
  nodes = [7_500, 7_501, 7_502].map(newNode);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'performance'] });
  // The client's timers would also fire in real time, so the results would depend on the machine's speed.
  for (const name of Object.keys(kvClock))
    vi.spyOn(kvClock, name).mockImplementation(systemClock[name] ?? systemClock.setTimer);
  vi.spyOn(globalThis, 'fetch').mockImplementation(async (url, init) => {
    const node = nodes.find((each) => url.startsWith(each.url));
    if (isWrite(init)) node.writes += 1;
    await new Promise((resolve) => setTimeout(resolve, node.delayMs));
    const [status, body, type = 'application/json'] = responseOf(init, new URL(url).pathname, node.error);
    return new Response(`${JSON.stringify(body)}\n`, { status, headers: { 'content-type': type } });
  });
  return () => void vi.useRealTimers().restoreAllMocks();
});

function track(call: Promise<unknown>) {
  const state = { outcome: 'pending' };
  call.then(
    () => Object.assign(state, { outcome: 'done' }),
    ({ code }) => Object.assign(state, { outcome: code }),
  );
  return state;
}

async function outcomeAfter(ms: number, call: Promise<unknown>): Promise<string> {
  const state = track(call);
  await pass(ms);
  return state.outcome;
}

/** Returns a client whose first node has just responded. */
async function warmClient(options = {}) {
  const kv = clientOf(nodes, options);
  expect(await outcomeAfter(20, kv.set('k', 'v'))).toBe('done');
  nodes[0].writes = 0;
  return kv;
}

test('clients begin with the first endpoint', async () => {
  for (let at = 0; at < 30; at++) track(clientOf(nodes).set('k', 'v'));
  await pass(20);
  expect(nodes.map(({ writes }) => writes)).toEqual([30, 0, 0]);
});

test('a burst that needs most of the timeout is not overtaken by later calls', async () => {
  const queue = new KvQueue({ timeoutMs: 15_000, endpoints: 1 });
  const newCall = () => ({ startMs: performance.now(), stop: new AbortController().signal });
  const burst = Array.from({ length: 65 }, newCall);
  const admitted = track(Promise.all(burst.map((call) => queue.enter(call))));
  await pass(13_000);
  const later = track(queue.enter(newCall()));
  queue.leave(burst[0]);
  await pass(0);
  expect([admitted.outcome, later.outcome]).toEqual(['done', 'pending']);
});

test.each([
  ['writes that wait for a frozen node let other calls pass, and succeed if it thaws', 'done'],
  ['mutant: if they keep their slots, the client stops', 'pending'],
])('%s', async (title, outcome) => {
  if (title.startsWith('mutant')) vi.spyOn(KvQueue.prototype, 'markStalled').mockReturnValue();
  const kv = await warmClient();
  nodes[0].delayMs = 10_000;
  const stuck = Promise.all(Array.from({ length: 64 }, (_, at) => kv.set(`k${at}`, 'v')));
  await pass(1);
  expect(await outcomeAfter(2_100, Promise.all([kv.get('k'), kv.set('k', 'v')]))).toBe(outcome);
  expect(await outcomeAfter(8_000, stuck)).toBe('done');
});

test.each([
  ['at twice its capacity, the queue completes calls within the timeout of the client', 1_000, false, true],
  ['at twice its capacity, the queue completes calls within the timeout of their signals', NEVER, true, true],
  ['mutant: a queue that knows no deadline completes none', NEVER, false, false],
])('%s', async (_, timeoutMs, hasSignals, completes) => {
  const queue = new KvQueue({ timeoutMs, endpoints: 1 });
  let [nowMs, completed] = [0, 0];
  using _clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const calls = new Set();
  // A request takes 200 ms, so 32 complete in each step.
  for (; nowMs < 4_000; nowMs += 100) {
    for (let at = 0; at < 64; at++) {
      const abort = new AbortController();
      const call = { startMs: nowMs, abort, stop: abort.signal, signal: hasSignals ? abort.signal : undefined };
      calls.add(call);
      track(queue.enter(call).then(() => Object.assign(call, { endMs: nowMs + 200 })));
    }
    for (const call of calls) if (nowMs >= call.startMs + 1_000) call.abort.abort('late');
    for (const call of [...calls].filter(({ stop, endMs }) => stop.aborted || nowMs >= endMs)) {
      if (!call.stop.aborted && nowMs >= 3_000) completed += 1;
      calls.delete(call);
      queue.leave(call);
    }
    await pass(0);
  }
  expect(completed).toBe(completes ? 320 : 0);
});

describe('a renewal', () => {
  const LOCK = { ttlMs: 5_000, version: 1 };

  test.each([
    [1, [1, 1, 0]],
    [undefined, [0, 1, 0]],
  ])('with version %s leaves a silent node after a fifth of its lifetime', async (version, copies) => {
    const kv = await warmClient();
    nodes[0].delayMs = NEVER;
    expect(await outcomeAfter(1_050, kv.renew('k', { ...LOCK, version }))).toBe('done');
    expect(nodes.map(({ writes }) => writes)).toEqual(copies);
  });

  test('without a version is never repeated', async () => {
    const renewal = track((await warmClient()).renew('k', { ttlMs: 5_000 }));
    await pass(0);
    nodes[0].delayMs = NEVER;
    await pass(15_000);
    expect([renewal.outcome, ...nodes.map(({ writes }) => writes)]).toEqual(['OUTCOME_UNKNOWN', 1, 0, 0]);
  });

  test('takes the first response of a slow cluster', async () => {
    const kv = await warmClient();
    for (const node of nodes) node.delayMs = 1_500;
    expect(await outcomeAfter(1_550, kv.renew('k', LOCK))).toBe('done');
  });

  test.each([
    [NEVER, 'OUTCOME_UNKNOWN'],
    [1, 'NO_LEADER'],
  ])('that the nodes reject, the first after %i ms, fails with %s', async (delayMs, code) => {
    const kv = await warmClient();
    for (const node of nodes) node.error = 'NO_LEADER';
    nodes[0].delayMs = delayMs;
    expect(await outcomeAfter(15_000, kv.renew('k', LOCK))).toBe(code);
  });

  test('does not wait behind other writes', async () => {
    const kv = await warmClient();
    nodes[0].delayMs = 500;
    for (let at = 0; at < 64; at++) track(kv.set(`k${at}`, 'v'));
    expect(await outcomeAfter(550, kv.renew('k', LOCK))).toBe('done');
  });
});

test.each(['BUSY', 'NO_LEADER'])('a watcher warns and waits while the reachable nodes report %s', async (error) => {
  const warned = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const watcher = clientOf(nodes).watch({ after: 0 });
  expect(await outcomeAfter(20, watcher.next())).toBe('done');
  for (const node of nodes) node.error = error;
  nodes[1].delayMs = NEVER;
  expect([await outcomeAfter(40_000, watcher.next()), warned.mock.calls.length]).toEqual(['pending', 1]);
});
