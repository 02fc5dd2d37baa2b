/**
 * Rule P1 (votes): records that come up during a write go into the next one, and no write is called durable before it
 * is.
 */
import { expect, test } from 'vitest';
import type { JournalRecord } from '../../../src/pool/core/voter/journal.ts';
import { GroupCommit } from '../../../src/storage/wal/group-commit.ts';
import { vote } from '../../pool/storage/scenes.ts';

/** Makes a disk that finishes a write when the test says so, and records its calls. */
function slowDisk() {
  const transcript: string[] = [];
  let settle: { readonly resolve: () => void; readonly reject: (error: unknown) => void } | undefined;
  const begin = (what: string) => {
    transcript.push(what);
    return new Promise<void>((resolve, reject) => {
      settle = { resolve, reject };
    });
  };
  const terms = (records: readonly JournalRecord[]) => records.map((record) => 'term' in record && record.term).join();
  const commits = new GroupCommit<JournalRecord>({
    append: (records) => begin(`append ${terms(records)}`),
    rewrite: () => begin('rewrite'),
    written: (upTo) => transcript.push(`written up to ${upTo}`),
    failed: (error) => transcript.push(`failed: ${error}`),
  });
  const end = async (error?: string) => {
    if (error === undefined) settle?.resolve();
    else settle?.reject(error);
    await new Promise((resolve) => setImmediate(resolve));
    return transcript.splice(0);
  };
  return { commits, end, transcript };
}

test('records that come up during a write go into the next one, together', async () => {
  const { commits, end } = slowDisk();
  commits.write(1, [vote(1)]);
  commits.write(2, [vote(2)]);
  commits.write(3, [vote(3), vote(4)]);
  expect(await end()).toEqual(['append 1', 'written up to 1', 'append 2,3,4']);
  expect(commits.written).toBe(1);
  expect(await end()).toEqual(['written up to 3']);
  commits.write(4, [vote(5)]);
  expect(await end()).toEqual(['append 5', 'written up to 4']);
});

test('after a failure the disk is left alone until a retry, which writes everything', async () => {
  const { commits, end, transcript } = slowDisk();
  commits.write(1, [vote(1)]);
  commits.write(2, [vote(2)]);
  expect(await end('no room')).toEqual(['append 1', 'failed: no room']);
  commits.write(3, [vote(3)]);
  expect(transcript).toEqual([]);
  commits.retry();
  commits.write(4, [vote(4)]);
  // Vote 4 came up after the rewrite had begun, which may have missed it.
  expect(await end()).toEqual(['rewrite', 'written up to 3', 'append 4']);
  expect(await end()).toEqual(['written up to 4']);
  commits.retry();
  expect(transcript).toEqual([]);
});

test('a disk that hangs does not make memory grow: beyond a limit records are dropped, and the next write contains everything', async () => {
  const { commits, end } = slowDisk();
  commits.write(1, [vote(1)]);
  const many = Array.from({ length: 60_000 }, (_, term) => vote(term + 2));
  commits.write(2, many);
  commits.write(3, many);
  commits.write(4, [vote(1)]);
  expect(await end()).toEqual(['append 1', 'written up to 1', 'rewrite']);
  expect(await end()).toEqual(['written up to 4']);
});

test('where not everything can be written again, a failure is final', async () => {
  const calls: string[] = [];
  const commits = new GroupCommit<string>({
    async append(records) {
      calls.push(`append ${records.join()}`);
      throw new Error('no room');
    },
    rewrite: undefined,
    written: (upTo) => calls.push(`written up to ${upTo}`),
    failed: () => calls.push('failed'),
  });
  commits.write(1, ['a']);
  await commits.settled();
  commits.write(2, ['b']);
  commits.retry();
  await commits.settled();
  expect(calls).toEqual(['append a', 'failed']);
});
