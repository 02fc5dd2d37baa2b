import { AsyncResource } from 'node:async_hooks';

/**
 * The `AsyncLocalStorage` context in which it is created. The user's callbacks run in the context in which they were given,
 * as those of a timer do. Otherwise they would see the tenant or the trace of whichever request has opened the connection,
 * or has last set a shared timer.
 */
export class AsyncContext extends AsyncResource {
  constructor() {
    super('GraftContext');
  }

  /**
   * Each call gets a resource of its own. With `--no-async-context-frame`, `enterWith()` changes the current resource, so
   * the store that one call has entered would reach the next.
   */
  run<Result>(call: () => Result): Result {
    return this.runInAsyncScope(() => new AsyncContext().runInAsyncScope(call));
  }

  /** Keeps `jest --detectOpenHandles` from listing it as something that prevents the process from exiting. */
  hasRef(): boolean {
    return false;
  }
}

/** Returns a function that calls `callback` in the context that is current now. */
export function bindContext<Args extends unknown[], Result>(
  callback: (...args: Args) => Result,
): (...args: Args) => Result {
  const context = new AsyncContext();
  return (...args) => context.run(() => callback(...args));
}
