// Any instance accepts an HTTP request, and the leader handles it. Requests wait through a failover.
//
//   const pool = await Pool.join({ name: 'orders', postgres, metadata: { address: 'http://10.0.0.7:8080' } });
//   const server = createServer(forwardToLeader(ofPool(pool, 'writer'), placeOrder)).listen(8080);
//   process.once('SIGTERM', async () => {
//     await pool.drain(); // or node.stepDown(): a leader that no longer listens would stall the others' requests
//     await sleep(1_000); // until the others know the successor, since a connection that is reset gives a 500
//     await drain(server); // from ../kubernetes/replica-server.mjs; open requests still need the pool
//     await pool.close();
//   });
//   await pool.lead('writer', () => {});
//
// The client gets the handler's reply, or else 503 if no handler has seen the request, and 500 if one may have.
// Each forwarded request opens a connection, so it is several times slower than one that reaches the leader directly.
//
// A handover does not wait for handlers, so fence their writes with the token. Handlers run concurrently with the same
// token, so use a transaction for a write that depends on a read. The request's headers, including its credentials, go
// to the leader's address in plain HTTP, and everybody with access to a pool can forge that address.
import { once } from 'node:events';
import * as http from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Node } from 'graft-election';
import type { Pool } from 'graft-election/pool';

const MAX_BODY_BYTES = 2 ** 20;
const RETRY_DELAY_MS = 100;
/** Marks a forwarded request. It is never forwarded again, so two instances with outdated hints cannot form a loop. */
const FORWARDED = 'x-forwarded-to-leader';
/** Marks the refusal of a forwarded request, which its status alone would not tell from a handler's reply. */
const NOT_LEADER = 'x-not-leader';
const CLOSED: readonly unknown[] = ['POOL_CLOSED', 'NODE_CLOSED'];
const HOP_BY_HOP = ['connection', 'expect', 'keep-alive', 'te', 'trailer', 'transfer-encoding', 'upgrade'];

export interface Election {
  /** The fencing token, if this instance leads. */
  token(): number | undefined;
  /** A hint of where the leader listens. `fresh` is set after an attempt has failed. */
  address(options: { fresh: boolean; signal: AbortSignal }): Promise<string | undefined>;
}

/** Every member that can lead must have joined with `metadata: { address }`. */
export function ofPool(pool: Pool, name: string): Election {
  return {
    token: () => pool.fencingToken(name),
    address: async (options) => (await pool.leaderOf(name, options))?.metadata['address'],
  };
}

/** `addresses` has the address of each voter's service, by id. */
export function ofNode(node: Node, addresses: Readonly<Record<string, string>>): Election {
  return {
    token: () => node.fencingToken,
    address: async ({ signal }) => addresses[await node.untilLeader({ signal })],
  };
}

export interface Reply {
  readonly status: number;
  readonly headers?: http.OutgoingHttpHeaders;
  readonly body?: string | Buffer;
}

export type Handle = (request: http.IncomingMessage, how: { body: Buffer; token: number }) => Promise<Reply>;

export interface ForwardOptions {
  /** Whether `handle` may run twice for one request. Otherwise a request that may have arrived is never sent again. */
  readonly idempotent?: boolean;
  /** How long to keep trying. It should cover a failover and one attempt. Default 15 s. */
  readonly timeoutMs?: number;
  /** How long to wait for one leader. It must be longer than `handle` takes. Default 5 s. */
  readonly attemptTimeoutMs?: number;
}

/** Returns a listener for `node:http`. In Express, mount it with `app.post()` and before any body parser. */
export function forwardToLeader(
  election: Election,
  handle: Handle,
  options: ForwardOptions = {},
): http.RequestListener {
  const { idempotent = false, timeoutMs = 15_000, attemptTimeoutMs = 5_000 } = options;

  async function route(request: http.IncomingMessage, signal: AbortSignal): Promise<Reply> {
    const body = await readBody(request);
    if (body === undefined) return { status: 413 };
    let mayBeHandled = false;
    let problem: unknown = 'nobody leads, or the leader has no address';
    for (let attempt = 0; !signal.aborted && (idempotent || !mayBeHandled); attempt++) {
      const token = election.token();
      if (token !== undefined) return await handle(request, { body, token });
      if (FORWARDED in request.headers) return { status: 503, headers: { [NOT_LEADER]: '1' } };
      try {
        const address = await election.address({ fresh: attempt > 0, signal });
        if (address !== undefined) {
          const outcome = await send(address, request, { body, signal, timeoutMs: attemptTimeoutMs });
          if ('status' in outcome) return outcome;
          mayBeHandled ||= outcome.mayBeHandled;
          problem = outcome.problem;
        }
      } catch (error) {
        if (!signal.aborted) problem = error;
        if (CLOSED.includes((error as { code?: unknown }).code)) break;
      }
      await sleep(RETRY_DELAY_MS * (1 + Math.random()));
    }
    console.warn(`a request has no reply from a leader: ${problem}`);
    // Not 503 for an unknown outcome, since proxies may retry that.
    if (mayBeHandled) return { status: 500, body: 'the request may or may not have been handled\n' };
    return { status: 503, headers: { 'retry-after': '1' }, body: 'no leader is reachable\n' };
  }

  return async (request, response) => {
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort(), timeoutMs);
    response.once('close', () => stop.abort()); // the client has given up
    try {
      const { status, headers, body } = await route(request, stop.signal);
      response.writeHead(status, headers).end(body);
    } catch (error) {
      console.error('a request has failed:', error);
      if (response.headersSent) response.destroy();
      else response.writeHead(500).end();
    } finally {
      clearTimeout(timer);
    }
  };
}

/** The body is kept for the retries. Returns `undefined` if it is too large. */
async function readBody(request: http.IncomingMessage): Promise<Buffer | undefined> {
  if (request.readableEnded) throw new Error('the body was already read: mount forwardToLeader before any body parser');
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request) {
    bytes += chunk.length;
    if (bytes <= MAX_BODY_BYTES) chunks.push(chunk);
  }
  return bytes <= MAX_BODY_BYTES ? Buffer.concat(chunks) : undefined;
}

async function send(
  address: string,
  // A router of Express removes its prefix from `url`.
  { method, url, originalUrl: path = url, headers }: http.IncomingMessage & { originalUrl?: string | undefined },
  { body, signal, timeoutMs }: { body: Buffer; signal: AbortSignal; timeoutMs: number },
): Promise<Reply | { mayBeHandled: boolean; problem: unknown }> {
  const forwarded = http.request(address, {
    method,
    path,
    signal,
    headers: { ...endToEnd(headers), 'content-length': body.length, [FORWARDED]: '1' },
    // A new connection to a dead leader is refused, which proves that nothing was sent. A reused one would only break.
    agent: false,
  });
  let hasConnected = false;
  forwarded.on('socket', (socket) => {
    socket.once('connect', () => {
      hasConnected = true;
    });
  });
  forwarded.on('error', () => {}); // the calls below reject too
  const timer = setTimeout(() => forwarded.destroy(new Error(`${address} has not replied in time`)), timeoutMs);
  try {
    const [response] = (await once(forwarded.end(body), 'response')) as [http.IncomingMessage];
    const reply = {
      status: response.statusCode ?? 500,
      headers: endToEnd(response.headers),
      body: await buffer(response),
    };
    return NOT_LEADER in reply.headers ? { mayBeHandled: false, problem: `${address} does not lead` } : reply;
  } catch (problem) {
    return { mayBeHandled: hasConnected, problem };
  } finally {
    clearTimeout(timer);
  }
}

function endToEnd(headers: http.IncomingHttpHeaders): http.OutgoingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_BY_HOP.includes(name)));
}
