import { execFileSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import v8 from 'node:v8';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { limitHeapGrowth } from '../../../src/cli/kv/heap-growth.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';

afterEach(() => void vi.restoreAllMocks());

test.each([
  ['a map that stays small', [0, 127], [], 0],
  ['a map that grows large', [0, 128, 200], [], 1],
  ['a map that is large at the start', [200], [], 1],
  ["the operator's own flag", [200], ['--heap_growing_percent=80'], 0],
])('the growth of the heap, with %s', (_case, sizesInMib, nodeFlags, calls) => {
  const setFlags = vi.spyOn(v8, 'setFlagsFromString').mockReturnValue(undefined);
  const [first = 0, ...later] = sizesInMib.map((mib) => mib * 1_048_576);
  const map = { bytes: first, history: { listeners: new Set<() => void>() } };
  limitHeapGrowth(map, nodeFlags);
  for (const bytes of later) {
    map.bytes = bytes;
    for (const listener of map.history.listeners) listener();
  }
  expect(setFlags.mock.calls).toEqual(Array(calls).fill(['--heap-growing-percent=25']));
});

test.each([
  ['--max-old-space-size=64', false],
  ['--max-old-space-size=256', false],
  ['--max-old-space-size=512', true],
  ['--max-old-space-size=64 --max_semi_space_size=16', true],
])('with %s, the young generation grows: %s', async (NODE_OPTIONS, grows) => {
  const module = import.meta.resolve('../../../src/cli/kv/heap-growth.ts');
  const program = `
    import v8 from 'node:v8';
    import { limitYoungGeneration } from '${module}';
    limitYoungGeneration();
    globalThis.survivors = Array.from({ length: 30_000 }, (_, at) => Array(100).fill(at));
    const space = v8.getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
    console.log(space.space_used_size + space.space_available_size);`;
  // During incremental marking, the space exceeds its capacity by an amount that depends on the machine's speed.
  const args = ['--no-incremental-marking', '--input-type=module', '-e', program];
  const bytes = Number(execFileSync(process.execPath, args, { env: { NODE_OPTIONS } }));
  expect(bytes).toBeGreaterThan(0);
  expect(bytes > 8 * 1_048_576).toBe(grows);
});

test('graft kv limits the young generation of a small heap', async () => {
  const setFlags = vi.spyOn(v8, 'setFlagsFromString').mockReturnValue(undefined);
  vi.spyOn(process, 'execArgv', 'get').mockReturnValue([]);
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=64');
  onTestFinished(() => void vi.unstubAllEnvs());
  const directory = join(dirname(await (await temporaryFiles())('empty', '')), 'a');
  const args = `kv -c c --voters a --id a --serve 0 --address http://127.0.0.1:${await freePort()}`.split(' ');
  const exit = new AbortController();
  const onStderr = (text: string) => text.includes('serves http') && exit.abort();
  const { code, stderr } = await graftHere([...args, '--dir', directory], { signal: exit.signal, onStderr });
  expect(code, stderr).toBe(0);
  expect(setFlags.mock.calls).toEqual([['--semi-space-growth-factor=1']]);
});
