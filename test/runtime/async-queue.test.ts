import { expect, test } from 'vitest';
import { AsyncQueue } from '../../src/runtime/async-queue.ts';

test('fail() rejects a call that is already waiting, and later ones', async () => {
  const queue = new AsyncQueue<number>({ capacity: 1, overflow: { merge: Math.max }, onEnd: () => undefined });
  const waiting = queue.next();
  queue.fail(new Error('missed'));
  await expect(waiting).rejects.toThrow('missed');
  await expect(queue.next()).rejects.toThrow('missed');
});
