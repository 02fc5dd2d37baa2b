import { parseNodeId } from '../../base/names.js';
import { ListChange } from '../../core/pool/reconfiguration/list-change.js';
import { AMONG_VOTERS } from '../../pool/channel.js';
import { drawIncarnation } from '../../runtime/host.js';
import type { Channel } from '../../transport/channel-driver.js';
import { decodePoolMessage, encodePoolMessage } from '../../wire/pool/codec.js';
import { openMemoryChannel } from '../network/memory-channel.js';
import type { CommonFault } from '../nodes/plan.js';
import { derivedRng } from '../random.js';
import type { PoolMachinePorts } from './machines.js';
import { VoterMachine } from './machines.js';
import type { VoterChange } from './plan.js';

/** The number of looks at a change in the time of one promise. */
const LOOKS = 5;

export interface VoterChangeSite {
  readonly ports: PoolMachinePorts;
  /** The machines of all voters, past and present. */
  readonly voters: ReadonlyMap<string, VoterMachine>;
  /** Makes a new machine a part of the world. */
  readonly install: (machine: VoterMachine) => void;
  readonly strike: (fault: CommonFault) => void;
}

/** Replaces, adds and removes voters as a person does: one change after the other (rule P10, replacing voters). */
export class VoterChanges {
  readonly #site: VoterChangeSite;
  readonly #pending: VoterChange[] = [];
  /** Goes on with the change that is under way, and tells whether it is over; `undefined` between two changes. */
  #goOn: (() => boolean) | undefined;
  /** Changes that were asked for before the faults ended. A machine that they replace stays up. */
  #healed: readonly VoterChange[] = [];

  constructor(site: VoterChangeSite) {
    this.#site = site;
  }

  /** The oldest change that is not over. */
  get pending(): VoterChange | undefined {
    return this.#pending[0];
  }

  ask(change: VoterChange): void {
    this.#pending.push(change);
    if (this.#pending.length === 1) this.#look();
  }

  /** Lets the pending changes go on without any further fault. */
  heal(): void {
    this.#healed = [...this.#pending];
  }

  /** Two lost disks at a time would leave no majority of three, and only a person could decide to begin anew. */
  loseDisk(id: string): void {
    const present = this.#present();
    const voter = present.find((each) => each.id === id);
    if (voter === undefined || present.length < 3 || this.#goOn !== undefined) return;
    if (!present.every((each) => each === voter || each.hasSeat)) return;
    this.#site.ports.tell({ kind: 'diskLost', by: id });
    voter.loseDisk();
    voter.start();
  }

  #look(): void {
    const { clock, plan } = this.#site.ports;
    while (this.pending !== undefined && this.#advance(this.pending)) this.#pending.shift();
    if (this.pending !== undefined) clock.setTimer(plan.promiseMs / LOOKS, () => this.#look());
  }

  /** @returns true if the change is over, or makes no sense. */
  #advance(change: VoterChange): boolean {
    const { tell } = this.#site.ports;
    const present = this.#present();
    if (this.#goOn === undefined) {
      if (!present.every(({ hasSeat }) => hasSeat)) return false;
      this.#goOn = this.#begin(change, present);
      if (this.#goOn === undefined) return true;
      tell({ kind: 'changeBegun', change, voters: present.length });
    }
    if (!this.#goOn()) return false;
    this.#goOn = undefined;
    tell({ kind: 'changeOver', change, voters: present.length });
    return true;
  }

  #begin(change: VoterChange, present: readonly VoterMachine[]): (() => boolean) | undefined {
    const { ports, strike } = this.#site;
    const old = present.find(({ name }) => name === change.voter);
    if (change.kind === 'addVoter') return old === undefined ? this.#startMachine(change.voter) : undefined;
    if (old === undefined || present.length < (change.kind === 'removeVoter' ? 2 : 3)) return undefined;
    old.isRetired = true;
    if (change.kind === 'removeVoter') {
      const removal = new VoterRemoval(change.voter, ports);
      return () => removal.goOn();
    }
    const hasSeat = this.#startMachine(change.voter);
    if (this.#healed.includes(change)) return hasSeat;
    const away = { whom: old.id, forMs: change.awayMs };
    if (change.how === 'down') strike({ kind: 'crash', how: 'powerCut', ...away });
    else strike({ kind: 'isolate', ways: 'both', ...away });
    return hasSeat;
  }

  /** @returns a function that tells whether the new voter has its seat. */
  #startMachine(name: string): () => boolean {
    const { ports, voters, install } = this.#site;
    const planned = ports.plan.voters;
    const id = voters.has(name) ? `${name}-${voters.size + 1}` : name;
    const machine = new VoterMachine({ id, rate: planned[voters.size % planned.length]?.rate ?? 1 }, ports, name);
    install(machine);
    machine.start();
    return () => machine.hasSeat;
  }

  #present(): readonly VoterMachine[] {
    return [...this.#site.voters.values()].filter(({ isRetired }) => !isRetired);
  }
}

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
    const request = this.#change.poll(this.#ports.clock.nowMs());
    if (request !== undefined) this.#channel.publish(AMONG_VOTERS, encodePoolMessage(request));
    return false;
  }

  #hear(payload: Uint8Array): void {
    const message = decodePoolMessage(payload);
    if (message.kind !== 'listReply') return;
    this.#isOver = this.#change.receive(message, this.#ports.clock.nowMs()) !== undefined;
    if (this.goOn()) void this.#channel.close();
  }
}
