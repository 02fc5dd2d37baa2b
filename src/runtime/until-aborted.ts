import { onAbort } from './on-abort.js';

/** Settles as `promise` does, but rejects with the reason of `signal` as soon as that aborts. */
export async function untilAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return await promise;
  return await new Promise<T>((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    const stopListening = onAbort(signal, abort);
    // The call that made the promise may have run the user's code, which may have aborted.
    if (signal.aborted) abort();
    promise.then(resolve, reject).finally(stopListening);
  });
}
