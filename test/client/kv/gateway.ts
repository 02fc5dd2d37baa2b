import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { onTestFinished } from 'vitest';
import { KvClient, type KvClientOptions } from '../../../src/client/index.js';

/** `forward` passes the request to the node, and resolves with its response. */
export type Fault = (response: ServerResponse, forward: () => Promise<IncomingMessage>) => unknown;

export const relay: Fault = async (response, forward) => {
  const answer = await forward();
  answer.on('error', () => response.destroy()).pipe(response.writeHead(answer.statusCode, answer.headers));
};
export const frozen: Fault = () => undefined;
export const rejects =
  (status: number, error: string): Fault =>
  (response) =>
    response.writeHead(status).end(JSON.stringify({ error, message: 'as told' }));

/** A proxy in front of the node at `port`. Requests whose line matches `only` meet `fault`. */
export async function gateway(port: number, fault: Fault, only = /./) {
  const state = { fault, requests: [] as string[], url: '' };
  const server = createServer((incoming, response) => {
    const { method, url: path, headers } = incoming;
    const line = `${method} ${path}`;
    state.requests.push(line);
    const forward = () =>
      new Promise<IncomingMessage>((resolve) => {
        const outgoing = request({ host: '127.0.0.1', port, method, path, headers, agent: false }, resolve);
        incoming.pipe(outgoing.on('error', () => response.destroy()));
        response.on('close', () => outgoing.destroy());
      });
    (only.test(line) ? state.fault : relay)(response, forward);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return Object.assign(state, { server, url: `http://127.0.0.1:${server.address().port}` });
}

export function clientOf(nodes: readonly { url: string }[], options: Partial<KvClientOptions> = {}): KvClient {
  const client = new KvClient({ endpoints: nodes.map(({ url }) => url), ...options });
  onTestFinished(() => client.close());
  return client;
}
