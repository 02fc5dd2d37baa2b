// A user's programs in one process: three copies of a service that share a map. `npm run check:package` compiles it with both
// clients and runs it against the packed tarball and a real server.
import { join } from 'node:path';
import { NatsRpcDriver } from 'graft-election/nats';
import { Replica, ReplicatedMap, type StateMachine } from 'graft-election/replica';

const [servers = '', folder = ''] = process.argv.slice(2);
const cluster = { name: 'consumer-map', voters: ['a', 'b', 'c'] };
const start = (id: string) => {
  return ReplicatedMap.start<number>({
    cluster,
    id,
    rpc: new NatsRpcDriver({ servers }),
    initialClusterState: 'new',
    directory: join(folder, id),
  });
};
const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')]);
await a.replica.election.untilLeader();
await a.set('x', 1);
await b.update('x', (now = 0) => now + 1);
console.log(`x is ${await c.get('x')}`);
await Promise.all([a, b, c].map((map) => map.close()));

/** The types of a state machine reach its replica. */
export async function countIn(machine: StateMachine<string, number> & { readonly count: number }): Promise<number> {
  const rpc = new NatsRpcDriver({ servers });
  await using replica = await Replica.start({
    cluster,
    id: 'a',
    rpc,
    initialClusterState: 'new',
    directory: folder,
    machine,
  });
  const result: number = await replica.propose('more');
  return result + (await replica.read(({ count }) => count));
}
