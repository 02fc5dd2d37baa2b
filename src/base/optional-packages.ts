// What the loaders of optional packages share. Each loader keeps its own `import`: bundlers include a package if its
// name is a literal there, and accept that it is missing if the `import` is awaited inside a `try`. The loaders add
// `as string`, which keeps TypeScript from looking for types that need not be installed.
import { causeText, GraftError, type GraftErrorCode, rawMessage } from './errors.ts';

/** Whether the import of `name` failed because that package is missing, and not one of its dependencies. */
export function isNotInstalled(name: string, cause: unknown): boolean {
  const { code } = Object(cause);
  return (code === 'ERR_MODULE_NOT_FOUND' || code === 'MODULE_NOT_FOUND') && rawMessage(cause).includes(`'${name}'`);
}

/**
 * The error for a package that is missing or broken.
 * @param role what the package is for, as in `the HTTP client`.
 * @param install the argument of `npm install`.
 */
export function importFailure(code: GraftErrorCode, role: string, install: string, cause: unknown): GraftError {
  return new GraftError(code, `${role} does not load: npm install ${install} (${causeText(cause)})`, { cause });
}
