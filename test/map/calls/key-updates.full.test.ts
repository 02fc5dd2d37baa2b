// The loop of update() on a simulated register, with careless callbacks and failing requests.
import { getEventListeners } from 'node:events';
import { expect, test, vi } from 'vitest';
import { KeyUpdates } from '../../../src/map/calls/key-updates.ts';
import { timePassed, untilAborted } from '../../../src/runtime/timeouts.ts';
import { SimulatedClock, seededRng } from '../../../src/testing/index.ts';

const TIMEOUT_MS = 1_000;
const times = (length, call) => Array.from({ length }, (_, at) => call(at));
const increment = (count) => count + 1;
const never = () => new Promise(() => undefined);

/** A read takes 1 ms, and a write 4 ms. */
function register({ rng = seededRng(1), timeoutMs = TIMEOUT_MS } = {}) {
  const clock = new SimulatedClock();
  const sleep = (ms) => timePassed(clock, ms);
  const state = { value: 0, version: 1, writes: 0, isDown: false };
  const read = () => sleep(1).then(() => ({ ...state }));
  const prepare = (now, value) => async () => {
    state.writes += 1;
    if (state.isDown) throw await sleep(TIMEOUT_MS).then(() => ({ code: 'OUTCOME_UNKNOWN' }));
    await sleep(4);
    if (now.version !== state.version) return false;
    Object.assign(state, { value, version: state.version + 1 });
    return true;
  };
  const newProcess = () => {
    const updates = new KeyUpdates({ clock, rng, timeoutMs });
    return (change, signal?) =>
      updates.run('n', {
        read,
        change,
        signal,
        prepare: (now, value) => () => untilAborted(prepare(now, value)(), signal),
      });
  };
  const settled = async (calls) => {
    const startMs = clock.nowMs();
    let outcome: { results: unknown[]; ms: number } | undefined;
    void Promise.all(calls.map((call) => call.catch((error) => error.code ?? error))).then((results) => {
      outcome = { results, ms: clock.nowMs() - startMs };
    });
    await clock.advanceUntil(() => outcome !== undefined, 60_000);
    return outcome;
  };
  const slow = (ms, change = increment) => vi.fn((count) => sleep(ms).then(() => change(count)));
  return { clock, state, update: newProcess(), newProcess, settled, slow };
}

test.each([0, 20, 1_500])('callbacks of %i ms run at most twice, however long the queue takes', async (ms) => {
  const { state, update, settled, slow } = register();
  const change = slow(ms);
  expect((await settled(times(20, () => update(change)))).results).toEqual(times(20, increment));
  expect([state.writes, change.mock.calls.length]).toEqual([20, 39]);
});

test.each([
  ['change nothing', (count) => count],
  ['find the key claimed', (count) => count || 1],
  ['reject once the key is claimed', (count) => (count === 0 ? 1 : Promise.reject('taken'))],
])('slow callbacks that %s run concurrently', async (_what, change) => {
  const { update, settled, slow } = register();
  expect((await settled(times(100, () => update(slow(100, change))))).ms).toBeLessThan(400);
});

test('after every write, the calls that have nothing left to change end together', async () => {
  const { state, update, settled } = register();
  const { ms } = await settled(times(500, (at) => update((bits) => bits | (1 << Math.floor(at / 100)))));
  expect([state.value, state.writes]).toEqual([0b11111, 5]);
  expect(ms).toBeLessThan(50);
});

test('the work stays linear if every other call changes nothing', async () => {
  const { state, update, settled } = register();
  const add = vi.fn((items, item) => (items.includes(item) ? items : [...items, item]));
  await settled(times(400, (at) => update((items) => add(items || [], Math.floor(at / 2)))));
  expect([state.value.length, state.writes]).toEqual([200, 200]);
  expect(add.mock.calls.length).toBeLessThan(4 * 400);
});

test('callbacks that throw fail alone, and the work stays linear', async () => {
  const { state, update, settled } = register();
  const change = vi.fn((count, at) => {
    if (at % 2 === 1 && count % 2 === 1) throw new Error('odd');
    return count + 1;
  });
  const { results } = await settled(times(100, (at) => update((count) => change(count, at))));
  expect([results.filter(Number.isInteger).length, state.value]).toEqual([50, 50]);
  expect(change.mock.calls.length).toBeLessThanOrEqual(300);
});

test.each([
  ['at once', never],
  ['when it is called again', (count) => (count === 0 ? 1 : never())],
])('a callback that hangs %s does not block the key', async (_when, hanging) => {
  const { update, settled } = register();
  const [first, , last] = [increment, hanging, increment].map((change) => update(change));
  const { results, ms } = await settled([first, last]);
  expect(results).toEqual([1, 2]);
  expect(ms).toBeLessThan(100);
});

test('a fast update overtakes a queue of slow ones', async () => {
  const { clock, state, update, settled, slow } = register();
  const queued = times(10, () => update(slow(500)));
  await clock.advance(600);
  expect((await settled([update(increment)])).ms).toBeLessThan(100);
  await settled(queued);
  expect(state.value).toBe(11);
});

test.each([0, 1])('a callback may await an update of its own key in attempt %i', async (attempt) => {
  const { state, update, settled } = register();
  const nesting = () => {
    let attempts = 0;
    return update(async (count) => {
      if (attempts++ === attempt) await update((inner) => inner + 100);
      return count + 1;
    });
  };
  await settled([update(increment), ...times(5, nesting)]);
  expect(state.value).toBe(506);
});

test('a callback that always loses to another process does not block the queue', async () => {
  const { clock, state, update, settled, slow } = register();
  void update(slow(10, () => ++state.version));
  await clock.advance(100);
  expect((await settled([update(increment)])).results).toEqual([1]);
});

test('a queued update that is aborted rejects at once and writes nothing, and no listener is left', async () => {
  const { clock, state, update, settled } = register();
  const [kept, aborted] = times(2, () => new AbortController());
  const others = times(20, () => update(increment, kept.signal));
  const last = update(increment, aborted.signal);
  await clock.advance(10);
  aborted.abort('stop');
  expect(await settled([last])).toEqual({ results: ['stop'], ms: 0 });
  await settled(others);
  expect([state.writes, getEventListeners(kept.signal, 'abort')]).toEqual([20, []]);
});

test.each([
  ['while writes time out, the queue fails as not applied', TIMEOUT_MS, 'BUSY', 1],
  ['mutant: without a timeout for the queue, its calls time out one by one', Infinity, 'OUTCOME_UNKNOWN', 20],
])('%s', async (_claim, timeoutMs, code, timeouts) => {
  const { state, update, settled } = register({ timeoutMs });
  state.isDown = true;
  const { results, ms } = await settled(times(20, () => update(increment)));
  expect(results).toEqual(['OUTCOME_UNKNOWN', ...Array(19).fill(code)]);
  expect(Math.round(ms / TIMEOUT_MS)).toBe(timeouts);
  state.isDown = false;
  expect((await settled([update(increment)])).results).toEqual([1]);
});

test.each([
  ['40 processes back off, and lose no update', {}, { isCheap: true, value: 40 }],
  ['mutant: without a backoff, their writes are quadratic', { rng: { next: () => 0 } }, { isCheap: false, value: 40 }],
])('%s', async (_claim, options, expected) => {
  const { state, newProcess, settled } = register(options);
  await settled(times(40, () => newProcess()(increment)));
  expect({ isCheap: state.writes < 8 * 40, value: state.value }).toMatchObject(expected);
});

test('at most 100,000 updates wait for one key', async () => {
  const updates = new KeyUpdates({ clock: new SimulatedClock(), rng: seededRng(1), timeoutMs: TIMEOUT_MS });
  const update = { read: async () => undefined, change: () => 1, prepare: () => never };
  await expect(times(100_002, () => updates.run('n', update)).at(-1)).rejects.toMatchObject({ code: 'BUSY' });
});

test('a few conflicts, as beside ordinary writes of the key, cause no backoff', async () => {
  const { state, update, settled } = register();
  const conflicting = () => (state.writes < 4 ? ++state.version : 1);
  expect((await settled([update(conflicting)])).ms).toBe(5 * 5);
});

test('at five times its capacity, a key keeps its goodput although the calls have deadlines', async () => {
  const { clock, update, settled } = register();
  const calls = [];
  for (let ms = 0; ms < 1_000; ms++) {
    const deadline = new AbortController();
    clock.setTimer(100, () => deadline.abort('late'));
    calls.push(update(increment, deadline.signal).catch(String));
    await clock.advance(1);
  }
  expect((await settled(calls)).results.filter(Number.isInteger).length).toBeGreaterThan(0.8 * 200);
});
