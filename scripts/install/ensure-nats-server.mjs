// Finds a nats-server, or installs one. As a command, it prints the path and the version. It also runs in an empty
// clone, so it may import only modules of Node itself.
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { installWithApt, installWithBrew, lastLine, run, toolFolder, unpackWithApt } from './install-package.mjs';

const project = join(import.meta.dirname, '../..');
const ownFolder = join(project, '.cache', 'bin');
const unpackedFolder = toolFolder('nats-server');
const executable = process.platform === 'win32' ? 'nats-server.exe' : 'nats-server';

/** The oldest nats-server whose clusters may keep a pool's votes (docs/guide/pools.md). */
export const FOR_JETSTREAM_CLUSTERS = '2.11';

/**
 * Finds a nats-server that runs: the one that GRAFT_NATS_SERVER names, otherwise one on this machine, otherwise one
 * that it installs with apt-get, brew or Go. With `atLeast`, a version such as `2.11`, older ones do not count.
 *
 * Resolves with `path`, `version` (such as `2.10.7`) and `how` it was found. Rejects with everything that was tried.
 */
export async function ensureNatsServer({ log = (line) => console.error(line), atLeast = '0.0' } = {}) {
  const given = process.env.GRAFT_NATS_SERVER;
  if (given) {
    const version = await versionOf(given);
    // Another server would silently test something else.
    if (version === undefined) throw new Error(`GRAFT_NATS_SERVER is ${given}: that is no nats-server that runs.`);
    if (isAtLeast(version, atLeast)) return { path: given, version, how: 'GRAFT_NATS_SERVER' };
  }

  const found = await findServer(atLeast);
  if (found) return { ...found, how: 'found' };

  const tried = [];
  const ways = [
    () => installWithApt('nats-server', log),
    () => installWithBrew(['nats-server'], log),
    // These two need no root.
    () => unpackWithApt(['nats-server'], unpackedFolder, log),
    () => installWithGo(log),
  ];
  for (const install of ways) {
    const { name, failure } = await install();
    if (failure !== undefined) {
      tried.push(`  ${name}: ${failure}`);
      continue;
    }
    const installed = await findServer(atLeast);
    if (installed) return { ...installed, how: name };
    tried.push(`  ${name}: it succeeded, and yet no such nats-server is where one was looked for`);
  }
  throw new Error(
    [
      `There is no nats-server${atLeast === '0.0' ? '' : ` ${atLeast} or newer`} here, and none could be installed.`,
      `Looked in: ${(await searchFolders()).join(', ')}`,
      'Tried:',
      ...tried,
      'Install one (https://docs.nats.io/running-a-nats-service/introduction/installation)',
      'and put it on the PATH, or set GRAFT_NATS_SERVER to its path.',
    ].join('\n'),
  );
}

async function findServer(atLeast) {
  for (const folder of await searchFolders()) {
    const path = join(folder, executable);
    const version = await versionOf(path);
    if (version !== undefined && isAtLeast(version, atLeast)) return { path, version };
  }
  return undefined;
}

function isAtLeast(version, least) {
  const [major, minor] = version.split('.').map(Number);
  const [leastMajor, leastMinor] = least.split('.').map(Number);
  return major > leastMajor || (major === leastMajor && minor >= leastMinor);
}

async function searchFolders() {
  const goPath = await run('go', ['env', 'GOPATH']);
  const folders = [
    ...(process.env.PATH ?? '').split(delimiter).filter((folder) => folder !== ''),
    ownFolder,
    join(unpackedFolder, 'usr/sbin'),
    ...(goPath.ok
      ? goPath.output
          .trim()
          .split(delimiter)
          .map((path) => join(path, 'bin'))
      : []),
    join(homedir(), 'go', 'bin'),
    // Debian installs it in /usr/sbin, which is not on every user's PATH.
    '/usr/sbin',
    '/usr/local/bin',
    '/opt/homebrew/bin',
  ];
  return [...new Set(folders)];
}

async function versionOf(path) {
  const { ok, output } = await run(path, ['--version']);
  return ok ? /nats-server: v(\S+)/.exec(output)?.[1] : undefined;
}

/** The newest version may need a newer Go than there is. The other one is content with Go 1.27. */
const GO_VERSIONS = ['latest', 'v2.15.4'];

async function installWithGo(log) {
  if (!(await run('go', ['version'])).ok) return { name: 'go install', failure: 'there is no go' };
  const failures = [];
  for (const version of GO_VERSIONS) {
    const module = `github.com/nats-io/nats-server/v2@${version}`;
    const name = `go install ${module}`;
    log(`Installing nats-server into .cache/bin: ${name} (takes a minute or two) ...`);
    const { ok, output } = await run('go', ['install', module], { GOBIN: ownFolder });
    if (ok) return { name };
    failures.push(`${version}: ${lastLine(output)}`);
  }
  return { name: 'go install', failure: failures.join('; ') };
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  try {
    const { path, version, how } = await ensureNatsServer();
    console.log(`${path} ${version} (${how})`);
  } catch (error) {
    console.error(error.message);
    process.exitCode = 1;
  }
}
