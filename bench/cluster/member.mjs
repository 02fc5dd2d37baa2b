// One member of a benchmark's cluster, in a process of its own: node member.mjs <JSON>. Reports its events to its
// parent. Times are by the machine's monotonic clock, which all processes share. SIGTERM closes it in good order.
import { writeFileSync } from 'node:fs';

const { id, voters, servers, log, library, timings } = JSON.parse(process.argv[2]);
const { Node } = await import(library.main);
const { NatsRpcDriver } = await import(library.nats);

const now = () => Number(process.hrtime.bigint()) / 1e6;
const tell = (fact) => process.connected && process.send({ id, atMs: now(), ...fact });

/** A driver that notes when the leader was last heard. A failover is measured from there as well as from the kill. */
class Listening {
  heardAtMs;
  #driver = new NatsRpcDriver({ servers });

  init(context, signal) {
    const receive = (message) => {
      if (message.kind === 'heartbeat') this.heardAtMs = now();
      context.receive(message);
    };
    return this.#driver.init({ ...context, receive }, signal);
  }

  broadcast(message) {
    this.#driver.broadcast(message);
  }

  send(to, message) {
    this.#driver.send(to, message);
  }

  close() {
    return this.#driver.close();
  }
}

const rpc = new Listening();
const handler = {
  asyncError: ({ code }) => tell({ kind: 'error', code }),
  stateChange({ from, to, term }) {
    const atMs = now();
    if (to === 'LEADER') tell({ kind: 'gained', term, atMs });
    if (from === 'LEADER') tell({ kind: 'lost', term, atMs });
    if (to === 'CANDIDATE') tell({ kind: 'candidate', term, atMs, heardAtMs: rpc.heardAtMs });
  },
};

const node = await Node.start({
  cluster: { name: 'bench', voters },
  id,
  rpc,
  handler,
  log,
  timings,
});
node.on('leaderChange', ({ leader, term }) => leader !== undefined && tell({ kind: 'follows', leader, term }));
if (node.leader !== undefined) tell({ kind: 'follows', leader: node.leader, term: node.term });
tell({ kind: 'ready' });

process.on('message', ({ order, ms }) => {
  if (order === 'stepDown') void node.stepDown();
  if (order === 'block') {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    // The report comes after the messages that waited have been handled.
    setTimeout(() => tell({ kind: 'blocked', ms }), 1_000);
  }
});
process.on('disconnect', () => process.exit());
process.on('SIGTERM', async () => {
  await node.close();
  process.exit();
});
process.on('uncaughtException', (error) => {
  writeFileSync(2, `${id}: ${error.stack}\n`);
  process.exit(1);
});
