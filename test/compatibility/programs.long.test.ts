// Proves that each program belongs to its release, and compiles the TypeScript programs; see programs/README.md.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { builtPackage } from '../../scripts/build/built-package.mjs';
import { builtRelease, RELEASES } from '../../scripts/build/built-release.mjs';
import { ConsumerProject } from './consumer-project.js';
import { copyPrograms, expectToSucceed, PROGRAMS, programsOf, TEST_LIMIT_MS } from './programs/runner.js';

const TSC = fileURLToPath(new URL('../../node_modules/typescript/bin/tsc', import.meta.url));
const COMPILER_OPTIONS = {
  target: 'es2023',
  lib: ['es2023', 'esnext.disposable'],
  module: 'nodenext',
  types: ['node'],
  strict: true,
  exactOptionalPropertyTypes: true,
  // The declarations of the NATS clients do not compile with these options.
  skipLibCheck: true,
};

async function expectToCompileAndSucceed(project: ConsumerProject, release: string, program: string): Promise<void> {
  const folder = await copyPrograms(project, release);
  const config = { compilerOptions: COMPILER_OPTIONS, files: [program] };
  await writeFile(join(folder, 'tsconfig.json'), JSON.stringify(config));
  const { exit, stdout, stderr } = await project.start('node', [TSC], { cwd: folder }).ended;
  expect(exit, stdout + stderr).toBe(0);
  await expectToSucceed(project, folder, program.replace(/ts$/, 'js'));
}

async function rejectedLines(source: readonly string[], build: string): Promise<number[]> {
  await using project = await ConsumerProject.create(build);
  const config = { compilerOptions: COMPILER_OPTIONS, files: ['report.mts'] };
  await writeFile(join(project.directory, 'tsconfig.json'), JSON.stringify(config));
  await writeFile(join(project.directory, 'report.mts'), source.join('\n'));
  const { stdout } = await project.start('node', [TSC, '--pretty', 'false']).ended;
  return [...stdout.matchAll(/^report\.mts\((\d+),/gm)].map(([, line]) => Number(line));
}

// Programs of d0ad369 and 413ddf5 build a NodeReport without `host`, and programs of 03c27d7 pass one where `host` is
// required. A property is either optional or not, so no declaration accepts both.
test('a NodeReport can be built without host, which excludes passing it where host is required', async () => {
  const source = [
    "import type { NodeReport } from 'graft-election/client';",
    "export const build = (rest: Omit<NodeReport, 'host' | 'pid' | 'work'>): NodeReport => rest;",
    'export const pass = (report: NodeReport): { host: string | undefined } => report;',
    'export const portable = (report: NodeReport): { host?: string | undefined } => report;',
  ];
  expect(await rejectedLines(source, builtRelease('03c27d7'))).toEqual([2]);
  expect(await rejectedLines(source, builtRelease('413ddf5'))).toEqual([3]);
  expect(await rejectedLines(source, await builtPackage())).toEqual([3]);
}, 900_000);

// Programs of 413ddf5 both build and read `problems`. An optional count would admit their doubles, and break their readers.
test('every GroupProblem has a count, which excludes a double without underReplicated', async () => {
  const source = [
    "import type { GroupProblem, GroupsStatus } from 'graft-election/replica';",
    "type Counts = GroupsStatus['problems'];",
    'const counts = { failed: 0, starting: 0, noLeader: 0, catchingUp: 0, voterSilent: 0 };',
    'export const double: Counts = counts;',
    'export const read = (problems: Counts, problem: GroupProblem): number => problems[problem];',
    'export const readOptional = (all: typeof counts & Partial<Counts>, problem: GroupProblem): number => all[problem];',
  ];
  expect(await rejectedLines(source, builtRelease('413ddf5'))).toEqual([]);
  expect(await rejectedLines(source, await builtPackage())).toEqual([4, 6]);
}, 900_000);

// `Parameters` sees one overload. Its machine either has the hooks, or may use their names for members of its own.
test('a wrapper of Replica.start takes any machine, which excludes looking up hooks in its parameter', async () => {
  const source = [
    "import type { Replica, ReplicaOptions, StateMachine } from 'graft-election/replica';",
    "type Machine = Parameters<typeof Replica.start>[0]['machine'];",
    "export type Version = Machine['machineVersion'];",
    "type Basic = Pick<StateMachine<unknown, unknown>, 'apply' | 'snapshot' | 'restore'>;",
    'export const pass = (machine: Basic & { machineVersion: string }): Machine => machine;',
    "export type Portable = ReplicaOptions<unknown, unknown>['machine']['machineVersion'];",
  ];
  expect(await rejectedLines(source, builtRelease('413ddf5'))).toEqual([5]);
  expect(await rejectedLines(source, builtRelease('d0b6a89'))).toEqual([3]);
  expect(await rejectedLines(source, await builtPackage())).toEqual([3]);
}, 900_000);

test('without a type argument, the command of an SqliteStateMachine is one statement', async () => {
  const source = [
    "import type { SqliteStateMachine } from 'graft-election/sqlite';",
    "export const sqlOf = ([sql]: Parameters<SqliteStateMachine['execute']>[0]): string => sql;",
  ];
  expect(await rejectedLines(source, await builtPackage())).toEqual([]);
}, 900_000);

/** The programs that the newest release has run against their own releases. Neither side can have changed since. */
const PROVEN = await readFile(join(builtRelease(RELEASES.at(-1)), 'test/compatibility/programs/SHA256SUMS'), 'utf8');

test('the programs that the newest release has proven still have the same checksums', async () => {
  const checksums = await readFile(join(PROGRAMS, 'SHA256SUMS'), 'utf8');
  expect(PROVEN.split('\n').filter((line) => !checksums.includes(line))).toEqual([]);
});

describe.each(RELEASES)('a program for release %s', { timeout: TEST_LIMIT_MS }, (release) => {
  let own: ConsumerProject;
  let current: ConsumerProject;
  beforeAll(async () => {
    own = await ConsumerProject.create(builtRelease(release));
    current = await ConsumerProject.create(await builtPackage());
  }, 900_000);
  afterAll(() => Promise.all([own?.[Symbol.asyncDispose](), current?.[Symbol.asyncDispose]()]));

  const unproven = (language: 'JavaScript' | 'TypeScript'): string[] =>
    programsOf(release, language).filter((program) => !PROVEN.includes(` ${release}/${program}\n`));

  test.concurrent.each(unproven('JavaScript'))('%s works with that release', async (program) => {
    await expectToSucceed(own, await copyPrograms(own, release), program);
  });

  test.each(unproven('TypeScript'))('%s compiles and works with that release', async (program) => {
    await expectToCompileAndSucceed(own, release, program);
  });

  test.each(programsOf(release, 'TypeScript'))('%s compiles and works with the current code', async (program) => {
    await expectToCompileAndSucceed(current, release, program);
  });
});
