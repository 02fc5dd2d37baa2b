// The package is not on npm. Installing or running it by name would fetch whatever a stranger publishes under that
// name, so nothing may tell users to, and each command that works is on one page alone.
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { type Page, readPages } from './pages.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));

const FETCHES = /\b(?:npx|pnpx|bunx|(?:npm|pnpm|yarn|bun|deno)(?:\s+(?:-\S+|global))*\s+(?:install|i|add|exec|x|dlx))/;
/** Options and other packages may come before the name, also on a continued line. */
const ARGUMENTS = /(?:[ \t]|\\\n)+(?:[^\s`#;&|]+(?:[ \t]|\\\n)+)*?/;
const NAME = /(?:--package=|npm:)?["']?graft(?:-election)?(?![\w./-])/;
const BY_NAME = new RegExp(FETCHES.source + ARGUMENTS.source + NAME.source, 'g');

function filesIn(folder: string): readonly Page[] {
  return readdirSync(join(root, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.parentPath.includes('node_modules'))
    .map((entry) => join(entry.parentPath, entry.name))
    .map((path) => ({ path: relative(root, path), text: readFileSync(path, 'utf8') }));
}

const files = [...(await readPages()), ...['deploy', 'examples', 'proto', 'src'].flatMap(filesIn)];
const matches = (pattern: RegExp): readonly string[] =>
  files.flatMap(({ path, text }) => (text.match(pattern) ?? []).map((found) => `${path}: ${found}`));

test('no page, message, example or deployment file installs or runs the package by name', () => {
  expect(matches(BY_NAME)).toEqual([]);
});

test.each([
  'npm install graft-election nats',
  'npm i -g nats graft-election',
  'RUN npm install --global \\\n  graft-election@0.1.0',
  'npx graft-election voters',
  '`npx graft`',
  'npx --package=graft-election',
  'npm exec -- graft demo',
  'yarn global add "graft-election"',
  'pnpm dlx graft-election',
])('mutant: %j is found', (text) => {
  expect(text.match(BY_NAME)).toHaveLength(1);
});

test('one page installs from a git URL, and only the README from a tarball, which is that of this version', () => {
  const pagesWith = (pattern: RegExp) => [...new Set(matches(pattern).map((found) => found.split(':')[0]))];
  expect(pagesWith(/npm install .*git\+/g)).toEqual(['docs/reference/compatibility.md']);
  expect(pagesWith(/npm install .*graft-election-.*\.tgz/g)).toEqual(['README.md']);
  expect(matches(/graft-election-\d[\w.]*\.tgz/g)).toEqual([`README.md: graft-election-${manifest.version}.tgz`]);
});

test('every docker build command names a Dockerfile by its path from the root, which is the build context', () => {
  const commands = matches(/docker build .*/g).map((found) => /--file (\S+) .* \.$/.exec(found)?.[1] ?? found);
  expect(new Set(commands)).toEqual(new Set(filesIn('deploy/docker').map(({ path }) => path)));
});

test('the build context of the images has every file of the package', () => {
  const included = readFileSync(join(root, '.dockerignore'), 'utf8').match(/(?<=^!).*/gm);
  expect(included).toEqual(
    expect.arrayContaining(manifest.files.filter((path) => path !== 'dist' && !path.startsWith('!'))),
  );
});

test('every image gives its user the folder for a volume', () => {
  for (const path of [...filesIn('deploy/docker').map((file) => file.path), 'docs/operations/deploying.md']) {
    const text = readFileSync(join(root, path), 'utf8');
    expect(text, path).toContain('RUN install -d -o node -g node /var/lib/graft\nUSER node\n');
  }
});

test('the images run the version of Node.js that CI tests', () => {
  const read = (path) => readFileSync(join(root, path), 'utf8');
  const [, tested] = /node-version: (\d+)/.exec(read('.github/workflows/ci.yml'));
  const images = ['deploy/docker/kv.Dockerfile', 'deploy/docker/voters.Dockerfile', 'docs/operations/deploying.md'];
  for (const path of images)
    expect(new Set(read(path).match(/(?<=^FROM node:)\d+/gm)), path).toEqual(new Set([tested]));
});
