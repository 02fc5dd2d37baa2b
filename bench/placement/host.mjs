// A host whose groups have three copies: node --expose-gc host.mjs <JSON>. Like `graft kv`, it serves /kv/KEY, where the number
// in the key selects the group. POST /ORDER runs one of the orders below, with JSON in both directions.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json, text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const { library, natsUrl, port, groups, options } = JSON.parse(process.argv[2]);
const { ReplicaHost, ReplicatedMap } = await import(pathToFileURL(join(library, 'replica/index.js')).href);
const { NatsRpcDriver } = await import(pathToFileURL(join(library, 'transport/nats/index.js')).href);

const names = Array.from({ length: groups }, (_, at) => `g${at}`);
let starts = 0;
/** How long each group that has moved here had four voters. */
const windowsMs = [];

const host = await ReplicaHost.start({
  ...options,
  initialClusterState: 'new',
  copies: 3,
  rpc: new NatsRpcDriver({ servers: natsUrl }),
  handler: { asyncError: () => undefined },
  serve: (map, { key, value }) => (value === undefined ? map.get(key) : map.set(key, value)),
  async start(given) {
    const map = await ReplicatedMap.start({ ...given, historyBytes: 1_024 });
    starts += 1;
    if (options.join) void watchMove(map.replica);
    return map;
  },
});

async function watchMove({ members, election }) {
  const voters = () => members.peek().filter(({ role }) => role === 'voter');
  const until = async (condition) => {
    while (election.state !== 'CLOSED' && !condition()) await sleep(10);
    return performance.now();
  };
  const promotedMs = await until(() => voters().some(({ id }) => id === host.id));
  windowsMs.push((await until(() => voters().length <= 3)) - promotedMs);
}

async function timed(action) {
  const begunMs = performance.now();
  await action();
  return performance.now() - begunMs;
}

const orders = {
  status: () => ({ ...host.status(), starts, windowsMs, catalogueIndex: host.election.status().replica.lastIndex }),
  /** The bytes that the kernel has sent to the disk for this process. Only Linux tells. */
  writtenBytes: () =>
    process.platform === 'linux' ? Number(/^write_bytes: (\d+)/m.exec(readFileSync('/proc/self/io', 'utf8'))[1]) : 0,
  async heapBytes() {
    globalThis.gc();
    await sleep(20);
    globalThis.gc();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  },
  /** Alternates between a call to a group that is elsewhere, and a write through a local follower. */
  async latencies({ turns }) {
    const remote = names.filter((name) => host.peek(name) === undefined);
    const followers = names.map((name) => host.peek(name)).filter((map) => map?.replica.election.isLeader() === false);
    const [callMs, followerMs] = [[], []];
    for (let turn = 0; turn < turns; turn++) {
      callMs.push(await timed(() => host.call(remote[turn % remote.length], { key: 'probe', value: 'x' })));
      followerMs.push(await timed(() => followers[turn % followers.length].set('probe', 'x')));
    }
    return { callMs, followerMs };
  },
  backup: ({ directory }) => host.backup(directory),
  restoreAll: ({ directory }) => host.restoreAll(directory),
};

async function answer(request) {
  const [, route, key] = request.url.split('/');
  if (route !== 'kv') return JSON.stringify(await orders[route](await json(request)));
  const name = names[Number(/\d+/.exec(key)) % groups];
  if (request.method === 'GET') return await host.call(name, { key });
  return JSON.stringify(await host.call(name, { key, value: await text(request) }));
}

createServer({ keepAliveTimeout: 0 }, (request, response) => {
  answer(request).then(
    (body) => response.writeHead(body === undefined ? 404 : 200).end(body),
    (error) => response.writeHead(500).end(`${error.code}: ${error.message}`),
  );
}).listen(port, '127.0.0.1');
