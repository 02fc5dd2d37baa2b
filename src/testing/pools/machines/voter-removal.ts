import { parseNodeId } from '../../../base/names.js';
import { ListChange } from '../../../core/pool/reconfiguration/list-change.js';
import { AMONG_VOTERS } from '../../../pool/transport/subjects.js';
import { drawIncarnation } from '../../../runtime/identity.js';
import type { Channel } from '../../../transport/channel-driver.js';
import { decodePoolMessage } from '../../../wire/pool/decode.js';
import { encodePoolMessage } from '../../../wire/pool/encode.js';
import { openMemoryChannel } from '../../network/memory-channel.js';
import { derivedRng } from '../../simulation/plan/derived-rng.js';
import type { PoolMachinePorts } from './pool-machine-ports.js';

/** Does the work of `graft voters remove`, on the network of a world. It never gives up. */
export class VoterRemoval {
  readonly #ports: PoolMachinePorts;
  readonly #change: ListChange;
  readonly #channel: Channel;
  #isOver = false;

  constructor(voter: string, ports: PoolMachinePorts) {
    const { plan, clock, network, broken } = ports;
    this.#ports = ports;
    this.#change = new ListChange({
      change: { kind: 'remove', voter: parseNodeId(voter) },
      proposer: drawIncarnation(derivedRng(plan.seed, `removal ${voter} ${clock.nowMs()}`)),
      promiseMs: plan.promiseMs,
    });
    this.#channel = openMemoryChannel(network, {
      id: parseNodeId('person'),
      subjects: [AMONG_VOTERS],
      permissions: '',
      receive: (_subject, payload) => this.#hear(payload),
      report: broken,
      ended: broken,
    });
  }

  /**
   * Asks the voters, if it is time.
   * @returns true once the voter is removed.
   */
  goOn(): boolean {
    if (this.#isOver) return true;
    const request = this.#change.ask(this.#ports.clock.nowMs());
    if (request !== undefined) this.#channel.publish(AMONG_VOTERS, encodePoolMessage(request));
    return false;
  }

  #hear(payload: Uint8Array): void {
    const message = decodePoolMessage(payload);
    if (message.kind !== 'listReply') return;
    this.#isOver = this.#change.hear(message, this.#ports.clock.nowMs()) !== undefined;
    if (this.goOn()) void this.#channel.close();
  }
}
