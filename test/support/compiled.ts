import { compiledLibrary } from '../../scripts/build/compiled-library.mjs';

let folder: string | undefined;

/**
 * The directory of `src/` as JavaScript, for child processes: its imports name `.js` files, and no build is there to
 * rely on. Import from it by path, `${dir}/election/storage/file-log.js`. Compiled once per content.
 */
export async function compiledSourceDir(): Promise<string> {
  folder ??= compiledLibrary().folder;
  return folder;
}

/**
 * The same for a child process that imports only public entry points. A run of the whole suite builds the package anyway
 * (scripts/test.mjs), and its bundles load in a third of the time.
 */
export async function entryPointsDir(): Promise<string> {
  return process.env['GRAFT_TEST_DIST'] ?? (await compiledSourceDir());
}
