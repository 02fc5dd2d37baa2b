/** Term and vote in memory: rules 1 and 7. */
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { MemoryLog } from '../../../src/election/storage/term-log.ts';

const saved = { term: 3, votedFor: 'b', nodeId: parseNodeId('a'), isNew: false };

test('a memory log starts out marked as new, so that its node waits longer before it votes', async () => {
  expect(await new MemoryLog().open()).toEqual({ term: 0, votedFor: undefined, nodeId: undefined, isNew: true });
});

test('a memory log keeps what was saved when it is closed and opened again', async () => {
  const log = new MemoryLog();
  await log.open();
  await log.save(saved);
  await log.close();
  await log.close();
  expect(await log.open()).toEqual(saved);
});

test('a memory log that is already open rejects a second open() with LOG_LOCKED', async () => {
  const log = new MemoryLog();
  await log.open();
  await expect(log.open()).rejects.toMatchObject({
    code: 'LOG_LOCKED',
    message: expect.stringContaining(`pid ${process.pid}`),
  });
});

test('a memory log that is not open rejects a save and stores nothing', async () => {
  const log = new MemoryLog();
  await expect(log.save(saved)).rejects.toMatchObject({ code: 'LOG_WRITE_FAILED' });
  expect(await log.open()).toMatchObject({ term: 0 });
});
