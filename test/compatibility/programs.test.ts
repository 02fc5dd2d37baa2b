// Programs that were written for earlier releases run against the current code; see programs/README.md.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { builtPackage } from '../../scripts/build/built-package.mjs';
import { RELEASES } from '../../scripts/build/built-release.mjs';
import { runsAll } from '../support/rounds.js';
import { ConsumerProject } from './consumer-project.js';
import { copyPrograms, expectToSucceed, PROGRAMS, programsOf, TEST_LIMIT_MS } from './programs/runner.js';

let project: ConsumerProject;
beforeAll(async () => {
  project = await ConsumerProject.create(await builtPackage());
}, TEST_LIMIT_MS);
afterAll(() => project?.[Symbol.asyncDispose]());

test('no program of a release has been edited or removed', () => {
  const paths = RELEASES.flatMap((release) => readdirSync(join(PROGRAMS, release)).map((name) => `${release}/${name}`));
  const checksums = paths.map((path) => {
    const checksum = createHash('sha256').update(readFileSync(join(PROGRAMS, path)));
    return `${checksum.digest('hex')}  ${path}`;
  });
  const recorded = readFileSync(join(PROGRAMS, 'SHA256SUMS'), 'utf8').trim().split('\n');
  expect(checksums.sort(), 'see test/compatibility/programs/README.md').toEqual(recorded.sort());
});

/** These start many processes or replicas each, and run only with `--all`. */
const EXPENSIVE = runsAll ? [] : ['command.mjs', 'pool.mjs', 'pool-command.mjs', 'hosts.mjs'];

describe.concurrent.each(RELEASES)('a program for release %s works with the current code', (release) => {
  const programs = programsOf(release, 'JavaScript').filter((name) => !EXPENSIVE.includes(name));
  test.each(programs)('%s', { timeout: TEST_LIMIT_MS }, async (program) => {
    await expectToSucceed(project, await copyPrograms(project, release), program);
  });
});
