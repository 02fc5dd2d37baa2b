// A host with one replicated map per tenant, for deploy/kubernetes/store.yaml. Replace the route with your own.
import * as prom from '@prometheus-io/client';
import { NodeMetrics } from 'graft-election/metrics';
import { NatsRpcDriver } from 'graft-election/nats';
import { ReplicaHost } from 'graft-election/replica';
import { serveBackups } from './backup-server.mjs';
import { createReplicaServer, drain } from './replica-server.mjs';

const { CLUSTER, NODE_ID, VOTERS, NATS_URL, DATA_DIR, PORT } = process.env;
const { BACKUP_DIR, BACKUP_PORT = '8081' } = process.env;
if (!DATA_DIR) throw new Error('DATA_DIR is not set: give the folder in which this process keeps its data');

// A container's first process ignores SIGTERM unless it has a handler, so this comes before the start.
let stop = () => process.exit();
process.on('SIGTERM', () => stop());

const host = await ReplicaHost.start({
  cluster: { name: CLUSTER, voters: VOTERS?.split(',') },
  id: NODE_ID,
  join: true, // pods that are not in VOTERS join the running cluster
  rpc: new NatsRpcDriver({ servers: NATS_URL }, { allowAdmin: true }), // for backups and graft members
  directory: `${DATA_DIR}/log`,
  logger: console,
  copies: 3,
  timings: 'relaxed',
  // Updates of one key run one after the other, so a busy counter needs several keys or a state machine of your own.
  serve: (map, key) => map.update(key, (count = 0) => count + 1),
});
const registry = new prom.Registry();
new NodeMetrics({ prom, registry }).watch(host.election);

const server = createReplicaServer({
  election: host.election,
  registry,
  routes: {
    // A call creates the group if necessary, so take the tenant's name from an authenticated request.
    'POST /visits': () => host.call('acme', 'visits'),
  },
}).listen(Number(PORT));
const servers = [server];
if (BACKUP_DIR) servers.push(serveBackups({ host, directory: BACKUP_DIR, port: Number(BACKUP_PORT) }));

stop = async () => {
  await Promise.all(servers.map(drain));
  await host.close();
};
