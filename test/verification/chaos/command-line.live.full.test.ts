// `npm run chaos` when it cannot run or is asked for nonsense. Its whole runs are in faults.long.test.ts.
import { describe, expect, test } from 'vitest';
import { ChaosProcess } from './chaos-process.ts';

describe('Chaos', () => {
  test('without a nats-server says why and that it could not run', async () => {
    await using chaos = await ChaosProcess.start(['--minutes', '0.4'], { GRAFT_NATS_SERVER: process.execPath });
    expect(await chaos.end()).toBe(2);
    expect(chaos.output).toMatch(/GRAFT_NATS_SERVER is .*: that is no nats-server that runs/);
  });

  test('with an option that is none says which there are', async () => {
    await using chaos = await ChaosProcess.start(['--transport', 'smoke']);
    expect(await chaos.end()).toBe(3);
    expect(chaos.output).toMatch(/--transport is smoke.*--trust-events/s);
  });
});
