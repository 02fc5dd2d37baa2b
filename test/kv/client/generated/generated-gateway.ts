// A gateway whose lasting traits and passing faults are drawn from a seed.
import { Agent, request } from 'node:http';
import { posix } from 'node:path';
import type { KvHttpRequest, KvHttpResponse } from '../../../../src/kv/client/kv-transport.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import type { SteppedClock } from './simulated-client.ts';

export function dice(seed: number) {
  const next = seededRandom(seed);
  return {
    next,
    chance: (share: number): boolean => next() < share,
    between: (least: number, most: number): number => least + next() * (most - least),
    pick: <Item>(...items: Item[]): Item => items[Math.floor(next() * items.length)],
  };
}
export type Dice = ReturnType<typeof dice>;

/** A number is the status of an error page. `late` is a 504 for a request that the node gets afterwards. */
const FAULTS = [429, 502, 503, 504, 'lost', 'reset', 'late', 'BUSY', 'NO_LEADER', 'NODE_CLOSED'] as const;
export const NODE_STATUS = { BUSY: 429, NO_LEADER: 503, NODE_CLOSED: 503 };
export const LATE_MS = 3_000;
/** Longer than the timeout of a call. */
export const OUTAGE_MS = 20_000;

export function drawTraits({ chance, between, pick }: Dice) {
  const drawBurst = (startMs: number) => ({
    startMs,
    endMs: startMs + (chance(0.1) ? OUTAGE_MS : pick(100, 1_000, 1_000, 3_000)),
    share: pick(0.3, 0.5, 0.7, 1),
    faults: Array.from({ length: pick(1, 1, 2, 4) }, () => pick(...FAULTS)),
    /** The share of the faults that come after the request was forwarded. */
    forwarded: pick(0, 0.5, 1),
  });
  const latencyMs = pick(1, 5, 20, 50);
  return {
    latencyMs,
    name: pick(undefined, undefined, 'server', 'via'),
    prefix: pick('', '', '/store', '/kv'),
    normalizes: pick(undefined, undefined, 'slashes', 'slashes and dots'),
    dropsQuery: chance(0.12),
    dropsConditions: chance(0.08),
    droppedHeaders: ['graft-batch', 'graft-fence', 'graft-leader', 'keep-alive'].filter(() => chance(0.15)),
    /** As a cache would, it gives stale hints. */
    altersHints: chance(0.3),
    refuses: chance(0.4) ? pick('POST', 'POST', '/txn', '/txn', 'PUT', 'DELETE', 'PATCH') : undefined,
    refusalStatus: pick(403, 404, 405, 503),
    repeats: pick([], ['GET', 'PUT', 'DELETE'], ['GET', 'PUT', 'DELETE', 'POST', 'PATCH']),
    maxBodyBytes: chance(0.2) ? pick(4_096, 32_768, 131_072) : Infinity,
    /** Otherwise each endpoint leads to one node. */
    balances: chance(0.5),
    bursts: Array.from({ length: pick(0, 1, 1, 2, 3) }, () => drawBurst(latencyMs * pick(0, 0, between(0, 40)))),
    /** Whether it takes no connection for {@link OUTAGE_MS} after it has passed on the refusal of a repeated write. */
    crashes: chance(0.3),
  };
}
export type Traits = ReturnType<typeof drawTraits>;

interface Reply {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly body: Buffer;
}

/** Real nodes. A change stream is cut off after the first chunk for which `isEnough` holds. */
export class Upstreams {
  readonly #agent = new Agent({ keepAlive: true, timeout: 10_000 });
  readonly #ports: readonly string[];

  constructor(nodes: readonly { url: string }[]) {
    this.#ports = nodes.map(({ url }) => new URL(url).port);
  }

  async send(node: number, { method, path, headers, body }: KvHttpRequest, isEnough = /\n$/): Promise<Reply> {
    const port = this.#ports[node % this.#ports.length];
    const response = await new Promise((resolve, reject) => {
      const options = { host: '127.0.0.1', port, method, path, headers, agent: this.#agent };
      request(options, resolve).on('error', reject).end(body);
    });
    const chunks = [];
    for await (const chunk of response) {
      chunks.push(chunk);
      if (path.startsWith('/changes') && isEnough.test(Buffer.concat(chunks).toString())) break;
    }
    return { status: response.statusCode, headers: { ...response.headers }, body: Buffer.concat(chunks) };
  }

  close(): void {
    this.#agent.destroy();
  }
}

export class GeneratedGateway {
  /** What has happened to each request, for the report of a failure. */
  readonly log: string[] = [];
  /** The methods of the requests that could have changed a key. */
  readonly writeMethods = new Set<string>();
  downUntilMs = 0;
  readonly #traits: Traits;
  readonly #dice: Dice;
  readonly #clock: SteppedClock;
  readonly #upstreams: Upstreams;

  constructor(traits: Traits, { dice, clock, upstreams }: { dice: Dice; clock: SteppedClock; upstreams: Upstreams }) {
    this.#traits = traits;
    this.#dice = dice;
    this.#clock = clock;
    this.#upstreams = upstreams;
  }

  endpoint(node: number): string {
    return `http://gateway${node}${this.#traits.prefix}`;
  }

  /** Stands in for `KvTransport.send`. A request that has left is not stopped by its signal. */
  readonly send = async (endpoint: string, sent: KvHttpRequest): Promise<KvHttpResponse> => {
    const { hostname, pathname, search } = new URL(endpoint + sent.path);
    const { method = 'GET', body = '' } = sent;
    if (method !== 'GET' && !/graft-probe/.test(pathname) && !/^\{"batch":\[( *\]|\{"get")/.test(body))
      this.writeMethods.add(method);
    const line = `${Math.round(this.#clock.nowMs())} ms ${hostname} ${method} ${sent.path} ${body.slice(0, 150).trim()}`;
    const at = this.log.push(line) - 1;
    const note = (text: string | number): void => {
      this.log[at] += ` -> ${text}`;
    };
    await this.#travel();
    if (this.#clock.nowMs() < this.downUntilMs) {
      note('no connection');
      throw Object.assign(new Error('connect ECONNREFUSED'), { syscall: 'connect' });
    }
    const reply = await this.#handle(Number(hostname.at(-1)), { ...sent, method }, pathname, search, note);
    await this.#travel();
    note(`${reply?.status ?? 'reset'} at ${Math.round(this.#clock.nowMs())} ms`);
    if (reply === undefined) throw new TypeError('fetch failed', { cause: new Error('other side closed') });
    const { name, droppedHeaders, altersHints } = this.#traits;
    const headers = { ...reply.headers, ...(name && { [name]: 'gateway' }) };
    if (altersHints && this.#dice.chance(0.5)) headers['graft-leader'] = this.#dice.pick('0', '1');
    for (const each of droppedHeaders) delete headers[each];
    const chunks = [reply.body];
    return { status: reply.status, header: (each) => headers[each] ?? '', read: async () => chunks.shift() };
  };

  #travel(): Promise<void> {
    return this.#clock.sleep(this.#traits.latencyMs * this.#dice.between(0.25, 0.75));
  }

  /** Returns undefined for a reset. */
  async #handle(node: number, sent: KvHttpRequest, pathname: string, search: string, note): Promise<Reply | undefined> {
    const traits = this.#traits;
    const route = normalized(pathname.slice(traits.prefix.length), traits.normalizes);
    if ([sent.method, route].includes(traits.refuses)) return page(traits.refusalStatus);
    if (Buffer.byteLength(sent.body ?? '') > traits.maxBodyBytes) return page(413);
    const path = route + (traits.dropsQuery ? '' : search);
    const forwarded = { ...sent, path, headers: traits.dropsConditions ? {} : sent.headers };
    const forward = async (delayMs: number): Promise<Reply> => {
      const target = traits.balances ? this.#dice.pick(0, 1, 2) : node;
      const reply = await this.#clock.request(delayMs, () => this.#upstreams.send(target, forwarded));
      note(`node: ${reply.status}`);
      return reply;
    };
    for (let tries = 1; ; tries++) {
      const nowMs = this.#clock.nowMs();
      const { chance, pick, between } = this.#dice;
      const burst = traits.bursts.find(
        ({ startMs, endMs, share }) => startMs <= nowMs && nowMs < endMs && chance(share),
      );
      if (burst === undefined) return await forward(0);
      const fault = pick(...burst.faults);
      note(`fault: ${fault}`);
      if (fault in NODE_STATUS && tries > 1 && sent.method === 'POST' && traits.crashes)
        this.downUntilMs = nowMs + OUTAGE_MS;
      if (fault in NODE_STATUS) return refusal(fault);
      if (fault === 'late') void forward(between(0, LATE_MS));
      else if (chance(burst.forwarded)) await forward(0);
      if (fault === 429 || tries === 3 || !traits.repeats.includes(sent.method)) {
        if (fault === 'lost') await new Promise(() => undefined);
        return fault === 'reset' ? undefined : page(fault === 'late' ? 504 : fault);
      }
      await this.#clock.sleep(between(0, 4 * traits.latencyMs));
    }
  }
}

function normalized(path: string, how: Traits['normalizes']): string {
  if (how === undefined) return path;
  const merged = path.replaceAll('%2F', '/').replace(/\/+/g, '/');
  return how === 'slashes' ? merged : posix.normalize(merged);
}

function page(status: number): Reply {
  return { status, headers: { 'content-type': 'text/html' }, body: Buffer.from(`<h1>${status}</h1>`) };
}

/** What a node says that has not applied this request. A healthy cluster would never say it. */
function refusal(error: keyof typeof NODE_STATUS): Reply {
  const headers = { 'content-type': 'application/json', 'graft-batch': '1', 'keep-alive': 'timeout=30' };
  return { status: NODE_STATUS[error], headers, body: Buffer.from(JSON.stringify({ error, message: 'refused' })) };
}
