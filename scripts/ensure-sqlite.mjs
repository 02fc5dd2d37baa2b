// Installs better-sqlite3 for the long tests and the benchmark of SQLite. It is no devDependency, because npm may start
// node-gyp for it, so that `npm ci` and every install from git would need Python and make.
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ensureNpmPackage } from './install/install-npm-package.mjs';

const VERSION = '13.3.0';
const DRIZZLE_VERSION = '0.45.4';

/** Resolves with the folder of better-sqlite3, which includes a binary for each processor. */
export function ensureSqlite() {
  return ensureNpmPackage('better-sqlite3', VERSION);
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
