import type { IncomingMessage, RequestOptions } from 'node:http';
import type { Agent as HttpsAgent } from 'node:https';
import type { LookupFunction } from 'node:net';
import { GraftError } from '../../base/errors.ts';
import { checkValue } from '../../base/options.ts';
import type { AskFailure } from '../control/inquirer.ts';
import { nodeHttp, nodeHttps } from '../node-http.ts';
import { HTTP } from '../peers/addresses.ts';
import type { CredentialOptions } from '../peers/credentials.ts';
import { MISSING_ALPN, withGrpcAdvice } from '../peers/peer-health.ts';
import { type ControlConnection, type ControlReply, PeerInquirer } from '../peers/peer-inquirer.ts';
import { PREFIX } from './options.ts';
import { JSON_TYPE } from './protocol.ts';

export interface HttpInquirerOptions extends CredentialOptions {
  /** The addresses of the nodes by id, as for `HttpRpcDriver`. Replicas report the addresses of further members. */
  readonly peers?: Readonly<Record<string, string>> | undefined;
  /** Instead of `peers`: the addresses of some replicas, or of a service in front of them. They name the others. */
  readonly endpoints?: readonly string[] | undefined;
  /** The path below which the routes are. Default `/cluster`. Empty if the addresses include it. */
  readonly prefix?: string | undefined;
}

/** Queries nodes over HTTP, each at its own address. With mutual TLS, each must have its own name. */
export class HttpInquirer extends PeerInquirer {
  /**
   * @throws GraftError `INVALID_ID`; `INVALID_OPTION` for an unknown option, for an address that is malformed, for one
   *   that is not `https:` although `tls` is given, or if there is no address at all.
   */
  constructor(options: HttpInquirerOptions) {
    super(
      options,
      { protocol: HTTP, parseBase: (name, address) => parseBase(name, address, options), connect },
      { prefix: true },
    );
    if ((options.prefix ?? '') !== '') checkValue('prefix', options.prefix, PREFIX);
  }
}

function parseBase(name: string, address: unknown, { tls, prefix }: HttpInquirerOptions): string {
  const url = typeof address === 'string' && URL.canParse(address) ? new URL(address) : undefined;
  const isPlain = url?.protocol === 'http:';
  if (url?.protocol === 'https:' || (isPlain && tls === undefined))
    return url.href.replace(/\/$/, '') + (prefix ?? '/cluster');
  const wanted = isPlain ? 'an https: address, and tls is given' : 'an http: or https: address';
  throw new GraftError('INVALID_OPTION', `${name} is not ${wanted}`);
}

function connect(base: string, identity: object | undefined, lookup: LookupFunction): ControlConnection {
  const isSecure = base.startsWith('https:');
  const agent = new (isSecure ? nodeHttps() : nodeHttp()).Agent({ keepAlive: true, lookup, ...identity });
  return {
    request({ kind, headers, body, maxBytes, secureContext, signal }) {
      if (isSecure) Object.assign((agent as HttpsAgent).options, { secureContext });
      const options = { agent, signal, headers: { ...headers, 'content-type': JSON_TYPE } };
      const url = `${base}/${kind.toLowerCase()}`;
      return kind === 'status'
        ? exchange(url, options, '', maxBytes)
        : exchange(url, { ...options, method: 'POST' }, body, maxBytes);
    },
    destroy: () => agent.destroy(),
  };
}

function exchange(
  url: string,
  options: RequestOptions,
  body: string | Uint8Array,
  maxBytes: number,
): Promise<ControlReply> {
  return new Promise((resolve) => {
    const { request } = url.startsWith('https:') ? nodeHttps() : nodeHttp();
    let isSent = false;
    const fail = (cause: unknown): void => resolve({ cause, mayBeTaken: isSent });
    const outgoing = request(url, options, (response) => {
      const { statusCode: status = 0 } = response;
      readLimited(response, maxBytes).then(
        (payload) => resolve({ payload, failure: failureIn(status, payload) }),
        fail,
      );
    });
    // `finish` comes only after the connection is made and the certificate is accepted.
    outgoing.on('finish', () => {
      isSent = true;
    });
    outgoing.on('error', fail).end(body);
  });
}

function failureIn(status: number, payload: Uint8Array): Omit<AskFailure, 'of'> | undefined {
  if (status >= 200 && status <= 299) return undefined;
  // A gateway that responds with 5xx may have forwarded the request, and timed out waiting.
  return { reason: statusText(status, payload), mayBeTaken: status >= 500 };
}

function statusText(status: number, payload: Uint8Array): string {
  if (status === 401) return 'the node rejects the credentials: status 401';
  const isHttp2Only = Buffer.from(payload).includes(MISSING_ALPN);
  return isHttp2Only ? withGrpcAdvice(`status ${status}, ${MISSING_ALPN}`) : `status ${status}`;
}

/** Truncates a body that is too long, which makes it invalid. */
async function readLimited(response: IncomingMessage, maxBytes: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of response) {
    length += chunk.length;
    if (length > maxBytes) break;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
