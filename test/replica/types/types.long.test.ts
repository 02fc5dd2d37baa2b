import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { builtPackage } from '../../../scripts/build/built-package.mjs';
import { ConsumerProject } from '../../compatibility/consumer-project.ts';

const TSC = fileURLToPath(new URL('../../../node_modules/typescript/bin/tsc', import.meta.url));
const FLAGS = '--noEmit --strict --exactOptionalPropertyTypes --target es2025 --module nodenext --types node'.split(
  ' ',
);
const PROGRAM = 'hooks-and-members.mts';

test('the optional members of a state machine compile', { timeout: 180_000 }, async () => {
  await using project = await ConsumerProject.create(await builtPackage());
  await copyFile(new URL(PROGRAM, import.meta.url), join(project.directory, PROGRAM));
  expect(await project.start('node', [TSC, ...FLAGS, PROGRAM]).ended).toEqual({ exit: 0, stdout: '', stderr: '' });
});
