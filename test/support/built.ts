import { join } from 'node:path';
import { builtPackage } from '../../scripts/build/built-package.mjs';

/** The package's `dist/`, for child processes that need only its entry points. Its bundles load faster than the sources. */
export const DIST = join(await builtPackage(), 'dist');

/** The program of the `graft` command. */
export const GRAFT_MAIN = join(DIST, 'cli/main.js');
