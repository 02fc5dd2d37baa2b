import { bundling } from '../build/compiled-library.mjs';
import { compiledOnce } from '../build/compiled-once.mjs';

/** These are bundled, because a run restarts them all the time. */
const MEMBERS = ['member', 'pool-member', 'pool-voter', 'replica-member', 'hosts/host-member'];

/**
 * Compiles the program of `npm run chaos`.
 * @returns the path of a folder with `test/verification/chaos/` and `src/` in it.
 */
export function compiledChaosDir() {
  const parts = [
    'src',
    'scripts/harness',
    'test/verification/chaos',
    'test/verification/histories',
    'test/verification/processes',
    'test/support',
  ];
  const programs = MEMBERS.map((name) => `test/verification/chaos/${name}.js`);
  return compiledOnce('graft-election-chaos', parts, bundling(programs));
}
