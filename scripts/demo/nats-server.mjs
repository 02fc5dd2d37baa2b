import { spawn } from 'node:child_process';
import { once } from 'node:events';

const READY_LIMIT_MS = 20_000;

/** A nats-server on a free port of this machine. It keeps its port after a restart. */
export class NatsServer {
  #path;
  #args;
  #process;
  #port = -1;

  /** @param args further arguments of the program. */
  constructor(path, args = []) {
    this.#path = path;
    this.#args = args;
  }

  get url() {
    return `nats://127.0.0.1:${this.#port}`;
  }

  get pid() {
    return this.#process?.pid;
  }

  /** Resolves when it accepts clients. */
  async start() {
    const server = spawn(this.#path, ['--addr', '127.0.0.1', '--port', String(this.#port), ...this.#args], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#process = server;
    this.#port = await readPort(server);
  }

  /** Resolves when its process has ended. */
  async kill() {
    const exit = once(this.#process, 'exit');
    this.destroy();
    await exit;
  }

  /** Kills its process without waiting. */
  destroy() {
    this.#process?.kill('SIGKILL');
  }
}

/** The server prints its address on stderr, and a little later that it is ready. */
function readPort(server) {
  return new Promise((resolve, reject) => {
    let output = '';
    const limit = setTimeout(() => end(`was not ready within ${READY_LIMIT_MS} ms`), READY_LIMIT_MS);
    const end = (failure, port) => {
      clearTimeout(limit);
      server.off('error', onError).off('close', onClose);
      // Without a reader, the pipe would fill and the server would block.
      server.stderr.off('data', onData).resume();
      if (failure === undefined) resolve(port);
      else reject(new Error(`nats-server ${failure}; it printed:\n${output}`));
    };
    const onError = ({ message }) => end(`did not start: ${message}`);
    const onClose = (code, signal) => end(`ended with ${signal ?? `code ${code}`}`);
    const onData = (text) => {
      output += text;
      const port = /Listening for client connections on \S+:(\d+)/.exec(output)?.[1];
      if (port !== undefined && output.includes('Server is ready')) end(undefined, Number(port));
    };
    server.on('error', onError).on('close', onClose);
    server.stderr.setEncoding('utf8').on('data', onData);
  });
}
