import { posix } from 'node:path';

/**
 * Selects the tests of some changes, by the mirror between src/ and test/. A test file stands for itself. Any other file
 * stands for the nearest folder with tests: src/kv/client/a.ts for test/kv/client/, and src/kv/protocol/a.ts for test/kv/
 * if there is no test/kv/protocol/. All of test/ is never selected.
 * @param {readonly string[]} changed paths from the project's root, also of deleted files.
 * @param {readonly string[]} tests the paths of all test files.
 * @returns {{ selected: string[], unmatched: string[] }} the test files, and the changed paths that select none.
 */
export function selectTests(changed, tests) {
  /** @type {(path: string) => string[]} */
  const testsOf = (path) => {
    if (path.endsWith('.test.ts')) return tests.filter((test) => test === path);
    const folder = posix.dirname(path).replace(/^src\//, 'test/');
    if (!folder.startsWith('test/')) return [];
    const found = tests.filter((test) => test.startsWith(`${folder}/`));
    return found.length > 0 ? found : testsOf(folder);
  };
  return {
    selected: [...new Set(changed.flatMap(testsOf))].sort(),
    unmatched: changed.filter((path) => !path.endsWith('.test.ts') && testsOf(path).length === 0),
  };
}
