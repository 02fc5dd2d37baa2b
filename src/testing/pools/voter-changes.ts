import { parseNodeId } from '../../base/names.ts';
import { AMONG_VOTERS } from '../../pool/channel.ts';
import { ListChange } from '../../pool/core/reconfiguration/list-change.ts';
import { decodePoolMessage, encodePoolMessage } from '../../pool/wire/codec.ts';
import { drawIncarnation } from '../../runtime/process-identity.ts';
import type { Channel } from '../../transport/channel-driver.ts';
import type { CommonFault } from '../engine/plan.ts';
import { openMemoryChannel } from '../network/memory-channel.ts';
import { derivedRng } from '../random.ts';
import { type PoolDeps, VoterMachine } from './machines.ts';
import type { VoterChange } from './plan.ts';

const POLLS_PER_PROMISE = 5;

interface VoterChangeDeps {
  readonly deps: PoolDeps;
  /** The machines of all voters, past and present. */
  readonly voters: ReadonlyMap<string, VoterMachine>;
  /** Adds a machine to the world. */
  readonly install: (machine: VoterMachine) => void;
  readonly strike: (fault: CommonFault) => void;
}

/** Replaces, adds and removes voters as an operator would: one change at a time (rule P10, replacing voters). */
export class VoterChanges {
  readonly #world: VoterChangeDeps;
  readonly #pending: VoterChange[] = [];
  /** Advances the change in progress, and returns whether it is complete; `undefined` between two changes. */
  #poll: (() => boolean) | undefined;
  /** Changes that were requested before the faults ended. A machine that they replace stays up. */
  #healed: readonly VoterChange[] = [];

  constructor(world: VoterChangeDeps) {
    this.#world = world;
  }

  /** The oldest change that is not complete. */
  get pending(): VoterChange | undefined {
    return this.#pending[0];
  }

  request(change: VoterChange): void {
    this.#pending.push(change);
    if (this.#pending.length === 1) this.#tick();
  }

  /** Lets the pending changes finish without injecting more faults. */
  heal(): void {
    this.#healed = [...this.#pending];
  }

  /** Two lost disks at a time would leave no majority of three, and only an operator could decide to start over. */
  loseDisk(id: string): void {
    const present = this.#present();
    const voter = present.find((each) => each.id === id);
    if (voter === undefined || present.length < 3 || this.#poll !== undefined) return;
    if (!present.every((each) => each === voter || each.isVoter)) return;
    this.#world.deps.emit({ kind: 'diskLost', by: id });
    voter.loseDisk();
    voter.start();
  }

  #tick(): void {
    const { clock, plan } = this.#world.deps;
    while (this.pending !== undefined && this.#advance(this.pending)) this.#pending.shift();
    if (this.pending !== undefined) clock.setTimer(plan.promiseMs / POLLS_PER_PROMISE, () => this.#tick());
  }

  /** @returns true if the change is complete or does not apply. */
  #advance(change: VoterChange): boolean {
    const { emit } = this.#world.deps;
    const present = this.#present();
    if (this.#poll === undefined) {
      if (!present.every(({ isVoter }) => isVoter)) return false;
      this.#poll = this.#begin(change, present);
      if (this.#poll === undefined) return true;
      emit({ kind: 'changeBegun', change, voters: present.length });
    }
    if (!this.#poll()) return false;
    this.#poll = undefined;
    emit({ kind: 'changeOver', change, voters: present.length });
    return true;
  }

  #begin(change: VoterChange, present: readonly VoterMachine[]): (() => boolean) | undefined {
    const { deps, strike } = this.#world;
    const old = present.find(({ name }) => name === change.voter);
    if (change.kind === 'addVoter') return old === undefined ? this.#startMachine(change.voter) : undefined;
    if (old === undefined || present.length < (change.kind === 'removeVoter' ? 2 : 3)) return undefined;
    old.isRetired = true;
    if (change.kind === 'removeVoter') {
      const removal = new VoterRemoval(change.voter, deps);
      return () => removal.poll();
    }
    const isVoter = this.#startMachine(change.voter);
    if (this.#healed.includes(change)) return isVoter;
    const away = { whom: old.id, forMs: change.awayMs };
    if (change.how === 'down') strike({ kind: 'crash', how: 'powerCut', ...away });
    else strike({ kind: 'isolate', ways: 'both', ...away });
    return isVoter;
  }

  /** @returns a function that returns whether the new voter is in the configuration. */
  #startMachine(name: string): () => boolean {
    const { deps, voters, install } = this.#world;
    const planned = deps.plan.voters;
    const id = voters.has(name) ? `${name}-${voters.size + 1}` : name;
    const machine = new VoterMachine({ id, rate: planned[voters.size % planned.length]?.rate ?? 1 }, deps, name);
    install(machine);
    machine.start();
    return () => machine.isVoter;
  }

  #present(): readonly VoterMachine[] {
    return [...this.#world.voters.values()].filter(({ isRetired }) => !isRetired);
  }
}

/** Does the work of `graft voters remove`, on the network of a world. It retries until it succeeds. */
class VoterRemoval {
  readonly #deps: PoolDeps;
  readonly #change: ListChange;
  readonly #channel: Channel;
  #isOver = false;

  constructor(voter: string, deps: PoolDeps) {
    const { plan, clock, network, abort } = deps;
    this.#deps = deps;
    this.#change = new ListChange({
      change: { kind: 'remove', voter: parseNodeId(voter) },
      proposer: drawIncarnation(derivedRng(plan.seed, `removal ${voter} ${clock.nowMs()}`)),
      promiseMs: plan.promiseMs,
    });
    this.#channel = openMemoryChannel(network, {
      id: parseNodeId('operator'),
      subjects: [AMONG_VOTERS],
      permissions: '',
      receive: (_subject, payload) => this.#receive(payload),
      report: abort,
      ended: abort,
    });
  }

  /**
   * Sends the next request, if one is due.
   * @returns true once the voter is removed.
   */
  poll(): boolean {
    if (this.#isOver) return true;
    const request = this.#change.poll(this.#deps.clock.nowMs());
    if (request !== undefined) this.#channel.publish(AMONG_VOTERS, encodePoolMessage(request));
    return false;
  }

  #receive(payload: Uint8Array): void {
    const message = decodePoolMessage(payload);
    if (message.kind !== 'listReply') return;
    this.#isOver = this.#change.receive(message, this.#deps.clock.nowMs()) !== undefined;
    if (this.poll()) void this.#channel.close();
  }
}
