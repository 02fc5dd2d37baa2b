// The queue of examples/drivers, on a connection whose server acknowledges only when the test says so.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Session } from '../../../examples/drivers/session.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Its first probe is in flight. `acknowledge` resolves with the messages of the next batch. */
async function stalledSession() {
  const batches = [];
  const connection = {
    open: async () => {},
    publish: (batch) => new Promise((resolve) => batches.push({ batch, resolve })),
    destroy: () => {},
  };
  const session = new Session({ createConnection: () => connection, topics: [], probeTopic: 'probe', onPayload() {} });
  await vi.advanceTimersByTimeAsync(0);
  return {
    publish: (payload: string) => session.publish({ topic: 'all', payload }),
    async acknowledge() {
      expect(batches).toHaveLength(1);
      batches[0].resolve();
      await vi.advanceTimersByTimeAsync(0);
      return batches[1].batch.filter(({ topic }) => topic === 'all').map(({ payload }) => payload);
    },
  };
}

test('a stalled server gets only the newest 2,048 messages', async () => {
  const { publish, acknowledge } = await stalledSession();
  const payloads = Array.from({ length: 3_000 }, (_, index) => String(index));
  for (const payload of payloads) publish(payload);
  expect(await acknowledge()).toEqual(payloads.slice(-2_048));
});

test('a message that has waited for a second is dropped', async () => {
  const { publish, acknowledge } = await stalledSession();
  publish('stale');
  await vi.advanceTimersByTimeAsync(500);
  publish('fresh');
  await vi.advanceTimersByTimeAsync(500);
  expect(await acknowledge()).toEqual(['fresh']);
});
