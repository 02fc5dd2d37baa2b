// When npm builds dist/, and how often. A miniature package has this project's lifecycle scripts and a build that
// counts its runs and needs a development dependency. `npm run check:package -- install` installs the real package.
import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test, vi } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { scratchDirectory } from '../support/temporary-files.ts';

const BUILD = `
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { ensureDependencies } from './install/ensure-dependencies.mjs';
ensureDependencies();
const { default: program } = await import('compiler');
mkdirSync('dist', { recursive: true });
writeFileSync('dist/main.js', program);
appendFileSync(process.env.BUILD_LOG, '.');`;

const COMMIT = 'git -c user.name=test -c user.email=test@example.com commit --allow-empty -m change';

interface Stage {
  readonly clone: string;
  /** Runs a shell script in the folder that has `clone` and `user`, and returns its output. */
  readonly sh: (script: string) => Promise<string>;
  readonly builds: () => Promise<number>;
}

/** Each test works in a copy of this folder. */
let template: string;
beforeAll(async () => {
  template = await mkdtemp(join(tmpdir(), 'graft-prepare-'));
  await writeTemplate(template);
  return () => rm(template, { recursive: true });
}, 300_000);

async function writeTemplate(folder: string): Promise<void> {
  const { clone, sh } = stageIn(folder);
  for (const name of ['clone/compiler', 'runtime', 'user']) await mkdir(join(folder, name), { recursive: true });
  for (const name of ['prepare.mjs', 'install/ensure-dependencies.mjs']) {
    await cp(new URL(`../../scripts/${name}`, import.meta.url), join(clone, 'scripts', name));
  }
  const { scripts, files } = manifest;
  const own = { name: 'mini', version: '1.0.0', bin: 'dist/main.js', devDependencies: { compiler: 'file:compiler' } };
  const dependencies = { runtime: `file:${join(folder, 'runtime-1.0.0.tgz')}` };
  const texts = {
    'runtime/package.json': '{ "name": "runtime", "version": "1.0.0" }',
    'runtime/index.js': 'module.exports = "runs";',
    builds: '',
    'user/package.json': '{}',
    'clone/.gitignore': 'node_modules\ndist\n',
    'clone/package.json': JSON.stringify({ ...own, dependencies, scripts, files }),
    'clone/scripts/build.mjs': BUILD,
    'clone/compiler/package.json': '{ "name": "compiler", "version": "1.0.0" }',
    'clone/compiler/index.js': `module.exports = ${JSON.stringify('#!/usr/bin/env node\nconsole.log(require("runtime"))')};`,
  };
  for (const [name, text] of Object.entries(texts)) await writeFile(join(folder, name), text);
  await sh(`npm pack ./runtime; cd clone; npm install --package-lock-only --ignore-scripts
    git init; git add .; ${COMMIT}`);
}

async function stage(): Promise<Stage> {
  const folder = scratchDirectory();
  await cp(template, folder, { recursive: true });
  return stageIn(folder);
}

function stageIn(folder: string): Stage {
  const [clone, log] = [join(folder, 'clone'), join(folder, 'builds')];
  const env = {
    PATH: process.env['PATH'],
    HOME: folder,
    BUILD_LOG: log,
    npm_config_prefix: join(folder, 'global'),
    npm_config_allow_git: 'root',
    npm_config_offline: 'true',
    npm_config_audit: 'false',
    npm_config_update_notifier: 'false',
  };
  const sh = async (script: string): Promise<string> =>
    (await promisify(execFile)('sh', ['-ec', script], { cwd: folder, env })).stdout;
  return { clone, sh, builds: async () => (await readFile(log, 'utf8')).length };
}

// Each test runs npm several times, which can take minutes on a busy machine.
vi.setConfig({ testTimeout: 300_000 });

test('installing the dependencies of a clone builds nothing', async () => {
  const { sh, builds } = await stage();
  await sh('cd clone; npm ci --omit=dev; npm ci; npm install');
  expect(await builds()).toBe(0);
});

test('npm pack builds once, in an empty clone too, and the unpacked tarball can be linked', async () => {
  const { sh, builds } = await stage();
  await sh('npm pack ./clone; tar -xf mini-1.0.0.tgz -C user; cd user; npm install ./package');
  expect([await sh('user/node_modules/.bin/mini'), await builds()]).toEqual(['runs\n', 1]);
});

test.each([
  ['cd user; npm install --omit=dev "git+file://CLONE"', 'user/node_modules/.bin/mini'],
  ['npm install --location=global --prefix other "git+file://CLONE"', 'other/bin/mini'],
  ['cd clone; npm install -g .', 'global/bin/mini'],
])('%s builds once, and the command runs', async (install, command) => {
  const { clone, sh, builds } = await stage();
  await sh(install.replace('CLONE', clone));
  expect([await sh(command), await builds()]).toEqual(['runs\n', 1]);
});

test('a global installation from git builds once, and can be upgraded to a new commit', async () => {
  const { clone, sh, builds } = await stage();
  const install = `npm install -g "git+file://${clone}"`;
  await sh(`NODE_ENV=production ${install}; cd clone; ${COMMIT}`);
  expect([await sh('global/bin/mini'), await builds()]).toEqual(['runs\n', 1]);
  // npm 10 fails before it runs any script of the package. docs/reference/compatibility.md gives this way around it.
  await sh(install).catch((error: unknown) => {
    expect(String(error)).toContain('ENOTEMPTY');
    return sh(`npm uninstall -g mini; ${install}`);
  });
  expect(await sh('global/bin/mini')).toBe('runs\n');
});
