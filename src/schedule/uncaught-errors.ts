// Tells a running attempt that its process has had an uncaught error, without changing what Node.js does about that error.

type ErrorEvent = 'uncaughtExceptionMonitor' | 'unhandledRejection';

const CALLBACKS = Symbol('callbacks');

/** The one listener that all attempts share, since Node.js warns of a leak at the eleventh. */
interface Relay {
  (...args: unknown[]): void;
  readonly [CALLBACKS]: Set<() => void>;
}

/**
 * Calls `callback` at the next uncaught exception or unhandled rejection, before the service's own handlers.
 * @returns a function that removes the listeners.
 */
export function onUncaughtError(callback: () => void): () => void {
  const stops = [listen('uncaughtExceptionMonitor', callback)];
  // A rejection reaches the monitor only if it has no handler.
  if (process.listenerCount('unhandledRejection') > 0) stops.push(listen('unhandledRejection', callback));
  return () => {
    for (const stop of stops) stop();
  };
}

function listen(event: ErrorEvent, callback: () => void): () => void {
  const relay = process.listeners(event).find((each): each is Relay => CALLBACKS in each) ?? addRelay(event);
  relay[CALLBACKS].add(callback);
  return () => {
    relay[CALLBACKS].delete(callback);
    if (relay[CALLBACKS].size === 0) process.off(event, relay);
  };
}

function addRelay(event: ErrorEvent): Relay {
  const callbacks = new Set<() => void>();
  const listener = (reason: unknown): void => {
    for (const callback of callbacks) callback();
    // The service has removed its handler since, and Node.js would take this listener for one.
    if (event === 'unhandledRejection' && process.listenerCount(event) === 0) void Promise.reject(reason);
  };
  const relay = Object.assign(listener, { [CALLBACKS]: callbacks });
  process.prependOnceListener(event, relay);
  return relay;
}
