// PostgreSQL and PgBouncer on free ports of 127.0.0.1. scripts/install/ensure-postgres.mjs finds their programs.
import { execFile } from 'node:child_process';
import { chown, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from './ports.mjs';
import { Subprocess } from './subprocess.mjs';

const execute = promisify(execFile);
const NOBODY = 65_534;
const isRoot = process.getuid?.() === 0;

/** PostgreSQL refuses to run as root. */
export const SERVER_USER = isRoot ? { uid: NOBODY, gid: NOBODY } : {};
/** The password of the superuser `graft`. */
export const PASSWORD = 'sesame-4711';

const urlAt = (port) => `postgres://graft:${PASSWORD}@127.0.0.1:${port}/postgres`;

async function createFolder(files) {
  const folder = await mkdtemp(join(tmpdir(), 'graft-postgres-'));
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text, { mode: 0o600 });
  if (isRoot) for (const name of ['.', ...Object.keys(files)]) await chown(join(folder, name), NOBODY, NOBODY);
  return folder;
}

export class PostgresServer {
  /** @type {Subprocess | undefined} */
  process;
  #bin;
  #folder;
  #settings;

  constructor({ bin, folder, port, settings }) {
    this.port = port;
    this.url = urlAt(port);
    this.#bin = bin;
    this.#folder = folder;
    this.#settings = settings;
  }

  /**
   * @param {string} bin the folder of the programs.
   * @param {{ settings?: Record<string, string | number>, files?: Record<string, string> }} [options] a setting finds
   *   one of `files` at `../NAME`.
   */
  static async start(bin, { settings = {}, files = {} } = {}) {
    const folder = await createFolder({ ...files, password: PASSWORD });
    const server = new PostgresServer({ bin, folder, port: await freePort(), settings });
    // MD5, since SCRAM would cost processor time for each of hundreds of connections.
    await server.run(
      'initdb',
      '-D',
      'data',
      '-U',
      'graft',
      '-E',
      'UTF8',
      '--auth=md5',
      '--pwfile=password',
      '--no-sync',
    );
    await server.start();
    return server;
  }

  /** Starts it again after {@link stop}. */
  async start() {
    const settings = Object.entries(this.#settings).flatMap(([name, value]) => ['-c', `${name}=${value}`]);
    const args = ['-D', 'data', '-h', '127.0.0.1', '-p', String(this.port), '-k', '', ...settings];
    // SIGQUIT is like a crash, but unlike SIGKILL it leaves no child processes or shared memory behind.
    this.process = new Subprocess(join(this.#bin, 'postgres'), args, { ...this.#options, stopSignal: 'SIGQUIT' });
    await this.process.prints(/ready to accept (?:read.only )?connections/);
  }

  /** Crashes it, or with SIGINT shuts it down. */
  async stop(signal = 'SIGQUIT') {
    await this.process?.stop(signal);
  }

  /** Starts a standby that streams from this server, or through a proxy at `port`. `pg_promote()` promotes it. */
  async startStandby(port = this.port) {
    const folder = await createFolder({});
    const standby = new PostgresServer({ bin: this.#bin, folder, port: await freePort(), settings: {} });
    await standby.run('pg_basebackup', '-d', urlAt(port), '-D', 'data', '-R', '--checkpoint=fast', '--no-sync');
    await standby.start();
    return standby;
  }

  /** Runs one of PostgreSQL's programs in the server's folder, and resolves with its output. */
  async run(program, ...args) {
    return (await execute(join(this.#bin, program), args, this.#options)).stdout.trim();
  }

  /** Runs each text as a transaction of the superuser. Resolves with a line for each row, with `|` between values. */
  sql(...texts) {
    return this.run('psql', this.url, '-XqAt', '-v', 'ON_ERROR_STOP=1', ...texts.flatMap((text) => ['-c', text]));
  }

  get #options() {
    return {
      cwd: this.#folder,
      env: { PATH: process.env.PATH, LC_ALL: 'C', PGCLIENTENCODING: 'UTF8' },
      ...SERVER_USER,
    };
  }

  async [Symbol.asyncDispose]() {
    await this.stop();
    await rm(this.#folder, { recursive: true, force: true });
  }
}

/**
 * Starts PgBouncer in transaction mode, with fewer server connections than most tests have members.
 * @param {string} program
 * @param {{ port: number }} server
 * @param {{ login?: string, role?: string }} [names] as on hosted poolers, the `login` can stand for another `role`.
 */
export async function startPgBouncer(program, server, { login = 'graft', role } = {}) {
  const port = await freePort();
  const settings = [
    '[databases]',
    `postgres = host=127.0.0.1 port=${server.port} ${role === undefined ? '' : `user=${role} password=${PASSWORD}`}`,
    '[pgbouncer]',
    'listen_addr = 127.0.0.1',
    `listen_port = ${port}`,
    'unix_socket_dir =',
    'auth_type = md5',
    'auth_file = users',
    'pool_mode = transaction',
    'default_pool_size = 2',
    'server_round_robin = 1',
    ...(isRoot ? ['user = nobody'] : []),
  ];
  const folder = await createFolder({ 'pgbouncer.ini': settings.join('\n'), users: `"${login}" "${PASSWORD}"` });
  const child = new Subprocess(program, ['pgbouncer.ini'], { cwd: folder });
  await child.prints(/process up/);
  return {
    port,
    url: urlAt(port).replace('graft:', `${login}:`),
    async [Symbol.asyncDispose]() {
      await child.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}
