// One process of the floor of the benchmark `idle`: the README's program, or, without a library, bare nats.js that sends as
// many messages.
const { id, voters, servers, library, log } = JSON.parse(process.argv[2]);

function cpuMs(since) {
  const { user, system } = process.cpuUsage(since);
  return (user + system) / 1_000;
}

async function startNode() {
  const [{ ChanHandler, Node }, { NatsRpcDriver }] = await Promise.all([import(library.main), import(library.nats)]);
  const [rpc, handler] = [new NatsRpcDriver({ servers }), new ChanHandler()];
  const logger = { debug() {}, info() {}, warn() {}, error: console.error };
  const node = await Node.start({ id, cluster: { name: 'reports', voters }, rpc, handler, log, logger });
  await node.untilLeader();
}

async function startBare() {
  const { connect } = await import('nats');
  const connection = await connect({ servers });
  const payload = new Uint8Array(32);
  if (id === voters[0]) {
    connection.subscribe('response', { callback() {} });
    setInterval(() => connection.publish('heartbeat', payload), 100);
  } else connection.subscribe('heartbeat', { callback: () => connection.publish('response', payload) });
  await connection.flush();
}

await (library === undefined ? startBare() : startNode());
process.send({ kind: 'started', cpuMs: cpuMs() });
process.on('disconnect', () => process.exit());
process.on('message', ({ ms }) => {
  const before = process.cpuUsage();
  setTimeout(() => process.send({ kind: 'measured', cpuMsPerMinute: (cpuMs(before) / ms) * 60_000 }), ms);
});
