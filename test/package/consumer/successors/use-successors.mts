// A user's program with only the successors of nats 2 and prom-client. `npm run check:package` compiles and runs it as an
// ES module and as CommonJS.
import { join } from 'node:path';
import { connect } from '@nats-io/transport-node';
import * as prom from '@prometheus-io/client';
import { Node } from 'graft-election';
import { NodeMetrics, PoolMetrics } from 'graft-election/metrics';
import { NatsRpcDriver } from 'graft-election/nats';
import { Pool } from 'graft-election/pool';
import { ThreadedNode } from 'graft-election/thread';

async function main(servers = '', folder = '', name = ''): Promise<void> {
  const connection = await connect({ servers });
  const registry = new prom.Registry();
  const linesOf = async (pattern: RegExp) =>
    (await registry.metrics()).split('\n').filter((line) => pattern.test(line));
  const until = async (pattern: RegExp, count: number) => {
    while ((await linesOf(pattern)).length < count) await new Promise((resolve) => setTimeout(resolve, 20));
  };

  const optionsOf = (id: string) => ({ cluster: { name, voters: ['a', 'b', 'c'] }, id, log: join(folder, id) });
  const nodes = await Promise.all([
    Node.start({ ...optionsOf('a'), rpc: new NatsRpcDriver(connection) }),
    Node.start({ ...optionsOf('b'), rpc: new NatsRpcDriver({ servers }) }),
    ThreadedNode.start({ ...optionsOf('c'), rpc: { nats: { servers } } }),
  ]);
  const nodeMetrics = new NodeMetrics({ prom, registry });
  for (const node of nodes) nodeMetrics.watch(node);

  const pools = await Promise.all([connection, { servers }].map((jetstream) => Pool.join({ name, jetstream })));
  const poolMetrics = new PoolMetrics({ prom, registry });
  for (const pool of pools) poolMetrics.watchMember(pool);
  const work = pools.map((pool, index) => pool.lead(`job-${index}`, () => undefined));

  await until(/^graft_knows_leader.* 1$/, 3);
  await until(/^graft_lease_renewals_total.* [1-9]/, 1);
  await until(/^graft_heartbeat_round_trip_seconds_count.* [1-9]/, 1);
  await until(/^graft_pool_is_leader.* 1$/, 2);
  await Promise.all([...nodes, ...pools].map((each) => each.close()));
  await Promise.all(work);
  await connection.close();
  console.log(`series of closed nodes: ${(await linesOf(/cluster="/)).length}`);
}

void main(...process.argv.slice(2));
