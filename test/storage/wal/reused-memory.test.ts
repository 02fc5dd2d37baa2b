import { expect, test } from 'vitest';
import { encodeBatch, encodeBatchFile, ReusedMemory } from '../../../src/storage/wal/batch-file.js';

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
