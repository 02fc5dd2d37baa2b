import { expect, test } from 'vitest';
import { JetstreamCluster } from '../../support/jetstream-cluster.ts';
import { GraftProcess } from '../graft-process.ts';

test('a hung program that exits with 0 on SIGTERM has timed out, and is retried', async () => {
  await using server = await JetstreamCluster.start(1);
  await using run = await GraftProcess.start([
    ...['run', '--pool', 'p', '--election', 'report', '--jetstream', '--server', server.urls.join()],
    ...['--schedule', '* * * * * *', '--run-timeout', '1s', '--retries', '1', '--retry-delay', '10ms'],
    ...['--', 'sh', '-c', 'trap "exit 0" TERM; sleep 600 & wait'],
  ]);
  await run.logs(/exit code 0[\s\S]*is due/);
  expect(run.stderr).toMatch(/has failed: it has timed out after 1000 ms; retry 1 of 1[\s\S]*is due, attempt 2/);
  expect(await run.end('SIGTERM')).toBe(0);
});
