import { getEventListeners } from 'node:events';
import { expect, test, vi } from 'vitest';
import { ChildSignal, onAbort } from '../../src/runtime/timeouts.ts';

const listenerCount = (signal) => getEventListeners(signal, 'abort').length;

test('the callers of a signal share one listener, which leaves with the last of them', () => {
  using any = vi.spyOn(AbortSignal, 'any');
  const { signal } = new AbortController();
  signal.addEventListener('abort', { handleEvent() {} });
  const [last, ...others] = Array.from({ length: 100 }, () => onAbort(signal, () => {}));
  for (const stop of others) stop();
  expect(listenerCount(signal)).toBe(2);
  last();
  expect([listenerCount(signal), any.mock.calls]).toEqual([1, []]);
});

test('an abort reaches the remaining callers in order, also after a former one has stopped twice', () => {
  const [controller, called] = [new AbortController(), []];
  const stopFormer = onAbort(controller.signal, () => called.push('former'));
  stopFormer();
  const stops = [0, 1, 2, 3].map((at) => onAbort(controller.signal, () => called.push(at) && stops[2]()));
  stopFormer();
  stops[0]();
  controller.abort();
  expect([called, listenerCount(controller.signal)]).toEqual([[1, 3], 0]);
});

test('child signals share that listener, and follow any parent until they are detached', () => {
  const [first, second] = [new AbortController(), new AbortController()];
  const [detached, child] = [1, 2].map(() => new ChildSignal(first.signal, undefined, second.signal));
  expect(listenerCount(first.signal)).toBe(1);
  detached.detach();
  second.abort('over');
  child.detach();
  expect([detached.signal.aborted, child.signal.reason, listenerCount(first.signal)]).toEqual([false, 'over', 0]);
  expect(new ChildSignal(first.signal, second.signal).signal.reason).toBe('over');
});

test("a user's listener that stops the event does not keep a call from aborting", () => {
  const [controller, listener] = [new AbortController(), vi.fn()];
  controller.signal.addEventListener('abort', (event) => event.stopImmediatePropagation());
  onAbort(controller.signal, listener);
  controller.abort();
  expect(listener).toHaveBeenCalledOnce();
});

test('the global AbortSignal may be that of another library, as under jsdom', ({ onTestFinished }) => {
  class ForeignSignal {
    aborted = false;
    addEventListener = vi.fn();
  }
  vi.stubGlobal('AbortSignal', ForeignSignal);
  onTestFinished(() => vi.unstubAllGlobals());
  const [signal, listener] = [new ForeignSignal(), vi.fn()];
  onAbort(signal, listener);
  signal.addEventListener.mock.calls[0][1]();
  expect(listener).toHaveBeenCalledOnce();
});
