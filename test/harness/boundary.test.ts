// Only scripts/harness starts processes with spawn or fork. Running a command to its end, as execFile does, is allowed.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const project = join(import.meta.dirname, '../..');

const EXCEPTIONS = {
  'scripts/harness/subprocess.mjs': 'the harness itself',
  'test/harness/boundary.test.ts': 'the samples below',
  'test/cli/live/naive.mjs': 'a deliberately careless supervisor, whose child must not be cleaned up for it',
  'test/cli/live/stamper.mjs': "a user's program, whose child graft run has to end",
  'test/support/spare-workers.ts': 'starts nothing, but subscribes to the diagnostics channel of that name',
};

function filesIn(folder: string): string[] {
  return readdirSync(join(project, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : filesIn(path);
    return /\.[cm]?[jt]s$/.test(path) ? [path] : [];
  });
}

const read = (path: string): string => readFileSync(join(project, path), 'utf8');

/** True if the code imports spawn or fork, or the whole module. */
function canSpawn(code: string): boolean {
  const imports = code.matchAll(/(?:import (?:type )?\{([^}]*)\} from )?['"](?:node:)?child_process['"]/g);
  return [...imports].some(([, names]) => names === undefined || /\b(?:spawn|fork)\b/.test(names));
}

test('tests, benchmarks and scripts start processes through the harness, and every exception is needed', () => {
  const found = ['bench', 'scripts', 'test'].flatMap(filesIn).filter((path) => canSpawn(read(path)));
  const allowed = Object.keys(EXCEPTIONS);
  const places = found.map((path) => allowed.find((prefix) => path.startsWith(prefix)) ?? path);
  expect(new Set(places), 'use Subprocess of scripts/harness/subprocess.mjs').toEqual(new Set(allowed));
});

test.each([
  ["import { execFile, spawn as start } from 'node:child_process';", true],
  ["import {\n  fork,\n} from 'child_process';", true],
  ["import * as processes from 'node:child_process';", true],
  ["const { spawn } = await import('node:child_process');", true],
  ["require('child_process').fork('x');", true],
  ["import { execFile, spawnSync } from 'node:child_process';", false],
])('%j can spawn: %s', (code, expected) => {
  expect(canSpawn(code)).toBe(expected);
});

test('the harness loads in an empty clone', () => {
  const imports = ['scripts/harness', 'scripts/install']
    .flatMap(filesIn)
    .flatMap((path) => read(path).match(/(?<= from ')[^']+/g) ?? []);
  expect(imports).toContain('./subprocess.mjs');
  expect(imports.filter((specifier) => !/^(?:node:|\.\/|\.\.\/(?:harness|install)\/)/.test(specifier))).toEqual([]);
});
