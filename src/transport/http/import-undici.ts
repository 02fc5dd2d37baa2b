import { GraftError } from '../../base/errors.ts';
import { importFailure } from '../../base/optional-packages.ts';

/** The part of undici's `Pool` that the driver uses, so that it compiles and loads without undici and its types. */
export interface HttpPoolLike {
  dispatch(request: HttpRequestLike, handler: HttpAnswerHandler): boolean;
  /** An established connection has ended, from either side. */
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
  onResponseStart(
    controller: HttpRequestController,
    statusCode: number,
    headers?: Readonly<Record<string, unknown>>,
  ): void;
  onResponseData(controller: HttpRequestController, chunk: Uint8Array): void;
  onResponseEnd(): void;
  onResponseError(controller: HttpRequestController, error: Error): void;
}

export interface HttpPoolOptions {
  readonly connections: number;
  readonly connect: object;
  readonly allowH2: boolean;
  readonly pipelining: number;
  readonly headersTimeout: number;
  readonly bodyTimeout: number;
  readonly maxHeaderSize: number;
  readonly maxResponseSize: number;
}

/** Opens one connection, and calls back. Its arguments and result are opaque to the driver. */
export type HttpConnector = (...args: never[]) => unknown;

export interface UndiciLike {
  /** Without it, connections keep the TLS certificate that the driver started with, and do not back off. */
  readonly buildConnector?: (options: object) => HttpConnector;
  readonly Pool: new (origin: string, options: HttpPoolOptions) => HttpPoolLike;
}

/** Replaces `import` in tests. */
type ImportUndici = (name: string) => Promise<unknown>;

/** @throws GraftError `DRIVER_FAILED` when undici is missing, does not load, or has an unusable version. */
export async function importUndici(importClient?: ImportUndici): Promise<UndiciLike> {
  let module: unknown;
  try {
    // Written as a literal so that bundlers can follow it.
    if (importClient !== undefined) module = await importClient('undici');
    else module = await import('undici' as string);
  } catch (cause) {
    throw importFailure('DRIVER_FAILED', 'the HTTP client', 'undici@8', cause);
  }
  if (isUndici(module)) return module;
  throw new GraftError('DRIVER_FAILED', 'the installed undici is older than 7: npm install undici@8');
}

/** Version 6 rejects our handlers, so a node would start and never elect. It lacks `cacheStores`, which came with 7.0. */
export function isUndici(module: unknown): module is UndiciLike {
  const { Pool, buildConnector, cacheStores } = Object(module);
  return typeof Pool === 'function' && typeof buildConnector === 'function' && cacheStores !== undefined;
}
