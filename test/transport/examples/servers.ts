import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { PASSWORD, PostgresServer } from '../../../scripts/harness/postgres-server.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { ensurePostgres } from '../../../scripts/install/ensure-postgres.mjs';

const execute = promisify(execFile);

/** A server on a free loopback port. It can be started again after `stop()`. */
export class Server {
  readonly url: string;
  readonly #folder: string;
  readonly #spawn: () => Subprocess;
  #process: Subprocess | undefined;

  constructor(url: string, folder: string, spawn: () => Subprocess) {
    this.url = url;
    this.#folder = folder;
    this.#spawn = spawn;
  }

  async start(): Promise<void> {
    this.#process = this.#spawn();
    await this.#process.prints(/ready to accept connections/i);
  }

  async stop(): Promise<void> {
    await this.#process?.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await rm(this.#folder, { recursive: true });
  }
}

async function environmentWith(tool: string) {
  const { stdout } = await execute(process.execPath, ['scripts/install/ensure-tools.mjs', tool]);
  return { PATH: stdout.trim(), LC_ALL: 'C' };
}

/** The user in its URL has only the permissions that the manual lists. The user `admin` has all. */
export async function startRedis(...moreSettings: string[]): Promise<Server> {
  const env = await environmentWith('redis');
  const folder = await mkdtemp(join(tmpdir(), 'graft-redis-'));
  const port = await freePort();
  const settings = [
    'bind 127.0.0.1',
    `port ${port}`,
    'save ""',
    'user default off',
    `user graft on >${PASSWORD} &graft:* +publish +subscribe +select`,
    `user admin on >${PASSWORD} &* ~* +@all`,
    ...moreSettings,
  ];
  await writeFile(join(folder, 'redis.conf'), settings.join('\n'));
  const spawn = () => new Subprocess('redis-server', ['./redis.conf'], { cwd: folder, env });
  const server = new Server(`redis://graft:${PASSWORD}@127.0.0.1:${port}/0`, folder, spawn);
  await server.start();
  return server;
}

export async function startPostgres(): Promise<PostgresServer> {
  // A session that sets synchronous_commit to `on` stalls in its commit, waiting for this standby.
  const settings = { fsync: 'off', synchronous_standby_names: 'absent', synchronous_commit: 'local' };
  return await PostgresServer.start(await ensurePostgres(), { settings });
}
