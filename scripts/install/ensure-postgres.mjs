// Finds or installs the programs of PostgreSQL and PgBouncer, for scripts/harness/postgres-server.mjs.
import { execFile } from 'node:child_process';
import { existsSync, realpathSync, rmSync } from 'node:fs';
import { chmod, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { SERVER_USER } from '../harness/postgres-server.mjs';
import { installWithConda } from './install-package.mjs';

const execute = promisify(execFile);

async function find(tool, program) {
  const { stdout } = await execute(process.execPath, [
    fileURLToPath(new URL('ensure-tools.mjs', import.meta.url)),
    tool,
  ]);
  const paths = stdout
    .trim()
    .split(delimiter)
    .map((folder) => join(folder, program));
  return realpathSync(paths.find((path) => existsSync(path)));
}

/**
 * Resolves with the folder of PostgreSQL's programs.
 * @param {'postgres' | 'postgres-12' | 'postgres-18'} tool `postgres` is the machine's, or else Debian 12's version.
 */
export async function ensurePostgres(tool = 'postgres') {
  const server = await find(tool, 'postgres');
  if (await execute(server, ['--version'], SERVER_USER).catch(() => false)) return dirname(server);
  // Other users cannot reach the tools of a checkout in root's home, and a copy would keep its absolute paths.
  const [version] = /\d+/.exec((await execute(server, ['--version'])).stdout);
  const folder = await mkdtemp(join(tmpdir(), 'graft-postgres-tool-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  await chmod(folder, 0o755);
  const { name, failure } = await installWithConda([`postgresql=${version}`], join(folder, 'tool'), console.error);
  if (failure !== undefined) throw new Error(`${name}: ${failure}`);
  return join(folder, 'tool/bin');
}

/** Resolves with the path of PgBouncer. */
export function ensurePgBouncer() {
  return find('pgbouncer', 'pgbouncer');
}
