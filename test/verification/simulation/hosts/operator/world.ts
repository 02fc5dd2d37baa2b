import { GraftError } from '../../../../../src/base/errors.ts';
import type { Timer } from '../../../../../src/runtime/clock.ts';
import type { EndOfFault } from '../../../../../src/testing/engine/fault-injector.ts';
import type { Playback } from '../../../../../src/testing/engine/runner.ts';
import { hasQuorum } from '../../replicas/operator/ledger.ts';
import { CALL_TIMEOUT, type Handle, type HostMachine, StartFailure } from '../machine.ts';
import { HostWorld } from '../world.ts';
import { Operator } from './operator.ts';
import { type Action, describeOperatorFault, isAction, type OperatorFault, type OperatorPlan } from './plan.ts';
import { Targets } from './targets.ts';
import { Traffic } from './traffic.ts';

type Host = HostMachine['host'];

/** Stands for the catalogue among the names of groups. */
const CATALOGUE = 'the catalogue';
/** How long operations may keep a group from working during an outage, in election timeouts. */
const MAX_INTERRUPTION = 8 * CALL_TIMEOUT;

/** A world of hosts under a careless operator. */
export class OperatorWorld extends HostWorld {
  declare readonly plan: OperatorPlan;
  readonly traffic = new Traffic(this, this.clients.names);
  readonly targets = new Targets(this);
  /** The groups that worked during the outage before the first operation, and that nobody has removed. */
  readonly working = new Set<string>();
  readonly #operator = new Operator(this);
  readonly #timers: Timer[] = [];
  /** The newest replica of each group on each host. */
  readonly #replicas = new Map<string, Handle>();
  #hasLostDisk = false;
  #hasScheduleEnded = false;
  #countdowns: { syncs: number; readonly step: () => void }[] = [];

  /** Runs `step` after a delay, unless the schedule has ended by then. */
  later(delayMs: number, step: () => void): void {
    if (!this.#hasScheduleEnded) this.#timers.push(this.clock.setTimer(delayMs, step));
  }

  /** Like {@link later}, after this many syncs on any disks. Every step of an operation has one, however short it is. */
  afterSyncs(syncs: number, step: () => void): void {
    this.#countdowns.push({ syncs, step });
  }

  onSync(machine: HostMachine): void {
    this.traffic.restores.onSync(machine);
    for (const { program } of this.serving) {
      if (program?.facts.isUpgraded !== false) continue;
      for (const id of program.facts.catalogue.retirements.keys()) this.targets.retiredBeforeUpgrade(id);
    }
    for (const countdown of this.#countdowns) if (--countdown.syncs <= 0) this.later(0, countdown.step);
    this.#countdowns = this.#countdowns.filter(({ syncs }) => syncs > 0);
  }

  override removeHost(by: HostMachine['host'], id: string): Promise<void> {
    this.targets.noteLeaving(id);
    return super.removeHost(by, id);
  }

  /** Makes a call on a host, unless that is down. Never rejects, and never resolves if the host dies. */
  async call({ process }: HostMachine, what: string, call: (host: Host) => Promise<unknown>): Promise<void> {
    if (process === undefined) return;
    await this.clients.run(process, what, call).catch((cause) => {
      if (cause?.name === 'AbortError') this.note(`${what} is aborted`);
      else if (!(cause instanceof StartFailure)) this.abort(cause);
    });
  }

  override isProvoked({ code, cause }: GraftError): boolean {
    // A summary of repeated errors wraps the last one.
    if (cause instanceof GraftError && this.isProvoked(cause)) return true;
    return cause instanceof StartFailure || (code === 'STATE_MACHINE_FAILED' && this.traffic.restores.hasUnreadable);
  }

  onOpened(handle: Handle): void {
    this.traffic.restores.served(handle, 'is opened');
  }

  /** An application may use its replica from within `start`, so a restored group is tried at once. */
  override onReplica(handle: Handle): void {
    const { map, machine, number, process } = handle;
    const { traffic } = this;
    if (!process.isAlive()) return;
    super.onReplica(handle);
    this.#replicas.set(`${number} ${machine.id}`, handle);
    if (!traffic.restores.onReplica(handle)) return;
    const { election } = map.replica;
    if (election.isLeader()) traffic.restores.served(handle, 'leads');
    election.on('stateChange', ({ to }) => {
      if (to === 'LEADER') traffic.restores.served(handle, 'leads');
    });
    void this.call(machine, 'early use', () => Promise.all([traffic.write(handle), traffic.read(handle)]));
  }

  // ---------------------------------------------------------------- faults

  protected override describeFault(fault: OperatorFault, nameOf: (whom: string) => string): string {
    return describeOperatorFault(fault, nameOf);
  }

  protected override inject(fault: OperatorFault): EndOfFault {
    if (!isAction(fault)) return super.inject(fault);
    if (fault.kind === 'failStart') return this.#failStart(fault);
    if (fault.kind === 'loseDisk') return this.#loseDisk(fault);
    if (fault.kind === 'outage') this.machine(fault.whom).crash('kill');
    else if (fault.kind === 'survey') {
      for (const name of [CATALOGUE, ...this.names]) if (this.hasLeader(name)) this.working.add(name);
    } else this.#operator.perform(fault);
    return undefined;
  }

  /** Closing the replica makes the host call `start` again. */
  #failStart({ whom, name, salt }: Action): EndOfFault {
    const machine = this.machine(whom);
    machine.failingStarts.set(name, salt % 2 === 0 ? 'before' : 'after');
    void this.call(machine, 'closeHandle', async (host) => await host.peek(name)?.map.close());
    return () => machine.failingStarts.delete(name);
  }

  /** A world loses one disk at most, and none that a quorum needs at that moment. So no loss of data needs an excuse. */
  #loseDisk({ whom, forMs }: Action): EndOfFault {
    const machine = this.machine(whom);
    if (this.#hasLostDisk || !this.#canSpare(machine)) return undefined;
    const end = super.inject({ kind: 'loseDisk', whom, forMs });
    this.#hasLostDisk = end !== undefined;
    return end;
  }

  #canSpare(lost: HostMachine): boolean {
    const staying = this.plan.founders.filter((id) => id !== lost.id && !this.leaving.has(this.machine(id)));
    if (staying.length < 2) return false;
    const stored = [...this.#replicas.values()].filter(
      ({ machine, number }) => machine.isInService && machine.storedGroups.includes(number),
    );
    const configurationOf = ({ replica }: Handle) => replica.group.replicator?.configuration;
    return stored.every((handle) => {
      const others = stored.filter(({ machine, number }) => machine !== lost && number === handle.number);
      const survives = (id: number): boolean => others.some((other) => configurationOf(other)?.own.storageId === id);
      const { saved, newest } = configurationOf(handle) ?? {};
      return [saved, newest].every(
        (configuration) => configuration !== undefined && hasQuorum(configuration, survives),
      );
    });
  }

  // ---------------------------------------------------------------- checks

  protected hasLeader(name: string): boolean {
    return this.serving.some(({ host }) =>
      (name === CATALOGUE ? host : host?.peek(name)?.map.replica)?.election.isLeader(),
    );
  }

  /** The dead host is still down. A leader that outlasts a lease after the last call has a quorum without it. */
  protected override async beforeHealing(playback: Playback<OperatorFault>): Promise<void> {
    this.#hasScheduleEnded = true;
    for (const timer of this.#timers) timer.cancel();
    if (this.working.size === 0) return;
    const { electionTimeoutMinMs: minMs } = this.plan.timings;
    const endsAtMs = this.nowMs + MAX_INTERRUPTION * minMs;
    for (let troubleAtMs = this.nowMs; this.nowMs <= troubleAtMs + minMs;) {
      await playback.wait(minMs / 4);
      const broken = [...this.working].find((name) => !this.hasLeader(name));
      if (broken === undefined && !this.serving.some(({ process }) => this.isCalling(process))) continue;
      troubleAtMs = this.nowMs;
      if (this.nowMs < endsAtMs) continue;
      this.violate('a working group keeps its quorum', broken ? `${broken} has no leader` : 'a call has not ended');
    }
    this.note('the groups outlast an outage');
  }

  protected override findProblem(): string | undefined {
    this.#removeReservedIds();
    this.#removeUnreadableGroups();
    return super.findProblem() ?? this.names.map((name) => this.targets.findMismatch(name, this.serving)).find(Boolean);
  }

  /** A repair after the healing; see `Operator.readded`. */
  #removeReservedIds(): void {
    const leader = this.serving.find(({ host }) => host?.election.isLeader());
    if (leader === undefined || this.isCalling(leader.process)) return;
    for (const { id, role } of leader.host.members.peek()) {
      if (role === 'voter' || !this.#operator.readded.has(id) || this.machine(id).isInService) continue;
      void this.call(leader, 'removing a reserved id', (host) => host.members.remove(id));
    }
  }

  /** The repair that docs/operations/backups.md prescribes after a failed restore on hosts that are not all upgraded. */
  #removeUnreadableGroups(): void {
    for (const machine of this.serving) {
      const name = this.traffic.restores.findListedUnreadable(machine);
      if (name === undefined || this.isCalling(machine.process)) continue;
      void this.call(machine, 'removing an unreadable group', (host) => this.clients.remove(host, name));
    }
  }

  protected override async readAll(host: Host): Promise<void> {
    const { traffic } = this;
    await this.clients.readAll(host, async (handle) => {
      if (handle.map.replica.election.isLeader()) await traffic.write(handle);
      await traffic.read(handle);
    });
  }

  override end(): void {
    if (this.traffic.restores.hasAbandoned) this.note('a restore is abandoned');
    super.end();
  }
}
