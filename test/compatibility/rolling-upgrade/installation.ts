import { execFile } from 'node:child_process';
import { copyFile, mkdir, mkdtemp, readdir, realpath, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { builtPackage } from '../../../scripts/build/built-package.mjs';

const PROGRAMS = fileURLToPath(new URL('.', import.meta.url));
const BUILD_SCRIPT = fileURLToPath(new URL('../../../scripts/build/built-release.mjs', import.meta.url));

/** A project with the programs of this folder, in which `graft-election` resolves to one build of the library. */
export interface Installation extends AsyncDisposable {
  readonly name: string;
  readonly folder: string;
  /** The real path of the directory with the build's JavaScript. */
  readonly build: string;
}

export async function installCurrentCode(): Promise<Installation> {
  return await install('current', await builtPackage());
}

/** Takes minutes on a slow machine if the release has not been built in this checkout yet. */
export async function installRelease(): Promise<Installation> {
  // In a process of its own: the build is synchronous, and would keep the time limit of the test from firing.
  const { stdout } = await promisify(execFile)(process.execPath, [BUILD_SCRIPT]);
  return await install('3.0', stdout.trim());
}

async function install(name: string, release: string): Promise<Installation> {
  const folder = await mkdtemp(join(tmpdir(), `graft-${name}-`));
  await mkdir(join(folder, 'node_modules'));
  await symlink(release, join(folder, 'node_modules/graft-election'));
  await copyPrograms(folder);
  return {
    name,
    folder,
    build: await realpath(join(release, 'dist')),
    [Symbol.asyncDispose]: () => rm(folder, { recursive: true }),
  };
}

async function copyPrograms(folder: string): Promise<void> {
  const programs = (await readdir(PROGRAMS)).filter((file) => file.endsWith('.mjs'));
  for (const file of programs) await copyFile(join(PROGRAMS, file), join(folder, file));
}
