// One of three processes with many groups: node --expose-gc member.mjs <JSON>. The groups belong to a ReplicaHost, or are
// separate replicas on one NatsLink. Their state machines keep nothing. cluster.mjs describes the orders.
import { writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { load, takeOrders } from '../replica/orders.mjs';
import { median } from '../statistics.mjs';

const { system, place, library, natsUrl, directory, payloadBytes, timings } = JSON.parse(process.argv[2]);
const { Replica, ReplicaHost } = await import(pathToFileURL(join(library, 'replica/index.js')).href);
const { NatsLink, NatsRpcDriver } = await import(pathToFileURL(join(library, 'transport/nats/index.js')).href);

const CREATIONS_AT_ONCE = 256;
const PROBE_INTERVAL_MS = 10;
const voters = ['a', 'b', 'c'];
const payload = new Uint8Array(payloadBytes);
const machine = { apply: () => undefined, snapshot: () => [], restore: () => undefined };
const codec = { encode: (bytes) => bytes, decode: (bytes) => bytes, readsInPlace: true };
// Errors are ignored, since the parent prints nothing but figures.
const common = { id: voters[place], timings, timeoutMs: 120_000, handler: { asyncError: () => undefined } };

/** The running replicas, by the number of their group. */
const replicas = new Map();
let host;
let deposed = 0;
const onDeposed = () => {
  deposed += 1;
};

async function startReplica(options, group) {
  const replica = await Replica.start({ ...options, machine: { ...machine }, codec });
  replica.election.on('deposed', onDeposed);
  replicas.set(Number(group), replica);
  return replica;
}

/** Returns the function that starts a group. A host creates it on the other hosts too, and restarts it by itself. */
async function connect() {
  const source = system === 'separate' ? new NatsLink({ servers: natsUrl }) : { servers: natsUrl };
  if (system !== 'host') {
    return (group) => {
      const own = { cluster: { name: `bench.g${group}`, voters }, directory: join(directory, String(group)) };
      return startReplica({ ...common, ...own, initialClusterState: 'new', rpc: new NatsRpcDriver(source) }, group);
    };
  }
  host = await ReplicaHost.start({
    ...{
      ...common,
      cluster: { name: 'bench', voters },
      rpc: new NatsRpcDriver(source),
      initialClusterState: 'new',
      directory,
    },
    ...{ start: startReplica, maxGroups: 20_000, balance: false },
  });
  return (group) => (place === 0 ? host.open(String(group)) : undefined);
}

const startGroup = await connect();
let profiler;

async function timed(group) {
  const begunMs = performance.now();
  await replicas.get(group).propose(payload);
  return performance.now() - begunMs;
}

function inRotation(groups) {
  let next = 0;
  return () => groups[next++ % groups.length];
}

await takeOrders({
  async start({ first, last }) {
    let next = first;
    const startSome = async () => {
      while (next <= last) await startGroup(next++);
    };
    await Promise.all(Array.from({ length: Math.max(0, Math.min(CREATIONS_AT_ONCE, last - first + 1)) }, startSome));
    return true;
  },
  status() {
    const leading = [];
    let led = 0;
    for (const [group, { election }] of replicas) {
      if (election.isLeader()) leading.push(group);
      if (election.leader !== undefined) led += 1;
    }
    return { leading, led, deposed };
  },
  health: () => host.status(),
  load({ groups, ...order }) {
    const next = inRotation(groups.map((group) => replicas.get(group)));
    return load(() => next().propose(payload), { ...order, most: Number.MAX_SAFE_INTEGER });
  },
  async latencies({ group, cold, outstanding, ms }) {
    const [busy, probes, next] = [[], [], inRotation(cold)];
    const timer = cold.length > 0 ? setInterval(() => probes.push(timed(next())), PROBE_INTERVAL_MS) : undefined;
    await load(async () => busy.push(await timed(group)), { outstanding, ms, most: Number.MAX_SAFE_INTEGER });
    clearInterval(timer);
    // A short turn may be over before it has begun.
    if (busy.length === 0) busy.push(await timed(group));
    if (cold.length > 0) probes.push(timed(next()));
    return { medianMs: median(busy), coldMs: await Promise.all(probes) };
  },
  commit: ({ groups }) => Promise.all(groups.map((group) => timed(group).then(() => Date.now()))),
  async write({ groups, count }) {
    const writeTo = async (group) => {
      for (let done = 0; done < count; done++) await replicas.get(group).propose(payload);
    };
    await Promise.all(groups.map(writeTo));
    return true;
  },
  async reads({ groups, count }) {
    const next = inRotation(groups.map((group) => replicas.get(group)));
    const query = () => true;
    const begunMs = performance.now();
    for (let done = 0; done < count; done++) await next().read(query);
    return ((performance.now() - begunMs) * 1e6) / count;
  },
  async transfer({ groups, to }) {
    // The parent asks again for those that have not moved.
    await Promise.allSettled(groups.map((group) => replicas.get(group).election.transfer({ to: voters[to] })));
    return true;
  },
  async memory() {
    // Buffers are freed some time after the collection that finds them unused.
    globalThis.gc();
    await sleep(20);
    globalThis.gc();
    const { heapUsed, arrayBuffers, rss } = process.memoryUsage();
    return { heap: heapUsed + arrayBuffers, rss };
  },
  async startProfile() {
    profiler = new Session();
    profiler.connect();
    await profiler.post('Profiler.enable');
    await profiler.post('Profiler.start');
    return true;
  },
  async saveProfile({ file }) {
    writeFileSync(file, JSON.stringify((await profiler.post('Profiler.stop')).profile));
    profiler.disconnect();
    return true;
  },
});
