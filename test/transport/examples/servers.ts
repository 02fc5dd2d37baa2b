import { execFile } from 'node:child_process';
import { chown, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { installWithConda } from '../../../scripts/install/install-package.mjs';

const execute = promisify(execFile);
const NOBODY = 65_534;

export const PASSWORD = 'sesame-4711';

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

  async remove(): Promise<void> {
    await this.stop();
    await rm(this.#folder, { recursive: true });
  }
}

async function environmentWith(tool: string) {
  const { stdout } = await execute(process.execPath, ['scripts/install/ensure-tools.mjs', tool]);
  return { PATH: stdout.trim(), LC_ALL: 'C' };
}

/** The user in its URL has only the permissions that the manual lists. The user `admin` has all. */
export async function createRedis(...moreSettings: string[]): Promise<Server> {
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
  return new Server(`redis://graft:${PASSWORD}@127.0.0.1:${port}/0`, folder, spawn);
}

export async function createPostgres(): Promise<Server> {
  const env = await environmentWith('postgres');
  const folder = await mkdtemp(join(tmpdir(), 'graft-postgres-'));
  const port = await freePort();
  await writeFile(join(folder, 'password'), PASSWORD);
  // PostgreSQL refuses to run as root.
  const isRoot = process.getuid?.() === 0;
  const options = { cwd: folder, env, ...(isRoot && { uid: NOBODY, gid: NOBODY }) };
  if (isRoot) {
    for (const path of [folder, join(folder, 'password')]) await chown(path, NOBODY, NOBODY);
    await execute('initdb', ['--version'], options).catch(async () => {
      // Other users cannot reach the tools of a checkout in root's home, and a copy would keep its absolute paths.
      const { name, failure } = await installWithConda(['postgresql'], join(folder, 'tool'), console.error);
      if (failure !== undefined) throw new Error(`${name}: ${failure}`);
      env.PATH = `${join(folder, 'tool/bin')}:${env.PATH}`;
    });
  }
  // MD5, since SCRAM would cost processor time for each of the suite's hundreds of connections.
  await execute('initdb', ['-D', 'data', '-U', 'graft', '--auth=md5', '--pwfile=password', '--no-sync'], options);
  const args = ['-D', 'data', '-h', '127.0.0.1', '-p', String(port), '-k', '', '-F'];
  // A session that sets synchronous_commit to `on` stalls in its commit, waiting for this standby.
  args.push('-c', 'synchronous_standby_names=absent', '-c', 'synchronous_commit=local');
  // SIGQUIT is like a crash, but unlike SIGKILL it leaves no child processes or shared memory behind.
  const spawn = () => new Subprocess('postgres', args, { ...options, stopSignal: 'SIGQUIT' });
  return new Server(`postgres://graft:${PASSWORD}@127.0.0.1:${port}/postgres`, folder, spawn);
}
