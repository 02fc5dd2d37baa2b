import type { HttpDriverOptions, HttpListenOptions } from '../../transport/http/options.js';
import type { NatsConnectOptions } from '../../transport/nats/connection-like.js';
import type { NatsDriverOptions } from '../../transport/nats/nats-rpc-driver.js';

/**
 * Describes the driver that the worker makes. It is plain data, since a connection, a driver or a function cannot leave
 * the thread that made it.
 */
export type RpcDescription =
  | { readonly nats: NatsDescription; readonly options?: NatsDriverOptions }
  | { readonly http: HttpDescription }
  | ModuleDescription;

/** Options for the client's `connect` (docs/reference/nats.md). The driver opens a connection of its own with them. */
export type NatsDescription = Omit<NatsConnectOptions, 'authenticator' | 'reconnectDelayHandler' | 'reconnectToServer'>;

/**
 * Options of an `HttpRpcDriver` that listens by itself (docs/reference/http.md). It cannot be mounted into a server of
 * another thread.
 */
export type HttpDescription = Omit<HttpDriverOptions, 'listen' | 'undici'> & {
  readonly listen?: HttpListenOptions;
};

/** A driver that the user has written. */
export interface ModuleDescription {
  /** The URL of the module: `new URL('./my-driver.js', import.meta.url)`. */
  readonly module: string | URL;
  /** The export that makes the driver: a function that takes `options`, and may be async. Default `default`. */
  readonly export?: string;
  /** Plain data for that function. */
  readonly options?: unknown;
}
