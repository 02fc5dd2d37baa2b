// The wall clock that jumps under a running process, where libfaketime is or can be installed; where not, it says so.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import { ensureFaketime } from '../../scripts/install/ensure-faketime.mjs';
import { scratchDirectory } from './temporary-files.ts';
import { WallClock } from './wall-clock.ts';

/** Tells, for each line that it is sent, its wall clock and its monotonic one, in milliseconds. */
const TELLER = `require('node:readline').createInterface({ input: process.stdin }).on('line', () =>
  console.log(JSON.stringify([Date.now(), Number(process.hrtime.bigint() / 1000000n)])));`;

test('A process whose clock jumps an hour sees it at once, its monotonic clock being the machine’s; and back', async () => {
  const directory = scratchDirectory();
  const found = ensureFaketime();
  const clock = new WallClock(join(directory, 'clock'), 'library' in found ? found.library : undefined);
  expect(clock.canStep, JSON.stringify(found)).toBe('library' in found);

  const env = { ...process.env, ...clock.env };
  await using child = new Subprocess(process.execPath, ['-e', TELLER], {
    env,
    messages: 'json-lines',
    stopSignal: 'SIGTERM',
  });
  const offsets = async () => {
    const [wallMs, monotonicMs]: readonly [number, number] = await child.ask('time');
    return {
      wall: (wallMs - Date.now()) / 1000,
      monotonic: monotonicMs / 1000 - Number(process.hrtime.bigint()) / 1e9,
    };
  };
  const expectOffset = async (seconds: number) => {
    const { wall, monotonic } = await offsets();
    expect(Math.abs(wall - seconds)).toBeLessThan(20);
    expect(Math.abs(monotonic)).toBeLessThan(20);
  };
  await expectOffset(0);
  const undo = clock.step(-3600);
  await expectOffset(clock.canStep ? -3600 : 0);
  undo();
  await expectOffset(0);
});
