// The manual's condition for a rolling restart depends on the members, and not on their work.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { MemoryLog, Node } from '../../src/index.ts';
import { mapScheduleStore, ReplicatedMap } from '../../src/replica/index.ts';
import { NatsRpcDriver } from '../../src/transport/nats/index.ts';
import { graftHere } from '../cli/graft-here.ts';
import { scratchDirectory } from '../support/temporary-files.ts';
import { codeBlocks } from './code-blocks.ts';
import { InstalledCommand } from './installed-command.ts';
import { readPage } from './pages.ts';

const LIMIT = { timeout: 60_000, interval: 200 };

const { path, text } = await readPage('docs/operations/deploying.md');
const { code } = codeBlocks(path, text).find(({ mark }) => mark === 'runs: until the members are ready');

/** Runs the script, which exits with 9 where it would wait. */
function checkOnce(command: InstalledCommand, server: NatsServer): Promise<unknown> {
  const env = { PATH: command.path, NATS_URL: server.url };
  return promisify(execFile)('bash', ['-eo', 'pipefail', '-c', code.replace('sleep 1', 'exit 9')], { env });
}

test('the script ends although a job is failing, and waits while a voter is down', { timeout: 180_000 }, async () => {
  await using server = await NatsServer.start();
  await using command = await InstalledCommand.create();
  const folder = scratchDirectory();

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
  await vi.waitFor(() => checkOnce(command, server), LIMIT);

  await c.close();
  await expect(checkOnce(command, server)).rejects.toMatchObject({ code: 9 });
});

test('the script ends although no node leads because its work has failed, and waits while any is down', async () => {
  await using server = await NatsServer.start();
  await using command = await InstalledCommand.create();
  await expect(checkOnce(command, server)).rejects.toMatchObject({ code: 9 });

  const cluster = { name: 'reports', voters: ['a', 'b', 'c'] };
  let failures = 0;
  const nodes = await Promise.all(
    cluster.voters.map(async (id) => {
      const rpc = new NatsRpcDriver({ servers: server.url });
      const node = await Node.start({ id, cluster, rpc, log: new MemoryLog(), handler: { asyncError() {} } });
      onTestFinished(() => node.close());
      void node.lead(() => Promise.reject(new Error(`bad row ${++failures}`)), { retry: true });
      return node;
    }),
  );
  await vi.waitFor(() => expect(failures).toBeGreaterThanOrEqual(9), LIMIT);
  await checkOnce(command, server);

  await nodes[0].close();
  await expect(checkOnce(command, server)).rejects.toMatchObject({ code: 9 });
  await server.kill();
  await expect(checkOnce(command, server)).rejects.toMatchObject({ code: 9 });
});

test('the script waits for a node that responds to it, but does not follow the leader', async () => {
  await using server = await NatsServer.start();
  await using command = await InstalledCommand.create();
  let isCutOff = true;
  const cluster = { name: 'reports', voters: ['a', 'b', 'c'] };
  const nodes = await Promise.all(
    cluster.voters.map(async (id) => {
      const rpc = new NatsRpcDriver({ servers: server.url });
      const init = rpc.init.bind(rpc);
      rpc.init = (context, ...rest) =>
        init({ ...context, receive: (...args) => (id === 'c' && isCutOff) || context.receive(...args) }, ...rest);
      const node = await Node.start({ id, cluster, rpc, log: new MemoryLog(), handler: { asyncError() {} } });
      onTestFinished(() => node.close());
      return node;
    }),
  );
  await nodes[0].untilLeader();
  await expect(checkOnce(command, server)).rejects.toMatchObject({ code: 9 });

  isCutOff = false;
  await vi.waitFor(() => checkOnce(command, server), LIMIT);
});
