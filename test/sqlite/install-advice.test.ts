import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { loadSqliteDriver } from '../../src/sqlite/driver.js';

test.each([
  ['13.0.0', '9', '20.19.0', /install better-sqlite3@12 .* 13\.0\.0 would crash Node\.js 20\.19\.0/],
  ['13.0.0', '9', '22.13.0', /install better-sqlite3@12 .* 13\.0\.0 would crash Node\.js 22\.13\.0/],
  ['13.0.0', '10', '22.14.0', /install better-sqlite3@13, .*the addon was loaded/],
  ['12.9.0', '9', '20.19.0', /install better-sqlite3@12 .*the addon was loaded/],
])('better-sqlite3 %s is loaded only if Node-API %s of Node.js %s suffices', (version, napi, node, message) => {
  const folder = mkdtempSync(join(tmpdir(), 'graft-node-api-'));
  const versions = { ...process.versions, napi, node };
  const spy = vi.spyOn(process, 'versions', 'get').mockReturnValue(versions);
  onTestFinished(() => {
    spy.mockRestore();
    rmSync(folder, { recursive: true });
  });
  mkdirSync(join(folder, 'lib'));
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ name: 'better-sqlite3', version, main: 'lib' }));
  writeFileSync(join(folder, 'lib/index.js'), 'throw new Error("the addon was loaded")');

  expect(() => loadSqliteDriver(folder)).toThrow(
    expect.objectContaining({ code: 'MISSING_PACKAGE', message: expect.stringMatching(message) }),
  );
});
