// Installs better-sqlite3 for the long tests and the benchmark of SQLite. It is no devDependency, because
// `npm ci` and every install from git would then need a compiler wherever its prebuilt binaries cannot be downloaded.
import { cpSync, existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ensureNpmPackage, installNpmPackages } from './install/install-npm-package.mjs';
import { run, toolFolder } from './install/install-package.mjs';

/** Version 13 needs Node.js 22. */
const VERSION = '12.9.0';
const DRIZZLE_VERSION = '0.45.4';

/**
 * Resolves with the folder of a better-sqlite3 that is compiled for this Node.js.
 * @param optimized false compiles several times faster, which suits tests.
 * @param target another Node.js to compile for: its `arch` and `abi`, and the compiler's `env`.
 */
export async function ensureSqlite({ optimized = false, target = {}, log = (line) => console.error(line) } = {}) {
  const { arch = process.arch, abi = process.versions.modules, env } = target;
  const level = optimized ? '-O2' : '-O0';
  const home = toolFolder(`better-sqlite3-${VERSION}-${arch}-abi${abi}${level}`);
  if (!existsSync(home)) {
    log(`Installing better-sqlite3 ${VERSION}: compiling with ${level} ...`);
    await installNpmPackages(home, { 'better-sqlite3': VERSION }, (draft) => compile(draft, level, env));
  }
  return join(home, 'node_modules/better-sqlite3');
}

/** Resolves with the folder of drizzle-orm, against which the guide's example is tested. */
export function ensureDrizzle() {
  return ensureNpmPackage('drizzle-orm', DRIZZLE_VERSION);
}

/** Copies the example into `folder`, and links the packages that it imports. */
export function installSqliteExample(
  folder,
  { library, sqlite },
  example = new URL('../examples/sqlite', import.meta.url),
) {
  cpSync(example, folder, { recursive: true });
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(library, join(folder, 'node_modules/graft-election'));
  symlinkSync(sqlite, join(folder, 'node_modules/better-sqlite3'));
}

async function compile(draft, level, targetEnv) {
  // node-gyp downloads the headers, unless it is given those that came with Node.js.
  const prefix = dirname(dirname(process.execPath));
  const headers = existsSync(join(prefix, 'include/node/node.h')) ? { npm_config_nodedir: prefix } : {};
  // In SQLite's one large source file, GCC spends half of its time on this warning.
  const env = { ...headers, ...targetEnv, CFLAGS: `${level} -Wno-misleading-indentation`, CXXFLAGS: level };
  await npm(['run', '--prefix', join(draft, 'node_modules/better-sqlite3'), 'build-release'], env);
}

async function npm(args, env) {
  const { ok, output } = await run('npm', args, env);
  if (!ok) throw new Error(`npm ${args[0]} failed. better-sqlite3 needs Python, make and a C++ compiler.\n${output}`);
}
