import type { Server } from 'node:https';
import type { Socket } from 'node:net';
import { TimeLimit } from '../../runtime/timeouts.ts';
import { endWithError, type ServerFactory } from '../../transport/http/listener.ts';
import { nodeHttps } from '../../transport/node-http.ts';
import { CredentialWatch } from '../../transport/peers/credentials.ts';
import type { ClientTrust } from './client-trust.ts';
import type { ServedCertificate } from './served-certificate.ts';

/** For a connection's first byte, and again for its handshake. */
const HANDSHAKE_TIMEOUT_MS = 5_000;
/**
 * Each handshake signs on the event loop. When a node stops, all of its clients connect to the others at once, and must
 * not hold up their heartbeats.
 */
const HANDSHAKES_PER_TURN = 4;
const WARN_EVERY_MS = 60_000;
/** The type of the record with which every TLS client begins. */
const HANDSHAKE_RECORD = 22;
/** After `BAD_REQUEST`, clients would not try their other endpoints while a cluster moves to TLS node by node. */
const PLAIN_HTTP = [403, 'NOT_LOCAL', 'this port serves only HTTPS: use https://'] as const;

/** Returns a factory of HTTPS servers that follow the files of `certificate` while they listen. */
export function httpsServers(
  certificate: ServedCertificate,
  warn: (text: string) => void,
  handshakeTimeoutMs = HANDSHAKE_TIMEOUT_MS,
): ServerFactory {
  return (options, listener, evict) => {
    // The handshake has to reject. A check of each request would not do, since Node.js reports a resumed TLS 1.3
    // session as authorized even if it began without a certificate.
    const clients = { requestCert: certificate.verifiesClients, rejectUnauthorized: true };
    const tls = { ...certificate.pem, ...clients, handshakeTimeout: handshakeTimeoutMs };
    const server = nodeHttps().createServer({ ...options, ...tls, noDelay: true }, listener);
    const trust = certificate.clients;
    trust.update(tls.ca);
    queueHandshakes(server, trust, handshakeTimeoutMs);
    closeFailedHandshakes(server, warn);
    return server.once('listening', () => {
      const watch = new CredentialWatch({
        credentials: certificate,
        renewed: () => {
          // This also replaces the session ticket keys, so no client of a removed CA can resume its session.
          server.setSecureContext(certificate.pem);
          // A client that has a new certificate would otherwise spend one retry on each of its pooled connections.
          if (trust.update(certificate.pem.ca)) evict((socket) => !trust.isTrusted(socket));
        },
        report: (error) => warn(error.message),
      });
      server.once('close', () => watch.end());
    });
  };
}

/** Starts each handshake in its turn, once the first byte shows that the client speaks TLS. */
function queueHandshakes(server: Server, trust: ClientTrust, timeoutMs: number): void {
  const tlsListeners = server.listeners('connection');
  // Bounded by the server's `maxConnections`.
  const waiting = new Set<Socket>();
  let isScheduled = false;
  const schedule = (): void => {
    if (!isScheduled) setImmediate(startSome);
    isScheduled = true;
  };
  const startSome = (): void => {
    let started = 0;
    for (const socket of waiting) {
      waiting.delete(socket);
      if (socket.writable) {
        trust.onHandshake(socket);
        for (const listener of tlsListeners) listener.call(server, socket);
      }
      if (++started === HANDSHAKES_PER_TURN) break;
    }
    isScheduled = false;
    if (waiting.size > 0) schedule();
  };
  server.removeAllListeners('connection').on('connection', (socket: Socket) => {
    const silence = new TimeLimit(timeoutMs, () => socket.destroy());
    socket.on('error', () => undefined);
    socket.once('close', () => {
      silence.end();
      waiting.delete(socket);
    });
    socket.once('data', (bytes: Buffer) => {
      silence.end();
      if (bytes[0] !== HANDSHAKE_RECORD) return endWithError(socket, PLAIN_HTTP);
      socket.pause().unshift(bytes);
      waiting.add(socket);
      schedule();
    });
  });
}

/** Node.js would pass these on as errors of HTTP. A client with a rejected certificate learns no reason, so it is logged. */
function closeFailedHandshakes(server: Server, warn: (text: string) => void): void {
  let warnedAtMs = Number.NEGATIVE_INFINITY;
  server.removeAllListeners('tlsClientError').on('tlsClientError', (_error, socket) => {
    socket.destroy();
    if (!socket.authorizationError || performance.now() - warnedAtMs < WARN_EVERY_MS) return;
    warnedAtMs = performance.now();
    warn(`a client's certificate was rejected (${socket.authorizationError}): it needs a valid one from --client-ca`);
  });
}
