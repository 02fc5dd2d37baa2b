// Clients and servers of @grpc/grpc-js itself, with messages as plain bytes.
import * as grpc from '@grpc/grpc-js';
import type { Identity } from '../http/certificates.ts';

const same = (bytes: Buffer): Buffer => bytes;

export interface CallOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly request?: Buffer;
}

/** A path without a service is a method of graft.peer.Peer. */
const pathOf = (method: string) => (method.startsWith('/') ? method : `/graft.peer.Peer/${method}`);

export class RawClient implements Disposable {
  readonly #client: grpc.Client;
  readonly #streams: grpc.ClientReadableStream<Buffer>[] = [];

  constructor(port: number, identity?: Identity) {
    const verify = { checkServerIdentity: () => undefined };
    const credentials = identity
      ? grpc.credentials.createSsl(identity.ca, identity.key, identity.cert, verify)
      : grpc.credentials.createInsecure();
    const options = { 'grpc.enable_http_proxy': 0, 'grpc.use_local_subchannel_pool': 1 };
    const name = identity && { 'grpc.ssl_target_name_override': 'localhost' };
    this.#client = new grpc.Client(`127.0.0.1:${port}`, credentials, { ...options, ...name });
  }

  /** Resolves with the name of the status, and with the response or the details. */
  call(method: string, { metadata = {}, request = Buffer.of() }: CallOptions = {}) {
    return new Promise<{ status: string; details?: string; response?: Buffer }>((resolve) => {
      this.#client.makeUnaryRequest(pathOf(method), same, same, request, metadataOf(metadata), (error, response) =>
        resolve(error ? { status: grpc.status[error.code], details: error.details } : { status: 'OK', response }),
      );
    });
  }

  /** The stream keeps its messages until it has a listener for `data`. `ended` resolves with the name of the status. */
  stream(method: string, { metadata = {}, request = Buffer.of() }: CallOptions = {}) {
    const stream = this.#client.makeServerStreamRequest(pathOf(method), same, same, request, metadataOf(metadata));
    this.#streams.push(stream.on('error', () => undefined));
    const ended = new Promise<string>((resolve) => stream.on('status', ({ code }) => resolve(grpc.status[code] ?? '')));
    return { stream, ended };
  }

  [Symbol.dispose](): void {
    for (const stream of this.#streams) stream.cancel();
    this.#client.close();
  }
}

function metadataOf(values: Readonly<Record<string, string>>): grpc.Metadata {
  const metadata = new grpc.Metadata();
  for (const [name, value] of Object.entries(values)) metadata.set(name, value);
  return metadata;
}

/** Starts a user's server. With an identity, it requires client certificates. */
export async function userServer(port: number, identity?: Identity, options: grpc.ServerOptions = {}) {
  const server = new grpc.Server(options);
  const credentials = identity
    ? grpc.ServerCredentials.createSsl(identity.ca, [{ private_key: identity.key, cert_chain: identity.cert }], true)
    : grpc.ServerCredentials.createInsecure();
  const bound = await new Promise<number>((resolve, reject) => {
    server.bindAsync(`127.0.0.1:${port}`, credentials, (error, taken) => (error ? reject(error) : resolve(taken)));
  });
  return { server, port: bound, [Symbol.dispose]: () => server.forceShutdown() };
}
