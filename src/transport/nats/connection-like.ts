/**
 * The methods of a NATS connection that the driver uses. Connections of `nats` 2.x and of `@nats-io/transport-node` 3.x
 * both have them. So neither package, nor its types, is needed to compile or use this driver.
 */
export interface NatsConnectionLike {
  publish(subject: string, payload?: Uint8Array, options?: NatsPublishOptions): void;
  subscribe(subject: string, options: NatsSubscribeOptions): NatsSubscriptionLike;
  flush(): Promise<void>;
  status(): AsyncIterable<NatsStatusLike>;
  /** Resolves when the connection is closed for good, with the error if there was one. */
  closed(): Promise<unknown>;
  isClosed(): boolean;
  getServer(): string;
  close(): Promise<void>;
  /** The things that the present server has said about itself. */
  readonly info?: NatsServerInfoLike | undefined;
}

export interface NatsServerInfoLike {
  /** The most bytes that a message can have. */
  readonly max_payload?: number;
}

export interface NatsPublishOptions {
  reply?: string;
  /** An object with the method `encode()`, which returns the headers as bytes. The clients' own headers have it. */
  headers?: unknown;
}

export interface NatsSubscribeOptions {
  readonly callback: (error: Error | null, message: NatsMessageLike) => void;
}

export interface NatsMessageLike {
  readonly subject: string;
  readonly data: Uint8Array;
  /** The subject to which the sender wants its answer. */
  readonly reply?: string;
}

export interface NatsSubscriptionLike {
  unsubscribe(): void;
}

/**
 * An event in the life of a connection. The two client packages agree on the values of `type` that are used here, and
 * on little else.
 */
export interface NatsStatusLike {
  readonly type: string;
  /** The code of an error, in `nats` 2.x. */
  readonly data?: unknown;
  /** The permission that is missing, in `nats` 2.x. */
  readonly permissionContext?: NatsPermissionLike;
  /**
   * The server's error, in `@nats-io/transport-node` 3.x. For a missing permission it has the fields of
   * `permissionContext`.
   */
  readonly error?: Error & Partial<NatsPermissionLike>;
}

export interface NatsPermissionLike {
  /** `publish` or `subscription`. */
  readonly operation: string;
  readonly subject: string;
}

/**
 * The options with which the driver opens a connection of its own. They are those of the installed client's `connect`,
 * with the client's meaning, units and ranges. The defaults are `RECOMMENDED_CONNECT_OPTIONS`. Such a connection never
 * gives up, so the options about reconnecting have no effect, except `reconnectTimeWait`: the shortest pause between
 * two tries. They are listed one by one, so that the clients' own option types fit as well as literals do.
 */
export interface NatsConnectOptions {
  /**
   * The servers: `host:port`, `nats://user:password@host:port`, `nats://token@host:port`, or `tls://host:port` for
   * servers to which nothing may be sent without TLS. Several are a list, or have commas between them. In a user,
   * password or token, `%` is written `%25` and `,` is written `%2C`.
   */
  readonly servers?: string | readonly string[];
  readonly port?: number;
  readonly name?: string;
  readonly user?: string;
  readonly pass?: string;
  readonly token?: string;
  readonly authenticator?: unknown;
  /**
   * A credentials file as `nsc` writes it, in place of `authenticator`. An addition of this driver. The file is read
   * for every connection, so renewed credentials count from the next one on.
   */
  readonly credentialsFile?: string;
  /**
   * A file with a user's nkey seed, in place of `authenticator`. An addition of this driver. Read for every connection
   * too.
   */
  readonly nkeyFile?: string;
  readonly tls?: unknown;
  readonly inboxPrefix?: string;
  readonly resolve?: boolean;
  readonly timeout?: number;
  readonly pingInterval?: number;
  readonly maxPingOut?: number;
  readonly reconnect?: boolean;
  readonly reconnectTimeWait?: number;
  readonly reconnectJitter?: number;
  readonly reconnectJitterTLS?: number;
  readonly reconnectDelayHandler?: () => number;
  readonly reconnectToServer?: unknown;
  readonly maxReconnectAttempts?: number;
  readonly waitOnFirstConnect?: boolean;
  readonly noRandomize?: boolean;
  readonly noEcho?: boolean;
  readonly ignoreAuthErrorAbort?: boolean;
  readonly ignoreClusterUpdates?: boolean;
  readonly noAsyncTraces?: boolean;
  readonly pedantic?: boolean;
  readonly verbose?: boolean;
  readonly debug?: boolean;
}

const METHODS = ['publish', 'subscribe', 'flush', 'status', 'closed', 'isClosed', 'getServer', 'close'] as const;

/** Tells whether `value` has every method of a {@link NatsConnectionLike}. */
export function isNatsConnection(value: object): value is NatsConnectionLike {
  return METHODS.every((name) => name in value && typeof Reflect.get(value, name) === 'function');
}

/**
 * Options for the clients' `connect` that suit an election; the times are milliseconds. The driver's own connections
 * have them. Spread them into `connect` for a connection of yours. docs/reference/nats.md says for each what would happen
 * with the client's default.
 */
export const RECOMMENDED_CONNECT_OPTIONS = {
  maxReconnectAttempts: -1,
  ignoreAuthErrorAbort: true,
  reconnectTimeWait: 250,
  timeout: 2_000,
  pingInterval: 2_000,
  maxPingOut: 2,
} as const;

/** @deprecated Use {@link RECOMMENDED_CONNECT_OPTIONS}, and give the connection a `name` of your own. */
export const OWN_CONNECTION_DEFAULTS = { name: 'graft-election', ...RECOMMENDED_CONNECT_OPTIONS } as const;
