import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { GuardProcess } from '../../../src/cli/run/guard/guard-process.ts';
import { leaseEndFrom } from '../../../src/cli/run/guard/watchdog.ts';
import { machineClocks, SteplessWallTime } from '../../../src/runtime/machine-clocks.ts';
import { LAUNCHERS, LaunchedWorkers, until } from './launched-workers.ts';

test('while the guard lists processes, it reads messages and stops a program at its deadline', async () => {
  using workers = new LaunchedWorkers();
  const slowFile = join(workers.folder, 'slow');
  writeFileSync(slowFile, '');
  const preload = JSON.stringify(fileURLToPath(new URL('./slow-proc.cjs', import.meta.url)));
  vi.stubEnv('NODE_OPTIONS', `${process.env.NODE_OPTIONS ?? ''} --require ${preload}`);
  vi.stubEnv('SLOW_PROC_FILE', slowFile);
  const guard = await GuardProcess.start(() => undefined).finally(() => vi.unstubAllEnvs());
  onTestFinished(() => guard.release());
  const events: string[] = [];
  const graceMs = 600_000;
  const leaseEnd = leaseEndFrom(new SteplessWallTime(machineClocks), () => graceMs);
  const args = ['-c', workers.script('w', LAUNCHERS.direct)];
  const spec = { command: 'sh', args, env: {}, margins: { warnMs: 0, killMs: 0 }, graceMs, leaseEnd };
  const run = guard.run(spec, ({ kind }) => events.push(kind));
  await workers.started();

  guard.terminate(run, graceMs);
  guard.terminate(run, 50);
  const pid = Number(readFileSync(join(workers.folder, 'w.pid'), 'utf8'));
  await until(() => /^State:\s+T/m.test(readFileSync(`/proc/${pid}/status`, 'utf8')));

  rmSync(slowFile);
  await until(() => events.includes('ended'));
  expect(events).toEqual(['started', 'killed', 'ended']);
  expect(workers.isRunning('w')).toBe(false);
});
