import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { DIST } from '../support/built.ts';

test('importing the entry points loads neither node:http nor undici', async () => {
  const imports = ['.', 'pool', 'replica', 'client', 'metrics', 'transport/nats', 'transport/http'].map(
    (entry) => `import ${JSON.stringify(pathToFileURL(join(DIST, entry, 'index.js')))};`,
  );
  const program = `${imports.join('')} console.log(process.moduleLoadList.filter((name) => / https?$|undici/.test(name)));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
  expect(stdout.trim()).toBe('[]');
});
