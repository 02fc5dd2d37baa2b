// The client side of gRPC, on node:http2. A client of @grpc/grpc-js cannot abort a connection attempt: the socket to a
// stopped peer outlives `close()` and keeps the process alive (test/findings/grpc-js-keeps-connecting.sh). It also hides the
// socket's error, which tells a dead leader from a slow one.
import { type ClientHttp2Session, connect as connectHttp2, type IncomingHttpHeaders } from 'node:http2';
import { connect as connectTcp, isIP, type LookupFunction, type Socket } from 'node:net';
import { connect as connectTls, type PeerCertificate, TLSSocket } from 'node:tls';
import { endpointOf, GRPC } from '../peers/addresses.ts';
import type { RemoteEnd } from '../peers/authentication.ts';
import { reasonOf } from '../peers/peer-health.ts';
import { type CallEnd, type GrpcMethod, SERVICE, STATUSES } from './protocol.ts';

/** Twice what a leader has in flight to a follower, so that flow control never limits a link with a long round trip. */
const WINDOW_BYTES = 32 * 1_048_576;
/** gRPC's usual limit. */
const MAX_MESSAGE_BYTES = 4 * 1_048_576;
/** A message follows a compression flag and its length. */
const PREFIX_BYTES = 5;

export interface GrpcCall {
  readonly method: GrpcMethod;
  readonly headers: Readonly<Record<string, string>>;
  readonly request: Uint8Array;
  /** If it throws, the call fails with that error. */
  readonly onMessage: (message: Buffer) => void;
  /** Called whenever bytes arrive, even if they complete no message. */
  readonly onProgress?: () => void;
}

/** One connection, for one call at a time. It never uses a proxy. */
export class GrpcConnection implements RemoteEnd {
  readonly headers = {};
  readonly socket: Socket;
  readonly #session: ClientHttp2Session;
  #reached: 'nothing' | 'tcp' | 'session' | 'http2' = 'nothing';
  #error: unknown;
  #certificate: PeerCertificate | undefined;

  /** @param tls the options of `tls.connect`, for a `grpcs:` address. */
  constructor(address: URL, tls: object | undefined, lookup?: LookupFunction) {
    const { host, port } = endpointOf(address);
    const isSecure = address.protocol === GRPC.secure;
    const name = isIP(host) === 0 ? { servername: host } : {};
    this.socket = isSecure
      ? connectTls({ host, port, lookup, ...name, ...tls, ALPNProtocols: ['h2'] })
      : connectTcp({ host, port, lookup });
    const fail = (error: unknown): void => this.destroy(error);
    this.socket.on('error', fail).once('connect', () => this.#reach('tcp'));
    const settings = { initialWindowSize: WINDOW_BYTES, enablePush: false };
    const origin = `${isSecure ? 'https' : 'http'}://${address.host}`;
    this.#session = connectHttp2(origin, { createConnection: () => this.socket, settings });
    this.#session.on('error', fail).once('remoteSettings', () => this.#reach('http2'));
    this.#session.once('connect', () => {
      if (this.#session.destroyed) return;
      this.#reach('session');
      this.#session.setLocalWindowSize(WINDOW_BYTES);
      if (this.socket instanceof TLSSocket) this.#certificate = this.socket.getPeerCertificate();
    });
  }

  get remoteAddress(): string | undefined {
    return this.socket.remoteAddress;
  }

  /** Whether a request may have left. */
  get hasConnected(): boolean {
    return this.#reached === 'session' || this.#reached === 'http2';
  }

  /** False after an error, and once the server has asked for a new connection. */
  get isUsable(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  /** The server's certificate. The handshake fails unless it is trusted. */
  certificate(): PeerCertificate | undefined {
    return this.#certificate;
  }

  /** Rejects if the call ends without a status of gRPC. */
  call({ method, headers, request, onMessage, onProgress }: GrpcCall): Promise<CallEnd> {
    return new Promise((resolve, reject) => {
      const stream = this.#session.request({
        ...{ ':method': 'POST', ':path': `/${SERVICE}/${method}`, 'content-type': 'application/grpc', te: 'trailers' },
        ...headers,
      });
      const reader = new MessageReader();
      let end: CallEnd | undefined;
      stream.on('response', (response) => {
        end = endIn(response);
        if (end !== undefined || String(response['content-type']).startsWith('application/grpc')) return;
        const advice = 'check the address, and that a gateway there passes gRPC on';
        this.destroy(new Error(`it responds with HTTP status ${response[':status']} and not with gRPC: ${advice}`));
      });
      stream.on('trailers', (trailers: IncomingHttpHeaders) => {
        end = endIn(trailers);
      });
      stream.on('data', (chunk: Buffer) => {
        try {
          onProgress?.();
          for (const message of reader.push(chunk)) if (this.#error === undefined) onMessage(message);
        } catch (error) {
          this.destroy(error);
        }
      });
      stream.on('error', (error) => this.destroy(error));
      stream.on('close', () => (end !== undefined ? resolve(end) : reject(this.#failure())));
      const prefix = Buffer.alloc(PREFIX_BYTES);
      prefix.writeUInt32BE(request.length, 1);
      stream.end(Buffer.concat([prefix, request]));
    });
  }

  /** Ends the connection in any state. A call in flight rejects with `error`. */
  destroy(error: unknown = new Error('the connection was closed')): void {
    this.#error ??= error;
    this.#session.destroy();
    this.socket.destroy();
  }

  #reach(stage: 'tcp' | 'session' | 'http2'): void {
    this.#reached = stage;
  }

  /** Adds advice if something listens at the address, but the protocols do not match. */
  #failure(): unknown {
    const cause = this.#error ?? new Error('the other side closed the connection');
    // Errors of the socket and of HTTP/2 have a code. Ours, such as a timeout or a wrong name, need no advice.
    const isUnexplained = this.#error === undefined || Object(cause).code !== undefined;
    if (this.#reached === 'nothing' || this.#reached === 'http2' || !isUnexplained) return cause;
    const advice =
      this.socket instanceof TLSSocket
        ? 'it needs a GrpcRpcDriver with tls and the same ca; without tls its address is grpc:, with an HttpRpcDriver https:'
        : 'it needs a GrpcRpcDriver without tls; with tls its address is grpcs:, with an HttpRpcDriver http:';
    return new Error(`${reasonOf(cause)}. If the node there is running, ${advice}`, { cause });
  }
}

function endIn(headers: IncomingHttpHeaders): CallEnd | undefined {
  const { 'grpc-status': code, 'grpc-message': text = '' } = headers;
  if (code === undefined) return undefined;
  const status = STATUSES[Number(code)] ?? 'UNKNOWN';
  try {
    return { status, details: decodeURIComponent(String(text)) };
  } catch {
    return { status, details: String(text) };
  }
}

/** Splits the body of a response into its messages. */
class MessageReader {
  #chunks: Buffer[] = [];
  #length = 0;
  /** The bytes that must have arrived before there is something to do. */
  #needed = PREFIX_BYTES;

  /** @throws for a message that is compressed or too long. */
  push(chunk: Buffer): readonly Buffer[] {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    if (this.#length < this.#needed) return [];
    let rest = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks, this.#length);
    const messages: Buffer[] = [];
    for (this.#needed = lengthAt(rest); rest.length >= this.#needed; this.#needed = lengthAt(rest)) {
      messages.push(rest.subarray(PREFIX_BYTES, this.#needed));
      rest = rest.subarray(this.#needed);
    }
    this.#chunks = rest.length === 0 ? [] : [rest];
    this.#length = rest.length;
    return messages;
  }
}

/** The length of the first message with its prefix, or of the prefix while that is incomplete. */
function lengthAt(bytes: Buffer): number {
  if (bytes.length < PREFIX_BYTES) return PREFIX_BYTES;
  const length = bytes.readUInt32BE(1);
  if (bytes[0] === 0 && length <= MAX_MESSAGE_BYTES) return PREFIX_BYTES + length;
  const what = bytes[0] === 0 ? `a message of ${length} bytes` : 'a compressed message';
  throw new Error(`it sends ${what}, which no node does: check the address`);
}
