// Finds nginx, or installs it. It may import only modules of Node itself.
import { delimiter, join } from 'node:path';
import { installWithApt, installWithBrew, run, toolFolder, unpackWithApt } from './install-package.mjs';

const UNPACKED = toolFolder('nginx');

/**
 * Resolves with the path of an nginx that runs: the one that GRAFT_NGINX names, otherwise one on this machine, otherwise
 * one that it installs. Rejects with everything that was tried.
 */
export async function ensureNginx({ log = (line) => console.error(line) } = {}) {
  const given = process.env.GRAFT_NGINX;
  if (given) {
    if (await runs(given)) return given;
    throw new Error(`GRAFT_NGINX is ${given}, which is not an nginx that runs.`);
  }
  const found = await findNginx();
  if (found) return found;

  const tried = [];
  for (const install of [
    () => unpackWithApt(['nginx'], UNPACKED, log),
    () => installWithApt('nginx', log),
    () => installWithBrew(['nginx'], log),
  ]) {
    const { name, failure } = await install();
    const installed = failure === undefined ? await findNginx() : undefined;
    if (installed) return installed;
    tried.push(`  ${name}: ${failure ?? 'it succeeded, but left no nginx that runs'}`);
  }
  throw new Error(
    [
      'There is no nginx here, and none could be installed. Tried:',
      ...tried,
      'Install the package nginx and put it on the PATH, or set GRAFT_NGINX to its path.',
    ].join('\n'),
  );
}

async function findNginx() {
  // Only root has the sbin folders on its PATH.
  const folders = [
    ...(process.env.PATH ?? '').split(delimiter),
    '/usr/sbin',
    '/usr/local/sbin',
    join(UNPACKED, 'usr/sbin'),
  ];
  for (const folder of new Set(folders.filter((each) => each !== ''))) {
    if (await runs(join(folder, 'nginx'))) return join(folder, 'nginx');
  }
  return undefined;
}

async function runs(path) {
  const { ok, output } = await run(path, ['-v']);
  return ok && output.includes('nginx version');
}
