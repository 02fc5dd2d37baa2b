// Installs a program with the package manager of this machine. It also runs in an empty clone, so it may import only
// modules of Node itself, and scripts that do the same.
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { withExtraCertificates } from '../harness/extra-certificates.mjs';
import { Subprocess } from '../harness/subprocess.mjs';

/** Where a tool is installed for this checkout only. */
export function toolFolder(name) {
  return fileURLToPath(new URL(`../../.cache/tools/${name}`, import.meta.url));
}

/**
 * Installs a package with apt-get.
 * @returns the `name` of the command, and the reason of a `failure` if there was one.
 */
export async function installWithApt(what, log) {
  const name = `apt-get install ${what}`;
  if (!(await run('apt-get', ['--version'])).ok) return { name, failure: 'there is no apt-get' };
  const isRoot = process.getuid?.() === 0;
  if (!isRoot && !(await run('sudo', ['-n', 'true'])).ok)
    return { name, failure: 'neither root nor sudo without a password' };
  const aptGet = (...args) => {
    const command = [
      'env',
      'DEBIAN_FRONTEND=noninteractive',
      'apt-get',
      '-y',
      '-o',
      'DPkg::Lock::Timeout=120',
      ...args,
    ];
    return isRoot ? run(command[0], command.slice(1)) : run('sudo', ['-n', ...command]);
  };
  log(`Installing ${what}: ${name} ...`);
  const install = () => aptGet('install', '--no-install-recommends', what);
  if ((await install()).ok) return { name };
  // A new image has no package lists, and an old one lists packages that no longer exist.
  log(`Installing ${what}: apt-get update first ...`);
  await aptGet('update');
  const { ok, output } = await install();
  return ok ? { name } : { name, failure: lastLine(output) };
}

/**
 * Installs a package with brew.
 * @param args the arguments of `brew install`: `nats-server`, or `--cask` and a name.
 * @returns the same as {@link installWithApt}.
 */
export async function installWithBrew(args, log) {
  const name = `brew install ${args.join(' ')}`;
  if (!(await run('brew', ['--version'])).ok) return { name, failure: 'there is no brew' };
  log(`Installing ${args.at(-1)}: ${name} ...`);
  const { ok, output } = await run('brew', ['install', ...args]);
  return ok ? { name } : { name, failure: lastLine(output) };
}

/** Only root may update the system's package lists, so private ones are fetched if those are missing or outdated. */
const UNPACK_SCRIPT = `
  set -e
  cd "$1"
  shift
  private_apt() { apt-get -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD" "$@"; }
  if ! apt-get download "$@"; then
    mkdir -p lists/partial
    private_apt update || true
    private_apt download "$@"
  fi
  for file in *.deb; do dpkg-deb --extract "$file" files; done`;

/**
 * Unpacks Debian packages into `folder`, without their dependencies. That needs no root, and starts no service.
 * @returns the same as {@link installWithApt}.
 */
export async function unpackWithApt(packages, folder, log) {
  const name = `apt-get download ${packages.join(' ')}`;
  if (!(await run('apt-get', ['--version'])).ok) return { name, failure: 'there is no apt-get' };
  log(`Installing: ${name} ...`);
  await mkdir(dirname(folder), { recursive: true });
  const draft = await mkdtemp(`${folder}-`);
  try {
    const { ok, output } = await run('sh', ['-c', UNPACK_SCRIPT, 'sh', draft, ...packages]);
    if (!ok) return { name, failure: lastLine(output) };
    await rm(folder, { recursive: true, force: true });
    await rename(join(draft, 'files'), folder);
    return { name };
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
}

/**
 * Installs prebuilt packages from conda-forge into `folder`, which needs no root.
 * @returns the same as {@link installWithApt}.
 */
export async function installWithConda(packages, folder, log) {
  for (const client of ['micromamba', 'mamba', 'conda']) {
    if (!(await run(client, ['--version'])).ok) continue;
    const name = `${client} create ${packages.join(' ')}`;
    log(`Installing: ${name} ...`);
    await rm(folder, { recursive: true, force: true });
    const options = ['--yes', '--quiet', '--prefix', folder, '--override-channels', '--channel', 'conda-forge'];
    const { ok, output } = await run(client, ['create', ...options, ...packages]);
    return ok ? { name } : { name, failure: lastLine(output) };
  }
  return { name: `conda create ${packages.join(' ')}`, failure: 'there is no micromamba, mamba or conda' };
}

export function lastLine(output) {
  return output.trim().split('\n').at(-1) || 'it failed without a word';
}

/** Runs a command to its end. A command that does not exist counts as one that failed. */
export async function run(command, args, env = {}) {
  const child = new Subprocess(command, args, {
    env: withExtraCertificates({ ...process.env, ...env }),
    stopSignal: 'SIGTERM',
  });
  return await child.ended.then(
    (status) => ({ ok: status === 0, output: child.output }),
    (error) => ({ ok: false, output: error.message }),
  );
}
