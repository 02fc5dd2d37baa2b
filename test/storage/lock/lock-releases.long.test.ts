/** Outside Linux, a process of release 03c27d7 and one of this code never own the same log, however deep its folder. */
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { LogProcess } from '../log-process.js';
import { directoryOfLength } from '../scratch.js';

let released: string;
beforeAll(() => {
  released = join(builtRelease('03c27d7'), 'dist');
}, 600_000);

// The socket's path fits; it is truncated in the random part of the name; in the fixed part; in the folder's name.
const LENGTHS = [70, 88, 100, 200];

async function bothOn(bytes: number): Promise<{ readonly earlier: LogProcess; readonly current: LogProcess }> {
  const file = join(await directoryOfLength(bytes), 'graft.json');
  return { earlier: await LogProcess.startAsOnMacOs(file, released), current: await LogProcess.startAsOnMacOs(file) };
}

test.each(LENGTHS)('in a folder of %i bytes, the earlier release does not take the lock of this one', async (bytes) => {
  const { earlier, current } = await bothOn(bytes);
  expect(await current.ask({ do: 'open' })).toHaveProperty('ok');
  expect(await earlier.ask({ do: 'open' })).toHaveProperty('error');
});

test.each(LENGTHS)('in a folder of %i bytes, the lock of the earlier release holds until it crashes', async (bytes) => {
  const { earlier, current } = await bothOn(bytes);
  const { error } = await earlier.ask({ do: 'open' });
  // Newer versions of Node.js refuse a long path instead of truncating it, so the earlier release does not start.
  if (error !== undefined) expect(error.errno).toBe('EINVAL');
  else expect(await current.ask({ do: 'open' })).toMatchObject({ error: { code: 'LOG_LOCKED' } });
  await earlier.kill();
  expect(await current.ask({ do: 'open' })).toHaveProperty('ok');
});
