import { causeText } from '../../../base/errors.js';
import { DEFAULT_API_PREFIX } from './api-prefix.js';

/** The numbers of those errors of JetStream that are handled here. */
export const JETSTREAM_ERROR = {
  /** No number of JetStream: nobody has answered. */
  nobodyThere: 0,
  notEnabledForAccount: 10_039,
  notEnabled: 10_076,
  noSuchMessage: 10_037,
  noSuchStream: 10_059,
  wrongRevision: 10_071,
  notClustered: 10_074,
  noSuitablePeers: 10_005,
  insufficientResources: 10_023,
  insufficientStorage: 10_047,
  /** Somebody else has just created the stream, with other settings. */
  nameInUse: 10_058,
  maxBytesRequired: 10_113,
  /** The account has no limits for streams with this number of replicas. */
  noTier: 10_120,
  maxBytesTooLarge: 10_122,
  /** Another write to the same key is under way. */
  writeUnderWay: 10_164,
} as const;

/** An answer of JetStream. */
export type JetstreamAnswer =
  | { readonly kind: 'ok'; readonly body: Readonly<Record<string, unknown>> }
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

/** Reads an answer. An empty one comes from a server that knows nobody who would answer. */
export function parseJetstreamAnswer(payload: Uint8Array): JetstreamAnswer {
  if (payload.length === 0) {
    return { kind: 'error', code: JETSTREAM_ERROR.nobodyThere, text: 'JetStream is not enabled' };
  }
  try {
    const body: unknown = JSON.parse(new TextDecoder().decode(payload));
    if (!isRecord(body)) return { kind: 'error', code: Number.NaN, text: 'the answer is no object' };
    if (!isRecord(body['error'])) return { kind: 'ok', body };
    const { err_code: code, description } = body['error'];
    return { kind: 'error', code: typeof code === 'number' ? code : Number.NaN, text: String(description) };
  } catch (cause) {
    return { kind: 'error', code: Number.NaN, text: `the answer is not JSON: ${causeText(cause)}` };
  }
}

/** Tells whether an answer means that there is no JetStream for this user. */
export function isWithoutJetstream(answer: JetstreamAnswer | undefined): boolean {
  const { nobodyThere, notEnabledForAccount, notEnabled } = JETSTREAM_ERROR;
  const codes: readonly number[] = [nobodyThere, notEnabledForAccount, notEnabled];
  return answer?.kind === 'error' && codes.includes(answer.code);
}

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
