import { causeText } from '../../base/cause.js';
import { GraftError } from '../../base/errors.js';

/** The codes with which `graft kv` refuses a request, and the HTTP status of each (docs/guide/kv.md). */
export const KV_STATUS = {
  BAD_REQUEST: 400,
  WRONG_TOKEN: 401,
  NOT_LOCAL: 403,
  NO_SUCH_KEY: 404,
  NO_SUCH_ROUTE: 404,
  WRONG_METHOD: 405,
  SLOW_BODY: 408,
  CONDITION_FAILED: 412,
  COMMAND_TOO_LARGE: 413,
  BUSY: 429,
  INTERNAL: 500,
  NO_LEADER: 503,
  NO_ANSWER: 503,
  NODE_CLOSED: 503,
  OUTCOME_UNKNOWN: 504,
} as const;

type Code = keyof typeof KV_STATUS;

/** The answer to a request that has not succeeded. */
export class KvRefusal extends Error {
  readonly code: Code;
  readonly headers: Readonly<Record<string, string>>;

  constructor(code: Code, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.code = code;
    this.headers = headers;
  }

  /** Makes an answer of any error. Those of a replica keep their codes. */
  static of(error: unknown): KvRefusal {
    if (error instanceof KvRefusal) return error;
    return new KvRefusal(error instanceof GraftError && isCode(error.code) ? error.code : 'INTERNAL', causeText(error));
  }
}

function isCode(code: string): code is Code {
  return Object.hasOwn(KV_STATUS, code);
}
