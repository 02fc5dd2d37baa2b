// Rule 43, recovery: a backup is restored on another machine, under the id of a member that is still running.
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { ReplicatedMap, restoreSnapshot } from '../../../src/replica/index.ts';
import { GrpcRpcDriver } from '../../../src/transport/grpc/grpc-rpc-driver.ts';
import { HttpRpcDriver } from '../../../src/transport/http/http-rpc-driver.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

test.each([
  ['http', HttpRpcDriver],
  ['grpc', GrpcRpcDriver],
])('over %s, it is held, although messages to its id go to the member', { timeout: 60_000 }, async (scheme, Driver) => {
  const folder = scratchDirectory();
  const addresses = (await freePorts(3)).map((port) => `${scheme}://127.0.0.1:${port}`);
  const start = async (id: string, machine: number) => {
    const map = await ReplicatedMap.start({
      id,
      cluster: { name: 'flags', ...(machine === 0 && { voters: [id] }) },
      join: machine > 0 && [addresses[0]],
      initialClusterState: 'new',
      directory: join(folder, `${machine}`),
      rpc: new Driver({ address: addresses[machine] }),
      handler: { asyncError: () => undefined },
      timeoutMs: 20_000,
    });
    onTestFinished(() => map.close());
    return map;
  };
  const [a, b] = [await start('a', 0), await start('b', 1)];
  await b.set('colour', 'blue');
  await restoreSnapshot({ file: await buffer(await a.snapshot()), directory: join(folder, '2'), id: 'b' });
  await b.set('colour', 'green');

  const restored = await start('b', 2);
  await vi.waitFor(() => expect(restored.replica.election.status().replica?.isHeld).toBe(true), 15_000);
  expect(await b.get('colour')).toBe('green');
});
