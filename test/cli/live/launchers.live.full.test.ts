// Launchers against endings (docs/reference/cli.md, "Which processes are stopped"). Each ending stops all launchers at
// once under one real guard. The supervisors run in this process, except where graft itself is killed.
import { setMaxListeners } from 'node:events';
import { describe, expect, test } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { GuardProcess } from '../../../src/cli/run/guard/guard-process.ts';
import { Supervisor } from '../../../src/cli/run/supervisor.ts';
import { RunInterrupted } from '../../../src/schedule/options.ts';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';
import { runsAll } from '../../support/rounds.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess } from '../graft-process.ts';
import { LAUNCHERS, LaunchedWorkers, until } from '../run/launched-workers.ts';

// Starting npm costs more than all other launchers together.
const NAMES = Object.keys(LAUNCHERS).filter((name) => runsAll || name !== 'npm');
const LONG_MS = 600_000;
const byLauncher = (cell: (name: string) => unknown) => Object.fromEntries(NAMES.map((name) => [name, cell(name)]));

/** Starts one scheduled run for each launcher. The test brings the end of the lease near by raising the margins. */
async function supervise(workers: LaunchedWorkers, graceMs: number) {
  const stop = new AbortController();
  setMaxListeners(NAMES.length, stop.signal);
  const margins = { warnMs: 0, killMs: 0 };
  const election = { env: {}, margins: () => margins, leaseLeftMs: () => LONG_MS, onDeposed: () => undefined };
  const run = { scheduledAt: new Date(), attempt: 1, term: 1, signal: stop.signal, isLeader: () => true };
  const supervisors: Supervisor[] = [];
  const guard = await GuardProcess.start(() => {
    for (const supervisor of supervisors) supervisor.guardLost();
  });
  const cells = NAMES.map(async (name) => {
    const args = ['-c', workers.script(name, LAUNCHERS[name])];
    const supervisor = new Supervisor({
      guard,
      election,
      graceMs,
      command: 'sh',
      args,
      log: { note: () => undefined },
    });
    supervisors.push(supervisor);
    const outcome = await supervisor.job(run).then(
      () => 'finished',
      (error) => (error instanceof RunInterrupted ? 'interrupted' : error.code),
    );
    return [name, { outcome, hasFlushed: workers.hasFlushed(name), isRunning: workers.isRunning(name) }];
  });
  return {
    stop,
    margins,
    /** The state of each worker at the moment when its run ended. */
    ended: Promise.all(cells).then(Object.fromEntries),
    [Symbol.dispose]() {
      for (const supervisor of supervisors) supervisor.killNow();
      guard.release();
    },
  };
}

const flushed = (workers: LaunchedWorkers) => until(() => NAMES.every((name) => workers.hasFlushed(name)));
const stopped = (outcome: string) => ({ outcome, hasFlushed: true, isRunning: false });

describe.each([
  { obey: true, graceMs: LONG_MS, kind: 'exits with 0 after SIGTERM' },
  { obey: false, graceMs: 3_000, kind: 'has to be killed' },
])('behind every launcher, a worker that $kind gets its grace, and is gone when the run ends', ({ obey, graceMs }) => {
  test.concurrent('handover', async () => {
    using workers = new LaunchedWorkers({ obey });
    using runs = await supervise(workers, graceMs);
    await workers.started(NAMES.length);
    runs.stop.abort();
    expect(await runs.ended).toEqual(byLauncher(() => stopped('interrupted')));
  });

  test.concurrent('lost lease', async () => {
    using workers = new LaunchedWorkers({ obey });
    using runs = await supervise(workers, LONG_MS);
    await workers.started(NAMES.length);
    runs.margins.warnMs = LONG_MS;
    await Promise.race([flushed(workers), runs.ended]);
    if (!obey) runs.margins.killMs = LONG_MS;
    expect(await runs.ended).toEqual(byLauncher(() => stopped('interrupted')));
  });

  test.concurrent('run timeout', async () => {
    using workers = new LaunchedWorkers({ obey });
    using runs = await supervise(workers, graceMs);
    await workers.started(NAMES.length);
    runs.stop.abort(new GraftError('WORK_FAILED', 'it has timed out'));
    // The scheduler knows of the timeout, and records the attempt as failed.
    expect(await runs.ended).toEqual(byLauncher(() => stopped('interrupted')));
  });
});

test.concurrent('kill -9 of graft: every worker gets its grace, and is gone before a successor starts', async () => {
  using workers = new LaunchedWorkers();
  await using server = await JetstreamCluster.start(1);
  const pool = ['--pool', 'p', '--jetstream', '--server', server.urls.join(), '--promise', '6s'];
  const run = ['run', ...pool, '--shards', String(NAMES.length), '--'];
  const branches = NAMES.map((name, shard) => `${shard}) ${workers.script(name, LAUNCHERS[name])};;`);
  await using first = await GraftProcess.start([...run, 'sh', '-c', `case $GRAFT_SHARD in ${branches.join(' ')} esac`]);
  await workers.started(NAMES.length);
  first.signal('SIGKILL');
  const seen: Record<string, unknown> = {};
  const done = new AbortController();
  const onStderr = (text: string) => {
    for (const [, shard] of text.matchAll(/shard (\d+): this node leads/g)) {
      const name = NAMES[Number(shard)];
      seen[name] ??= { hasFlushed: workers.hasFlushed(name), isRunning: workers.isRunning(name) };
    }
    if (Object.keys(seen).length === NAMES.length) done.abort();
  };
  await graftHere([...run, 'sleep', '600'], { signal: done.signal, onStderr });
  expect(seen).toEqual(byLauncher(() => ({ hasFlushed: true, isRunning: false })));
});

test.concurrent('kill -9 of the guard after the wrappers have exited: the supervisor kills every worker', async () => {
  using workers = new LaunchedWorkers();
  using runs = await supervise(workers, LONG_MS);
  await workers.started(NAMES.length);
  runs.stop.abort();
  await flushed(workers);
  process.kill(workers.parent, 'SIGKILL');
  expect(await runs.ended).toMatchObject(byLauncher(() => ({ outcome: 'INTERNAL' })));
  await until(() => !NAMES.some((name) => workers.isRunning(name)));
});

test.concurrent('a program that exits by itself keeps its exit code, and only a daemon outlives it', async () => {
  using workers = new LaunchedWorkers();
  const lines = [
    'NAME=job timeout 600 ./worker &',
    'NAME=daemon setsid --fork ./worker > /dev/null',
    'until [ -e job.pid ] && [ -e daemon.pid ]; do sleep 0.1; done; exit 7',
  ];
  await using server = await JetstreamCluster.start(1);
  const { code, stderr } = await graftHere([
    ...['run', '--pool', 'p', '--jetstream', '--server', server.urls.join(), '--promise', '6s', '--election', 'e'],
    ...['--on-exit', 'exit', '--grace', '10m', '--', 'sh', '-c', workers.script('', lines.join('\n'))],
  ]);
  expect(code, stderr).toBe(7);
  expect(['job', 'daemon'].filter((name) => workers.isRunning(name))).toEqual(['daemon']);
});
