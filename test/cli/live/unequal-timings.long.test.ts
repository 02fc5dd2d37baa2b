// The margins of `graft run` follow the lease, which is shorter while a voter has shorter timings (rule 8).
import { expect, test, vi } from 'vitest';
import { MemoryLog, Node } from '../../../src/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { GraftProcess } from '../graft-process.ts';
import { RunStage } from './run-stage.ts';

const stage = new RunStage();

test('a program keeps running while the lease falls below --warn-before and grows again', async () => {
  const { url } = stage.server;
  const log = new MemoryLog();
  const startVoter = (ms) => {
    const timings = { electionTimeoutMinMs: ms, electionTimeoutMaxMs: ms };
    const cluster = { name: 'rolling', voters: ['a', 'b'] };
    return Node.start({ id: 'b', cluster, priority: 0, timings, log, rpc: new NatsRpcDriver({ servers: url }) });
  };
  let voter = await startVoter(6_000);
  await using leader = await GraftProcess.start([
    ...['run', '--cluster', 'rolling', '--voters', 'a,b', '--id', 'a', '--log', `${stage.folder}/a.json`, '--json'],
    ...['--server', url, '--election-timeout-min', '6s', '--election-timeout-max', '6s', '--warn-before', '3s'],
    ...['--', 'sh', '-c', 'while :; do echo tick; sleep 0.1; done'],
  ]);
  const wasStopped = () => /"what":"(terminated|killed)"/.test(leader.stderr);
  const runsFor = async (ticks) => {
    const length = leader.stdout.length + ticks * 'tick\n'.length;
    await vi.waitUntil(() => leader.stdout.length >= length || wasStopped(), 30_000);
    expect(wasStopped(), leader.stderr).toBe(false);
  };
  try {
    await runsFor(1);
    await voter.close();
    voter = await startVoter(3_000);
    await runsFor(35);
    await voter.close();
    voter = await startVoter(6_000);
    await runsFor(10);
  } finally {
    await voter.close();
  }
  await leader.says(/"what":"terminated"/);
});
