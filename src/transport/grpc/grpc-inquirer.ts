import type { LookupFunction } from 'node:net';
import { GraftError } from '../../base/errors.ts';
import { parseJsonObject } from '../../base/json.ts';
import { describe } from '../../base/names.ts';
import { printable } from '../../base/printable.ts';
import { onAbort } from '../../runtime/timeouts.ts';
import { readPayload } from '../../wire/protobuf.ts';
import { STREAM_WINDOW_PARTS } from '../control/reply-stream.ts';
import { GRPC, parseUrl } from '../peers/addresses.ts';
import type { CredentialOptions } from '../peers/credentials.ts';
import {
  type ControlConnection,
  type ControlReply,
  type ControlRequest,
  PeerInquirer,
} from '../peers/peer-inquirer.ts';
import { type GrpcCall, GrpcConnection } from './connection.ts';
import { type RawReport, readReport, writeAdminRequest, writeStepDownRequest } from './peer.pb.ts';
import { type CallEnd, encodeWith, type GrpcStatus, NOT_MOUNTED, rejectionIn } from './protocol.ts';

export interface GrpcInquirerOptions extends CredentialOptions {
  /** The addresses of the nodes by id, as for `GrpcRpcDriver`. Replicas report the addresses of further members. */
  readonly peers?: Readonly<Record<string, string>> | undefined;
  /** Instead of `peers`: the addresses of some replicas, or of a service in front of them. They name the others. */
  readonly endpoints?: readonly string[] | undefined;
}

/** Queries nodes over gRPC, each at its own address. It needs no further package. */
export class GrpcInquirer extends PeerInquirer {
  /**
   * @throws GraftError `INVALID_ID`; `INVALID_OPTION` for an unknown option, for an address that is malformed, for one
   *   that is not `grpcs:` although `tls` is given, or if there is no address at all.
   */
  constructor(options: GrpcInquirerOptions) {
    super(options, {
      protocol: GRPC,
      parseBase(name, address) {
        const url = parseUrl(name, address, GRPC);
        if (options.tls === undefined || url.protocol === GRPC.secure) return url.href;
        throw new GraftError('INVALID_OPTION', `${name} is not a grpcs: address, and tls is given`);
      },
      connect: (base, identity, lookup) => new NodeConnections(new URL(base), identity, lookup),
    });
  }
}

/** Each request has a connection to itself, so that a timeout can end it. Enough for a backup's window are kept. */
class NodeConnections implements ControlConnection {
  readonly #address: URL;
  readonly #identity: object | undefined;
  readonly #lookup: LookupFunction;
  readonly #busy = new Set<GrpcConnection>();
  readonly #idle: GrpcConnection[] = [];

  constructor(address: URL, identity: object | undefined, lookup: LookupFunction) {
    this.#address = address;
    this.#identity = identity;
    this.#lookup = lookup;
  }

  async request(request: ControlRequest): Promise<ControlReply> {
    const { headers, secureContext, signal } = request;
    if (signal.aborted) return { cause: signal.reason, mayBeTaken: false };
    while (this.#idle.at(-1)?.isUsable === false) this.#idle.pop()?.destroy();
    const connection =
      this.#idle.pop() ?? new GrpcConnection(this.#address, { ...this.#identity, secureContext }, this.#lookup);
    this.#busy.add(connection);
    connection.socket.ref();
    const stopListening = onAbort(signal, () => connection.destroy(signal.reason));
    let report: RawReport | undefined;
    const onMessage = (message: Buffer): void => {
      report = readPayload('report', message, readReport);
    };
    try {
      return replyOf(await connection.call({ ...encodeRequest(request), headers, onMessage }), report);
    } catch (cause) {
      // After a network failure the idle connections are dead too, and each would cost another timeout.
      for (const suspect of [connection, ...this.#idle.splice(0)]) suspect.destroy();
      return { cause, mayBeTaken: connection.hasConnected };
    } finally {
      stopListening();
      this.#keep(connection);
    }
  }

  destroy(): void {
    for (const connection of [...this.#idle, ...this.#busy]) connection.destroy();
  }

  #keep(connection: GrpcConnection): void {
    this.#busy.delete(connection);
    if (this.#idle.push(connection) > STREAM_WINDOW_PARTS) this.#idle.shift()?.destroy();
    connection.socket.unref();
  }
}

function encodeRequest({ kind, body }: ControlRequest): Pick<GrpcCall, 'method' | 'request'> {
  if (kind === 'status') return { method: 'Status', request: new Uint8Array(0) };
  if (kind === 'admin')
    return { method: 'Admin', request: encodeWith(writeAdminRequest, { json: Buffer.from(body).toString() }) };
  const to = String(parseJsonObject(body)?.['to'] ?? '');
  return { method: 'StepDown', request: encodeWith(writeStepDownRequest, { to }) };
}

/** With these, a gateway may have forwarded the request, and then have lost the node. */
const UNCERTAIN: readonly GrpcStatus[] = ['UNKNOWN', 'DEADLINE_EXCEEDED', 'INTERNAL', 'UNAVAILABLE', 'CANCELLED', 'OK'];

/** The payload is a line of JSON and any bytes, as on the other transports. */
function replyOf(end: CallEnd, report: RawReport | undefined): ControlReply {
  const { status, details } = end;
  if (status === 'OK' && report !== undefined) {
    return {
      payload: Buffer.concat([Buffer.from(`${report.json}\n`), report.data ?? new Uint8Array(0)]),
      failure: undefined,
    };
  }
  const mayBeTaken = UNCERTAIN.includes(status);
  const rejection = rejectionIn(end);
  if (rejection === undefined) {
    return {
      cause: new Error(status === 'UNIMPLEMENTED' ? NOT_MOUNTED : `status ${status}, ${describe(details)}`),
      mayBeTaken,
    };
  }
  const what = status === 'UNAUTHENTICATED' ? 'the node rejects the credentials' : printable(rejection.message);
  return { payload: Buffer.from(`${details}\n`), failure: { reason: `${what}: status ${status}`, mayBeTaken } };
}
