// Builds an earlier release from this repository's git history, for the tests that run it beside the current code.
// As a command, `node scripts/built-release.mjs 03c27d7` prints the folder of the build.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { madeOnce } from './compiled-once.mjs';
import { withExtraCertificates } from './extra-certificates.mjs';

const project = dirname(dirname(fileURLToPath(import.meta.url)));

/** The commit of each release, oldest first. */
export const RELEASES = ['d0ad369', '03c27d7', '413ddf5', 'd0b6a89'];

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
    execFileSync('npm', ['ci', '--include=dev', '--ignore-scripts', '--prefer-offline', '--loglevel=error'], options);
    execFileSync(process.execPath, ['scripts/build.mjs'], options);
  });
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
