// Finds the test files that `--all` would only repeat after `npm test`, for .ci/run and `npm run check`.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';

const project = join(import.meta.dirname, '../..');
const library = join(project, 'src') + sep;

/**
 * Whether `pattern` occurs in a file, or in a helper that it imports directly or indirectly. src/ is not searched.
 * @param {string} file an absolute path, or one from the project's root.
 * @param {RegExp} pattern
 * @returns {boolean}
 */
export function uses(file, pattern) {
  const modules = new Set([resolve(project, file)]);
  for (const module of modules) {
    const code = readFileSync(module, 'utf8');
    if (pattern.test(code)) return true;
    for (const [, specifier] of code.matchAll(/['"](\.\.?\/[^'"\n]*\.[cm]?[jt]s)['"?]/g)) {
      const path = resolve(dirname(module), specifier);
      if (existsSync(path) && !path.startsWith(library)) modules.add(path);
    }
  }
  return false;
}

/**
 * The files that have run in `npm test`, and would do exactly the same with `--all`. A file does more if it reads
 * GRAFT_TESTS, through test/support/rounds.ts.
 * @param {NodeJS.ProcessEnv} env GRAFT_QUICK_REPORT is the path of vitest's JSON report of `npm test`. Without that
 *   file, nothing is known to have run.
 * @returns {string[]} paths from the project's root.
 */
export function repetitions({ GRAFT_QUICK_REPORT: report }) {
  if (report === undefined || !existsSync(report)) return [];
  const files = JSON.parse(readFileSync(report, 'utf8')).testResults.map(({ name }) => relative(project, name));
  return files.filter((file) => !uses(file, /GRAFT_TESTS/));
}
