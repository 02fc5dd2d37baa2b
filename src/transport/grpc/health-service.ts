import { areSameBytes } from '../../base/same-bytes.ts';
import { WireWriter } from '../../wire/protobuf.ts';
import type { GrpcNode } from './grpc-links.ts';
import type { GrpcServerLike } from './import-grpc.ts';
import { CallError, type Respond, type ServerCall, type StreamingCall, serviceDefinition } from './peer-service.ts';
import { SERVICE } from './protocol.ts';

/** The values of `grpc.health.v1.HealthCheckResponse.status`. */
const HEALTH = { serving: 1, notServing: 2, serviceUnknown: 3 } as const;

/** Serves grpc.health.v1.Health. It needs no secret, since the probes of Kubernetes cannot send one. */
export class HealthService {
  readonly #node: GrpcNode;
  /** The request that names our service. Requests and responses have one field, with the number 1. */
  readonly #ownName = new WireWriter().tag(0x0a).string(SERVICE).finish();
  /** The calls of `Watch` that were sent SERVING. The server's limits on connections and streams bound their number. */
  readonly #watchers = new Set<StreamingCall>();

  constructor(node: GrpcNode) {
    this.#node = node;
  }

  addTo(server: GrpcServerLike): void {
    server.addService(serviceDefinition('grpc.health.v1.Health', { Check: false, Watch: true }), {
      Check: (call: ServerCall, done: Respond) => {
        const status = this.#statusFor(call);
        if (status !== HEALTH.serviceUnknown) done(null, response(status));
        else done(new CallError('NOT_FOUND', `the only service is ${SERVICE}`));
      },
      Watch: (call: StreamingCall) => {
        const status = this.#statusFor(call);
        if (status === HEALTH.serving) this.#watchers.add(call);
        call.on('cancelled', () => this.#watchers.delete(call));
        call.write(response(status));
      },
    });
  }

  /** Sends NOT_SERVING to the watchers and ends their calls. It stays pending while one of them accepts no data. */
  async announceShutdown(): Promise<void> {
    const end = (call: StreamingCall): Promise<void> =>
      new Promise((resolve) => {
        // grpc-js emits this at the end of every call.
        call.on('cancelled', resolve);
        call.write(response(HEALTH.notServing));
        call.emit('error', new CallError('UNAVAILABLE', 'the node has closed'));
      });
    await Promise.all([...this.#watchers].map(end));
  }

  #statusFor({ request }: ServerCall): number {
    const isWholeServer = request.length === 0 || areSameBytes(request, Buffer.of(0x0a, 0));
    if (!isWholeServer && !areSameBytes(request, this.#ownName)) return HEALTH.serviceUnknown;
    return this.#node.served === undefined ? HEALTH.notServing : HEALTH.serving;
  }
}

function response(status: number): Buffer {
  return Buffer.of(0x08, status);
}
