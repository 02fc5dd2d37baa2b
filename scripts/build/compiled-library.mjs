import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { compiledOnce } from './compiled-once.mjs';

const BUNDLER = fileURLToPath(new URL('bundle-command.mjs', import.meta.url));

/**
 * Compiles the library to JavaScript, for the demo, the benchmarks and the tests. `cli/main.js` is a bundle with its own
 * copy of the library. To patch a class inside the command, start `cli/unbundled-main.js`.
 * @returns the folder with the same files as src/, and the entry points in it.
 */
export function compiledLibrary() {
  const folder = join(compiledOnce('graft-election', ['src'], bundling()), 'src');
  return {
    folder,
    main: join(folder, 'index.js'),
    nats: join(folder, 'transport/nats/index.js'),
    pool: join(folder, 'pool/index.js'),
    testing: join(folder, 'testing/index.js'),
  };
}

/**
 * Returns the options with which `compiledOnce` bundles the `graft` command.
 * @param programs further programs to bundle, as paths of compiled files relative to the project.
 */
export function bundling(programs = []) {
  const finish = (draft) => {
    copyFileSync(join(draft, 'src/cli/main.js'), join(draft, 'src/cli/unbundled-main.js'));
    const others = programs.map((path) => join('..', path));
    // In a process of its own, because the bundler has no synchronous API.
    execFileSync(process.execPath, [BUNDLER, join(draft, 'src'), ...others], { stdio: 'inherit' });
  };
  return { finish, version: [readFileSync(BUNDLER, 'utf8'), ...programs].join() };
}
