import { causeText, GraftError } from '../../base/errors.ts';

/** The error codes of `graft kv` and their HTTP statuses, as in the OpenAPI description. */
export const KV_STATUS = {
  BAD_REQUEST: 400,
  WRONG_TOKEN: 401,
  NOT_LOCAL: 403,
  NO_SUCH_KEY: 404,
  NO_SUCH_ROUTE: 404,
  WRONG_METHOD: 405,
  SLOW_BODY: 408,
  VERSION_TOO_OLD: 410,
  CONDITION_FAILED: 412,
  COMMAND_TOO_LARGE: 413,
  BUSY: 429,
  HEADERS_TOO_LARGE: 431,
  INTERNAL: 500,
  UPGRADE_NEEDED: 501,
  NO_LEADER: 503,
  NOT_LEADER: 503,
  NO_ANSWER: 503,
  NODE_CLOSED: 503,
  OUTCOME_UNKNOWN: 504,
  MAP_FULL: 507,
} as const;

type Code = keyof typeof KV_STATUS;

interface ErrorParts {
  /** Instead of the usual status of the code. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** Further fields of the body. */
  readonly fields?: object;
}

/** An error response. */
export class KvError extends Error {
  readonly code: Code;
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly fields: object;

  constructor(code: Code, message: string, { status = KV_STATUS[code], headers = {}, fields = {} }: ErrorParts = {}) {
    super(message);
    this.code = code;
    this.status = status;
    this.headers = headers;
    this.fields = fields;
  }

  /** Converts any error. Errors of the replica keep their codes. Its options come from the request. */
  static of(error: unknown): KvError {
    if (error instanceof KvError) return error;
    const code = error instanceof GraftError ? error.code : 'INTERNAL';
    if (code === 'INVALID_OPTION') return badRequest(causeText(error));
    return new KvError(isCode(code) ? code : 'INTERNAL', causeText(error));
  }
}

export function badRequest(message: string): KvError {
  return new KvError('BAD_REQUEST', message);
}

export function nodeBusy(reason: string): KvError {
  return new KvError('BUSY', `${reason}: try again, or use another node`, { headers: { 'retry-after': '1' } });
}

function isCode(code: string): code is Code {
  return Object.hasOwn(KV_STATUS, code);
}
