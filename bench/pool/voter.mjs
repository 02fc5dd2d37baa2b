// One voter of a pool, in a process of its own: node voter.mjs <JSON>. SIGTERM ends it.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { measureOnOrder } from './usage.mjs';

const { id, voters, library, natsUrl, directory } = JSON.parse(process.argv[2]);
const load = (file) => import(pathToFileURL(join(library, file)).href);
const { Voter } = await load('pool/index.js');
const { NatsRpcDriver } = await load('transport/nats/index.js');

await Voter.start({ id, voters, initialClusterState: 'new', directory, rpc: new NatsRpcDriver({ servers: natsUrl }) });
measureOnOrder();
process.send({ ready: id });
process.on('disconnect', () => process.exit());
