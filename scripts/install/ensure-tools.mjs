// Finds or installs the external programs that the checks need: `node scripts/install/ensure-tools.mjs prometheus actionlint`.
// Prints the PATH under which they run, and exits with code 1 if one is still missing. It also runs in an empty clone,
// so it may import only modules of Node itself.
import { mkdir, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { findFaketime } from './ensure-faketime.mjs';
import {
  installWithApt,
  installWithBrew,
  installWithConda,
  run,
  toolFolder,
  unpackWithApt,
} from './install-package.mjs';

const log = (line) => console.error(line);

/** For each tool: whether it works in an environment, and the ways to install it, in order of preference. */
const TOOLS = {
  actionlint: {
    works: succeed('actionlint --version'),
    installers: [(folder) => installWithConda(['actionlint'], folder, log), () => installWithBrew(['actionlint'], log)],
  },
  caddy: {
    works: succeed('caddy version'),
    installers: [
      (folder) => unpackWithApt(['caddy'], folder, log),
      (folder) => installWithConda(['caddy'], folder, log),
      () => installWithBrew(['caddy'], log),
    ],
  },
  e2fsprogs: {
    works: succeed('mkfs.ext4 -V'),
    installers: [() => installWithApt('e2fsprogs', log)],
  },
  faketime: {
    works: () => findFaketime() !== undefined,
    installers: [(folder) => unpackWithApt(['libfaketime'], folder, log)],
  },
  haproxy: {
    works: succeed('haproxy -v'),
    installers: [() => installWithApt('haproxy', log), () => installWithBrew(['haproxy'], log)],
  },
  kubernetes: {
    works: succeed(
      'etcd --version',
      'kube-apiserver --version',
      'kube-controller-manager --version',
      'kube-scheduler --version',
      'kubectl version --client',
    ),
    installers: [
      (folder) => installWithConda(['etcd', 'kubernetes-server=1.34', 'kubernetes-client=1.34'], folder, log),
    ],
  },
  mmdebstrap: {
    works: succeed('mmdebstrap --version'),
    installers: [() => installWithApt('mmdebstrap', log)],
  },
  nginx: {
    works: succeed('nginx -v'),
    installers: [
      (folder) => unpackWithApt(['nginx'], folder, log),
      () => installWithApt('nginx', log),
      () => installWithBrew(['nginx'], log),
    ],
  },
  pgbouncer: {
    works: succeed('pgbouncer --version'),
    installers: [
      (folder) => unpackWithLibraries('pgbouncer', ['libc-ares2', 'libevent-2.1-7'], folder),
      () => installWithApt('pgbouncer', log),
      () => installWithBrew(['pgbouncer'], log),
    ],
  },
  // Debian's packages of PostgreSQL and Redis start a system service when installed, and lack libraries when unpacked.
  postgres: {
    works: succeed('postgres --version', 'initdb --version'),
    installers: [(folder) => installWithConda(['postgresql=15'], folder, log)],
  },
  // The last version that pools refuse, and the newest.
  'postgres-12': postgresVersion(12),
  'postgres-18': postgresVersion(18),
  prometheus: {
    works: succeed('prometheus --version', 'promtool --version'),
    // Some distributions package promtool separately, and conda-forge's prometheus lacks it.
    installers: [
      (folder) => unpackWithApt(['prometheus'], folder, log),
      (folder) => unpackWithApt(['prometheus', 'promtool'], folder, log),
      () => installWithBrew(['prometheus'], log),
    ],
  },
  python: {
    works: succeed('python3 --version'),
    installers: [() => installWithApt('python3', log), (folder) => installWithConda(['python'], folder, log)],
  },
  'qemu-system': {
    works: succeed('qemu-system-x86_64 --version'),
    installers: [() => installWithApt('qemu-system-x86', log)],
  },
  'qemu-user': {
    works: succeed('qemu-aarch64 --version'),
    installers: [() => installWithApt('qemu-user', log)],
  },
  redis: {
    works: succeed('redis-server --version'),
    installers: [(folder) => installWithConda(['redis-server'], folder, log), () => installWithBrew(['redis'], log)],
  },
  systemd: {
    works: succeed('systemd-analyze --version'),
    installers: [() => installWithApt('systemd', log)],
  },
};

function postgresVersion(major) {
  return {
    works: async (env) => (await run('postgres', ['--version'], env)).output.includes(`(PostgreSQL) ${major}.`),
    installers: [(folder) => installWithConda([`postgresql=${major}`], folder, log)],
  };
}

/** Unpacks a Debian package whose program is in `usr/sbin`, with a script in `bin` that starts it with its libraries. */
async function unpackWithLibraries(name, libraries, folder) {
  const result = await unpackWithApt([name, ...libraries], folder, log);
  if (result.failure !== undefined) return result;
  const script = `#!/bin/sh
root=$(dirname "$0")/..
LD_LIBRARY_PATH=$(echo "$root"/usr/lib/*-linux-gnu) exec "$root/usr/sbin/${name}" "$@"
`;
  await mkdir(join(folder, 'bin'));
  await writeFile(join(folder, 'bin', name), script, { mode: 0o755 });
  return result;
}

function succeed(...commands) {
  return async (env) => {
    const results = commands.map((line) => line.split(' ')).map(([program, ...args]) => run(program, args, env));
    return (await Promise.all(results)).every(({ ok }) => ok);
  };
}

/** Resolves with `path`, extended if the tool is in .cache. Rejects with everything that was tried. */
async function ensureTool(name, path) {
  if (!Object.hasOwn(TOOLS, name))
    throw new Error(`Unknown tool ${name}: choose from ${Object.keys(TOOLS).join(', ')}.`);
  const { works, installers } = TOOLS[name];
  if (await works({ PATH: path })) return path;
  const folder = toolFolder(name);
  const extended = [...['bin', 'usr/bin', 'usr/sbin'].map((each) => join(folder, each)), path].join(delimiter);
  if (await works({ PATH: extended })) return extended;

  const tried = [];
  for (const install of installers) {
    const { name: command, failure } = await install(folder);
    if (failure === undefined && (await works({ PATH: extended }))) return extended;
    tried.push(`  ${command}: ${failure ?? 'it succeeded, but the tool does not run'}`);
  }
  throw new Error(
    [`${name} is missing, and could not be installed. Tried:`, ...tried, 'Install it by hand.'].join('\n'),
  );
}

let path = process.env.PATH ?? '';
for (const name of process.argv.slice(2)) {
  try {
    path = await ensureTool(name, path);
  } catch (error) {
    console.error(error.message);
    process.exitCode = 1;
  }
}
console.log(path);
