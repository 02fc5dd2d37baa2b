// The probe behind the benchmark `layers`. every-benchmark.long.test.ts runs the benchmark itself.
import { expect, test } from 'vitest';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';

const PROBE = new URL('../../bench/layers/usage-probe.mjs', import.meta.url).href;
/** 25,000 arrays of 1,000 elements of 8 bytes, of which only the last survives. */
const ALLOCATE = 'for (let i = 0; i < 25_000; i++) globalThis.kept = new Array(1_000); process.send("done");';

test('the usage probe counts allocations that were collected, and counts them once', async () => {
  const args = ['--import', PROBE, '--input-type=module', '--eval', ALLOCATE];
  await using child = Subprocess.fork(args);
  const takeMegabytes = async (): Promise<number> => (await child.ask('usage')).bytes / 1e6;
  await child.nextMessage();
  expect((await takeMegabytes()) / 200).toBeCloseTo(1, 1);
  expect(await takeMegabytes()).toBeLessThan(2);
});
