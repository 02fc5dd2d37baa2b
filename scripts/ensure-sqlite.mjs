// Installs better-sqlite3 for the long tests and the benchmark of SQLite. It is no devDependency, because
// `npm ci` and every install from git would then need a compiler wherever its prebuilt binaries cannot be downloaded.
import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run, toolFolder } from './install-package.mjs';

/** Version 13 needs Node.js 22. */
const VERSION = '12.9.0';
const DRIZZLE_VERSION = '0.45.4';

/**
 * Resolves with the folder of a better-sqlite3 that is compiled for this Node.js.
 * @param optimized false compiles several times faster, which suits tests.
 */
export async function ensureSqlite({ optimized = false, log = (line) => console.error(line) } = {}) {
  const level = optimized ? '-O2' : '-O0';
  const home = toolFolder(`better-sqlite3-${VERSION}-abi${process.versions.modules}${level}`);
  if (!existsSync(home)) {
    log(`Installing better-sqlite3 ${VERSION}: compiling with ${level} ...`);
    await install(home, { 'better-sqlite3': VERSION }, (draft) => compile(draft, level));
  }
  return join(home, 'node_modules/better-sqlite3');
}

/** Resolves with the folder of drizzle-orm, against which the guide's example is tested. */
export async function ensureDrizzle() {
  const home = toolFolder(`drizzle-orm-${DRIZZLE_VERSION}`);
  if (!existsSync(home)) await install(home, { 'drizzle-orm': DRIZZLE_VERSION });
  return join(home, 'node_modules/drizzle-orm');
}

/** Copies the example into `folder`, and links the packages that it imports. */
export function installSqliteExample(folder, { library, sqlite }) {
  cpSync(new URL('../examples/sqlite', import.meta.url), folder, { recursive: true });
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(library, join(folder, 'node_modules/graft-election'));
  symlinkSync(sqlite, join(folder, 'node_modules/better-sqlite3'));
}

async function install(home, dependencies, build) {
  mkdirSync(dirname(home), { recursive: true });
  const draft = mkdtempSync(`${home}-`);
  try {
    writeFileSync(join(draft, 'package.json'), JSON.stringify({ dependencies }));
    await npm(['install', '--prefix', draft, '--ignore-scripts', '--no-audit', '--no-fund']);
    await build?.(draft);
    renameSync(draft, home);
  } catch (error) {
    // Another process may have finished first.
    if (!existsSync(home)) throw error;
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

async function compile(draft, level) {
  // node-gyp downloads the headers, unless it is given those that came with Node.js.
  const prefix = dirname(dirname(process.execPath));
  const headers = existsSync(join(prefix, 'include/node/node.h')) ? { npm_config_nodedir: prefix } : {};
  // In SQLite's one large source file, GCC spends half of its time on this warning.
  const env = { ...headers, CFLAGS: `${level} -Wno-misleading-indentation`, CXXFLAGS: level };
  await npm(['run', '--prefix', join(draft, 'node_modules/better-sqlite3'), 'build-release'], env);
}

async function npm(args, env) {
  const { ok, output } = await run('npm', args, env);
  if (!ok) throw new Error(`npm ${args[0]} failed. better-sqlite3 needs Python, make and a C++ compiler.\n${output}`);
}
