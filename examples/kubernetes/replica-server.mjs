// The HTTP server of a pod of deploy/kubernetes/store.yaml: its probes, its metrics and your routes.
import { createServer } from 'node:http';

const DRAIN_TIMEOUT_MS = 10_000;

/**
 * `routes` maps a method and a path, such as 'POST /visits', to a function of the request, whose result is sent as JSON.
 * `checkReady` is a further condition for readiness, which fails by throwing.
 */
export function createReplicaServer({ election, registry, routes, checkReady }) {
  async function isReady() {
    const { leader, replica } = election.status();
    // Without `counts`, a rollout could restart the next pod while this one is still catching up on a new disk.
    if (leader === undefined || !replica?.counts) return false;
    await checkReady?.();
    return true;
  }

  async function respond(request, response) {
    const [path] = request.url.split('?');
    const route = routes[`${request.method} ${path}`];
    if (path === '/alive') {
      response.writeHead(election.status().state === 'CLOSED' ? 503 : 200).end();
    } else if (path === '/ready') {
      response.writeHead((await isReady()) ? 200 : 503).end();
    } else if (path === '/metrics') {
      response.setHeader('content-type', registry.contentType).end(await registry.metrics());
    } else if (route === undefined) {
      response.writeHead(404).end();
    } else {
      const body = JSON.stringify(await route(request));
      response.setHeader('content-type', 'application/json').end(body);
    }
  }

  return createServer((request, response) => {
    respond(request, response).catch((error) => {
      console.error(`a request failed: ${error}`);
      // Not 503, which proxies may retry: a write that failed with OUTCOME_UNKNOWN can still be applied.
      response.writeHead(500).end();
    });
  });
}

/** Finishes the open requests. Call it before closing the replica, which refuses their further calls. */
export async function drain(server) {
  // Clients keep using their open connections after the Service has stopped routing to this pod.
  server.prependListener('request', (_request, response) => response.setHeader('connection', 'close'));
  const timer = setTimeout(() => server.closeAllConnections(), DRAIN_TIMEOUT_MS);
  await new Promise((resolve) => server.close(resolve));
  clearTimeout(timer);
}
