// What both ends of the gRPC driver agree on: the methods of proto/peer.proto, status codes and packets.

import { parseJsonObject } from '../../base/json.ts';
import { describe } from '../../base/names.ts';
import { printable } from '../../base/printable.ts';
import { WireWriter } from '../../wire/protobuf.ts';
import { writePacket } from './peer.pb.ts';

export const SERVICE = 'graft.peer.Peer';
export type GrpcMethod = 'Listen' | 'Send' | 'Status' | 'StepDown' | 'Admin';

/** The values of `ListenRequest.Channel`, besides those of named channels. */
export const ELECTION_CHANNEL = '';
export const REPLICA_CHANNEL = 'replica';

/** The names of gRPC's status codes, in the order of their numbers. */
export const STATUSES = [
  ...(['OK', 'CANCELLED', 'UNKNOWN', 'INVALID_ARGUMENT', 'DEADLINE_EXCEEDED', 'NOT_FOUND', 'ALREADY_EXISTS'] as const),
  ...(['PERMISSION_DENIED', 'RESOURCE_EXHAUSTED', 'FAILED_PRECONDITION', 'ABORTED', 'OUT_OF_RANGE'] as const),
  ...(['UNIMPLEMENTED', 'INTERNAL', 'UNAVAILABLE', 'DATA_LOSS', 'UNAUTHENTICATED'] as const),
] as const;
export type GrpcStatus = (typeof STATUSES)[number];

/** The reasons to reject a call, and the status for each. They mean the same as over HTTP. */
export const GRPC_REJECTIONS = {
  notServing: 'UNAVAILABLE',
  notLoopback: 'PERMISSION_DENIED',
  webPage: 'PERMISSION_DENIED',
  wrongSecret: 'UNAUTHENTICATED',
  noCertificate: 'UNAUTHENTICATED',
  misdirected: 'FAILED_PRECONDITION',
  noChannel: 'FAILED_PRECONDITION',
  forgedId: 'PERMISSION_DENIED',
  stepDownOff: 'PERMISSION_DENIED',
  adminOff: 'PERMISSION_DENIED',
  notLeader: 'FAILED_PRECONDITION',
  noHeir: 'FAILED_PRECONDITION',
  noSuccessor: 'DEADLINE_EXCEEDED',
  failed: 'INTERNAL',
  tooManyAtOnce: 'RESOURCE_EXHAUSTED',
  malformed: 'INVALID_ARGUMENT',
} as const satisfies Record<string, GrpcStatus>;

/**
 * Why a node has rejected a call. Each reason is explained in docs/internals/transports.md#rejections.
 * `badHandshake` has no status, since the TLS handshake fails before there is a call.
 */
export type GrpcRejection = keyof typeof GRPC_REJECTIONS | 'badHandshake';

/** How a server has ended a call. */
export interface CallEnd {
  readonly status: GrpcStatus;
  readonly details: string;
}

/** Returns the rejection in the details of a status; `undefined` if they do not come from a node. */
export function rejectionIn({ details }: CallEnd): { readonly error: string; readonly message: string } | undefined {
  const { error, message } = parseJsonObject(Buffer.from(details)) ?? {};
  return typeof error === 'string' && typeof message === 'string' ? { error, message } : undefined;
}

export const NOT_MOUNTED = `its gRPC server has no service ${SERVICE}: check the address, or call driver.mount(server) there`;

const ADVICE: ReadonlyMap<string, string> = new Map([
  ['misdirected', ': check the address, and the name of the cluster'],
  ['wrongSecret', ', with the same secret on all nodes'],
]);

/**
 * Describes why a node has rejected a call.
 * @throws if no node is serving there. That may pass, as when a server starts before its driver is mounted.
 */
export function explainEnd(end: CallEnd): { readonly status: string; readonly reason: string } {
  const { status, details } = end;
  const { error = 'notServing', message } = rejectionIn(end) ?? {};
  if (error !== 'notServing') return { status, reason: `${printable(String(message))}${ADVICE.get(error) ?? ''}` };
  if (status === 'UNIMPLEMENTED') throw new Error(NOT_MOUNTED);
  throw new Error(`status ${status}, ${message === undefined ? describe(details) : printable(message)}`);
}

/** grpc-js takes only a Buffer. */
export function encodeWith<Fields>(
  write: (writer: WireWriter, fields: Fields) => WireWriter,
  fields: Fields,
  bytes = 0,
): Buffer {
  const writer = new WireWriter();
  writer.reserve(bytes);
  const { buffer, byteOffset, length } = write(writer, fields).payload();
  return Buffer.from(buffer, byteOffset, length);
}

export const EMPTY_PACKET = { frames: [], payloads: [], instance: '' } as const;

/** Encodes a packet with one message of a replica. Protobuf merges joined packets into one, so they can be batched. */
export function payloadPacket(payload: Uint8Array): Buffer {
  return encodeWith(writePacket, { ...EMPTY_PACKET, payloads: [payload] }, payload.length + 16);
}
