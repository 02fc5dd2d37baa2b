import { join } from 'node:path';
import { builtPackage } from '../scripts/build/built-package.mjs';
import { compiledLibrary } from '../scripts/build/compiled-library.mjs';

/** The entry points of the build in `folder`, which may be a bundled dist/. */
export function libraryIn(folder) {
  return { folder, main: join(folder, 'index.js'), nats: join(folder, 'transport/nats/index.js') };
}

/**
 * The build that a run measures. A tiny run consists mostly of starting processes, so it takes the published bundles,
 * which load several times faster. The folder `modules` is never bundled, for benchmarks that import or patch internals.
 */
export async function measuredLibrary({ tiny }) {
  const modules = compiledLibrary().folder;
  return { ...libraryIn(tiny ? join(await builtPackage(), 'dist') : modules), modules };
}
