import { causeText, GraftError } from '../../../base/errors.js';
import type { UndiciLike } from './client-like.js';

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
