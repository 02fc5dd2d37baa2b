// One node of transport-setup.mjs, in a process of its own. Reports its events to its parent. Times are by the
// machine's monotonic clock, which all processes share.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const { transport, id, voters, library, log, natsUrl, peers, tls, isDeaf } = JSON.parse(process.argv[2]);
const load = (file) => import(pathToFileURL(join(library, file)).href);
const { FileLog, Node } = await load('index.js');
const now = () => Number(process.hrtime.bigint()) / 1e6;

async function driver() {
  if (transport === 'nats') {
    const { NatsRpcDriver } = await load('transport/nats/index.js');
    return new NatsRpcDriver({ servers: natsUrl });
  }
  if (transport === 'grpc') {
    const { GrpcRpcDriver } = await load('transport/grpc/index.js');
    return new GrpcRpcDriver({ peers });
  }
  const { HttpRpcDriver } = await load('transport/http/index.js');
  if (!isDeaf) return new HttpRpcDriver({ peers, ...(tls && { tls }) });
  /** A driver that does not tell its node about a peer that is gone. */
  class SilentDriver extends HttpRpcDriver {
    init(context, signal) {
      return super.init({ ...context, peerGone: undefined }, signal);
    }
  }
  return new SilentDriver({ peers });
}

/** The arrival of the latest heartbeat, from which a failover counts. */
let heartbeatAtMs;

function recordingHeartbeats(rpc) {
  const init = rpc.init.bind(rpc);
  rpc.init = (context, signal) => {
    const receive = (message) => {
      if (message.kind === 'heartbeat' && message.leader !== id) heartbeatAtMs = now();
      context.receive(message);
    };
    return init({ ...context, receive }, signal);
  };
  return rpc;
}

const node = await Node.start({
  cluster: { name: `bench-${transport}`, voters },
  id,
  rpc: recordingHeartbeats(await driver()),
  // Errors are ignored, since the parent prints nothing but figures.
  handler: { asyncError: () => undefined },
  log: new FileLog(log),
});
node.on('elected', ({ term }) => process.send({ kind: 'gained', id, term, atMs: now(), heartbeatAtMs }));
node.on('leaderChange', ({ leader, term }) => leader && process.send({ kind: 'follows', id, leader, term }));
if (node.leader) process.send({ kind: 'follows', id, leader: node.leader, term: node.term });
process.send({ kind: 'ready', id });
process.on('message', async ({ order }) => {
  if (order === 'heir') process.send({ kind: 'heir', id, heir: node.status().heir });
  if (order !== 'stepDown') return;
  process.send({ kind: 'steppingDown', id, atMs: now() });
  await node.stepDown();
});
process.on('disconnect', () => process.exit());
