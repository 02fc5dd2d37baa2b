import { copyFileSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { builtPackage } from '../../../scripts/built-package.mjs';
import { ensureSqlite, installSqliteExample } from '../../../scripts/ensure-sqlite.mjs';

const packages = { library: await builtPackage(), sqlite: await ensureSqlite() };
export const Database = createRequire(import.meta.url)(packages.sqlite);

export type Edit = readonly [from: string, to: string];

/** Installs examples/sqlite with fault points in a new folder, which the caller removes. */
export function copyExample({ machine = [], bank = [] }: { machine?: Edit[]; bank?: Edit[] }): string {
  const folder = mkdtempSync(join(tmpdir(), 'graft-sqlite-'));
  installSqliteExample(folder, packages);
  for (const name of ['fault-points.mjs', 'probe.mjs'])
    copyFileSync(new URL(name, import.meta.url), join(folder, name));
  edit(join(folder, 'sqlite-state-machine.mjs'), [['node:fs/promises', './fault-points.mjs'], ...machine]);
  edit(join(folder, 'bank.mjs'), bank);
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
