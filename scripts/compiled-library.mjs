import { join } from 'node:path';
import { compiledOnce } from './compiled-once.mjs';

/**
 * Compiles the library to JavaScript, for the demo, the benchmarks and the tests.
 * @returns the folder with the same files as src/, and the entry points in it.
 */
export function compiledLibrary() {
  const folder = join(compiledOnce('graft-election', ['src']), 'src');
  return {
    folder,
    main: join(folder, 'index.js'),
    nats: join(folder, 'transport/nats/index.js'),
    pool: join(folder, 'pool/index.js'),
    testing: join(folder, 'testing/index.js'),
  };
}
