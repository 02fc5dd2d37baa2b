import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import { WireWriter } from '../../wire/protobuf.js';
import type { RejectionCounts } from '../peers/authentication.js';
import type { GrpcNode } from './grpc-links.js';
import type { GrpcLike, GrpcServerLike } from './import-grpc.js';
import {
  CallError,
  type PeerService,
  type Respond,
  type ServerCall,
  type StreamingCall,
  serviceDefinition,
} from './peer-service.js';
import { type GrpcRejection, SERVICE } from './protocol.js';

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
  readonly node: GrpcNode;
  readonly service: PeerService;
  readonly rejections: RejectionCounts<GrpcRejection>;
}

/**
 * Creates the server of a driver that is not mounted. Node's own server accepts the connections and passes them to grpc-js,
 * so that certificates can be renewed and connections limited as for HTTP.
 */
export function createGrpcServer(
  { grpc, node, service, rejections }: OwnServerDeps,
  tls: TlsOptions | undefined,
): Server {
  const server = new grpc.Server(SERVER_OPTIONS);
  service.addTo(server);
  addHealthService(server, node);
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

/** The values of `grpc.health.v1.HealthCheckResponse.status`. */
const HEALTH = { serving: 1, notServing: 2, serviceUnknown: 3 } as const;

/** Serves grpc.health.v1.Health. It needs no secret, since the probes of Kubernetes cannot send one. */
function addHealthService(server: GrpcServerLike, node: GrpcNode): void {
  // Both messages have one field, with the number 1.
  const ownName = new WireWriter().tag(0x0a).string(SERVICE).finish();
  const response = (status: number): Buffer => Buffer.of(0x08, status);
  const statusFor = ({ request }: ServerCall): number => {
    const isWholeServer = request.length === 0 || request.equals(Buffer.of(0x0a, 0));
    if (!isWholeServer && !request.equals(ownName)) return HEALTH.serviceUnknown;
    return node.served === undefined ? HEALTH.notServing : HEALTH.serving;
  };
  server.addService(serviceDefinition('grpc.health.v1.Health', { Check: false, Watch: true }), {
    Check(call: ServerCall, done: Respond) {
      const status = statusFor(call);
      if (status !== HEALTH.serviceUnknown) done(null, response(status));
      else done(new CallError('NOT_FOUND', `the only service is ${SERVICE}`));
    },
    // The status changes only when the driver closes, which ends the connection.
    Watch: (call: StreamingCall) => call.write(response(statusFor(call))),
  });
}
