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
