import { compiledOnce } from '../compiled-once.mjs';

/**
 * Compiles the program of `npm run chaos`.
 * @returns the path of a folder with `test/verification/chaos/` and `src/` in it.
 */
export function compiledChaosDir() {
  return compiledOnce('graft-election-chaos', [
    'src',
    'scripts/harness',
    'test/verification/chaos',
    'test/verification/histories',
    'test/verification/processes',
    'test/support',
  ]);
}
