// A service with a Node.
import { Node } from 'graft-election';
import { NatsRpcDriver } from 'graft-election/nats';
import { followOrders, reportError, serve, settings, work } from './service.mjs';

const { id, voters, path, servers } = settings;
const node = await Node.start({
  cluster: { name: 'reports', voters },
  id,
  log: path,
  rpc: new NatsRpcDriver({ servers }),
  handler: { asyncError: reportError },
});
serve(node);
void followOrders(async (to) => node.isLeader() && (await node.transfer({ to })));
await node.lead((leadership) => work('main', leadership));
