import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import type { RejectionCounts } from '../peers/authentication.ts';
import type { HealthService } from './health-service.ts';
import type { GrpcLike } from './import-grpc.ts';
import type { PeerService } from './peer-service.ts';
import type { GrpcRejection } from './protocol.ts';

const SERVER_OPTIONS = {
  // grpc-js reads a request before its credentials can be checked. Long messages travel only in responses.
  'grpc.max_receive_message_length': 128 * 1_024,
  'grpc.max_concurrent_streams': 16,
  // These free the connections of clients that are gone or idle.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 30_000,
  'grpc.max_connection_idle_ms': 30_000,
  // It would register the server in a table of the whole process.
  'grpc.enable_channelz': 0,
};

interface OwnServerDeps {
  readonly grpc: GrpcLike;
  readonly health: HealthService;
  readonly service: PeerService;
  readonly rejections: RejectionCounts<GrpcRejection>;
}

/**
 * Creates the server of a driver that is not mounted. Node's own server accepts the connections and passes them to grpc-js,
 * so that certificates can be renewed and connections limited as for HTTP.
 */
export function createGrpcServer(
  { grpc, health, service, rejections }: OwnServerDeps,
  tls: TlsOptions | undefined,
): Server {
  const server = new grpc.Server(SERVER_OPTIONS);
  service.addTo(server);
  health.addTo(server);
  const injector = server.createConnectionInjector(grpc.ServerCredentials.createInsecure());
  // A connection that fails just ends. Without a listener, its error would end the process.
  const inject = (socket: Socket): void => injector.injectConnection(socket.on('error', () => undefined));
  if (tls === undefined) return createServer(inject);
  const secure = createTlsServer({ ...tls, ALPNProtocols: ['h2'] }, inject);
  return secure.on('tlsClientError', (_, socket) => {
    rejections.count('badHandshake');
    socket.destroy();
  });
}
