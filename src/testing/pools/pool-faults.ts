import { GraftError } from '../../base/errors.js';
import type { Pool } from '../../pool/member/pool.js';
import type { SimulatedClock } from '../clock/simulated-clock.js';
import { CommonFaults, type FaultyMachine } from '../simulation/faults/common-faults.js';
import { type EndOfFault, FaultsInForce } from '../simulation/faults/faults-in-force.js';
import type { Whom } from '../simulation/plan/plan.js';
import type { MemberMachine } from './machines/member-machine.js';
import type { PoolMachinePorts } from './machines/pool-machine-ports.js';
import { VoterChanges } from './machines/voter-changes.js';
import type { VoterMachine } from './machines/voter-machine.js';
import { describePoolFault } from './plan/describe-pool-plan.js';
import type { PoolFault, VoterChange } from './plan/pool-plan.js';

/** The parts of a world that the faults of a pool change. */
export interface PoolFaultSite extends PoolMachinePorts {
  readonly clock: SimulatedClock;
  /** Changes of the voters add their machines here. */
  readonly voters: Map<string, VoterMachine>;
  readonly members: ReadonlyMap<string, MemberMachine>;
  /** The member that was elected last. */
  readonly leader: () => MemberMachine | undefined;
}

/** Begins and ends the faults of a world of a pool. */
export class PoolFaults {
  readonly #site: PoolFaultSite;
  readonly #machines: Map<string, FaultyMachine>;
  readonly #changes: VoterChanges;
  readonly #common: CommonFaults;
  readonly #inForce: FaultsInForce<PoolFault>;
  #areDisksHealed = false;

  constructor(site: PoolFaultSite) {
    const { clock, network, voters, members, plan, tell } = site;
    this.#site = site;
    this.#machines = new Map<string, FaultyMachine>([...voters, ...members]);
    this.#inForce = new FaultsInForce(clock, (text, of) => tell({ kind: 'fault', text, ...of }));
    this.#common = new CommonFaults({
      clock,
      network,
      machines: this.#machines,
      weather: plan.network,
      find: (whom) => this.#machine(whom),
      strike: (fault) => this.strike(fault),
      tell: (text) => tell({ kind: 'fault', text }),
    });
    this.#changes = new VoterChanges({
      ports: site,
      voters,
      install: (machine) => {
        voters.set(machine.id, machine);
        this.#machines.set(machine.id, machine);
        if (this.#areDisksHealed) machine.writes.heal();
      },
      strike: (fault) => this.strike(fault),
    });
  }

  /** {@inheritDoc VoterChanges.pending} */
  get pendingChange(): VoterChange | undefined {
    return this.#changes.pending;
  }

  /** {@inheritDoc CommonFaults.lastArrivalMs} */
  get lastArrivalMs(): number {
    return this.#common.lastArrivalMs;
  }

  /** Begins a fault now. It ends after its time, or with {@link endAll}. */
  strike(fault: PoolFault): void {
    const text = describePoolFault(fault, (whom) => this.#machine(whom).id);
    this.#site.tell({ kind: 'fault', text, begins: fault });
    this.#inForce.add(fault, this.#begin(fault));
  }

  /** Ends all faults. Makes the network and the disks reliable, and starts every machine that is down. */
  endAll(): void {
    this.#inForce.endAll();
    this.#common.healAll();
    this.#changes.heal();
    this.#areDisksHealed = true;
  }

  #begin(fault: PoolFault): EndOfFault {
    if ('voter' in fault) {
      this.#changes.ask(fault);
      return undefined;
    }
    if (fault.kind !== 'stepDown' && fault.kind !== 'loseDisk') return this.#common.begin(fault);
    const { id } = this.#machine(fault.whom);
    if (fault.kind === 'loseDisk') {
      this.#changes.loseDisk(id);
      return undefined;
    }
    const member = this.#site.members.get(id);
    if (member?.condition === 'running') this.#stepDown(member.pool, fault.election);
    return undefined;
  }

  /** Steps down in every election that the member leads, or in the given one. `stepDown()` cannot reject there. */
  #stepDown(pool: Pool | undefined, only: string | undefined): void {
    for (const { election, role } of pool?.status().elections ?? []) {
      if (role === 'leading' && (only === undefined || only === election)) void pool?.stepDown(election);
    }
  }

  #machine(whom: Whom): FaultyMachine {
    const { leader, members, voters } = this.#site;
    const [first] = members.values();
    const newcomer = whom === 'NEWCOMER' ? [...voters.values()].at(-1) : undefined;
    const found = this.#machines.get(whom) ?? (whom === 'LEADER' ? (leader() ?? first) : newcomer);
    if (found !== undefined) return found;
    const ids = [...this.#machines.keys()].join(', ');
    throw new GraftError('INVALID_OPTION', `${whom} is no machine of this world (${ids})`);
  }
}
