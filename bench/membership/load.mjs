import { Agent, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

const REGISTERS = 64;
const REQUEST_TIMEOUT_MS = 30_000;
/** Below the keep-alive timeout of the servers, or a request could meet a connection that is being closed. */
const IDLE_TIMEOUT_MS = 20_000;
/** Keeps a writer from spinning while its server is down. */
const BACKOFF_MS = 20;

/** An HTTP client that keeps its connections. `fetch` would take several times its share of the processors. */
export class HttpClient {
  #agent = new Agent({ keepAlive: true, timeout: IDLE_TIMEOUT_MS });

  /** Resolves with the body, or with undefined for 404. Rejects for any other failure. */
  send(method, port, path, body, timeout = REQUEST_TIMEOUT_MS) {
    return new Promise((resolve, reject) => {
      const options = { host: '127.0.0.1', port, method, path, agent: this.#agent, timeout };
      const sent = request(options, (response) => {
        const chunks = [];
        response.on('data', (chunk) => chunks.push(chunk)).on('error', reject);
        response.on('end', () => {
          const text = Buffer.concat(chunks).toString();
          if (response.statusCode === 200) resolve(text);
          else if (response.statusCode === 404) resolve(undefined);
          else reject(new Error(`${method} ${path}: ${response.statusCode} ${text}`));
        });
      });
      sent.on('timeout', () => sent.destroy(new Error(`${method} ${path} timed out`)));
      sent.on('error', reject).end(body);
    });
  }

  close() {
    this.#agent.destroy();
  }
}

/** The longest time between two of these instants. */
export function longestPause(times) {
  const sorted = times.toSorted((one, other) => one - other);
  return sorted.reduce((longest, time, index) => Math.max(longest, time - (sorted[index - 1] ?? time)), 0);
}

/** The keys of `graft kv`. */
export class KvStore extends HttpClient {
  put(port, key, value) {
    return this.send('PUT', port, `/kv/${key}`, value);
  }

  get(port, key) {
    return this.send('GET', port, `/kv/${key}`);
  }
}

/** Clients that write and read without retries, and record their history. Every value is written only once. */
export class Load {
  /** The errors of the writes that failed. */
  failures = [];
  failedReads = [];
  /** How long each acknowledged write took. */
  latenciesMs = [];
  /** When each write was acknowledged, by `performance.now()`. */
  commitTimes = [];
  /** Keys that were written once, and acknowledged. Each has itself as its value. */
  uniqueKeys = [];
  #store;
  #ports = [];
  #histories;
  #pending = new Map();
  #count = 0;
  #isStopped = false;
  #writers;

  /** @param pauseMs how long a writer rests between two requests. */
  constructor(store, { writers, pauseMs = 0, registers = REGISTERS }) {
    this.#histories = Array.from({ length: registers }, () => []);
    this.#store = store;
    this.#writers = Array.from({ length: writers }, () => this.#run(pauseMs));
  }

  /** Sends further requests to `ports` only, as a load balancer does, and resolves when the others have none left. */
  async route(ports) {
    this.#ports = ports;
    await Promise.all([...this.#pending].filter(([, port]) => !ports.includes(port)).map(([done]) => done));
  }

  /** Resolves when `count` more writes have been acknowledged. */
  async commits(count) {
    const wanted = this.commitTimes.length + count;
    const endMs = performance.now() + 2 * REQUEST_TIMEOUT_MS;
    while (this.commitTimes.length < wanted) {
      if (performance.now() > endMs) throw new Error(`writes have stopped: ${this.failures.at(-1)}`);
      await sleep(10);
    }
  }

  /** Stops, and reads every register once more, so that a lost write shows in its history. */
  async stop() {
    if (this.#isStopped) return;
    this.#isStopped = true;
    await Promise.all(this.#writers);
    const [port] = this.#ports;
    if (port !== undefined) await this.readAll(port);
  }

  /** Resolves with whether every register could be read. */
  async readAll(port) {
    return (await Promise.all(this.#histories.map((_, register) => this.#read(port, register)))).every(Boolean);
  }

  /** The places at which the history is not linearizable, by the library's `checkHistory`. */
  violations(checkHistory) {
    const model = {
      initial: undefined,
      apply: (state, { isWrite, value }) => (isWrite ? [value] : state === value ? [state] : []),
    };
    return this.#histories.flatMap((history) => checkHistory(history, model) ?? []);
  }

  async #run(pauseMs) {
    while (!this.#isStopped) {
      const port = this.#ports[Math.floor(Math.random() * this.#ports.length)];
      const done = port === undefined ? Promise.resolve(false) : this.#operate(port);
      this.#pending.set(done, port);
      const hasSucceeded = await done;
      this.#pending.delete(done);
      if (!hasSucceeded || pauseMs > 0) await sleep(hasSucceeded ? pauseMs : BACKOFF_MS);
    }
  }

  /** Resolves with whether the request has succeeded. */
  async #operate(port) {
    const count = ++this.#count;
    const register = Math.floor(Math.random() * this.#histories.length);
    if (count % 5 === 0) return await this.#read(port, register);
    const value = `v${count}`;
    const isUnique = count % 21 === 0;
    const write = { isWrite: true, value, calledAt: performance.now(), returnedAt: undefined };
    if (!isUnique) this.#histories[register].push(write);
    try {
      await this.#store.put(port, isUnique ? value : `r${register}`, value);
    } catch (error) {
      this.failures.push(error.message);
      return false;
    }
    write.returnedAt = performance.now();
    this.latenciesMs.push(write.returnedAt - write.calledAt);
    this.commitTimes.push(write.returnedAt);
    if (isUnique) this.uniqueKeys.push(value);
    return true;
  }

  async #read(port, register) {
    const calledAt = performance.now();
    try {
      const value = await this.#store.get(port, `r${register}`);
      this.#histories[register].push({ isWrite: false, value, calledAt, returnedAt: performance.now() });
      return true;
    } catch (error) {
      this.failedReads.push(error.message);
      // A read that fails says nothing about the state.
      return false;
    }
  }
}
