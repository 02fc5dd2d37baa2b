import { copyFileSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { builtPackage } from '../../scripts/build/built-package.mjs';
import { ensureSqlite, installSqliteExample } from '../../scripts/ensure-sqlite.mjs';
import { manualPath } from '../docs/pages.ts';

export const packages = { library: await builtPackage(), sqlite: await ensureSqlite() };
export const Database = createRequire(import.meta.url)(packages.sqlite);

export type Edit = readonly [from: string, to: string];

/** Installs examples/sqlite in a new folder, which the caller removes. `sqlite.mjs` is the built entry point with fault points. */
export function copyExample({ machine = [], bank = [] }: { machine?: Edit[]; bank?: Edit[] }): string {
  const folder = mkdtempSync(join(tmpdir(), 'graft-sqlite-'));
  installSqliteExample(folder, packages, manualPath('examples/sqlite'));
  for (const name of ['fault-points.mjs', 'probe.mjs'])
    copyFileSync(new URL(name, import.meta.url), join(folder, name));
  const built = readFileSync(join(packages.library, 'dist/sqlite/index.js'), 'utf8');
  writeFileSync(join(folder, 'sqlite.mjs'), built.replaceAll('from "../', 'from "./node_modules/graft-election/dist/'));
  edit(join(folder, 'sqlite.mjs'), [
    ['} from "node:fs/promises"', ', faults } from "./fault-points.mjs"'],
    ['this.#position = position;', '$& faults.writer = db;'],
    ['./pragma-worker.js', './node_modules/graft-election/dist/sqlite/pragma-worker.js'],
    ...machine,
  ]);
  edit(join(folder, 'bank.mjs'), [['graft-election/sqlite', './sqlite.mjs'], ...bank]);
  return folder;
}

function edit(path: string, edits: readonly Edit[]): void {
  let text = readFileSync(path, 'utf8');
  for (const [from, to] of edits) {
    if (!text.includes(from)) throw new Error(`${path} does not contain ${from}`);
    text = text.replace(from, to);
  }
  writeFileSync(path, text);
}
