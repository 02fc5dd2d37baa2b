// Compiles TypeScript for Node, which cannot run it before version 22. Each version of the code is compiled once. The
// result goes below node_modules, where it finds its packages.
import { execFileSync } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const project = join(import.meta.dirname, '../..');

/**
 * Compiles folders of this project, without their tests.
 *
 * @param name the name of the cache.
 * @param parts the folders, and single `.ts` files.
 * @param finish is called with the new folder before anybody uses it, and may change the compiled code. `version` is
 *   any text that changes when `finish` does.
 * @returns the path of the new folder.
 */
export function compiledOnce(name, parts, { finish = () => {}, version = '' } = {}) {
  const sources = readSources(parts);
  return madeOnce(join(project, 'node_modules/.cache', name, hashOf([version, sources])), (draft) => {
    for (const [path, text] of sources) {
      mkdirSync(dirname(join(draft, path)), { recursive: true });
      writeFileSync(join(draft, path), text);
    }
    // The project's own package.json, with its "type", is not found from there.
    writeFileSync(join(draft, 'package.json'), JSON.stringify({ type: 'module' }));
    compile(draft, parts);
    finish(draft);
  });
}

/**
 * Makes the folder `home` with `make`, unless it exists. Several processes may do so at once. Each fills a draft of its
 * own, and the first one to finish moves it into place.
 * @returns the path of `home`.
 */
export function madeOnce(home, make) {
  if (existsSync(home)) return home;
  const draft = `${home}.${randomUUID()}`;
  make(draft);
  try {
    renameSync(draft, home);
  } catch (error) {
    if (!existsSync(home)) throw error;
    rmSync(draft, { recursive: true });
  }
  return home;
}

/** Reads all files but tests. The dashboard's page needs more than code. */
function readSources(parts) {
  const files = parts.flatMap((part) => {
    if (part.endsWith('.ts')) return part;
    return readdirSync(join(project, part), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && !/\.test\.ts$|\.snap$/.test(entry.name))
      .map((entry) => relative(project, join(entry.parentPath, entry.name)));
  });
  files.push('tsconfig.json');
  return files.sort().map((path) => [path, readFileSync(join(project, path), 'utf8')]);
}

function hashOf(content) {
  const own = readFileSync(fileURLToPath(import.meta.url), 'utf8');
  return createHash('sha256')
    .update(JSON.stringify([own, content]))
    .digest('hex')
    .slice(0, 16);
}

/** Compiles without checking types, since `npm run typecheck` does that. */
function compile(draft, parts) {
  const emit = { noEmit: false, noCheck: true, removeComments: true, sourceMap: true, rootDir: '.', outDir: '.' };
  const config = { extends: './tsconfig.json', compilerOptions: emit, include: parts, exclude: [] };
  writeFileSync(join(draft, 'tsconfig.emit.json'), JSON.stringify(config));
  const tsc = join(project, 'node_modules/typescript/bin/tsc');
  execFileSync(process.execPath, [tsc, '-p', join(draft, 'tsconfig.emit.json')], { stdio: 'inherit' });
}
