// A service with a Node.
import { Node } from 'graft-election';
import { NatsRpcDriver } from 'graft-election/nats';
import { followOrders, reportError, serve, settings, work } from './service.mjs';

const { id, voters, path, servers, minLeadMs = 0 } = settings;
const node = await Node.start({
  cluster: { name: 'reports', voters },
  id,
  log: path,
  rpc: new NatsRpcDriver({ servers }),
  handler: { asyncError: reportError },
});
serve(node);
let electedAtMs = Number.POSITIVE_INFINITY;
const mayTransfer = () => node.isLeader() && performance.now() - electedAtMs >= minLeadMs;
void followOrders(async (to) => mayTransfer() && (await node.transfer({ to })));
await node.lead(async (leadership) => {
  electedAtMs = performance.now();
  await work('main', leadership);
  electedAtMs = Number.POSITIVE_INFINITY;
});
