import { join } from 'node:path';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { nowMs } from '../reports.mjs';
import { startPart } from './part.mjs';

const VOTERS = ['v1', 'v2', 'v3'];

/** A pool in this process, on a network in memory. Voters and members are cut off, and not killed. */
export class MemoryPool {
  voters = VOTERS;
  introduction = [];
  words = {
    cutOff: (id) => `${id} is cut off from the network`,
    retire: (id) => `close() of ${id}`,
  };

  #directory;
  #report;
  #network;
  #parts = new Map();

  constructor({ directory, report }) {
    this.#directory = directory;
    this.#report = report;
  }

  async open() {
    this.#network = new MemoryNetwork({ delayMs: [0.2, 1] });
  }

  start(id) {
    this.#report({ kind: 'starting', id, atMs: nowMs() });
    const part = startPart({
      id,
      voters: VOTERS,
      directory: join(this.#directory, id),
      rpc: new MockRpcDriver(this.#network),
      report: this.#report,
    });
    this.#parts.set(id, part);
    part.catch(({ code, message }) => this.#report({ kind: 'refused', id, code, message }));
  }

  cutOff(id) {
    const atMs = nowMs();
    this.#network.isolate(id);
    this.#report({ kind: 'cutOff', id, atMs });
    return atMs;
  }

  retire(id) {
    const atMs = nowMs();
    this.#report({ kind: 'ending', id, atMs });
    void this.#end(id);
    return atMs;
  }

  async close() {
    await Promise.all([...this.#parts.keys()].map((id) => this.#end(id)));
  }

  async #end(id) {
    const part = await this.#parts.get(id);
    this.#parts.delete(id);
    await part?.close();
    this.#report({ kind: 'ended', id, atMs: nowMs(), how: 'closed', wanted: true });
  }
}
