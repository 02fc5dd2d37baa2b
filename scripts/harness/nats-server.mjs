import { execFile } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ensureNatsServer } from '../install/ensure-nats-server.mjs';
import { Subprocess } from './subprocess.mjs';

/** A server is up in 50 ms, but the machine may be busy. */
const TIMEOUT_MS = 20_000;
const ANY_PORT = -1;

/**
 * @typedef {object} NatsServerOptions
 * @property {string} [config] the text of a configuration file: users, permissions, limits.
 * @property {readonly string[]} [args] further arguments of the program.
 * @property {number} [port] the port for clients. Default: any free one.
 * @property {string} [address] default: 127.0.0.1.
 * @property {string} [program] default: GRAFT_NATS_SERVER, or else the one that `ensureNatsServer` finds or installs.
 * @property {NodeJS.ProcessEnv} [env] is added to our own environment.
 */

/** A real nats-server, which keeps its port across restarts. It ends with this process at the latest. */
export class NatsServer {
  port;
  #options;
  /** @type {string | undefined} */
  #configFile;
  /** @type {Subprocess | undefined} */
  #process;
  /**
   * The log is retained only by these, while they wait for a line. A server may run for hours.
   * @type {Set<(line: string) => void>}
   */
  #logListeners = new Set();

  /**
   * Resolves when the server accepts clients.
   * @param {NatsServerOptions} options
   */
  static async start(options = {}) {
    const server = new NatsServer({ ...options, program: options.program ?? (await defaultProgram()) });
    try {
      if (options.config !== undefined) await server.configure(options.config);
      await server.restart();
      return server;
    } catch (error) {
      await server.stop();
      throw error;
    }
  }

  /**
   * @private
   * @param {NatsServerOptions & { program: string }} options
   */
  constructor({ program, port = ANY_PORT, address = '127.0.0.1', args = [], env }) {
    this.port = port;
    this.#options = { program, address, args, env };
  }

  get url() {
    return `nats://${this.#options.address}:${this.port}`;
  }

  get pid() {
    return this.#process.pid;
  }

  /**
   * Ends the process. The port and the configuration are kept for {@link restart}.
   * @param {NodeJS.Signals} signal
   */
  async kill(signal = 'SIGKILL') {
    await this.#process?.stop(signal);
  }

  /** Starts the server again, after killing it if it still runs. */
  async restart() {
    await this.kill();
    const { program, address, args, env } = this.#options;
    const config = this.#configFile === undefined ? [] : ['--config', this.#configFile];
    this.#process = new Subprocess(program, ['--addr', address, '--port', String(this.port), ...config, ...args], {
      env: { ...process.env, ...env },
      stdout: 'ignore',
      stderr: (line) => {
        for (const listener of this.#logListeners) listener(line);
      },
      timeoutMs: TIMEOUT_MS,
    });
    const [[, port]] = await this.#untilLogged(/Listening for client connections on \S+:(\d+)/, /Server is ready/);
    this.port = Number(port);
  }

  /** Pauses the process, so that its connections stay open and fall silent. */
  async freeze() {
    this.#process.signal('SIGSTOP');
    // The signal stops one thread after the other, and the last may answer a client meanwhile.
    while (!(await areAllThreadsStopped(this.pid))) await sleep(1);
  }

  thaw() {
    this.#process.signal('SIGCONT');
  }

  /**
   * Changes the configuration for the next {@link restart}.
   * @param {string} config
   */
  async configure(config) {
    this.#configFile ??= join(await mkdtemp(join(tmpdir(), 'graft-nats-')), 'nats.conf');
    await writeFile(this.#configFile, config);
  }

  /**
   * Changes the configuration while clients stay connected.
   * @param {string} config
   */
  async reload(config) {
    if (this.#configFile === undefined) throw new Error('nats-server has no file to reload: start it with a config');
    await this.configure(config);
    this.#process.signal('SIGHUP');
    await this.#untilLogged(/Reloaded server configuration/);
  }

  /** Enters lame-duck mode: the server refuses new clients, disconnects the others one by one, and ends. */
  async retire() {
    await this.#process.end('SIGUSR2');
  }

  /** Kills the server and removes its files. Safe to call twice. */
  async stop() {
    await this.kill();
    if (this.#configFile !== undefined) await rm(dirname(this.#configFile), { recursive: true, force: true });
  }

  [Symbol.asyncDispose]() {
    return this.stop();
  }

  /**
   * @param {RegExp[]} patterns
   * @returns {Promise<RegExpExecArray[]>} a match for each, in what the server logs from now on.
   */
  async #untilLogged(...patterns) {
    let log = '';
    let listener;
    const logged = new Promise((resolve) => {
      listener = (line) => {
        log += `${line}\n`;
        const matches = patterns.map((pattern) => pattern.exec(log));
        if (matches.every(Boolean)) resolve(matches);
      };
    });
    this.#logListeners.add(listener);
    try {
      return await this.#process.waitFor(patterns.join(' and '), logged);
    } catch (cause) {
      throw new Error(`${cause.message}. The log of nats-server:\n${log}`, { cause });
    } finally {
      this.#logListeners.delete(listener);
    }
  }
}

/** @returns {Promise<string>} */
async function defaultProgram() {
  if (process.env.GRAFT_NATS_SERVER) return process.env.GRAFT_NATS_SERVER;
  return (await ensureNatsServer()).path;
}

/** @param {number} pid */
async function areAllThreadsStopped(pid) {
  if (process.platform !== 'linux') {
    const { stdout } = await promisify(execFile)('ps', ['-o', 'stat=', '-p', String(pid)]);
    return stdout.startsWith('T');
  }
  const threads = await readdir(`/proc/${pid}/task`);
  const stats = await Promise.all(threads.map((thread) => readFile(`/proc/${pid}/task/${thread}/stat`, 'utf8')));
  return stats.every((stat) => /\) T /.test(stat));
}
