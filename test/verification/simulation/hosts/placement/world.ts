import type { EndOfFault } from '../../../../../src/testing/engine/fault-injector.ts';
import type { Playback } from '../../../../../src/testing/engine/runner.ts';
import { PlanRandom, seededRng } from '../../../../../src/testing/random.ts';
import type { Handle, HostMachine } from '../machine.ts';
import { isAction } from '../operator/plan.ts';
import { OperatorWorld } from '../operator/world.ts';
import { bundleIn } from '../world.ts';
import { CopyWatch } from './copy-watch.ts';
import { awaitsRepair, findMisplacement } from './layout.ts';
import { describePlacementFault, type PlacementFault, type PlacementWorldPlan } from './plan.ts';
import { RoutedCalls } from './routed-calls.ts';

/** How long a repair may take after the healing, in election timeouts. It includes the backoff of a failed copy. */
const MAX_REPAIR = 30;
/** After this many election timeouts, a group without a leader is taken to need a lost host. */
const MAX_ELECTION = 4;
const LATER_CALLS = 2;
const MAX_ABORT_DELAY_MS = 30;
/** A whole number of heartbeat intervals, and of seconds. */
const COUNTED_MS = 4_000;

/** The operator's world with zones, groups with `copies`, and hosts that stay away. */
export class PlacementWorld extends OperatorWorld {
  declare readonly plan: PlacementWorldPlan;
  protected readonly copies = new CopyWatch(this);
  readonly #calls = new RoutedCalls(this);
  readonly #lost: HostMachine[] = [];

  override onSync(machine: HostMachine): void {
    super.onSync(machine);
    if (machine.program !== undefined) this.copies.check(machine.program.facts);
  }

  protected override describeFault(fault: PlacementFault, nameOf: (whom: string) => string): string {
    return describePlacementFault(fault, nameOf);
  }

  protected override inject(fault: PlacementFault): EndOfFault {
    if (isAction(fault)) this.copies.onAction(fault);
    if (fault.kind === 'loseHost') this.#lose(this.machine(fault.whom));
    else if (fault.kind === 'work') this.#work(fault);
    else if (fault.kind === 'leadCatalogue') this.#transferCatalogue(fault.whom);
    else return super.inject(fault);
    return undefined;
  }

  #transferCatalogue(to: string): void {
    const leader = this.#leader;
    if (leader !== undefined && leader.id !== to)
      void this.call(leader, 'transfer', (host) => host.election.transfer({ to }));
  }

  #lose(machine: HostMachine): void {
    if (!machine.isInService || 3 * (this.#lost.length + 1) > this.serving.length + this.#lost.length) return;
    this.#lost.push(machine);
    machine.retire();
  }

  /** The first call is in flight when the next item of the schedule strikes, and the others follow within `forMs`. */
  #work({ whom, name, forMs, salt }: Extract<PlacementFault, { kind: 'work' }>): void {
    const random = new PlanRandom(seededRng(salt));
    const callOn = (machine: HostMachine): void => {
      const aborts = new AbortController();
      if (random.chance(0.1)) this.later(random.upTo(MAX_ABORT_DELAY_MS), () => aborts.abort());
      void this.call(machine, 'call', (host) => this.#calls.call(host, name, aborts.signal));
    };
    callOn(this.machine(whom));
    for (let left = LATER_CALLS; left > 0; left--)
      this.later(random.upTo(forMs), () => callOn(this.machine(random.pick(this.plan.founders))));
  }

  /** An operation lies within its call, so if this history is linearizable, so is that of the callers. */
  async serve(handle: Handle, id: number): Promise<number> {
    this.#calls.onServe(handle, id);
    this.traffic.restores.served(handle, 'serves a call');
    await (id % 2 === 0 ? this.clients.write(handle) : this.clients.read(handle));
    return id;
  }

  // ---------------------------------------------------------------- after the healing

  protected override async awaitRest(playback: Playback<PlacementFault>): Promise<void> {
    if (this.#lost.length > 0) await this.#awaitRepair(playback);
    for (const machine of this.#lost) await this.#removeOrReturn(machine, playback);
    this.beginQuiet();
    await super.awaitRest(playback);
  }

  protected override findProblem(): string | undefined {
    return super.findProblem() ?? findMisplacement(this.serving);
  }

  protected override async readAll(host: HostMachine['host']): Promise<void> {
    await super.readAll(host);
    for (const name of this.names) if (host.peek(name) !== undefined) await this.clients.read(host.peek(name));
  }

  get #leader(): HostMachine | undefined {
    return this.serving.find(({ host }) => host?.election.isLeader());
  }

  async #awaitRepair(playback: Playback<PlacementFault>): Promise<void> {
    const { electionTimeoutMinMs: minMs } = this.plan.timings;
    for (let waited = 0; ; waited += 0.25) {
      const waiting = this.#unrepaired().filter((name) => waited < MAX_ELECTION || this.hasLeader(name));
      if (waiting.length === 0 && (this.#leader !== undefined || waited >= MAX_ELECTION)) return;
      if (waiting.length > 0) this.note('a group awaits its repair');
      if (waited >= MAX_REPAIR) this.violate('a lost host is replaced', `${waiting} still has one`);
      await playback.wait(minMs / 4);
    }
  }

  #unrepaired(): readonly string[] {
    const catalogue = this.#leader?.program.facts.catalogue;
    if (catalogue === undefined) return [];
    const stays = ({ id }: HostMachine): boolean => catalogue.profiles.has(id) && !catalogue.retirements.has(id);
    const live = this.serving.filter(stays);
    // Removals can leave the lost hosts with over a third, which counts as an outage.
    if (2 * this.#lost.length > live.length) return [];
    const listings = [...catalogue.listings.values()];
    return listings.filter((listing) => awaitsRepair(listing, live, this.#lost)).map(({ name }) => name);
  }

  /** A host that cannot be removed, such as one with the only copy of a group, returns. So no loss of data needs an excuse. */
  async #removeOrReturn(machine: HostMachine, playback: Playback<PlacementFault>): Promise<void> {
    const leader = this.#leader;
    if (this.plan.removesLost && leader !== undefined) {
      void this.call(leader, 'removing a lost host', (host) => this.removeHost(host, machine.id));
      await playback.wait(MAX_REPAIR * this.plan.timings.electionTimeoutMinMs, () => !this.isCalling(leader.process));
    }
    if (this.removed.has(machine)) return;
    this.note('a lost host returns');
    machine.isInService = true;
    machine.start();
  }
}

/** Also counts the messages at rest, which needs clocks without drift. */
export class CountingWorld extends PlacementWorld {
  protected override async awaitRest(playback: Playback<PlacementFault>): Promise<void> {
    await super.awaitRest(playback);
    const sent = { beats: 0, catalogue: 0, other: 0 };
    const untap = this.network.tap((frame) => {
      if (frame.kind !== 'sent') return;
      const bundle = bundleIn(frame)?.bundle;
      const isBeat = bundle?.frames.length === 0 && (bundle.beat ?? bundle.answer) !== undefined;
      if (bundle === undefined) sent.catalogue += 1;
      else sent[isBeat ? 'beats' : 'other'] += 1;
    });
    await playback.wait(COUNTED_MS);
    untap();
    const hosts = this.serving.length;
    const [round, intervals] = [2 * (hosts - 1), COUNTED_MS / this.plan.timings.heartbeatIntervalMs];
    // The catalogue never sleeps: its leader sends heartbeats, and an empty append once a second.
    const catalogue = round * (intervals + COUNTED_MS / 1_000);
    const text = `${hosts} hosts send ${JSON.stringify(sent)} in ${intervals} intervals`;
    this.note(text);
    if (sent.beats !== hosts * round * intervals || sent.catalogue > catalogue || sent.other > 0)
      this.violate('only beats at rest', text);
  }
}
