import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { ReusedMemory } from '../../../src/storage/files/reused-memory.ts';
import { encodeBatch, encodeBatchFile } from '../../../src/storage/wal/batch-file.ts';

test('the next write gets the same memory', () => {
  const memory = new ReusedMemory();
  const first = memory.take(100);
  expect(memory.take(10).buffer).toBe(first.buffer);
});

test('no byte of an earlier write is in a batch, or in a new file', () => {
  const [memory, payload] = [new ReusedMemory(), Buffer.from('short')];
  const position = { number: 1, fileBlocks: 3, seed: 5 };
  memory.take(20_000).fill(7);
  expect(encodeBatch(position, payload, memory)).toEqual(encodeBatch(position, payload));
  memory.take(20_000).fill(7);
  expect(encodeBatchFile(payload, 8_192, memory)).toEqual(encodeBatchFile(payload, 8_192));
});

test('the memory of a very long write is not kept', () => {
  const memory = new ReusedMemory();
  memory.take(5 * 1_048_576);
  expect(memory.take(100).buffer.byteLength).toBe(100);
});

test('a large buffer is reused until a full garbage collection, and a small one for good', async () => {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  const memory = new ReusedMemory();
  memory.take(1_048_576).fill(7);
  memory.take(100).fill(7);
  expect(memory.take(1_000_000)[0]).toBe(7);
  // A weak reference holds its target until the current task ends.
  await new Promise((resolve) => setImmediate(resolve));
  collect();
  expect([memory.take(1_000_000)[0], memory.take(100)[0]]).toEqual([0, 7]);
});

test('a large new file has no byte of the one before', () => {
  const memory = new ReusedMemory();
  const first = memory.takeZeros(200_000).fill(7);
  const second = memory.takeZeros(100_000);
  expect([second.buffer === first.buffer, second.length, second.includes(7)]).toEqual([true, 100_000, false]);
});
