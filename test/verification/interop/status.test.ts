// A plain peer answers no status request, so only its followers can say that it leads.
import { expect, test } from 'vitest';
import { graftHere } from '../../cli/graft-here.ts';
import { CLUSTER, INTEROP, MixedCluster } from './mixed-cluster.ts';

test('graft status names a plain peer that leads, and reports its death before the follower has noticed it', async () => {
  await using cluster = await MixedCluster.start(3);
  await cluster.startPlainLeader(1);
  await cluster.startNode('a', INTEROP, { timings: { electionTimeoutMinMs: 2_000, electionTimeoutMaxMs: 2_500 } });
  const leader = await cluster.untilLed();
  const status = () => graftHere(['status', '--cluster', CLUSTER, '--server', cluster.server.url]);
  expect(await status()).toMatchObject({
    code: 4,
    stdout: expect.stringContaining(`leader ${leader.id} does not answer`),
  });

  await Promise.all(cluster.plainPeers.map((peer) => cluster.kill(peer)));
  expect(await status()).toMatchObject({ code: 3, stdout: expect.stringContaining('nobody leads') });
});
