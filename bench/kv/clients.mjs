// The clients of the benchmark `kv`. `load(order)` takes and returns what ../go/replicas/client/main.go describes.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { KvStore } from '../membership/load.mjs';
import { percentile } from '../statistics.mjs';

/** net/http for `graft kv`, and etcd's own gRPC client. */
export class GoClient {
  #program;
  #child;
  #lines;
  #exit;

  /** @param program the result of `buildGoProgram`. It is removed by `close`. */
  constructor(program) {
    this.#program = program;
    this.#child = spawn(program.binary, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    this.#exit = once(this.#child, 'exit');
  }

  async load(order) {
    this.#child.stdin.write(`${JSON.stringify(order)}\n`);
    const { done, value } = await this.#lines.next();
    const result = done ? { error: 'it has ended' } : JSON.parse(value);
    if (result.error !== undefined) throw new Error(`the client failed: ${result.error}`);
    return result;
  }

  async close() {
    this.#child.stdin.end();
    await this.#exit;
    this.#program.remove();
  }
}

/** Stands in where the Go client is not built. It speaks only HTTP, and takes as much processor time as the servers. */
export class NodeClient {
  #store = new KvStore();

  async load({ ports, operation, outstanding, ms, keys, valueBytes }) {
    const value = 'v'.repeat(valueBytes);
    const latencies = [];
    const begunMs = performance.now();
    let next = 0;
    const work = async () => {
      while (ms === 0 ? next < keys : next === 0 || performance.now() - begunMs < ms) {
        next += 1;
        const [port, key, sentMs] = [ports[next % ports.length], `key${next % keys}`, performance.now()];
        if (operation === 'writes') await this.#store.put(port, key, value);
        else if ((await this.#store.get(port, key)) !== value) throw new Error(`${key} has a wrong value`);
        latencies.push(performance.now() - sentMs);
      }
    };
    await Promise.all(Array.from({ length: outstanding }, work));
    const seconds = (performance.now() - begunMs) / 1_000;
    return { count: latencies.length, seconds, p50Ms: percentile(latencies, 0.5), p99Ms: percentile(latencies, 0.99) };
  }

  async close() {
    this.#store.close();
  }
}
