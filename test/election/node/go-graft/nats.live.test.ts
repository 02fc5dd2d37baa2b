/** An election over a real server, in real time. Counterpart of the NATS test of nats-io/graft. */
import { setTimeout } from 'node:timers/promises';
import { connect } from 'nats';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../../scripts/harness/nats-server.mjs';
import { MemoryLog, Node } from '../../../../src/index.ts';
import { NatsRpcDriver } from '../../../../src/transport/nats/index.ts';
import { STEADY } from '../../../client/inquirers.ts';

const GENEROUS = { timeout: 30_000, interval: 10 };

test('five nodes on a nats-server elect one stable leader, and elect another when it closes', async () => {
  const server = await NatsServer.start();
  onTestFinished(() => server.stop());
  const voters = ['a', 'b', 'c', 'd', 'e'];
  const nodes = await Promise.all(
    voters.map(async (id) => {
      const connection = await connect({ servers: server.url });
      onTestFinished(() => connection.close());
      const node = await Node.start({
        cluster: { name: 'nats_test', voters },
        id,
        rpc: new NatsRpcDriver(connection),
        log: new MemoryLog(),
        timings: STEADY,
      });
      onTestFinished(() => node.close());
      return node;
    }),
  );
  const states = (of: readonly Node[]): string[] => of.map(({ state }) => state).sort();
  await vi.waitFor(() => expect(states(nodes)).toEqual([...Array(4).fill('FOLLOWER'), 'LEADER']), GENEROUS);
  const leader = nodes.find((node) => node.isLeader());
  const term = leader?.term;

  // A fixed sleep, because the leader must stay the same for as long as an election would take.
  await setTimeout(STEADY.electionTimeoutMaxMs);
  expect(leader?.fencingToken).toBe(term);

  await leader?.close();
  const rest = nodes.filter((node) => node !== leader);
  await vi.waitFor(() => expect(states(rest)).toEqual([...Array(3).fill('FOLLOWER'), 'LEADER']), GENEROUS);
});
