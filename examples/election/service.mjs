import { ChanHandler, Node } from 'graft-election';
import { NatsRpcDriver } from 'graft-election/nats';

const id = process.argv[2];
const cluster = { name: 'reports', voters: ['a', 'b', 'c'] };
const rpc = new NatsRpcDriver({ servers: process.env.NATS_URL ?? 'nats://127.0.0.1:4222' });
const handler = new ChanHandler();
const node = await Node.start({ id, cluster, rpc, handler, log: `./graft-${id}.vote`, logger: console });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => node.close());

for await (const { to, term } of handler.stateChanges()) {
  if (to === 'LEADER') console.log(`${id} leads term ${term}`);
}
