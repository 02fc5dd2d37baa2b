// A member of a pool, with voters, on JetStream or on PostgreSQL. It takes part in a named election and in a group of shards.
import { NatsRpcDriver } from 'graft-election/nats';
import { Pool } from 'graft-election/pool';
import { followOrders, report, reportError, serve, settings, work } from './service.mjs';

const { id, servers, shards, promiseMs, isOnJetstream, postgres, schedule } = settings;
const bucket = isOnJetstream ? { jetstream: { servers } } : postgres && { postgres, initTimeoutMs: 30_000 };
const backend = bucket ? { ...bucket, promiseMs } : { rpc: new NatsRpcDriver({ servers }) };
const pool = await Pool.join({ name: 'orders', member: id, ...backend });
pool.on('asyncError', reportError);
serve(pool);
// A pool cannot name the successor. With two members, it is the other one.
void followOrders(async () => pool.isLeader('main') && (await pool.stepDown('main')));
await Promise.all([
  pool.lead('main', (leadership) => work('main', leadership)),
  pool.lead({ shards }, (leadership) => work(`shard.${leadership.shard}`, leadership)),
  schedule &&
    pool.schedule('tick', schedule, ({ scheduledAt, attempt }) =>
      report({ kind: 'run', scheduledMs: scheduledAt.getTime(), attempt }),
    ),
]);
