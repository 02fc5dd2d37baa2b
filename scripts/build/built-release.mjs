// Builds an earlier release from this repository's git history, for the tests that run it beside the current code.
// As a command, `node scripts/build/built-release.mjs 03c27d7` prints the folder of the build.
import { execFileSync } from 'node:child_process';
import { linkSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { withExtraCertificates } from '../harness/extra-certificates.mjs';
import { installWithNpm, whyInstall } from '../install/ensure-dependencies.mjs';
import { madeOnce } from './compiled-once.mjs';

const project = join(import.meta.dirname, '../..');

/** The commit of each release, oldest first. */
export const RELEASES = [
  'd0ad369',
  '03c27d7',
  '413ddf5',
  'd0b6a89',
  '9d60578c',
  '23bc9617',
  '4860aa58',
  '09f9201a',
  'b059ac5f',
];

/**
 * Builds a release with its own lock file and build script, once for each checkout.
 * @returns the folder with the release's package.json, dist/ and node_modules/.
 */
export function builtRelease(commit) {
  return madeOnce(join(project, '.cache/releases', commit), (draft) => {
    const archive = archiveOf(commit);
    mkdirSync(draft, { recursive: true });
    const env = withExtraCertificates(process.env);
    const options = { cwd: draft, env, stdio: ['pipe', process.stderr, process.stderr] };
    execFileSync('tar', ['-x'], { ...options, input: archive });
    const install = ['ci', '--include=dev', '--ignore-scripts', '--prefer-offline', '--loglevel=error'];
    if (!shareDependencies(draft) && !installWithNpm(install, options)) {
      throw new Error(`The dependencies of release ${commit} could not be installed: see npm above.`);
    }
    skipTypeCheck(draft);
    execFileSync(process.execPath, ['scripts/build.mjs'], options);
  });
}

/** The types of a release were checked when it was made. */
function skipTypeCheck(release) {
  const path = join(release, 'tsconfig.json');
  writeFileSync(path, readFileSync(path, 'utf8').replace('"compilerOptions": {', '$& "noCheck": true,'));
}

/**
 * Gives a release the checkout's packages, if these have the versions of its lock file. With hard links, it keeps those
 * versions when the checkout installs others.
 * @returns {boolean} whether that was possible.
 */
function shareDependencies(release) {
  if (whyInstall(release, project) !== undefined) return false;
  try {
    linkFiles(join(project, 'node_modules'), join(release, 'node_modules'));
    return true;
  } catch (error) {
    if (['EXDEV', 'EPERM', 'ENOTSUP'].includes(error.code)) return false;
    throw error;
  }
}

/** Skips hidden folders, which hold caches that running tests change. */
function linkFiles(from, to) {
  mkdirSync(to);
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const paths = [join(from, entry.name), join(to, entry.name)];
    if (entry.isFile()) linkSync(...paths);
    else if (!entry.name.startsWith('.')) linkFiles(...paths);
  }
}

function archiveOf(commit) {
  try {
    return execFileSync('git', ['archive', commit], { cwd: project, maxBuffer: 2 ** 28, stdio: 'pipe' });
  } catch (cause) {
    const advice = 'in a shallow clone, run `git fetch --unshallow`';
    throw new Error(`release ${commit} cannot be read from the git history: ${advice}`, { cause });
  }
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  for (const commit of process.argv.length > 2 ? process.argv.slice(2) : RELEASES) console.log(builtRelease(commit));
}
