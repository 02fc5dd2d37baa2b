import type { PeerCertificate } from 'node:tls';
import { causeText, GraftError } from '../../base/errors.ts';
import { describe, isNodeId, type NodeId } from '../../base/names.ts';
import { readPayload, type WireReader } from '../../wire/protobuf.ts';
import { decodeAdminResponse } from '../control/admin.ts';
import { respond } from '../control/protocol.ts';
import {
  FROM_HEADER,
  forgedId,
  NOT_AUTHENTICATED,
  noteSender,
  type RejectionCounts,
  type RemoteEnd,
} from '../peers/authentication.ts';
import type { ServedNode } from '../peers/local-node.ts';
import { channelNameIn } from '../peers/open-channels.ts';
import type { GrpcLinks, GrpcNode } from './grpc-links.ts';
import type { GrpcServerLike } from './import-grpc.ts';
import * as wire from './peer.pb.ts';
import {
  ELECTION_CHANNEL,
  encodeWith,
  GRPC_REJECTIONS,
  type GrpcMethod,
  type GrpcRejection,
  type GrpcStatus,
  REPLICA_CHANNEL,
  SERVICE,
  STATUSES,
} from './protocol.ts';

const MAX_PENDING_STEP_DOWNS = 8;

/** A call in a grpc-js server. Requests and responses are bytes, which the handlers decode and encode. */
export interface ServerCall {
  readonly request: Buffer;
  readonly metadata: { getMap(): Readonly<Record<string, unknown>> };
  getPeer(): string;
  getHost(): string;
  getAuthContext(): { readonly sslPeerCertificate?: PeerCertificate | undefined };
}

export interface StreamingCall extends ServerCall {
  write(message: Buffer, written?: () => void): unknown;
  on(event: 'cancelled', listener: () => void): unknown;
  emit(event: 'error', error: CallError): unknown;
}

export type Respond = (error: CallError | null, response?: Buffer) => void;

/** grpc-js turns `code` and `details` into the status of a call. */
export class CallError extends Error {
  readonly code: number;
  readonly details: string;

  constructor(status: GrpcStatus, details: string) {
    super(details);
    this.code = STATUSES.indexOf(status);
    this.details = details;
  }
}

/** The definition of a service for `addService`. The values say which methods respond with a stream. */
export function serviceDefinition(name: string, methods: Readonly<Record<string, boolean>>): object {
  const same = (bytes: Buffer): Buffer => bytes;
  const codec = {
    requestSerialize: same,
    requestDeserialize: same,
    responseSerialize: same,
    responseDeserialize: same,
  };
  const entries = Object.entries(methods).map(([method, responseStream]) => [
    method,
    { path: `/${name}/${method}`, requestStream: false, responseStream, ...codec },
  ]);
  return Object.fromEntries(entries);
}

const METHODS = { Listen: true, Send: false, Status: false, StepDown: false, Admin: false } as const satisfies Record<
  GrpcMethod,
  boolean
>;

/** A call that has passed the checks of credentials and names. */
interface Admitted extends ServedNode {
  readonly request: Buffer;
  readonly caller: RemoteEnd;
  readonly links: GrpcLinks;
}

/** Serves proto/peer.proto, and counts the calls that it rejects. No input makes it throw. */
export class PeerService {
  readonly #node: GrpcNode;
  readonly #driver: { readonly counts: object };
  readonly #rejections: RejectionCounts<GrpcRejection>;
  #pendingStepDowns = 0;

  constructor(node: GrpcNode, driver: { readonly counts: object }, rejections: RejectionCounts<GrpcRejection>) {
    this.#node = node;
    this.#driver = driver;
    this.#rejections = rejections;
  }

  addTo(server: GrpcServerLike): void {
    const unary = (serve: (call: Admitted) => Buffer | Promise<Buffer>) => async (call: ServerCall, done: Respond) => {
      try {
        done(null, await serve(this.#admit(call)));
      } catch (cause) {
        done(this.#asCallError(cause));
      }
    };
    server.addService(serviceDefinition(SERVICE, METHODS), {
      Listen: (call: StreamingCall) => {
        try {
          this.#listen(this.#admit(call), call);
        } catch (cause) {
          call.emit('error', this.#asCallError(cause));
        }
      },
      Send: unary((call) => this.#send(call)),
      Status: unary((call) => report(this.#node.status(call, this.#driver.counts))),
      StepDown: unary((call) => this.#stepDown(call)),
      Admin: unary((call) => this.#administer(call)),
    } satisfies Record<GrpcMethod, unknown>);
  }

  removeFrom(server: GrpcServerLike): void {
    server.removeService(serviceDefinition(SERVICE, METHODS));
  }

  #admit(call: ServerCall): Admitted {
    const { served, links, authentication, table } = this.#node;
    if (served === undefined || links === undefined)
      throw this.#reject('notServing', 'no node is started on this driver');
    const caller: RemoteEnd = {
      headers: { ...call.metadata.getMap(), host: call.getHost() },
      remoteAddress: call.getPeer().replace(/:\d+$/, ''),
      certificate: () => call.getAuthContext().sslPeerCertificate,
    };
    const rejection = authentication.check(caller);
    if (rejection !== undefined) throw this.#reject(rejection, NOT_AUTHENTICATED[rejection]);
    const denial = authentication.checkNames(caller, served.context, table);
    if (denial !== undefined) throw this.#reject(denial.rejection, denial.message);
    noteSender(caller, served.context.id, table);
    return { ...served, request: call.request, caller, links };
  }

  #listen({ request, caller, links, context }: Admitted, call: StreamingCall): void {
    const from = this.#senderOf(caller);
    const { channel, instance } = this.#decode('request', request, wire.readListenRequest);
    const name = channelNameIn(channel);
    if (name === undefined && channel !== ELECTION_CHANNEL && channel !== REPLICA_CHANNEL) {
      const advice = `leave it empty, or give "${REPLICA_CHANNEL}" or "channel/NAME"`;
      throw this.#reject('malformed', `Channel is ${describe(channel)}: ${advice}`);
    }
    if (name !== undefined && !this.#node.channels.names.includes(name)) {
      throw this.#reject('noChannel', `node ${context.id} has not opened the channel ${name}`);
    }
    const detach = links.attach(from, channel, {
      caller,
      instance,
      write: (packet, written) => void call.write(packet, written),
      end: (message) =>
        void call.emit('error', new CallError('UNAVAILABLE', JSON.stringify({ error: 'notServing', message }))),
    });
    if (detach === undefined)
      throw this.#reject('notServing', `${from} is no other node with a known address: add it to peers`);
    call.on('cancelled', detach);
  }

  #send({ request, caller, links, context }: Admitted): Buffer {
    const from = this.#senderOf(caller);
    const packet = this.#decode('packet', request, wire.readPacket);
    // A name in `join` may lead to the sender itself.
    const problem = from === context.id ? undefined : links.receive(from, packet, caller);
    if (problem !== undefined) throw this.#reject('malformed', problem.message);
    links.wake(from);
    return encodeWith(wire.writeReceipt, { id: context.id });
  }

  async #stepDown({ request, context: { id, cluster, node } }: Admitted): Promise<Buffer> {
    if (node === undefined) throw this.#reject('stepDownOff', 'no node is served here');
    const { to } = this.#decode('request', request, wire.readStepDownRequest);
    if (this.#pendingStepDowns >= MAX_PENDING_STEP_DOWNS) {
      throw this.#reject('tooManyAtOnce', `${MAX_PENDING_STEP_DOWNS} requests to step down are in flight`);
    }
    this.#pendingStepDowns += 1;
    const question = Buffer.from(JSON.stringify({ to: to || undefined }));
    const result = await respond(
      { id, cluster, node, allowStepDown: this.#node.settings.allowStepDown },
      'stepDown',
      question,
    );
    this.#pendingStepDowns -= 1;
    if ('error' in result) throw this.#reject(result.error, result.message, result);
    return report(result);
  }

  async #administer({ request, admin }: Admitted): Promise<Buffer> {
    const { json } = this.#decode('request', request, wire.readAdminRequest);
    const { payload, error } = await admin.serve(Buffer.from(json));
    const { fields = {}, bytes } = decodeAdminResponse(payload) ?? {};
    if (error !== undefined) throw this.#reject(error, String(fields['message']), fields);
    return report(fields, bytes);
  }

  /** `#admit` has checked the caller's right to this id. */
  #senderOf({ headers: { [FROM_HEADER]: from } }: RemoteEnd): NodeId {
    if (isNodeId(from)) return from;
    throw this.#reject('forgedId', `${FROM_HEADER}: ${forgedId(from).message}`);
  }

  #decode<Raw>(what: string, request: Buffer, read: (reader: WireReader) => Raw): Raw {
    try {
      return readPayload(what, request, read);
    } catch (cause) {
      throw this.#reject('malformed', causeText(cause));
    }
  }

  #reject(error: keyof typeof GRPC_REJECTIONS, message: string, fields: object = {}): CallError {
    this.#rejections.count(error);
    return new CallError(GRPC_REJECTIONS[error], JSON.stringify({ ...fields, error, message }));
  }

  /** Even a bug here must not end the process, or leave a peer waiting. */
  #asCallError(cause: unknown): CallError {
    if (cause instanceof CallError) return cause;
    const text = `a call was not served: ${causeText(cause)}`;
    this.#node.served?.context.report(new GraftError('INTERNAL', text, { cause }));
    return this.#reject('failed', text);
  }
}

function report(fields: object, data: Uint8Array = new Uint8Array(0)): Buffer {
  return encodeWith(wire.writeReport, { json: JSON.stringify(fields), data }, data.length + 4_096);
}
