// The worker's side by itself, on this thread: what it does with what the user's side tells it.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseNodeId } from '../../src/base/names.ts';
import type { FromWorker } from '../../src/thread/between/messages.ts';
import { SharedStatus } from '../../src/thread/between/shared-status.ts';
import { WorkerOutbox } from '../../src/thread/worker/main-thread-link.ts';
import { WorkerSide } from '../../src/thread/worker/worker-side.ts';
import { drivers, LIMIT } from './threads.ts';

/** A node that is alone in its cluster, and everything that it tells. */
async function loneWorker(): Promise<{ readonly workerSide: WorkerSide; readonly told: readonly FromWorker[] }> {
  const directory = await mkdtemp(join(tmpdir(), 'graft-worker-'));
  const sharedStatus = new SharedStatus();
  const told: FromWorker[] = [];
  let isEnding = false;
  const box = {
    postMessage(message: FromWorker) {
      told.push(message);
      sharedStatus.countMessage();
      if (isEnding && message.kind === 'drain') workerSide.receive({ kind: 'drained', term: message.term });
    },
  };
  const workerSide: WorkerSide = new WorkerSide(
    {
      memory: sharedStatus.memory,
      election: { cluster: { name: 'alone', voters: ['a'] }, firstTerm: 1 },
      id: parseNodeId('a'),
      log: join(directory, 'a.log'),
      drainTimeoutMs: 60_000,
      rpc: { module: drivers, export: 'lone' },
      mainThreadTimeoutMs: 60_000,
      positionMaxAgeMs: 60_000,
      hooks: { currentState: false, grantVote: false },
      position: undefined,
    },
    { outbox: new WorkerOutbox(box, sharedStatus), end: () => undefined },
  );
  const over = workerSide.run();
  onTestFinished(async () => {
    isEnding = true;
    workerSide.receive({ kind: 'call', number: 99, call: { what: 'close' } });
    await over;
    await rm(directory, { recursive: true, force: true });
  });
  return { workerSide, told };
}

const kinds = (told: readonly FromWorker[]): readonly string[] => told.map(({ kind }) => kind);

test('work of an earlier term that has ended at last ends no drain of a later one', async () => {
  const { workerSide, told } = await loneWorker();
  await vi.waitUntil(() => kinds(told).includes('lead'), LIMIT);
  const term = told.find((message) => message.kind === 'lead')?.term ?? 0;
  workerSide.receive({ kind: 'call', number: 1, call: { what: 'stepDown' } });
  await vi.waitUntil(() => kinds(told).includes('drain'), LIMIT);
  workerSide.receive({ kind: 'drained', term: term - 1 });
  // Any consequence would be reported within a few turns of the event loop.
  for (let turn = 0; turn < 10; turn++) await new Promise((resolve) => setImmediate(resolve));
  expect(kinds(told)).not.toContain('answer');
  workerSide.receive({ kind: 'drained', term });
  await vi.waitUntil(() => kinds(told).includes('answer'), LIMIT);
});
