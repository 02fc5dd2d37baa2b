// A user's programs in one process: three voters, and three copies of a service of which one leads. `npm run check:package`
// compiles it with both clients and runs it against the packed tarball and a real server.
import { join } from 'node:path';
import { NatsRpcDriver } from 'graft-election/nats';
import { Pool, Voter } from 'graft-election/pool';

const [servers = '', folder = ''] = process.argv.slice(2);
const rpc = new NatsRpcDriver({ servers });
const voters = await Promise.all(
  ['v1', 'v2', 'v3'].map((id) =>
    Voter.start({
      id,
      voters: ['v1', 'v2', 'v3'],
      initialClusterState: 'new',
      directory: join(folder, id),
      rpc,
      promiseMs: 3_000,
    }),
  ),
);
const copies = await Promise.all([1, 2, 3].map(() => Pool.join({ name: 'consumer', rpc })));
const led = new AbortController();
const work = copies.map((pool) =>
  pool.lead(
    'job',
    async ({ term, signal, isLeader }) => {
      console.log(`leads: ${isLeader()}, with a token from 1: ${term >= 1}, aborted: ${signal.aborted}`);
      led.abort();
    },
    { signal: led.signal },
  ),
);
await Promise.allSettled(work);
await Promise.all(copies.map((pool) => pool.close()));
await Promise.all(voters.map((voter) => voter.close()));
