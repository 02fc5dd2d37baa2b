/**
 * Calls `stop` when `signal` aborts. Any number of callers may share one signal. Node warns of a leak when a signal has
 * eleven listeners, so each caller listens to a signal of its own that follows the shared one.
 * @returns a function that ends this.
 */
export function onAbort(signal: AbortSignal | undefined, stop: () => void): () => void {
  if (signal === undefined) return () => undefined;
  // Only signals of Node itself can be followed. Those of other libraries are listened to.
  const own = signal instanceof AbortSignal ? AbortSignal.any([signal]) : signal;
  own.addEventListener('abort', stop, { once: true });
  return () => own.removeEventListener('abort', stop);
}
