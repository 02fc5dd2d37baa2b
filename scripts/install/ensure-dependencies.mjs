// Makes sure that node_modules/ matches package-lock.json. This runs first in an empty clone, so it may import only
// modules of Node itself.
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const project = join(import.meta.dirname, '../..');

/** The timeout of each attempt to install. What one has downloaded stays in npm's cache for the next. */
export const ATTEMPT_TIMEOUTS_MS = [180_000, 600_000, 1_200_000];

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
  // npm passes its settings on through the environment. Those of `npm install --global` or `npm pack --dry-run` would
  // keep this command from filling node_modules/, and the compiler's binary is an optional dependency.
  const settings = ['--global=false', '--location=project', '--dry-run=false', '--include=optional'];
  return installWithNpm([...args, ...settings], { cwd: folder });
}

/**
 * Runs `npm ci` or `npm install`, and returns whether it has succeeded. npm can hang for good after its last download,
 * where none of its own timeouts applies, so an attempt that takes too long is killed and repeated.
 */
export function installWithNpm(args, { cwd, env = process.env, timeoutsMs = ATTEMPT_TIMEOUTS_MS }) {
  // Under `npm test`, this is the npm that runs the script. Another one may be first on the PATH.
  const own = env.npm_execpath;
  const [command, before] = own?.endsWith('npm-cli.js') ? [process.execPath, [own]] : ['npm', []];
  for (const timeout of timeoutsMs) {
    // npm's output goes to stderr, since stdout belongs to the program that starts next.
    const { status, error } = spawnSync(command, [...before, ...args, '--no-audit', '--no-fund'], {
      cwd,
      env,
      timeout,
      killSignal: 'SIGKILL',
      stdio: ['ignore', 2, 2],
      shell: process.platform === 'win32' && command === 'npm',
    });
    if (error?.code !== 'ETIMEDOUT') return status === 0;
    console.error(`\`npm ${args[0]}\` did not finish within ${timeout / 1_000} s, and was killed.`);
    // `npm install` would take a half-unpacked package for a complete one.
    rmSync(join(cwd, 'node_modules'), { recursive: true, force: true });
  }
  return false;
}
