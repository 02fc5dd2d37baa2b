import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePort } from '../../scripts/free-port.mjs';
import { Members } from './members.mjs';

const program = fileURLToPath(new URL('transport-member.mjs', import.meta.url));
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

/** Processes that elect over one transport, with their logs on disk. */
export class TransportCluster {
  #members = new Members();
  #config;
  #scratch;

  /** @param library the folder of the compiled library. */
  static async start({ transport, voters, library, natsUrl, isDeaf = false }) {
    const scratch = mkdtempSync(join(tmpdir(), 'graft-bench-'));
    const isTls = transport === 'https';
    if (isTls) for (const name of ['ca', ...voters]) certificate(scratch, name);
    const address = async (id) => [id, `${transport}://127.0.0.1:${await freePort()}`];
    const peers = Object.fromEntries(await Promise.all(voters.map(address)));
    const cluster = new TransportCluster({ transport, voters, library, natsUrl, peers, isDeaf }, scratch);
    const elected = cluster.#members.until((message) => message.elected);
    for (const id of voters) cluster.start(id);
    await elected;
    return cluster;
  }

  constructor(config, scratch) {
    this.#config = config;
    this.#scratch = scratch;
  }

  start(id) {
    const pem = (name) => readFileSync(join(this.#scratch, name), 'utf8');
    const tls = this.#config.transport === 'https' && {
      cert: pem(`${id}.crt`),
      key: pem(`${id}.key`),
      ca: pem('ca.crt'),
    };
    const config = { ...this.#config, ...(tls && { tls }), id, log: join(this.#scratch, `${id}.log`) };
    this.#members.spawn(program, config);
  }

  /** {@inheritDoc Members.handOver} */
  handOver() {
    return this.#members.handOver();
  }

  /**
   * Kills the leader, and its heir too with `withHeir`, and starts them again.
   * @returns the milliseconds from the SIGKILL to the successor's `elected`.
   */
  async crash({ withHeir = false } = {}) {
    const dead = withHeir ? await this.#leaderAndHeir() : [this.#members.leader];
    const elected = this.#members.until((m) => m.elected && !dead.includes(m.elected));
    const begunMs = nowMs();
    for (const id of dead) this.#members.kill(id);
    const { atMs, term } = await elected;
    const followed = dead.map((id) => this.#members.until((m) => m.heard === id && m.term >= term));
    for (const id of dead) this.start(id);
    await Promise.all(followed);
    return atMs - begunMs;
  }

  /** Asks until the leader has an heir. It has none just after an election, or when it has lost its lease. */
  async #leaderAndHeir() {
    for (; ; await sleep(100)) {
      const { leader } = this.#members;
      const named = this.#members.until((m) => 'heir' in m);
      this.#members.tell(leader, 'heir');
      const { heir } = await named;
      if (heir !== null && leader === this.#members.leader) return [leader, heir];
    }
  }

  async stop() {
    await this.#members.killAll();
    rmSync(this.#scratch, { recursive: true, force: true });
  }
}

function certificate(scratch, name) {
  const openssl = (...args) => execFileSync('openssl', args, { cwd: scratch, stdio: 'ignore' });
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
  if (name === 'ca') {
    openssl('req', '-x509', ...key, '-keyout', 'ca.key', '-out', 'ca.crt', '-days', '2', '-subj', '/CN=bench');
    return;
  }
  writeFileSync(join(scratch, `${name}.ext`), `subjectAltName=DNS:${name}\n`);
  openssl('req', ...key, '-keyout', `${name}.key`, '-out', `${name}.csr`, '-subj', `/CN=${name}`);
  const ca = ['-CA', 'ca.crt', '-CAkey', 'ca.key', '-CAcreateserial', '-extfile', `${name}.ext`, '-days', '2'];
  openssl('x509', '-req', '-in', `${name}.csr`, ...ca, '-out', `${name}.crt`);
}
