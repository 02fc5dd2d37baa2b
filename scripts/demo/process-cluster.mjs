import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { NatsServer } from '../harness/nats-server.mjs';
import { ReportingProcesses } from './reporting-processes.mjs';
import { nowMs } from './reports.mjs';

const MEMBERS = ['a', 'b', 'c'];
const program = fileURLToPath(new URL('member.mjs', import.meta.url));

/** Three processes that elect over a real nats-server. */
export class ProcessCluster {
  members = MEMBERS;
  words = {
    cutOff: (id) => `kill -9 of ${id}`,
    bringBack: (id) => `${id} is started again, with the log it had`,
    retire: (id) => `SIGTERM to ${id}`,
    pause: (id) => `SIGSTOP to ${id}`,
    resume: (id) => `SIGCONT to ${id}`,
    breakNetwork: 'kill -9 of the nats-server',
    repairNetwork: 'the nats-server is started again',
  };

  #serverPath;
  #server;
  #version;
  #directory;
  #processes;
  #networkIsUp = false;

  constructor({ directory, report, server }) {
    this.#serverPath = server.path;
    this.#version = server.version;
    this.#directory = directory;
    this.#processes = new ReportingProcesses(report);
  }

  get introduction() {
    return [
      `Three processes elect a leader over a real nats-server, version ${this.#version}.`,
      `nats-server  ${this.#server.url}, pid ${this.#server.pid}`,
      `logs         ${join(this.#directory, `{${MEMBERS.join(',')}}.json`)}`,
    ];
  }

  get networkIsUp() {
    return this.#networkIsUp;
  }

  async open() {
    this.#server = await NatsServer.start({ program: this.#serverPath });
    this.#networkIsUp = true;
  }

  start(id) {
    this.#processes.start(id, program, {
      id,
      voters: MEMBERS,
      servers: this.#server.url,
      log: join(this.#directory, `${id}.json`),
    });
  }

  cutOff(id) {
    return this.#processes.end(id, 'SIGKILL');
  }

  bringBack(id) {
    this.start(id);
  }

  retire(id) {
    return this.#processes.end(id, 'SIGTERM');
  }

  transfer(from, to) {
    this.#processes.send(from, to === undefined ? 'transfer' : `transfer ${to}`);
  }

  pause(id) {
    return this.#processes.signal(id, 'SIGSTOP', 'paused');
  }

  resume(id) {
    return this.#processes.signal(id, 'SIGCONT', 'resumed');
  }

  async breakNetwork() {
    const atMs = nowMs();
    this.#networkIsUp = false;
    await this.#server.kill();
    return atMs;
  }

  async repairNetwork() {
    const atMs = nowMs();
    await this.#server.restart();
    this.#networkIsUp = true;
    return atMs;
  }

  /** Ends all processes. Resolves when they have ended. */
  async close() {
    await this.#processes.close();
    await this.#server?.stop();
  }
}
