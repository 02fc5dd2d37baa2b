// `graft groups`, and the removal of a host. The hosts run in this process, over each transport and on real directories.
import { join } from 'node:path';
import * as prom from 'prom-client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { CatalogueState } from '../../../src/host/core/catalogue-state.ts';
import { NodeMetrics } from '../../../src/metrics/index.ts';
import { ReplicaHost, ReplicatedMap } from '../../../src/replica/index.ts';
import { GrpcRpcDriver } from '../../../src/transport/grpc/index.ts';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { STEADY } from '../../client/inquirers.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { OVER_GRPC, OVER_HTTP, PeerCluster } from '../../transport/peers/peer-cluster.ts';
import { graftHere } from '../graft-here.ts';

vi.setConfig({ testTimeout: 180_000 });

const printing = (code, text) => ({ code, stdout: expect.stringMatching(text) });
const failing = (code, text) => ({ code, stderr: expect.stringMatching(text) });

async function networkOf(transport, ids) {
  if (transport === 'NATS') {
    const server = await NatsServer.start();
    onTestFinished(() => server.stop());
    return {
      flags: ['--server', server.url],
      driverOf: () => new NatsRpcDriver({ servers: server.url }, { allowAdmin: true }),
    };
  }
  const [over, Driver] = transport === 'HTTP' ? [OVER_HTTP, HttpRpcDriver] : [OVER_GRPC, GrpcRpcDriver];
  const cluster = await PeerCluster.of(over, ids);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const { peers } = cluster;
  const driverOf = (id) => cluster.vacate(id).then(() => new Driver({ peers, allowAdmin: true }));
  return { flags: ['--endpoints', peers[ids[0]]], driverOf };
}

async function startHosts(transport, voters, options = {}) {
  const [folder, { flags, driverOf }] = [scratchDirectory(), await networkOf(transport, voters)];
  const common = {
    cluster: { name: 'shop', voters },
    timings: STEADY,
    timeoutMs: 60_000,
    handler: { asyncError: () => undefined },
    ...options,
  };
  const hosts = await Promise.all(
    voters.map(async (id) =>
      ReplicaHost.start({
        ...common,
        id,
        zone: id[0],
        initialClusterState: 'new',
        directory: join(folder, id),
        rpc: await driverOf(id),
      }),
    ),
  );
  onTestFinished(() => Promise.all(hosts.map((host) => host.close())));
  const graft = (line, more) => graftHere([...line.split(' '), '-c', 'shop', ...flags], more);
  const until = (line, expected) =>
    vi.waitFor(async () => expect(await graft(line)).toMatchObject(expected), { timeout: 30_000, interval: 250 });
  return { hosts, graft, until };
}

test.each(['NATS', 'HTTP', 'gRPC'])('over %s, a group is moved and shown, and 20,000 are listed', async (transport) => {
  const apply = vi.spyOn(CatalogueState.prototype, 'apply');
  onTestFinished(() => apply.mockRestore());
  const { hosts, graft, until } = await startHosts(transport, ['e1']);
  await hosts[0].open('tenant');
  await until('groups', printing(0, /^shop: 1 group, 0 waiting\n\n.*\ntenant +all hosts +e1 +e1\n$/));
  expect(await graft('groups move tenant --copies 1')).toMatchObject(printing(0, /policy +copies 1/));
  expect(await graft('groups show tenant')).toMatchObject(
    printing(0, /^tenant: at its target.*\ne1 +e +leader +yes +yes/s),
  );

  // Creating so many groups takes minutes, so the catalogue is given listings on hosts that do not exist.
  const names = Array.from({ length: 19_999 }, (_, at) => `größe-${at}`);
  const { listings } = apply.mock.contexts.at(-1);
  for (const [turn, name] of names.entries())
    listings.set(name, { name, number: 1e6 + turn, turn, seats: [], copies: 1, voters: ['x'] });
  const { groups } = JSON.parse((await graft('groups list --json')).stdout);
  for (const name of names) listings.delete(name);
  expect(groups.map(({ name }) => name)).toEqual([...names.sort(), 'tenant']);
});

test('a move and a removal print their progress, and the list outlasts the quorum', async () => {
  // A new copy starts only when the test has seen the progress.
  let gate = Promise.resolve();
  const holdCopies = () => {
    let onStderr = () => undefined;
    gate = new Promise((resolve) => (onStderr = resolve));
    return { onStderr };
  };
  const start = (options) => gate.then(() => ReplicatedMap.start(options));
  const { hosts, graft, until } = await startHosts('HTTP', ['e1', 'n1', 'w1', 'w2'], { copies: 3, start });
  const map = await hosts[0].open('tenant', { voters: ['e1', 'n1', 'w1'] });
  await map.set('plan', 'gold');
  await until(
    'status',
    printing(0, /\nw2 +w +0 .*copies by zone: 1 in e, 1 in n, 1 in w\nzone w has 2 of the 4 votes/s),
  );
  const registry = new prom.Registry();
  new NodeMetrics({ prom, registry }).watch(hosts[0].election);
  expect(await registry.metrics()).toContain('graft_host_copies{cluster="shop",id="e1",zone="e"} 1');

  expect(await graft('groups show typo')).toMatchObject(failing(5, /no group "typo": see graft groups list/));
  expect(await graft('groups move tenant --voters e1')).toMatchObject(failing(2, /either --hosts.*whole cluster/));
  expect(await graft('groups move tenant --hosts e1,x')).toMatchObject(failing(5, /"x", and the hosts are/));
  expect(await graft('groups move tenant --copies 5')).toMatchObject(failing(5, /only these hosts/));

  const [move, held, ctrlC] = ['groups move tenant --hosts w2,e1,n1', holdCopies(), new AbortController()];
  expect(await graft(move, { signal: ctrlC.signal, onStderr: () => ctrlC.abort() })).toMatchObject(
    failing(10, /It goes on/),
  );
  await until('status', { stdout: expect.stringContaining('; 1 moving') });
  expect(await graft(move, held)).toMatchObject({
    ...failing(0, /^moving "tenant": its copy on w2 has not joined the group yet\n/),
    ...printing(0, /at its target.*target +e1, n1, w2/s),
  });
  expect(await graft('groups move tenant --copies 3')).toMatchObject({ code: 0 });
  expect(await graft('members remove w2', holdCopies())).toMatchObject(failing(0, /^removing w2: 1 copy left/));
  expect(await map.get('plan')).toBe('gold');

  await Promise.all(hosts.slice(1).map((host) => host.close()));
  await until('groups', printing(3, /tenant +copies 3 +e1,n1,w1 .*noQuorum\n\n! e1 reaches no leader/));
});
