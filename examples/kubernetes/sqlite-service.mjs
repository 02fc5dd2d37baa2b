// A replicated SQLite database for deploy/kubernetes/store.yaml. Replace the route with your own.
import * as prom from '@prometheus-io/client';
import { NodeMetrics } from 'graft-election/metrics';
import { NatsRpcDriver } from 'graft-election/nats';
import { Replica } from 'graft-election/replica';
import { SqliteStateMachine } from 'graft-election/sqlite';
import { createReplicaServer, drain } from './replica-server.mjs';

const { CLUSTER, NODE_ID, VOTERS, NATS_URL, DATA_DIR, PORT } = process.env;
if (!DATA_DIR) throw new Error('DATA_DIR is not set: give the folder in which this process keeps its data');

// A container's first process ignores SIGTERM unless it has a handler, so this comes before the start.
let stop = () => process.exit();
process.on('SIGTERM', () => stop());

const replica = await Replica.start({
  cluster: { name: CLUSTER, voters: VOTERS?.split(',') },
  id: NODE_ID,
  join: true, // pods that are not in VOTERS join the running cluster
  rpc: new NatsRpcDriver({ servers: NATS_URL }, { allowAdmin: true }), // for backups and graft members
  directory: `${DATA_DIR}/log`,
  logger: console,
  machine: new SqliteStateMachine({
    folderOf: () => `${DATA_DIR}/db`,
    migrations: ['CREATE TABLE visits (id INTEGER PRIMARY KEY, count INTEGER)'],
  }),
});
const registry = new prom.Registry();
new NodeMetrics({ prom, registry }).watch(replica.election);

const server = createReplicaServer({
  election: replica.election,
  registry,
  // Reads fail if a migration has failed. Without this check, the rollout would go on until no pod can serve.
  checkReady: () => replica.read(() => true),
  routes: {
    'POST /visits': async () => {
      const [{ count }] = await replica.propose([
        'INSERT INTO visits VALUES (1, 1) ON CONFLICT DO UPDATE SET count = count + 1 RETURNING count',
      ]);
      return count;
    },
  },
}).listen(Number(PORT));

stop = async () => {
  await drain(server);
  await replica.close();
};
