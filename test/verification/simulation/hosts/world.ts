import type { GraftError } from '../../../../src/base/errors.ts';
import { decodeFrame } from '../../../../src/election/wire/codec.ts';
import { type Bundle, decodeBundle } from '../../../../src/host/wire/codec.ts';
import type { EndOfFault } from '../../../../src/testing/engine/fault-injector.ts';
import type { Observers } from '../../../../src/testing/engine/monitor.ts';
import { Playback } from '../../../../src/testing/engine/runner.ts';
import { Simulation } from '../../../../src/testing/engine/simulation.ts';
import { publishedIn } from '../../../../src/testing/network/memory-channel.ts';
import type { FrameFacts } from '../../../../src/testing/network/memory-network.ts';
import { NO_IMPOSSIBLE_ERROR } from '../../../../src/testing/replicas/world.ts';
import { GrantWatch } from '../unequal-timings/grant-watch.ts';
import { HostClients } from './clients.ts';
import { HOST_INVARIANTS, type HostInvariant } from './invariants.ts';
import { LeaseWatch } from './lease-watch.ts';
import {
  CALL_TIMEOUT,
  type Handle,
  type HostEvent,
  HostMachine,
  type HostProcess,
  type MachineListener,
} from './machine.ts';
import { describeHostFault, EVERYWHERE, type GroupCall, type HostFault, type HostPlan } from './plan.ts';
import { findUnrest } from './rest.ts';

export interface HostView {
  readonly nowMs: number;
}

/** How long the hosts have to come to rest after the healing, in election timeouts. */
const MAX_RECOVERY = 60;

/** Real hosts with a few groups, under the faults and calls of a plan. */
export class HostWorld extends Simulation<HostPlan, HostFault, HostEvent, HostView> implements MachineListener {
  readonly #machines: readonly HostMachine[];
  protected readonly names = [...new Set(this.plan.schedule.flatMap((item) => ('name' in item ? [item.name] : [])))];
  readonly #grants = this.plan.processTimings && new GrantWatch(this);
  readonly #leases = new LeaseWatch(this, this.plan, this.#grants);
  readonly clients = new HostClients(this, this.plan);
  /** The hosts whose removal was asked for. */
  readonly leaving = new Set<HostMachine>();
  /** The hosts whose removal has returned. */
  protected readonly removed = new Set<HostMachine>();
  /** The founders that have been seen to count in the catalogue. Until all have, a lost disk may be a lost cluster. */
  readonly #founded = new Set<string>();

  constructor(plan: HostPlan, { invariants = [], hearers = [] }: Observers<HostEvent, HostView> = {}) {
    super(plan, { invariants: [NO_IMPOSSIBLE_ERROR, ...invariants], hearers });
    this.#machines = plan.machines.map((spec) => new HostMachine(spec, this, this.deps));
    for (const machine of this.#machines) this.addMachine(machine);
    if (this.#grants !== undefined) this.network.tap((frame) => frame.kind === 'sent' && this.#watchGrants(frame));
  }

  /**
   * Injects the faults, heals the world, waits until it rests, reads every copy, and closes the hosts.
   * @throws InvariantViolation
   */
  async play(untilStep: number): Promise<void> {
    const playback = new Playback<HostFault>(this, untilStep);
    await playback.injectFaults(() => this.beforeHealing(playback));
    await this.awaitRest(playback);
    await this.settled(Promise.all(this.serving.map(({ host }) => this.readAll(host))));
    this.clients.verify();
    await this.settled(Promise.all(this.serving.map((machine) => machine.close())));
    await this.endClosed();
  }

  override until(condition: () => boolean, limitMs?: number): Promise<number> {
    const checked = (): boolean => {
      this.#leases.check();
      return condition();
    };
    return super.until(Object.assign(checked, { toString: () => String(condition) }), limitMs);
  }

  override heal(): void {
    this.clients.isStopped = true;
    for (const machine of this.#machines) machine.enlargeDisk();
    super.heal();
  }

  get serving(): readonly HostMachine[] {
    return this.#machines.filter(({ isInService }) => isInService);
  }

  /** Called after the last item of the schedule, while its faults are still in effect. */
  protected async beforeHealing(_playback: Playback<HostFault>): Promise<void> {}

  protected readAll(host: HostMachine['host']): Promise<void> {
    return this.clients.readAll(host);
  }

  /** Says why the healed world is not at rest, or returns undefined. */
  protected findProblem(): string | undefined {
    const { names, serving } = this;
    const hosts = serving.map(({ host }) => host);
    if (serving.some(({ process }) => this.isCalling(process))) return 'a call has not ended';
    if (hosts.includes(undefined)) return 'a host has not started';
    const unrest = findUnrest(hosts, { names, everywhere: EVERYWHERE, balance: this.plan.balance });
    if (unrest !== undefined) return unrest;
    for (const { id, host, storedGroups } of serving) {
      const leftover = storedGroups.find((number) => !names.some((name) => host.peek(name)?.number === number));
      if (leftover !== undefined) return `${id} still stores group ${leftover}`;
    }
    return undefined;
  }

  /** No request is made here: the hosts must recover by themselves, and then send only beats and what the catalogue needs. */
  protected async awaitRest(playback: Playback<HostFault>): Promise<void> {
    const { electionTimeoutMinMs: minMs } = this.plan.timings;
    let problem: string | undefined;
    while (this.nowMs < this.quietSinceMs + (CALL_TIMEOUT + MAX_RECOVERY) * minMs) {
      await playback.wait(minMs / 2);
      problem = this.findProblem() ?? (await this.#findTraffic(playback, minMs)) ?? this.findProblem();
      if (problem === undefined) return;
    }
    this.violate('all rest after healing', problem);
    this.end();
  }

  async #findTraffic(playback: Playback<HostFault>, forMs: number): Promise<string | undefined> {
    let traffic: string | undefined;
    const commits = (): string => this.serving.map(({ host }) => host?.election.status().replica?.commitIndex).join();
    const before = commits();
    const untap = this.network.tap((frame) => {
      const group = frame.kind === 'sent' ? bundleIn(frame)?.bundle.frames[0]?.group : undefined;
      if (group !== undefined) traffic = `${frame.from} sends ${frame.to} a message of group ${group}`;
    });
    await playback.wait(forMs, () => traffic !== undefined);
    untap();
    return traffic ?? (commits() === before ? undefined : 'the catalogue is still being written');
  }

  #watchGrants(frame: FrameFacts): void {
    const { from, to, message } = frame;
    if (message !== undefined) this.#grants.onSent(0, from, to, message);
    const { lane, bundle } = bundleIn(frame) ?? {};
    if (lane !== 'beats') return;
    if (bundle.answer !== undefined) this.#grants.onBeatAnswer(from, to);
    for (const { group, payload } of bundle.frames) {
      if (payload.length > 0) this.#grants.onSent(group, from, to, decodeFrame(payload));
    }
  }

  // ---------------------------------------------------------------- MachineListener

  violate(name: HostInvariant, text: string): void {
    this.fail({ name, ...HOST_INVARIANTS[name] }, text);
  }

  note(text: string): void {
    this.emit({ kind: 'note', text });
  }

  isCalling(process: HostProcess): boolean {
    return this.clients.isCalling(process);
  }

  isProvoked(_error: GraftError): boolean {
    return false;
  }

  onReplica(handle: Handle): void {
    if (handle.process.isAlive()) this.#leases.watch(handle);
  }

  onEnded(number: number): void {
    this.#leases.onEnded(number);
  }

  onClosedItself(machine: HostMachine): void {
    if (this.leaving.has(machine)) machine.retire();
    else this.violate('no impossible error', `${machine.id} has closed by itself`);
  }

  // ---------------------------------------------------------------- Simulation

  protected get view(): HostView {
    return this;
  }

  /** `LEADER` leads the first group, or else the catalogue. */
  protected resolveRole(): string {
    const leadsCatalogue = ({ host }: HostMachine): boolean => host?.election.isLeader() === true;
    return (
      (this.#leases.leaderOf(EVERYWHERE[0])?.machine ?? this.#machines.find(leadsCatalogue))?.id ??
      this.plan.founders[0]
    );
  }

  protected describeFault(fault: HostFault, nameOf: (whom: string) => string): string {
    return describeHostFault(fault, nameOf);
  }

  protected frameEvent(kind: 'sent' | 'delivered' | 'lost', _from: string, frame: FrameFacts): HostEvent {
    return { kind, frame };
  }

  protected inject(fault: HostFault): EndOfFault {
    for (const { id, host } of this.#founded.size < this.plan.founders.length ? this.#machines : []) {
      if (this.plan.founders.includes(id) && host?.election.status().replica?.counts) this.#founded.add(id);
    }
    if (fault.kind === 'loseDisk') return this.#loseDisk(this.machine(fault.whom));
    if (fault.kind === 'addHost') this.#addHost(this.machine(fault.whom));
    else if (fault.kind === 'removeHost') this.#callRemoveHost(this.machine(fault.whom), this.machine(fault.by));
    else if ('name' in fault) this.#call(fault);
    else {
      const target = fault.kind === 'wallJump' ? this.machine(fault.whom) : undefined;
      const end = this.injectCommon(fault);
      if (target !== undefined) this.#leases.onWallStep(target);
      return end;
    }
    return undefined;
  }

  machine(whom: string): HostMachine {
    const { id } = this.find(whom);
    return this.#machines.find((machine) => machine.id === id);
  }

  #call(call: GroupCall): void {
    const machine = call.kind === 'transfer' ? this.#leases.leaderOf(call.name)?.machine : this.machine(call.whom);
    const process = machine?.process;
    if (process === undefined) return;
    const clients = this.clients;
    clients.run(process, call.kind, (host) => clients.perform(call, host, process)).catch((cause) => this.abort(cause));
  }

  #loseDisk(machine: HostMachine): EndOfFault {
    if (this.#founded.size < this.plan.founders.length) return undefined;
    machine.loseDisk();
    this.note('a disk is lost');
    return () => machine.start();
  }

  #addHost(machine: HostMachine): void {
    machine.isInService = true;
    machine.start();
  }

  #callRemoveHost({ id, isInService }: HostMachine, { process }: HostMachine): void {
    if (process === undefined || !isInService) return;
    this.clients.run(process, 'removeHost', (host) => this.removeHost(host, id)).catch((cause) => this.abort(cause));
  }

  /** The operator switches the host off as soon as the call has returned. */
  async removeHost(by: HostMachine['host'], id: string): Promise<void> {
    const machine = this.machine(id);
    this.leaving.add(machine);
    await by.members.remove(id);
    if (this.machine(by.id).host !== by) return;
    this.removed.add(machine);
    machine.retire();
  }
}

/** Decodes a frame, unless it belongs to the catalogue. */
export function bundleIn({
  message,
  bytes,
}: FrameFacts): { readonly lane: string; readonly bundle: Bundle } | undefined {
  if (message !== undefined) return undefined;
  const { subject, payload } = publishedIn(bytes);
  const lane = subject.split('.host.')[1];
  return lane === undefined ? undefined : { lane, bundle: decodeBundle(payload) };
}
