/** Rule 1: a process killed at any instant leaves the old state or the new one. Uses real processes and SIGKILL. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { FileLog } from '../../../src/election/storage/file-log.ts';
import { encodeEnvelope, encodeLog } from '../../../src/election/storage/format.ts';
import type { DurableState } from '../../../src/election/storage/term-log.ts';
import { type Answer, LogProcess, type Step } from '../../storage/log-process.ts';
import { rounds } from '../../support/rounds.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

const before = { term: 1, votedFor: 'a', nodeId: parseNodeId('a'), isNew: false };
const after = { term: 2, votedFor: 'b', nodeId: parseNodeId('a'), isNew: false };

async function logWith(state: DurableState): Promise<string> {
  const path = join(scratchDirectory(), 'graft.log');
  await writeFile(path, encodeLog(state));
  return path;
}

/** Writes a vote file in the format of Go graft, so that the first save creates a new file. */
async function goLogWith(state: DurableState): Promise<string> {
  const path = join(scratchDirectory(), 'graft.log');
  await writeFile(path, encodeEnvelope({ state, save: undefined }));
  return path;
}

async function readBack(path: string): Promise<DurableState> {
  const log = new FileLog(path);
  try {
    return await log.open();
  } finally {
    await log.close();
  }
}

describe('a process is killed during a save that creates a new file', () => {
  test.each<[Step, DurableState]>([
    ['open w', before],
    ['chmod', before],
    ['write', before],
    ['half of write', before],
    ['sync', before],
    ['rename', before],
    ['sync directory', after],
  ])(
    'a kill before the step "%s" of a save that creates a new file leaves a valid state and no lock',
    async (step, expected) => {
      const path = await goLogWith(before);
      await saveUntil(step, path);
      expect(await readBack(path)).toEqual(expected);
    },
  );

  test('a kill after a save that creates a new file leaves the new state', async () => {
    const path = await goLogWith(before);
    await saveUntil('the end', path);
    expect(await readBack(path)).toEqual(after);
  });
});

describe('a process is killed during an in-place save', () => {
  test.each<[Step, DurableState]>([
    ['overwrite', before],
    // The first of the two blocks is complete. After a kill every process can read it, though a power cut may lose it.
    ['half of overwrite', after],
    ['sync data', after],
  ])('a kill before the step "%s" of an in-place save leaves a valid state and no lock', async (step, expected) => {
    const path = await logWith(before);
    await saveUntil(step, path);
    expect(await readBack(path)).toEqual(expected);
    const next = new FileLog(path);
    expect(await next.open()).toEqual(expected);
    await next.save({ ...after, term: 3 });
    await next.close();
    expect(await readBack(path)).toEqual({ ...after, term: 3 });
  });

  test('a kill after an in-place save leaves the new state', async () => {
    const path = await logWith(before);
    await saveUntil('the end', path);
    expect(await readBack(path)).toEqual(after);
  });
});

async function saveUntil(step: Step | 'the end', path: string): Promise<void> {
  const owner = await LogProcess.start(path);
  await owner.ask({ do: 'open' });
  if (step === 'the end') expect(await owner.ask({ do: 'save', state: after })).toEqual({ ok: null });
  else expect(await owner.ask({ do: 'save', state: after, stopAt: step })).toEqual({ stopped: step });
  await owner.kill();
}

describe('a process is killed during a save without a temporary file or a second copy, as in Go graft', () => {
  test('mutant: without a temporary file or a second copy, a kill before the write loses the vote', async () => {
    const path = await logWith(before);
    const owner = await LogProcess.start(path);
    expect(await owner.ask({ do: 'overwrite', state: after, stopAt: 'write' })).toEqual({ stopped: 'write' });
    await owner.kill();
    expect(await readBack(path)).toEqual({ term: 0, votedFor: undefined, nodeId: undefined, isNew: true });
  });

  test('mutant: without a temporary file or a second copy, a kill during the write corrupts the vote file', async () => {
    const path = await logWith(before);
    const owner = await LogProcess.start(path);
    await owner.ask({ do: 'overwrite', state: after, stopAt: 'half of write' });
    await owner.kill();
    await expect(readBack(path)).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
  });
});

const LANES = 4;
const KILLS_PER_LANE = rounds({ quick: 1, all: 5 });

test(`${LANES * KILLS_PER_LANE} kills at random instants during repeated saves each leave the last saved term or the next`, async () => {
  await Promise.all(Array.from({ length: LANES }, killRepeatedly));
}, 180_000);

async function killRepeatedly(): Promise<void> {
  const path = await logWith({ ...before, term: 0 });
  let term = 0;
  for (const delayMs of await fc.sample(fc.double({ min: 0, max: 8, noNaN: true }), KILLS_PER_LANE)) {
    const owner = await LogProcess.start(path);
    // Each process takes over the lock of the previous one, and reads the state that it left.
    expect(await owner.ask({ do: 'open' })).toEqual({ ok: { ...before, term } });
    const first = await owner.ask({ do: 'flood', state: { ...before, term: term + 1 } });
    await setTimeout(delayMs);
    await owner.kill();
    const saved = (await lastResponse(owner, first)).saved ?? Number.NaN;

    const state = await readBack(path);
    expect([saved, saved + 1]).toContain(state.term);
    expect(state).toEqual({ ...before, term: state.term });
    term = state.term;
  }
}

async function lastResponse(process: LogProcess, first: Answer): Promise<Answer> {
  let last = first;
  for (let next = await process.nextMessage(); next !== undefined; next = await process.nextMessage()) last = next;
  return last;
}
