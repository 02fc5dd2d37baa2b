// A CommonJS service: a node, a node in a thread, a pool with its voter, and a driver of its own.
const assert = require('node:assert/strict');
const { GraftError, MemoryLog, Node } = require('graft-election');
const { ClusterClient } = require('graft-election/client');
const { decodeFrame } = require('graft-election/driver');
const { NatsInquirer, NatsRpcDriver } = require('graft-election/nats');
const { Pool, Voter } = require('graft-election/pool');
const { ThreadedNode } = require('graft-election/thread');
const { connect } = require('nats');

const nats = { servers: process.env.NATS_URL, timeout: 60_000 };
const options = { initTimeoutMs: 60_000 };

async function main() {
  const { eventually, timings } = await import('./support.mjs');
  const connection = await connect(nats);
  const cluster = { name: 'commonjs', voters: ['a', 'b'] };
  const rpc = new NatsRpcDriver(connection, options);
  const codes = [];
  const handler = { asyncError: ({ code }) => codes.push(code) };
  const [node, threaded, voter] = await Promise.all([
    Node.start({ cluster, id: 'a', rpc, handler, log: new MemoryLog(), timings, priority: 0 }),
    ThreadedNode.start({ cluster, id: 'b', rpc: { nats, options }, log: './b.json', timings }),
    Voter.start({
      id: 'v1',
      voters: ['v1'],
      directory: './v1',
      rpc: new NatsRpcDriver(nats, options),
      promiseMs: 2_000,
    }),
  ]);
  const pool = await Pool.join({ name: 'orders', rpc: new NatsRpcDriver(nats, options) });

  const client = new ClusterClient({ cluster: cluster.name, inquirer: new NatsInquirer(nats) });
  assert.equal(await node.untilLeader(), 'b');
  await eventually(async () => (await client.status({ limitMs: 5_000 })).leader === 'b' && threaded.isLeader());
  // Terms begin at the time in milliseconds.
  assert.ok(node.term > 2 ** 32);
  assert.equal(node.status().pid, process.pid);
  const token = await new Promise((resolve) => void pool.lead('report', ({ term }) => resolve(term)));
  assert.ok(token > 2 ** 32);
  assert.throws(() => decodeFrame(Uint8Array.of(255, 255, 255)), GraftError);

  // A node closes when the user's connection has closed for good.
  const rejected = assert.rejects(
    node.lead(() => {}),
    { code: 'DRIVER_CLOSED' },
  );
  await connection.close();
  await rejected;
  await eventually(() => node.state === 'CLOSED' && codes.includes('DRIVER_CLOSED'));

  await Promise.all([client.close(), threaded.close(), pool.close()]);
  await voter.close();

  // A node warms its driver up when it starts, unless the process is busy just then.
  await eventually(async () => {
    let warmUps = 0;
    const silent = { async init() {}, broadcast() {}, send() {}, async close() {}, warmUp: () => void warmUps++ };
    await (await Node.start({ cluster, id: 'a', rpc: silent, log: new MemoryLog() })).close();
    return warmUps > 0;
  });
}

// If main() never settles, the process must not end as if it had succeeded.
process.exitCode = 1;
main().then(() => {
  process.exitCode = 0;
});
