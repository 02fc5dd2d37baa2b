import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, type ServerOptions } from 'node:https';
import { onTestFinished, vi } from 'vitest';
import { KvClient, type KvClientOptions } from '../../../src/client/index.ts';

/** `forward` passes the request to the node, and resolves with its response. */
export type Fault = (response: ServerResponse, forward: () => Promise<IncomingMessage>) => unknown;

export const relay: Fault = async (response, forward) => {
  const answer = await forward();
  const { 'keep-alive': _hopByHop, ...headers } = answer.headers;
  answer.on('error', () => response.destroy()).pipe(response.writeHead(answer.statusCode, headers));
};
export const frozen: Fault = () => undefined;
export const rejects =
  (status: number, error: string): Fault =>
  (response) =>
    response.writeHead(status).end(JSON.stringify({ error, message: 'as told' }));

/** The client's checks of the route write nothing, so the tests treat them as reads. */
export const CHECKS = ['{"batch":[]}', '{"batch":[{"get":"graft-probe"}]}'];
export const methodOf = ({ method, headers }: IncomingMessage) =>
  method === 'POST' && CHECKS.some(({ length }) => headers['content-length'] === `${length}`) ? 'GET' : method;

interface GatewayOptions {
  readonly tls?: ServerOptions;
  readonly listen?: number;
}

/** A proxy in front of the node at `port`. Requests whose line matches `only` meet `fault`. */
export async function gateway(port: number, fault: Fault, only = /./, { tls, listen = 0 }: GatewayOptions = {}) {
  const state = { fault, port, requests: [] as string[], url: '' };
  const server = (tls ? createTlsServer(tls) : createServer())
    .on('request', (incoming, response) => {
      const { method, url: path } = incoming;
      // Otherwise the node's `connection: close` would be relayed to a gateway that wants to keep its connection.
      const headers = { connection: 'keep-alive', ...incoming.headers };
      const line = `${methodOf(incoming)} ${path}`;
      state.requests.push(line);
      const forward = () =>
        new Promise<IncomingMessage>((resolve) => {
          const outgoing = request(
            { host: '127.0.0.1', port: state.port, method, path, headers, agent: false },
            resolve,
          );
          incoming.pipe(outgoing.on('error', () => response.destroy()));
          response.on('close', () => outgoing.destroy());
        });
      (only.test(line) ? state.fault : relay)(response, forward);
    })
    .listen(listen, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return Object.assign(state, {
    server,
    url: `${tls ? 'https://localhost' : 'http://127.0.0.1'}:${server.address().port}`,
  });
}

export const failureOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'no error',
    ({ code, message }) => `${code} ${message}`,
  );

/** Returns a function that moves the client's monotonic clock forward. Timers are not affected. */
export function movableClock(): (ms: number) => void {
  const now = performance.now.bind(performance);
  let aheadMs = 0;
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => now() + aheadMs);
  onTestFinished(() => spy.mockRestore());
  return (ms) => {
    aheadMs += ms;
  };
}

export function clientOf(nodes: readonly { url: string }[], options: Partial<KvClientOptions> = {}): KvClient {
  const client = new KvClient({ endpoints: nodes.map(({ url }) => url), ...options });
  onTestFinished(() => client.close());
  return client;
}
