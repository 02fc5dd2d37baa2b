// A Node.js service of the case `node`: one process with a client, or with a replica of the map.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { takeOrders } from '../replica/orders.mjs';
import { sendRequests } from './clients.mjs';

/** `folder` is a build of this library, or the package etcd3. */
const { kind, folder, endpoints, direct, caFile, id, peers, directory } = JSON.parse(process.argv[2]);
const entryPoint = (name) => import(pathToFileURL(join(folder, name, 'index.js')).href);

const STORES = {
  async ReplicatedMap() {
    const { ReplicatedMap } = await entryPoint('replica');
    const { HttpRpcDriver } = await entryPoint('transport/http');
    const cluster = { name: 'bench', voters: Object.keys(peers) };
    return await ReplicatedMap.start({
      id,
      cluster,
      initialClusterState: 'new',
      directory,
      rpc: new HttpRpcDriver({ peers }),
    });
  },

  async KvClient() {
    const { KvClient } = await entryPoint('client');
    return new KvClient({ endpoints, direct, tls: caFile && { caFile } });
  },

  etcd3() {
    const { Etcd3 } = createRequire(import.meta.url)(folder);
    const client = new Etcd3({ hosts: endpoints, credentials: caFile && { rootCertificate: readFileSync(caFile) } });
    return { set: (key, value) => client.put(key).value(value).exec(), get: (key) => client.get(key).string() };
  },
};

const store = await STORES[kind]();
await takeOrders({
  isWritable: () =>
    store.set('up', 'up').then(
      () => true,
      () => false,
    ),
  leads: () => store.replica.election.isLeader(),
  load: (order) => sendRequests([store], order),
});
