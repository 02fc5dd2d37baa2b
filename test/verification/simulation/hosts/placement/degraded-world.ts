import type { EndOfFault } from '../../../../../src/testing/engine/fault-injector.ts';
import { WRITE_STEPS } from '../../../../../src/testing/engine/plan.ts';
import type { Playback } from '../../../../../src/testing/engine/runner.ts';
import { derivedRng, PlanRandom } from '../../../../../src/testing/random.ts';
import { CALL_TIMEOUT, type Handle, type HostMachine } from '../machine.ts';
import { FIRST_FAULT_MS, SERVICE_LIMITS } from './degraded-plan.ts';
import type { Degradation, PlacementFault } from './plan.ts';
import { type ServiceFacts, ServiceWatch } from './service-watch.ts';
import { PlacementWorld } from './world.ts';

const WRITE_INTERVAL_MS = 500;
/** The size of each group's state. A new copy may need as much again for its next snapshot. */
const STATE_BYTES = 64_000;
const VALUE_BYTES = 4_000;
/** The range of a slow disk's delay for each sync. It covers both sides of the limit at which a disk counts as stalled. */
const SLOW_SYNC_MS = { min: 50, max: 3_000 };

/** A world whose hosts answer without working, while clients keep writing to every group through the other hosts. */
export class DegradedWorld extends PlacementWorld implements ServiceFacts {
  readonly #service = new ServiceWatch(this, SERVICE_LIMITS);
  readonly #random = new PlanRandom(derivedRng(this.plan.seed, 'callers'));
  /** A host that has joined or recovered gets the time of a failover to catch up. */
  readonly #worksFromMs = new Map<string, number>();
  readonly #filled = new Set<string>();
  #writes = 0;

  override startAll(): void {
    super.startAll();
    // Until it is compacted, the state takes its space twice, and `shrinkDisk` would leave less room than it should.
    for (const beforeMs of [1.5 * WRITE_INTERVAL_MS, 0.5 * WRITE_INTERVAL_MS])
      this.later(FIRST_FAULT_MS - beforeMs, () => this.#compactAll());
    this.later(FIRST_FAULT_MS - 4 * WRITE_INTERVAL_MS, () => this.#writeToAll());
  }

  isWorking(id: string): boolean {
    return this.machine(id).host !== undefined && this.nowMs >= (this.#worksFromMs.get(id) ?? 0);
  }

  hasWorkingMajority(name: string): boolean {
    const voters = this.copies.membersOf(name).filter(({ role }) => role === 'voter');
    return 2 * voters.filter(({ id }) => this.isWorking(id)).length > voters.length;
  }

  hasWorkingLeader(name: string): boolean {
    return this.serving.some(({ id, host }) => this.isWorking(id) && host.peek(name)?.map.replica.election.isLeader());
  }

  override async serve({ map, name }: Handle, id: number): Promise<number> {
    // A new key, since a full group may still accept a write that does not grow its state.
    await map.set(`w${id}`, '');
    if (this.#filled.has(name)) return id;
    this.#filled.add(name);
    const keys = Array.from({ length: STATE_BYTES / VALUE_BYTES }, (_, at) => `state ${at}`);
    await Promise.all(keys.map((key) => map.set(key, '.'.repeat(VALUE_BYTES))));
    return id;
  }

  #compactAll(): void {
    for (const machine of this.serving) {
      for (const name of this.names)
        void this.call(machine, 'snapshot', async (host) => await host.peek(name)?.map.replica.takeSnapshot());
    }
  }

  #writeToAll(): void {
    this.later(WRITE_INTERVAL_MS, () => this.#writeToAll());
    const callers = this.serving.filter(({ id }) => this.isWorking(id));
    for (const name of callers.length > 0 ? this.names : []) {
      void this.call(this.#random.pick(callers), 'call', async (host) => {
        const end = this.#service.onWrite(name, host.id);
        const call = host.call(name, this.#writes++, { create: false });
        await call.then(() => end(), end);
        await call;
      });
    }
  }

  /** The faults last until the last writes have ended, or the healing would rescue those that are stuck. */
  protected override async beforeHealing(playback: Playback<PlacementFault>): Promise<void> {
    await super.beforeHealing(playback);
    const isIdle = (): boolean => !this.serving.some(({ process }) => this.isCalling(process));
    await playback.wait(2 * CALL_TIMEOUT * this.plan.timings.electionTimeoutMinMs, isIdle);
  }

  protected override inject(fault: PlacementFault): EndOfFault {
    if (fault.kind === 'addHost') this.#expectRecovery(fault.whom);
    if (fault.kind === 'loseHost') this.#excuseGroupsOf(fault.whom);
    if (fault.kind !== 'degrade') return super.inject(fault);
    const { whom, defect } = fault;
    const end = this.#degrade(this.machine(whom), fault);
    this.note(`a host is ${defect}`);
    // Such a host works, unless it is given another copy.
    if (defect === 'nearly full') return end;
    this.#excuseGroupsOf(whom);
    this.#worksFromMs.set(whom, Number.POSITIVE_INFINITY);
    return () => {
      end();
      this.#expectRecovery(whom);
    };
  }

  #expectRecovery(id: string): void {
    this.#worksFromMs.set(id, this.nowMs + SERVICE_LIMITS.failoverMs);
  }

  #excuseGroupsOf(host: string): void {
    for (const name of this.names) {
      if (this.copies.membersOf(name).some(({ id }) => id === host)) this.#service.onFault(name);
    }
  }

  #degrade(machine: HostMachine, { defect, severity }: Degradation): () => void {
    switch (defect) {
      case 'full':
        // From a part of the reserve to all free space.
        return machine.shrinkDisk({ groupBytes: STATE_BYTES, roomBytes: -4_096 * 64 ** severity });
      case 'nearly full':
        return machine.shrinkDisk({ groupBytes: STATE_BYTES, roomBytes: STATE_BYTES * (0.75 + severity) });
      case 'slow':
        return machine.slowDisk(SLOW_SYNC_MS.min * (SLOW_SYNC_MS.max / SLOW_SYNC_MS.min) ** severity);
      case 'hung':
        return machine.writes.hang();
      case 'failing':
        return machine.writes.failAt(Math.floor(severity * WRITE_STEPS));
      case 'misconfigured': {
        // A configuration changes with a restart, in both directions.
        const restart = (): void => {
          this.#excuseGroupsOf(machine.id);
          machine.crash('kill');
          machine.start();
        };
        for (const name of this.names) machine.failingStarts.set(name, severity < 0.5 ? 'before' : 'after');
        restart();
        return () => {
          machine.failingStarts.clear();
          restart();
        };
      }
    }
  }
}
