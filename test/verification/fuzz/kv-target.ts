import { deepStrictEqual, match } from 'node:assert/strict';
import { KvAccess } from '../../../src/kv/server/kv-access.ts';
import { kvLimits } from '../../../src/kv/server/kv-limits.ts';
import { KvServer } from '../../../src/kv/server/kv-server.ts';
import { MapMachine } from '../../../src/map/map-machine.ts';
import { loneStore } from '../../support/lone-store.ts';
import { mutateBytes } from './mutate-bytes.ts';
import { chunked, exchange, statusesIn, withBody } from './raw-http.ts';
import type { Source } from './source.ts';
import type { OpenTarget, Target } from './target.ts';

/** The statuses that a client can cause. Node.js itself answers with 417. */
const STATUSES = new Set([200, 304, 400, 403, 404, 405, 408, 410, 412, 413, 417, 429, 431]);
const METHODS = ['GET', 'GET', 'GET', 'PUT', 'PUT', 'PUT', 'DELETE', 'HEAD', 'PATCH', 'POST', 'CONNECT'];
const KEYS = ['__proto__', 'a/../b', '%00%0d%0a', '%E2%80%A8', '%', '%ff', '%ED%A0%80', 'ä', ''];
const PATHS = ['/kv', '/kv', '/changes', '/changes', '//', '*', 'http://[/kv/k', `/kv/${'x'.repeat(1_025)}`];
const QUERIES = ['?', '?stale', '?stale=0', '?prefix=k', '?prefix=%ff&prefix=', '?__proto__=1', '#x'];
const NUMERIC_QUERIES = [
  '?ttl=1s',
  '?ttl=1e9h',
  '?limit=1&prefix=<"',
  '?limit=1&after=%ED%A0%80',
  '?since=0',
  '?since=9e99',
];
const TRANSACTION = JSON.stringify({
  conditions: [{ key: 'none', version: 0 }],
  writes: [
    { key: 'k', value: 'ä', ttl: '1s' },
    { key: '__proto__', delete: true },
  ],
});
const HEADERS = [
  ...['*', '"1"', '0', '"', '', 'W/"1"', '-1', '9'.repeat(30)].map((tag) => `if-match: ${tag}`),
  ...['if-none-match: *', 'if-none-match: "1"', 'origin: null', 'x-forwarded-for: x', 'authorization: Bearer'],
  ...['expect: 100-continue', 'expect: x', 'connection: close', 'connection: upgrade\r\nupgrade: h2c'],
];
const HOST = '127.0.0.1';

/** No request to `graft kv` causes an internal error, leaves a stream behind, or stores what a snapshot would lose. */
export const kvTarget: Target = {
  name: 'kv',
  purpose: 'raw sockets against the server of graft kv: keys, queries, conditions and values, changed and invented',
  inspectEvery: 200,
  open,
};

async function open(): Promise<OpenTarget> {
  const { store, machine, state } = loneStore({ historyBytes: 4_096 });
  state.index = 1;
  const access = await KvAccess.open({ host: HOST, tokenFile: undefined, warn: () => undefined });
  const server = await KvServer.start({ host: HOST, port: 0 }, access, { ...kvLimits(), bodyTimeoutMs: 60_000 });
  server.serve(store);
  const port = Number(new URL(server.url).port);
  const ask = (line: string, body = '') =>
    exchange(port, [withBody([`${line} HTTP/1.1`, `host: ${HOST}`], Buffer.from(body))]);
  return {
    async feed(source) {
      const whole = Buffer.concat(Array.from({ length: source.pick([1, 1, 1, 2, 3]) }, () => request(source)));
      const heard = await exchange(port, [source.chance(0.25) ? mutateBytes(whole, source, 2) : whole]);
      const answers = statusesIn(heard);
      if (answers.some((status) => !STATUSES.has(status))) throw new Error(`the answer is ${heard.slice(0, 1_000)}`);
      return String(answers[0] ?? 'no answer');
    },
    async inspect() {
      match(await ask('PUT /kv/honest', 'blue'), /^HTTP\/1\.1 200 /);
      match(await ask('GET /kv/honest'), /\r\n\r\nblue$/);
      const streams = machine.history.listeners.size;
      if (streams > 0) throw new Error(`${streams} streams have outlived their readers`);
      const copy = new MapMachine();
      copy.restore(machine.snapshot());
      const entries = [...machine.view().entries([''])];
      deepStrictEqual([...copy.view().entries([''])], entries);
      // Empties the map. Its keys would look like a leak, and a finding is repeated from the last inspection.
      for (const { key } of entries) await store.write({ key });
    },
    async [Symbol.asyncDispose]() {
      await server.close();
      access[Symbol.dispose]();
    },
  };
}

function request(source: Source): Uint8Array {
  if (source.chance(0.1))
    return withBody(['POST /txn HTTP/1.1', `host: ${HOST}`], mutateBytes(Buffer.from(TRANSACTION), source));
  const method = source.pick(METHODS);
  const path = source.chance(0.7) ? `/kv/${source.chance(0.5) ? 'k' : source.pick(KEYS)}` : source.pick(PATHS);
  const head = [
    `${method} ${path}${source.chance(0.2) ? source.pick([...QUERIES, ...NUMERIC_QUERIES]) : ''} HTTP/1.1`,
    `host: ${source.chance(0.95) ? HOST : source.pick(['evil.example', '', '[', '127.0.0.1:99999'])}`,
    ...Array.from({ length: source.pick([0, 0, 1, 2]) }, () => source.pick(HEADERS)),
  ];
  if (method !== 'PUT' && source.chance(0.9)) return withBody(head, Uint8Array.of());
  const value = source.chance(0.05)
    ? Buffer.alloc(128 * 1_024 + source.below(2))
    : mutateBytes(Buffer.from('\uFEFF{"ä":"\\ud800"}\n'), source);
  if (source.chance(0.8)) return withBody(head, value);
  return Buffer.concat([
    Buffer.from(`${head.join('\r\n')}\r\ntransfer-encoding: chunked\r\n\r\n`),
    chunked(value, source),
  ]);
}
