import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadSqliteDriver } from '../../src/sqlite/driver.ts';
import { scratchDirectory } from '../support/temporary-files.ts';

test('if better-sqlite3 does not load, the error has the cause and the version to install', async () => {
  const file = join(scratchDirectory(), 'driver.cjs');
  writeFileSync(file, 'throw new Error("Could not locate the bindings file")');

  const message = expect.stringMatching(/install better-sqlite3@13, .*Could not locate the bindings file/);
  expect(() => loadSqliteDriver(file)).toThrow(expect.objectContaining({ code: 'MISSING_PACKAGE', message }));
});
