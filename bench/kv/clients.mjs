// The clients of the benchmark `kv`. `load(order)` takes and returns what ../go/etcd/client/main.go describes.

import { once } from 'node:events';
import { get } from 'node:http';
import { createInterface } from 'node:readline';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import { buildGoProgram } from '../go/build.mjs';
import { KvStore } from '../membership/load.mjs';
import { percentile } from '../statistics.mjs';

/** Starts the Go client, or else the one in Node.js, with a `note` that says why. */
export function startClient(tiny) {
  const { program, why } = tiny
    ? { why: 'too little is measured' }
    : buildGoProgram('etcd', { name: 'client', mainPackage: './client' });
  if (program !== undefined) return { client: new GoClient(program) };
  return { client: new NodeClient(), why, note: `the client is written in Node.js, which lowers all rates: ${why}` };
}

/** net/http for `graft kv`, and etcd's own gRPC client. */
class GoClient {
  #child;

  constructor(program) {
    this.#child = new Subprocess(program.binary, [], { messages: 'json-lines', stderr: 'inherit' });
  }

  async load(order) {
    const result = await this.#child.ask(order);
    if (result.error !== undefined) throw new Error(`the client failed: ${result.error}`);
    return result;
  }

  async close() {
    this.#child.closeInput();
    await this.#child.ended;
  }
}

/** Stands in where the Go client is not built. It speaks only HTTP, and takes as much processor time as the servers. */
class NodeClient {
  #store = new KvStore();
  #watchers = [];

  async load(order) {
    if (order.operation === 'watch') return await this.#watch(order);
    if (order.operation === 'deliver') return await this.#deliver(order);
    if (order.operation === 'disconnect') return await this.close();
    return await this.#request(order);
  }

  async #watch({ ports: [port], outstanding }) {
    const begunMs = performance.now();
    while (this.#watchers.length < outstanding) {
      const [input] = await once(
        get({ host: '127.0.0.1', port, path: '/changes?prefix=watched', agent: false }),
        'response',
      );
      const lines = createInterface({ input })
        .on('error', () => undefined)
        [Symbol.asyncIterator]();
      this.#watchers.push({ input, lines });
      await skipTo(lines, 'current');
    }
    return { seconds: (performance.now() - begunMs) / 1_000 };
  }

  async #deliver({ ports: [port], valueBytes }) {
    const begunMs = performance.now();
    const [, ...latencies] = await Promise.all([
      this.#store.put(port, 'watched', 'v'.repeat(valueBytes)),
      ...this.#watchers.map(({ lines }) => skipTo(lines, 'set').then(() => performance.now() - begunMs)),
    ]);
    return summaryOf(latencies, begunMs);
  }

  #request(order) {
    const stores = order.ports.map((port) => ({
      set: (key, value) => this.#store.put(port, key, value),
      get: (key) => this.#store.get(port, key),
    }));
    return sendRequests(stores, order);
  }

  async close() {
    for (const { input } of this.#watchers.splice(0)) input.destroy();
    this.#store.close();
    this.#store = new KvStore();
  }
}

/** Carries out an order of writes or reads, each on the next of `stores`. Failures are counted. */
export async function sendRequests(stores, { operation, outstanding, ms, keys, valueBytes }) {
  const value = 'v'.repeat(valueBytes);
  const latencies = [];
  const begunMs = performance.now();
  const failures = { failed: 0 };
  let [next, longestMs] = [0, 0];
  const work = async () => {
    while (ms === 0 ? next < keys : next === 0 || performance.now() - begunMs < ms) {
      next += 1;
      const [store, key, sentMs] = [stores[next % stores.length], `key${next % keys}`, performance.now()];
      try {
        if (operation === 'writes') await store.set(key, value);
        else if ((await store.get(key)) !== value) throw new Error(`${key} has a wrong value`);
        latencies.push(performance.now() - sentMs);
      } catch (error) {
        failures.failed += 1;
        failures.failure = error.message;
      }
      longestMs = Math.max(longestMs, performance.now() - sentMs);
    }
  };
  await Promise.all(Array.from({ length: outstanding }, work));
  return { ...summaryOf(latencies, begunMs), ...failures, longestMs };
}

function summaryOf(latencies, begunMs) {
  const seconds = (performance.now() - begunMs) / 1_000;
  return {
    count: latencies.length,
    failed: 0,
    seconds,
    p50Ms: percentile(latencies, 0.5),
    p99Ms: percentile(latencies, 0.99),
  };
}

async function skipTo(lines, kind) {
  for (;;) {
    const { done, value } = await lines.next();
    if (done) throw new Error('/changes has ended');
    if (JSON.parse(value).kind === kind) return;
  }
}
