// The git repositories from which the package is installed. They have the working tree, since a git URL of the checkout
// would install HEAD.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { manifest, project } from './user-project.mjs';

/** A small development dependency, which has none of its own. */
const BUILD_TOOL = 'yaml';

/** Like the real build, this fails without the development dependencies. */
const COPYING_BUILD = `
import { cpSync } from 'node:fs';
import { ensureDependencies } from './install/ensure-dependencies.mjs';
ensureDependencies();
await import('${BUILD_TOOL}');
cpSync(${JSON.stringify(join(project, 'dist'))}, new URL('../dist', import.meta.url), { recursive: true });
`;

/** Commits the working tree to a new repository in `folder`. */
export function completeRepository(folder) {
  copyWorkingTree(folder, []);
  return commitAll(folder);
}

/**
 * Makes a repository that installs many times faster: it has only one development dependency, and its build copies the
 * checkout's dist/. The rest of package.json, `prepare` and the packed files are the real ones.
 */
export function prebuiltRepository(folder) {
  copyWorkingTree(folder, [':!src', ':!test', ':!bench']);
  const devDependencies = { [BUILD_TOOL]: manifest.devDependencies[BUILD_TOOL] };
  const lock = JSON.parse(readFileSync(join(project, 'package-lock.json'), 'utf8'));
  const kept = Object.entries(lock.packages).filter(([path, { dev }]) => !dev || path === `node_modules/${BUILD_TOOL}`);
  const packages = { ...Object.fromEntries(kept), '': { ...lock.packages[''], devDependencies } };
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ ...manifest, devDependencies }));
  writeFileSync(join(folder, 'package-lock.json'), JSON.stringify({ ...lock, packages }));
  writeFileSync(join(folder, 'scripts/build.mjs'), COPYING_BUILD);
  return commitAll(folder);
}

function copyWorkingTree(folder, pathspecs) {
  const paths = git(project, 'ls-files', '-z', '--cached', '--others', '--exclude-standard', ...pathspecs).split('\0');
  for (const path of paths.filter((path) => path !== '' && existsSync(join(project, path)))) {
    cpSync(join(project, path), join(folder, path), { recursive: true });
  }
}

function commitAll(folder) {
  git(folder, 'init', '--quiet');
  git(folder, 'add', '--all');
  const author = ['-c', 'user.name=check', '-c', 'user.email=check@example.com'];
  git(folder, ...author, 'commit', '--quiet', '--no-verify', '--no-gpg-sign', '--message', 'Working tree');
  return { folder, commit: git(folder, 'rev-parse', 'HEAD').trim() };
}

function git(cwd, ...args) {
  // In a git hook, variables such as GIT_DIR would point these commands at the checkout.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_')));
  return execFileSync('git', args, { cwd, env, encoding: 'utf8' });
}
