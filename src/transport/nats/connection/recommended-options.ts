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
