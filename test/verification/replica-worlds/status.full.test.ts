import * as prom from 'prom-client';
import { expect, test } from 'vitest';
import { parseClusterName } from '../../../src/base/names.ts';
import { troublesOf } from '../../../src/client/problems.ts';
import { NodeMetrics } from '../../../src/metrics/index.ts';
import { isRefusal, readArrival } from '../../../src/transport/control/node-report.ts';
import { SimulatedReplicas } from './simulated-replicas.ts';

test('status, metrics and clients show a replica while it does not count, and not before', async () => {
  const world = await SimulatedReplicas.start();
  const { leader } = world;
  const follower = world.replicas.find((machine) => machine !== leader);
  if (leader === undefined || follower === undefined) throw new Error('nobody leads');
  const { election } = follower.replica;
  const registry = new prom.Registry();
  const metrics = new NodeMetrics({ prom, registry }).watch(election);
  const shown = async () => {
    const payload = Buffer.from(JSON.stringify({ v: 1, ...election.status() }));
    const report = readArrival({ payload, roundTripMs: 1 }, parseClusterName('tally'));
    if (report === undefined || isRefusal(report)) throw new Error('no report');
    const gauge = /^graft_replica_counts\S* (\d)$/m.exec(await registry.metrics())?.[1];
    const { lastIndex, commitIndex, appliedIndex, counts } = report.replica ?? {};
    return { lastIndex, commitIndex, appliedIndex, counts, gauge, troubles: troublesOf([report], undefined) };
  };
  await world.settled(follower.replica.propose('first'));
  const { lastIndex } = follower.tally;
  const indexes = { lastIndex, commitIndex: lastIndex, appliedIndex: lastIndex };
  expect(await shown()).toEqual({ ...indexes, counts: true, gauge: '1', troubles: [] });

  follower.isDiskFull = true;
  await world.settled(leader.replica.propose('second'));
  await world.until(() => follower.errors.includes('LOG_WRITE_FAILED'));
  const troubles = [expect.stringContaining(`${follower.id} does not count yet`)];
  expect(await shown()).toEqual({ ...indexes, counts: false, gauge: '0', troubles });
  metrics.close();
});
