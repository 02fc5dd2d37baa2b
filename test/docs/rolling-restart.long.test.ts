// The manual's condition for a rolling restart depends on the members, and not on their work.
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { mapScheduleStore, ReplicatedMap } from '../../src/replica/index.js';
import { NatsRpcDriver } from '../../src/transport/nats/index.js';
import { graftHere } from '../cli/graft-here.js';
import { codeBlocks } from './code-blocks.js';
import { InstalledCommand } from './installed-command.js';
import { readPage } from './pages.js';

const LIMIT = { timeout: 60_000, interval: 200 };

test('the script ends although a job is failing, and waits while a voter is down', { timeout: 180_000 }, async () => {
  const { path, text } = await readPage('docs/operations/deploying.md');
  const { code } = codeBlocks(path, text).find(({ mark }) => mark === 'runs: until the members are ready');
  await using server = await NatsServer.start();
  await using command = await InstalledCommand.create();
  const folder = await mkdtemp(join(tmpdir(), 'graft-rolling-restart-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const env = { PATH: command.path, NATS_URL: server.url };
  const checkOnce = () =>
    promisify(execFile)('bash', ['-eo', 'pipefail', '-c', code.replace('sleep 1', 'exit 9')], { env });

  async function start(id) {
    const [cluster, rpc] = [{ name: 'reports', voters: ['a', 'b', 'c'] }, new NatsRpcDriver({ servers: server.url })];
    const map = await ReplicatedMap.start({
      id,
      cluster,
      rpc,
      initialClusterState: 'new',
      directory: join(folder, id),
      handler: { asyncError() {} },
    });
    const job = () => Promise.reject(new Error('no report'));
    void map.replica.schedule('report', '* * * * * *', job, { store: mapScheduleStore(map) });
    return map;
  }
  await using _a = await start('a');
  await using _b = await start('b');
  await using c = await start('c');
  await vi.waitFor(async () => {
    const status = await graftHere(['status', '--cluster', 'reports', '--server', server.url]);
    expect(status).toMatchObject({ code: 4, stdout: expect.stringContaining('no report') });
  }, LIMIT);
  await vi.waitFor(checkOnce, LIMIT);

  await c.close();
  await expect(checkOnce()).rejects.toMatchObject({ code: 9 });
});
