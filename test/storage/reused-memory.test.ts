import { expect, test } from 'vitest';
import { ReusedMemory } from '../../src/storage/reused-memory.js';

test('the next write gets the same memory, without a byte of the last one', () => {
  const memory = new ReusedMemory();
  const first = memory.zeros(100).fill(7);
  expect(memory.zeros(10).buffer).toBe(first.buffer);
  expect(memory.zeros(100)).toEqual(Buffer.alloc(100));
});

test('the memory of a very long write is not kept', () => {
  const memory = new ReusedMemory();
  memory.zeros(5 * 1_048_576);
  expect(memory.zeros(100).buffer.byteLength).toBe(100);
});
