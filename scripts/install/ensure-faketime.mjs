// Finds libfaketime, which sets the wall clock of a single process, or installs it. It also runs in an empty clone, so
// it may import only modules of Node itself.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { toolFolder } from './install-package.mjs';

const FOLDERS = [
  '/usr/lib/x86_64-linux-gnu/faketime',
  '/usr/lib/aarch64-linux-gnu/faketime',
  '/usr/lib64/faketime',
  '/usr/lib/faketime',
  '/usr/local/lib/faketime',
];

/**
 * Finds or installs the library.
 * @returns its path as `library`, or the reason why there is none as `missing`.
 * @throws Error instead of returning `missing`, if GRAFT_REQUIRE_TOOLS is set, as it is by .ci/run.
 */
export function ensureFaketime({ log = (line) => console.error(line) } = {}) {
  const failure = findFaketime() === undefined ? install(log) : undefined;
  const library = findFaketime();
  if (library !== undefined) return { library };
  const missing = failure ?? 'apt-get installed no libfaketime where one was looked for';
  if (process.env.GRAFT_REQUIRE_TOOLS === '1') throw new Error(`GRAFT_REQUIRE_TOOLS is set, but ${missing}`);
  return { missing };
}

/** The path of the system's library, or of the one that ensure-tools.mjs has unpacked. */
export function findFaketime() {
  return ['', toolFolder('faketime')]
    .flatMap((root) => FOLDERS.map((folder) => `${root}${folder}/libfaketime.so.1`))
    .find((path) => existsSync(path));
}

/**
 * Installs it.
 * @returns the reason why that failed, or `undefined`.
 */
function install(log) {
  if (process.platform !== 'linux') return `libfaketime is used on Linux alone, and this is ${process.platform}`;
  if (!succeeds('apt-get', ['--version'])) return 'there is no libfaketime, and no apt-get to install it';
  const isRoot = process.getuid?.() === 0;
  if (!isRoot && !succeeds('sudo', ['-n', 'true'])) return 'there is no libfaketime, and no right to install it';
  log('Installing libfaketime: apt-get install faketime ...');
  const command = ['apt-get', '-y', '-o', 'DPkg::Lock::Timeout=60', 'install', '--no-install-recommends', 'faketime'];
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  const [program, ...args] = isRoot ? command : ['sudo', '-n', ...command];
  return succeeds(program, args, env) ? undefined : 'apt-get install faketime failed';
}

function succeeds(program, args, env = process.env) {
  return spawnSync(program, args, { stdio: 'ignore', env, timeout: 120_000 }).status === 0;
}
