import { fileURLToPath } from 'node:url';
import { Members } from '../cluster/members.mjs';

const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

/** Processes that contend for one election on JetStream: members of a pool, or the hand-written recipe. */
export class Contenders {
  #members = new Members();
  #program;
  #config;

  /** @param program `member` or `recipe`. Resolves when one of them leads. */
  static async start(program, ids, config) {
    const contenders = new Contenders(program, config);
    const elected = contenders.#members.until((message) => message.elected);
    await Promise.all(ids.map((id) => contenders.#join(id)));
    await elected;
    return contenders;
  }

  constructor(program, config) {
    this.#program = fileURLToPath(new URL(`${program}.mjs`, import.meta.url));
    this.#config = config;
  }

  async #join(id) {
    const ready = this.#members.until((message) => message.ready === id);
    this.#members.spawn(this.#program, { ...this.#config, id });
    await ready;
  }

  /** {@inheritDoc Members.handOver} */
  handOver() {
    return this.#members.handOver();
  }

  /**
   * Kills the leader and starts it again.
   * @returns the milliseconds from the SIGKILL to the next leader.
   */
  async crash() {
    const from = this.#members.leader;
    const elected = this.#members.until((message) => message.elected && message.elected !== from);
    const begunMs = nowMs();
    this.#members.kill(from);
    const { atMs } = await elected;
    await this.#join(from);
    return atMs - begunMs;
  }

  stop() {
    return this.#members.killAll();
  }
}
