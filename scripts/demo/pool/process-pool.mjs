import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { NatsServer } from '../../harness/nats-server.mjs';
import { ReportingProcesses } from '../reporting-processes.mjs';

const VOTERS = ['v1', 'v2', 'v3'];
const program = fileURLToPath(new URL('process.mjs', import.meta.url));

/** Three voters, and service instances that come and go, over a real nats-server. Each is a process. */
export class ProcessPool {
  voters = VOTERS;
  words = {
    cutOff: (id) => `kill -9 of ${id}`,
    retire: (id) => `SIGTERM to ${id}`,
  };

  #serverPath;
  #server;
  #directory;
  #processes;

  constructor({ directory, report, server }) {
    this.#serverPath = server.path;
    this.#directory = directory;
    this.#processes = new ReportingProcesses(report);
  }

  get introduction() {
    return [`nats-server  ${this.#server.url}, pid ${this.#server.pid}`];
  }

  async open() {
    this.#server = await NatsServer.start({ program: this.#serverPath });
  }

  start(id) {
    this.#processes.start(id, program, {
      id,
      voters: VOTERS,
      directory: join(this.#directory, id),
      servers: this.#server.url,
    });
  }

  cutOff(id) {
    return this.#processes.end(id, 'SIGKILL');
  }

  retire(id) {
    return this.#processes.end(id, 'SIGTERM');
  }

  async close() {
    await this.#processes.close();
    await this.#server?.stop();
  }
}
