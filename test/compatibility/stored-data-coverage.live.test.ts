import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  FIXTURES,
  SAMPLES,
  SAMPLES_9D60578C,
  SAMPLES_23BC9617,
  SAMPLES_53D26475,
  SAMPLES_413DDF5,
  SAMPLES_4860AA58,
  SAMPLES_948196F7,
  SAMPLES_D0B6A89,
} from './stored-data-fixtures.ts';

const tests = readdirSync(import.meta.dirname)
  .filter((name) => /^stored-data-.*\.test\.ts$/.test(name))
  .map((name) => readFileSync(join(import.meta.dirname, name), 'utf8'))
  .join('\n');

test.each([
  ['stored-03c27d7', 'SAMPLES', SAMPLES],
  ['stored-413ddf5', 'SAMPLES_413DDF5', SAMPLES_413DDF5],
  ['stored-d0b6a89', 'SAMPLES_D0B6A89', SAMPLES_D0B6A89],
  ['stored-9d60578c', 'SAMPLES_9D60578C', SAMPLES_9D60578C],
  ['stored-23bc9617', 'SAMPLES_23BC9617', SAMPLES_23BC9617],
  ['stored-4860aa58', 'SAMPLES_4860AA58', SAMPLES_4860AA58],
  ['stored-948196f7', 'SAMPLES_948196F7', SAMPLES_948196F7],
  ['stored-53d26475', 'SAMPLES_53D26475', SAMPLES_53D26475],
])('every file of %s has expected content, and a test that uses it', (folder, constant, samples) => {
  const files = readdirSync(join(FIXTURES, folder)).filter((name) => !['README.md', 'expected.json'].includes(name));
  const described = Object.values(samples).map(({ file }) => file);
  expect(new Set(described)).toEqual(new Set(files.map((name) => join(folder, name))));
  const used = [...tests.matchAll(new RegExp(`${constant}(?:\\.|\\[')([\\w-]+)`, 'g'))].map(([, name]) => name);
  expect(new Set(used)).toEqual(new Set(Object.keys(samples)));
});
