import { causeText, GraftError } from '../../base/errors.js';

/** Replaces `import` in tests. */
export type ImportUndici = (name: string) => Promise<unknown>;

/**
 * Loads undici.
 * @throws GraftError `DRIVER_FAILED` when undici is not installed, does not load, or is a version that this driver
 *   cannot use.
 */
export async function importUndici(importClient?: ImportUndici): Promise<UndiciLike> {
  let module: unknown;
  try {
    // Written as a literal so that bundlers can follow it, as in the NATS driver.
    if (importClient !== undefined) module = await importClient('undici');
    else module = await import('undici' as string);
  } catch (cause) {
    const why = causeText(cause);
    throw new GraftError('DRIVER_FAILED', `the HTTP client does not load: npm install undici@7 (${why})`, { cause });
  }
  if (isUndici(module)) return module;
  throw new GraftError(
    'DRIVER_FAILED',
    'the undici that is installed has no Pool and buildConnector: npm install undici@7',
  );
}

function isUndici(module: unknown): module is UndiciLike {
  if (typeof module !== 'object' || module === null) return false;
  return ['Pool', 'buildConnector'].every((name) => typeof Reflect.get(module, name) === 'function');
}

/**
 * The part of undici's `Pool` that the driver uses: a few keep-alive connections to one peer. It is declared here, so
 * that neither undici nor its types are needed to compile or import this driver.
 */
export interface HttpPoolLike {
  dispatch(request: HttpRequestLike, handler: HttpAnswerHandler): boolean;
  /** `disconnect`: a connection that was up has ended, whoever ended it. */
  on(event: 'disconnect', listener: () => void): unknown;
  destroy(): Promise<void>;
}

export interface HttpRequestLike {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | string;
}

/** Ends a request, together with its connection. */
export interface HttpRequestController {
  abort(reason: Error): void;
}

/** The functions that undici calls during one request. Either the end or the error comes last. */
export interface HttpAnswerHandler {
  onRequestStart(controller: HttpRequestController): void;
  onResponseStart(controller: HttpRequestController, statusCode: number): void;
  onResponseData(controller: HttpRequestController, chunk: Uint8Array): void;
  onResponseEnd(): void;
  onResponseError(controller: HttpRequestController, error: Error): void;
}

export interface HttpPoolOptions {
  readonly connections: number;
  readonly connect: object;
  readonly pipelining: number;
  readonly headersTimeout: number;
  readonly bodyTimeout: number;
  readonly maxHeaderSize: number;
  readonly maxResponseSize: number;
}

/** Opens one connection, and calls back. Its arguments and result are undici's own business. */
export type HttpConnector = (...args: never[]) => unknown;

export interface UndiciLike {
  /** Without it, connections keep the TLS certificate that the driver started with, and do not back off. */
  readonly buildConnector?: (options: object) => HttpConnector;
  readonly Pool: new (origin: string, options: HttpPoolOptions) => HttpPoolLike;
}
