// A node that closes by itself in its worker ends the work and the calls of the main thread too.
import { once } from 'node:events';
import { BroadcastChannel } from 'node:worker_threads';
import { expect, test, vi } from 'vitest';
import { LIMIT, Threads, Told, untilLeads } from './threads.ts';

test.for([
  ['elector', 'INTERNAL'],
  ['driver', 'DRIVER_CLOSED'],
])('when the %s fails, lead() rejects with %s, and the node is closed', async ([how, code]) => {
  const threads = await Threads.create();
  const told = new Told();
  const options = { how, name: `failing-${how}` };
  const rpc = { module: new URL('./failing-driver.mjs', import.meta.url), options };
  const node = await threads.start({ handler: told, rpc });
  await untilLeads(node);
  const leading = node.lead(async ({ signal }) => void (await once(signal, 'abort')));
  const channel = new BroadcastChannel(options.name);
  channel.postMessage('now');
  channel.close();
  await expect(leading).rejects.toMatchObject({ code });
  await vi.waitFor(() => expect(told.changes.at(-1)?.to).toBe('CLOSED'), LIMIT);
  expect([node.isLeader(), node.state]).toEqual([false, 'CLOSED']);
  expect(told.errors.map((error) => error.code).filter((each) => each !== 'EVENT_LOOP_BLOCKED')).toEqual([code]);
  // The log is free: nothing of the thread is left.
  await threads.start();
});
