// The `prepare` script, which builds dist/ when this repository is installed from a git URL or linked. It is the only
// script that npm runs before it packs a git dependency, but npm also runs it where no build is wanted: after `npm ci`
// in a clone, and after `prepack`. Dependencies may be missing, so it imports only modules of Node itself.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, readFileSync, realpathSync, renameSync, rmSync, unlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const project = dirname(dirname(fileURLToPath(import.meta.url)));
const buildScript = join(project, 'scripts/build.mjs');
const { name } = readJson('package.json');
const { env } = process;

/** npm clones a git dependency into its cache, and deletes the clone once it is packed. */
const isTemporaryClone = /[\\/]_cacache[\\/]tmp[\\/]git-clone/.test(project);
/** The npm that runs this script was started in this project, not in one that depends on it. */
const isRootProject = resolvesToProject(env.npm_config_local_prefix);
const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global';

if (isTemporaryClone) prepareGitDependency();
else if (needsBuild()) build();

/**
 * For a git dependency this script runs twice: under a nested `npm install` in the clone, and then under the user's
 * npm, just before the clone is packed. Only the second run builds.
 */
function prepareGitDependency() {
  if (isGlobal) restoreDestination();
  if (isRootProject) return;
  build();
  if (isGlobal) copyRuntimeDependencies();
}

function needsBuild() {
  // An unpacked tarball has dist/ and no build script.
  if (!existsSync(buildScript)) return false;
  // `prepack` has built already.
  if (['pack', 'publish'].includes(env.npm_command)) return false;
  const installsDependencies = ['ci', 'install', 'install-ci-test', 'install-test'].includes(env.npm_command);
  return !(isRootProject && installsDependencies && !isGlobal);
}

function build() {
  const { status } = spawnSync(process.execPath, [buildScript], { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}

/**
 * Works around a bug of `npm install --global <git URL>`. The nested `npm install` inherits `--global`. Instead of
 * installing the development dependencies, it renames the destination folder to `.<name>-<hash>`, for deletion, and
 * puts a link to the temporary clone in its place. The package would be unpacked through that link and deleted with
 * the clone. This removes the link and puts the folder back.
 */
function restoreDestination() {
  const root = globalRoot();
  const destination = join(root, name);
  if (!resolvesToProject(destination)) return;
  unlinkSync(destination);
  const renamed = readdirSync(root).find((entry) => entry.replace(/-\w{8}$/, '') === `.${name}`);
  if (renamed !== undefined) renameSync(join(root, renamed), destination);
}

/**
 * The user's npm unpacks the runtime dependencies into the destination while the nested one runs. Files that it wrote
 * before {@link restoreDestination} may have gone through the link, without an error. So this replaces these packages
 * with the complete ones of the clone.
 */
function copyRuntimeDependencies() {
  const destination = join(globalRoot(), name);
  // Otherwise the destination is elsewhere, as when another global package depends on this one.
  if (!existsSync(destination) || existsSync(join(destination, 'package.json'))) return;
  for (const [path, { dev }] of Object.entries(readJson('package-lock.json').packages)) {
    if (dev || !path.startsWith('node_modules/') || !existsSync(join(project, path))) continue;
    rmSync(join(destination, path), { recursive: true, force: true });
    cpSync(join(project, path), join(destination, path), { recursive: true, dereference: true });
  }
}

function globalRoot() {
  return join(env.npm_config_global_prefix, process.platform === 'win32' ? '' : 'lib', 'node_modules');
}

function resolvesToProject(path) {
  return path !== undefined && existsSync(path) && realpathSync(path) === realpathSync(project);
}

function readJson(file) {
  return JSON.parse(readFileSync(join(project, file), 'utf8'));
}
