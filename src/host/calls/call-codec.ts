import { causeText, GraftError, isError, rawMessage } from '../../base/errors.ts';
import { INVALID, matching, objectWith, parseJsonObject } from '../../base/json.ts';
import { describe, type NodeId } from '../../base/names.ts';
import { stringifyChecked } from '../../replica/machine/json-codec.ts';

/** The kind of the requests that carry a call. */
export const CALL_KIND = 'call';

/** What reaches the caller of an error on the serving host. */
interface ErrorFields {
  readonly name: string;
  readonly message: string;
  readonly code?: string | number | undefined;
}

type CallAnswer =
  | { readonly response?: unknown }
  | { readonly error: ErrorFields; readonly hasReturned: boolean; readonly reason: string | undefined };

const MAX_FIELD_LENGTH = 2_000;
const readText = matching((value): value is string => typeof value === 'string');
const readError = objectWith<ErrorFields>({
  name: readText,
  message: readText,
  // JSON turns a code that is not finite into null.
  code: (value) => (typeof value === 'string' || typeof value === 'number' ? value : undefined),
});

/**
 * The JSON of calls and their answers (docs/internals/formats.md). Local calls pass through it too, so that a program behaves
 * the same wherever its groups are.
 */
export class CallCodec {
  readonly #limits: { readonly maxPayloadBytes: number };

  constructor(limits: { readonly maxPayloadBytes: number }) {
    this.#limits = limits;
  }

  /** @throws GraftError `INVALID_VALUE`, `COMMAND_TOO_LARGE`. */
  encodeRequest(name: string, request: unknown): Uint8Array {
    return this.#encode('request', request, [`"name":${JSON.stringify(name)}`]);
  }

  /** `name` is undefined if the payload is malformed. */
  decodeRequest(payload: Uint8Array): { readonly name: string | undefined; readonly request: unknown } {
    const { name, request } = parseJsonObject(payload) ?? {};
    return { name: typeof name === 'string' ? name : undefined, request };
  }

  /** A response that cannot be sent becomes an error. */
  encodeResponse(response: unknown): Uint8Array {
    try {
      return this.#encode('response', response, []);
    } catch (error) {
      return this.encodeError(error, { hasReturned: true });
    }
  }

  encodeError(thrown: unknown, { hasReturned }: { readonly hasReturned: boolean }): Uint8Array {
    const shorten = (text: unknown): string => rawMessage(text).slice(0, MAX_FIELD_LENGTH);
    const { code }: { code?: unknown } = Object(thrown);
    const error: ErrorFields = {
      name: isError(thrown) ? shorten(thrown.name) : 'Error',
      message: shorten(thrown),
      code: code === undefined || typeof code === 'number' ? code : shorten(code),
    };
    const text = shorten(causeText(thrown));
    const reason = text === error.message ? undefined : text;
    return Buffer.from(JSON.stringify({ error, hasReturned, reason } satisfies CallAnswer));
  }

  /**
   * The error of `serve` is never thrown as it is: a `BUSY` from its second write would invite a retry of the first.
   * @throws GraftError `CALL_FAILED`; `OUTCOME_UNKNOWN` if the payload is malformed.
   */
  decodeResponse(payload: Uint8Array, { name, host }: { readonly name: string; readonly host: NodeId }): unknown {
    const { response, error: fields, hasReturned, reason } = parseJsonObject(payload) ?? { error: null };
    if (fields === undefined) return response;
    const error = readError(fields);
    if (error === INVALID) {
      const text = `the call to group ${describe(name)} may have run, but the response of host ${host} is malformed`;
      throw new GraftError('OUTCOME_UNKNOWN', `${text}: repeat it only if it is idempotent`);
    }
    const how = hasReturned ? 'but its response cannot be delivered' : 'and serve threw';
    const text = `the call to group ${describe(name)} ran on host ${host}, ${how}: ${causeText(reason ?? error.message)}`;
    throw new GraftError('CALL_FAILED', text, { cause: Object.assign(new Error(error.message), error) });
  }

  #encode(what: 'request' | 'response', value: unknown, members: string[]): Uint8Array {
    const json = stringifyChecked(value, what);
    if (json !== undefined) members.push(`"${what}":${json}`);
    else if (value !== undefined)
      throw new GraftError('INVALID_VALUE', `the ${what} is ${describe(value)}, which has no JSON: give data`);
    const payload = Buffer.from(`{${members.join(',')}}`);
    const { maxPayloadBytes } = this.#limits;
    if (payload.length <= maxPayloadBytes) return payload;
    const text = `the ${what} takes ${payload.length} bytes, and a message has room for ${maxPayloadBytes}`;
    throw new GraftError('COMMAND_TOO_LARGE', `${text}: split it into several calls`);
  }
}
