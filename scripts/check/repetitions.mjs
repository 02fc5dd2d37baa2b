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
    for (const [, specifier] of code.matchAll(/['"](\.\.?\/[^'"\n]*\.[cm]?[jt]s)['"]/g)) {
      const path = resolve(dirname(module), specifier);
      const found = [path.replace(/js$/, 'ts'), path].find(existsSync);
      if (found !== undefined && !found.startsWith(library)) modules.add(found);
    }
  }
  return false;
}

/**
 * The files that have run in `npm test`, and would do exactly the same with `--all`. A file does more if it reads
 * GRAFT_TESTS, through test/support/rounds.ts, or if `entryPointsDir()` gives it the bundled package this time.
 * @param {NodeJS.ProcessEnv} env GRAFT_QUICK_REPORT is the path of vitest's JSON report of `npm test`. Without that
 *   file, nothing is known to have run.
 * @returns {string[]} paths from the project's root.
 */
export function repetitions({ GRAFT_QUICK_REPORT: report, GRAFT_TEST_DIST: bundle }) {
  if (report === undefined || !existsSync(report)) return [];
  const difference = bundle === undefined ? /GRAFT_TESTS/ : /GRAFT_TESTS|import \{[^}]*\bentryPointsDir\b/;
  const files = JSON.parse(readFileSync(report, 'utf8')).testResults.map(({ name }) => relative(project, name));
  return files.filter((file) => !uses(file, difference));
}
