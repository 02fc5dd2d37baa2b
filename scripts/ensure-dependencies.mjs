// Makes sure that node_modules/ matches package-lock.json. This runs first in an empty clone, so it may import only
// modules of Node itself.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const project = dirname(dirname(fileURLToPath(import.meta.url)));

/** Installs the development dependencies of `folder` if they are missing or have other versions. Throws if that fails. */
export function ensureDependencies(folder = project) {
  const reason = whyInstall(folder);
  if (reason === undefined) return;
  console.error(`Installing the dependencies (${reason}) ...`);
  // With NODE_ENV=production, npm would leave out the tools that are needed here, were it not for `--include=dev`.
  if (npm(folder, 'ci', '--include=dev')) return;
  console.error('`npm ci` failed; trying `npm install`, without the lock file ...');
  if (npm(folder, 'install', '--include=dev', '--no-package-lock')) return;
  throw new Error('The dependencies could not be installed: see npm above. Is the registry reachable? Try `npm ci`.');
}

/**
 * The reason why the dependencies of `folder` must be installed; `undefined` if they need not be.
 * @param installedIn the folder whose node_modules/ is compared with the lock file.
 */
export function whyInstall(folder, installedIn = folder) {
  const locked = readPackages(join(folder, 'package-lock.json'));
  if (locked === undefined) return 'there is no package-lock.json';
  // npm writes this file last, so it is missing after an interrupted installation.
  const installed = readPackages(join(installedIn, 'node_modules/.package-lock.json'));
  if (installed === undefined) return 'there is no complete node_modules';
  for (const [path, { version, optional }] of Object.entries(locked)) {
    const isRoot = path === '';
    // Most optional packages are builds for other systems.
    if (isRoot || (optional && installed[path] === undefined)) continue;
    if (installed[path]?.version !== version) {
      return `${path} is ${installed[path]?.version ?? 'missing'}, locked is ${version}`;
    }
  }
  return undefined;
}

function readPackages(path) {
  try {
    return JSON.parse(readFileSync(path, 'utf8')).packages;
  } catch {
    return undefined;
  }
}

function npm(folder, ...args) {
  // Under `npm test`, this is the npm that runs the script. Another one may be first on the PATH.
  const own = process.env.npm_execpath;
  const [command, before] = own?.endsWith('npm-cli.js') ? [process.execPath, [own]] : ['npm', []];
  // npm passes its settings on through the environment. Those of `npm install --global` or `npm pack --dry-run` would
  // keep this command from filling node_modules/, and the compiler's binary is an optional dependency.
  const settings = ['--global=false', '--location=project', '--dry-run=false', '--include=optional'];
  // npm's output goes to stderr, since stdout belongs to the program that starts next.
  const { status } = spawnSync(command, [...before, ...args, ...settings, '--no-audit', '--no-fund'], {
    cwd: folder,
    stdio: ['ignore', process.stderr, process.stderr],
    shell: process.platform === 'win32' && command === 'npm',
  });
  return status === 0;
}
