// A pool whose voters run inside its members, for tests. Run it three times, with the arguments v1, v2 and v3.
// Before the first start, run `graft init v1 v2 v3`.
import { NatsRpcDriver } from 'graft-election/nats';
import { Pool, Voter } from 'graft-election/pool';

const id = process.argv[2] ?? 'v1';
const rpc = new NatsRpcDriver({ servers: 'nats://127.0.0.1:4222' });
await Voter.start({ id, voters: ['v1', 'v2', 'v3'], directory: `./${id}`, rpc });
const pool = await Pool.join({ name: 'orders', rpc });
await pool.lead('nightly-report', ({ term }) => console.log(`${pool.member} leads with token ${term}`));
