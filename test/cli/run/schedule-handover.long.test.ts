import { afterAll, beforeAll, expect, test } from 'vitest';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';
import { GraftProcess } from '../graft-process.ts';

let server: JetstreamCluster;
beforeAll(async () => {
  server = await JetstreamCluster.start(1);
});
afterAll(() => server[Symbol.asyncDispose]());

function start(pool: string, script: string, flags: readonly string[] = []): Promise<GraftProcess> {
  return GraftProcess.start([
    ...['run', '--pool', pool, '--election', 'report', '--jetstream', '--server', server.urls.join(), ...flags],
    ...['--schedule', '* * * * * *', '--', 'sh', '-c', script],
  ]);
}

test.concurrent.each([
  ['finishes within --grace gets no signal', 'short', 'echo ready; sleep 2', [], /exit code 0/, 1],
  [
    'exits with 0 on SIGTERM is repeated',
    'polite',
    'trap "exit 0" TERM; echo ready; sleep 600 & wait',
    ['--grace', '2s'],
    /SIGTERM[\s\S]*exit code 0/,
    2,
  ],
  [
    'ignores SIGTERM is killed, and repeated',
    'deaf',
    'trap "" TERM; echo ready; sleep 600',
    ['--grace', '1s'],
    /SIGTERM[\s\S]*SIGKILL/,
    2,
  ],
])('in a shutdown, a scheduled program that %s', async (_what, pool, script, flags, log, attempt) => {
  await using first = await start(pool, script, flags);
  await first.says(/ready/);
  expect(await first.end('SIGTERM')).toBe(0);
  expect(first.stderr).toMatch(log);
  expect(first.stderr).not.toMatch(attempt === 1 ? /SIGTERM/ : /WORK_FAILED/);
  await using second = await start(pool, 'echo attempt=$GRAFT_ATTEMPT');
  await second.says(/attempt=\d/);
  expect(second.stdout).toMatch(new RegExp(`^attempt=${attempt}`));
});

test.concurrent.each([
  ['systemd', 'parents first', (pids) => pids],
  ['pm2', 'children first', (pids) => pids.toReversed()],
])('a scheduled program that exits with 0 is repeated if %s signals every process, %s', async (pool, _how, order) => {
  await using first = await start(pool, 'trap "exit 0" TERM; echo ready $$.; sleep 600 & wait');
  await first.says(/ready \d+\./);
  const program = Number(/ready (\d+)/.exec(first.stdout)?.[1]);
  for (const pid of order([first.pid, await first.guard(), program])) process.kill(pid, 'SIGTERM');
  expect(await first.end()).toBe(0);
  expect(first.stderr).not.toMatch(/WORK_FAILED/);
  await using second = await start(pool, 'echo attempt=$GRAFT_ATTEMPT');
  await second.says(/attempt=\d/);
  expect(second.stdout).toMatch(/^attempt=2/);
});
