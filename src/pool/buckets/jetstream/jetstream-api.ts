import { causeText, GraftError } from '../../../base/errors.ts';
import { isRecord, type JsonObject } from '../../../base/json.ts';
import { describe } from '../../../base/names.ts';

/** The JetStream error codes that are handled here. */
export const JETSTREAM_ERROR = {
  /** Not a JetStream code: the request had no responders. */
  noResponders: 0,
  notEnabledForAccount: 10_039,
  notEnabled: 10_076,
  noSuchMessage: 10_037,
  noSuchStream: 10_059,
  wrongRevision: 10_071,
  notClustered: 10_074,
  noSuitablePeers: 10_005,
  insufficientResources: 10_023,
  insufficientStorage: 10_047,
  /** Another client has just created the stream, with other settings. */
  nameInUse: 10_058,
  subjectsOverlap: 10_065,
  maxBytesRequired: 10_113,
  /** The account has no limits for streams with this number of replicas. */
  noTier: 10_120,
  maxBytesTooLarge: 10_122,
  writeInFlight: 10_164,
} as const;

export type JetstreamResponse =
  | { readonly kind: 'ok'; readonly body: JsonObject }
  | { readonly kind: 'error'; readonly code: number; readonly text: string };

/** The subjects of a key-value bucket, and of the stream that keeps it. */
export class BucketSubjects {
  /** The prefix of the keys, as the stream stores them. */
  readonly keys: string;
  /** The prefix to which writes are published. `$KV` subjects do not cross into another domain or account. */
  readonly writes: string;
  readonly info: string;
  readonly create: string;
  readonly read: string;

  constructor(bucket: string, apiPrefix = DEFAULT_API_PREFIX) {
    this.keys = `$KV.${bucket}.`;
    this.writes = apiPrefix === DEFAULT_API_PREFIX ? this.keys : `${apiPrefix}.${this.keys}`;
    this.info = `${apiPrefix}.STREAM.INFO.KV_${bucket}`;
    this.create = `${apiPrefix}.STREAM.CREATE.KV_${bucket}`;
    this.read = `${apiPrefix}.STREAM.MSG.GET.KV_${bucket}`;
  }
}

/** An empty payload is the server's "no responders" reply. */
export function parseJetstreamResponse(payload: Uint8Array): JetstreamResponse {
  if (payload.length === 0) {
    return { kind: 'error', code: JETSTREAM_ERROR.noResponders, text: 'JetStream is not enabled' };
  }
  try {
    const body: unknown = JSON.parse(new TextDecoder().decode(payload));
    if (!isRecord(body)) return { kind: 'error', code: Number.NaN, text: 'the response is not an object' };
    if (!isRecord(body['error'])) return { kind: 'ok', body };
    const { err_code: code, description } = body['error'];
    return { kind: 'error', code: typeof code === 'number' ? code : Number.NaN, text: String(description) };
  } catch (cause) {
    return { kind: 'error', code: Number.NaN, text: `the response is not JSON: ${causeText(cause)}` };
  }
}

/** A deleted key has an empty message in its place. */
export function valueOfMessage({ data }: JsonObject): Uint8Array | undefined {
  return typeof data === 'string' && data !== '' ? Buffer.from(data, 'base64') : undefined;
}

export function isWithoutJetstream(response: JetstreamResponse | undefined): boolean {
  const { noResponders, notEnabledForAccount, notEnabled } = JETSTREAM_ERROR;
  const codes: readonly number[] = [noResponders, notEnabledForAccount, notEnabled];
  return response?.kind === 'error' && codes.includes(response.code);
}

/** The JetStream API of the server that the client is connected to. */
export const DEFAULT_API_PREFIX = '$JS.API';

/** One token of a subject. It has no wildcard, and no quote that would break a printed command. */
const TOKEN = /^[^\s\p{Cc}.*>']+$/u;
const MAX_LENGTH = 255;

/** A value with the name under which the user gave it. */
interface NamedValue {
  readonly name: string;
  readonly value: unknown;
}

/**
 * Returns the prefix of the JetStream API for a domain, for an imported API, or for neither.
 * @throws GraftError `INVALID_OPTION` if both are given, or if one cannot be part of a subject.
 */
export function parseApiPrefix(domain: NamedValue, prefix: NamedValue): string {
  if (domain.value !== undefined && prefix.value !== undefined) {
    throw new GraftError('INVALID_OPTION', `${domain.name} and ${prefix.name} are both given: give one of them`);
  }
  if (domain.value !== undefined) {
    if (isSubject(domain.value) && !domain.value.includes('.')) return `$JS.${domain.value}.API`;
    throw invalid(domain, 'a name such as "hub", without dots, spaces or wildcards');
  }
  if (prefix.value === undefined) return DEFAULT_API_PREFIX;
  // The NATS clients accept a prefix with its last dot too.
  const subject = typeof prefix.value === 'string' ? prefix.value.replace(/\.$/, '') : prefix.value;
  if (isSubject(subject)) return subject;
  throw invalid(prefix, 'a subject such as "JS.shared.API", without spaces or wildcards');
}

/** Returns the flag with which the `nats` command line uses `apiPrefix`, with a space before it; empty for the default. */
export function apiPrefixFlag(apiPrefix: string): string {
  return apiPrefix === DEFAULT_API_PREFIX ? '' : ` --js-api-prefix='${apiPrefix}'`;
}

/** Explains a JetStream API without responders. Enabling JetStream on a leaf node would create a second bucket. */
export function describeNoJetstream(apiPrefix: string): string {
  if (apiPrefix !== DEFAULT_API_PREFIX) {
    return `no JetStream answers at ${apiPrefix}: check the domain or API prefix, and the link to its servers`;
  }
  return (
    'JetStream is not enabled on these NATS servers, or not for this account. On a leaf node, do not enable it: name ' +
    'the JetStream domain of the hub (jetstreamDomain, --js-domain). Otherwise run nats-server with -js'
  );
}

function isSubject(value: unknown): value is string {
  return (
    typeof value === 'string' && value.length <= MAX_LENGTH && value.split('.').every((token) => TOKEN.test(token))
  );
}

function invalid({ name, value }: NamedValue, expected: string): GraftError {
  return new GraftError('INVALID_OPTION', `${name} is ${describe(value)}: give ${expected}`);
}
