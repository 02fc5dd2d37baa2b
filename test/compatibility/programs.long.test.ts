// Proves that each program belongs to its release, and compiles the TypeScript programs; see programs/README.md.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { builtPackage } from '../../scripts/built-package.mjs';
import { builtRelease, RELEASES } from '../../scripts/built-release.mjs';
import { ConsumerProject } from './consumer-project.js';
import { copyPrograms, expectToSucceed, programsOf, TEST_LIMIT_MS } from './programs/runner.js';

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

describe.each(RELEASES)('a program for release %s', { timeout: TEST_LIMIT_MS }, (release) => {
  let own: ConsumerProject;
  let current: ConsumerProject;
  beforeAll(async () => {
    own = await ConsumerProject.create(builtRelease(release));
    current = await ConsumerProject.create(await builtPackage());
  }, 900_000);
  afterAll(() => Promise.all([own?.[Symbol.asyncDispose](), current?.[Symbol.asyncDispose]()]));

  test.concurrent.each(programsOf(release, 'JavaScript'))('%s works with that release', async (program) => {
    await expectToSucceed(own, await copyPrograms(own, release), program);
  });

  test.each(programsOf(release, 'TypeScript'))('%s compiles and works with that release', async (program) => {
    await expectToCompileAndSucceed(own, release, program);
  });

  test.each(programsOf(release, 'TypeScript'))('%s compiles and works with the current code', async (program) => {
    await expectToCompileAndSucceed(current, release, program);
  });
});
