// The stored duration of lease grants (rule 7) is read back, and does not prevent a rollback to release 0.4.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtRelease } from '../../scripts/built-release.mjs';
import { compiledLibrary } from '../../scripts/compiled-library.mjs';
import { UnpackedSample } from './stored-data-fixtures.js';

test.concurrent.each([
  { code: 'the current code', folder: () => compiledLibrary().folder, waitMs: 3_000 },
  { code: 'release 0.4', folder: () => join(builtRelease('d0b6a89'), 'dist'), waitMs: 500 },
])('$code opens them with default timings, and elects nobody for $waitMs ms', async ({ folder, waitMs }) => {
  const [{ Node }, { ReplicaHost, ReplicatedMap }, { MemoryNetwork, MockRpcDriver }] = await Promise.all(
    ['.', 'host', 'testing'].map((entry) => import(join(folder(), entry, 'index.js'))),
  );
  await using sample = await UnpackedSample.of({ file: 'stored-grants/a.tar.gz' });
  const cluster = { name: 'grants', voters: ['a'] };
  const options = () => ({ id: 'a', cluster, rpc: new MockRpcDriver(new MemoryNetwork()) });
  const startMs = performance.now();
  await using node = await Node.start({ ...options(), log: sample.path('vote.json') });
  await using map = await ReplicatedMap.start({ ...options(), directory: sample.path('map') });
  await using host = await ReplicaHost.start({ ...options(), directory: sample.path('host') });
  await Promise.race([node, map.replica.election, host.election].map((each) => each.untilLeader()));
  expect(performance.now() - startMs).toBeGreaterThanOrEqual(waitMs);
  await node.untilLeader();
  expect([await map.get('key'), await (await host.open('tenant')).get('key')]).toEqual(['kept', 'kept']);
});
