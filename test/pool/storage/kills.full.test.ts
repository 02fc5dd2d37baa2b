/**
 * Rule P1 (votes) with real processes and SIGKILL: a voter that is killed at any instant finds every vote that it has
 * confirmed.
 */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { seededRng } from '../../../src/testing/random.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

const program = fileURLToPath(new URL('flooding-voter.mjs', import.meta.url));

/** Starts a voter, and kills it a moment after `writes` writes. */
async function floodAndKill(
  directory: string,
  { writes, delayMs }: { readonly writes: number; readonly delayMs: number },
) {
  const said: { readonly read?: number; readonly written?: number }[] = [];
  const child = new Subprocess(process.execPath, [program, directory], {
    messages: 'json-lines',
    stderr: 'inherit',
    onMessage: (message) => {
      if (said.push(message) === writes) setTimeout(() => child.signal('SIGKILL'), delayMs);
    },
  });
  onTestFinished(() => child.stop());
  await child.ended;
  return { read: said[0]?.read, written: said.at(-1)?.written ?? 0 };
}

test('eight times in a row', async () => {
  const directory = join(scratchDirectory(), 'v1');
  const rng = seededRng(7);
  let written = 0;
  for (let kill = 0; kill < 8; kill++) {
    const life = await floodAndKill(directory, { writes: 2 + Math.floor(rng.next() * 300), delayMs: rng.next() * 3 });
    // There is one more than was confirmed, if the kill came between the write and its confirmation.
    expect([written, written + 1]).toContain(life.read);
    written = life.written;
  }
  expect(written).toBeGreaterThan(20);
});
