// Builds the previous release from this repository's git history, for the tests that run it beside the current code.
// As a command, it prints the folder of the build.
import { execFileSync } from 'node:child_process';
import { linkSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { withExtraCertificates } from '../harness/extra-certificates.mjs';
import { installWithNpm, whyInstall } from '../install/ensure-dependencies.mjs';
import { madeOnce } from './made-once.mjs';

const project = join(import.meta.dirname, '../..');

/** Release 3.0, the only one from which a cluster upgrades node by node. */
const COMMIT = '53d26475';

/**
 * Builds the release with its own lock file and build script, once for each checkout.
 * @returns the folder with the release's package.json, dist/ and node_modules/.
 */
export function builtRelease() {
  return madeOnce(join(project, '.cache/releases', COMMIT), (draft) => {
    const archive = readArchive();
    mkdirSync(draft, { recursive: true });
    const env = withExtraCertificates(process.env);
    const options = { cwd: draft, env, stdio: ['pipe', process.stderr, process.stderr] };
    execFileSync('tar', ['-x'], { ...options, input: archive });
    const install = ['ci', '--include=dev', '--ignore-scripts', '--prefer-offline', '--loglevel=error'];
    if (!shareDependencies(draft) && !installWithNpm(install, options)) {
      throw new Error(`The dependencies of release ${COMMIT} could not be installed: see npm above.`);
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

function readArchive() {
  try {
    return execFileSync('git', ['archive', COMMIT], { cwd: project, maxBuffer: 2 ** 28, stdio: 'pipe' });
  } catch (cause) {
    const advice = 'in a shallow clone, run `git fetch --unshallow`';
    throw new Error(`release ${COMMIT} cannot be read from the git history: ${advice}`, { cause });
  }
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) console.log(builtRelease());
