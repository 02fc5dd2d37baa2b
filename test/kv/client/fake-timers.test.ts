// KvClient in a user's test that fakes the global timers, and talks to a real server.
import { afterEach, expect, test, vi } from 'vitest';
import { kvClock } from '../../../src/kv/client/kv-clock.ts';
import { serve } from '../server/served-map.ts';
import { clientOf, type Fault, failureOf, frozen, gateway, rejects, relay } from './gateway.ts';
import { recordBatches, untilBatching } from './sent-batches.ts';

afterEach(() => void vi.unstubAllGlobals());

/**
 * Replaces the timers with ones that never fire, and returns their callbacks by delay. The server and `fetch` keep the real
 * ones, as they do under Jest, where they are outside the test's sandbox.
 */
function fakeTimers(): Map<number | undefined, () => void> {
  const callbacks = new Map();
  for (const name of ['setTimeout', 'setImmediate']) {
    const real = globalThis[name];
    vi.stubGlobal(name, (callback, ...rest) => {
      if (!/src[\\/](?:kv[\\/]client|runtime[\\/]key-updates)/.test(libraryCaller())) return real(callback, ...rest);
      callbacks.set(rest[0], callback);
    });
  }
  return callbacks;
}

function libraryCaller(): string {
  const frames = new Error().stack.split('\n').slice(3);
  return frames.find((frame) => !/runtime[\\/](?:clock|timeouts)|new Promise/.test(frame)) ?? '';
}

function firstTime(fault: Fault): Fault {
  let requests = 0;
  return (...args) => (++requests === 1 ? fault : relay)(...args);
}

test('single calls and batches complete under fake timers, and after them', async () => {
  const kv = clientOf([(await serve()).server]);
  const batches = recordBatches();
  await untilBatching(kv, batches);
  fakeTimers();
  await kv.set('k', 'v');
  // These fill several batches, so that the last one waits for a timer.
  await Promise.all(Array.from({ length: 60 }, (_, at) => kv.set(`${at}`, 'x'.repeat(7_000))));
  expect(batches.length).toBeGreaterThan(4);
  vi.unstubAllGlobals();
  expect(await Promise.all([kv.get('k'), kv.get('k')])).toEqual(['v', 'v']);
});

test('a rejected call is retried under fake timers', async () => {
  const kv = clientOf([await gateway((await serve()).port, firstTime(rejects(503, 'NO_LEADER')))]);
  fakeTimers();
  expect(await kv.get('k')).toBeUndefined();
});

test('an update backs off after conflicts under fake timers', async () => {
  const { server, apply } = await serve();
  let calls = 0;
  fakeTimers();
  await clientOf([server]).update('k', () => {
    if (++calls < 5) apply({ key: 'k', value: 'theirs' });
    return 'ours';
  });
  expect(calls).toBe(5);
});

test('a watcher reconnects under fake timers', async () => {
  const { port, apply } = await serve();
  const endsEarly: Fault = (response) =>
    response.writeHead(200, { 'content-type': 'application/x-ndjson' }).end('{"kind":"current","version":0}\n');
  const kv = clientOf([await gateway(port, firstTime(endsEarly), /changes/)]);
  apply({ key: 'k', value: 'v' });
  fakeTimers();
  expect((await kv.watch({ after: 0 }).next()).value.changes).toMatchObject([{ key: 'k' }]);
});

test('a call times out under fake timers that nobody advances', async () => {
  const kv = clientOf([await gateway((await serve()).port, frozen)], { timeoutMs: 100 });
  fakeTimers();
  expect(await failureOf(kv.get('k'))).toMatch(/within 100 ms/);
});

test('a test can advance its fake timers to make a call time out', async () => {
  const kv = clientOf([await gateway((await serve()).port, frozen)], { timeoutMs: 600_000 });
  const callbacks = fakeTimers();
  const failure = failureOf(kv.get('k'));
  callbacks.get(600_000)();
  expect(await failure).toMatch(/within 600000 ms/);
});

test.each([
  ['Timeout', () => kvClock.setTimer(1, () => undefined)],
  ['Immediate', () => kvClock.afterPendingInput(() => undefined)],
])('a fake %s is cancelled by the fake clock, even after that has been removed', (kind, start) => {
  const [fakeClear, laterClear] = [vi.fn(), vi.fn()];
  vi.stubGlobal(`set${kind}`, () => 7).stubGlobal(`clear${kind}`, fakeClear);
  const timer = start();
  vi.stubGlobal(`clear${kind}`, laterClear);
  timer.cancel();
  vi.unstubAllGlobals();
  expect([fakeClear.mock.calls, laterClear.mock.calls]).toEqual([[[7]], []]);
});
