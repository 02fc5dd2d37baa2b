import { expect, onTestFinished, test } from 'vitest';
import { loadSqliteDriver } from '../../src/sqlite/driver.js';

test.each([
  ['20.19.0', /npm install better-sqlite3@12 .*pnpm approve-builds/],
  ['22.0.0', /npm install better-sqlite3@13/],
])('on Node.js %s, the error names a version of better-sqlite3 that gets a working binary', (version, advice) => {
  const setVersion = (value: string) => void Object.defineProperty(process.versions, 'node', { value });
  const real = process.versions.node;
  onTestFinished(() => setVersion(real));
  setVersion(version);
  expect(() => loadSqliteDriver('/nowhere/better-sqlite3')).toThrow(advice);
});
