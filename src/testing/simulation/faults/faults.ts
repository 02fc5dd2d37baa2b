import { GraftError } from '../../../base/errors.js';
import type { SimulatedClock } from '../../clock/simulated-clock.js';
import type { MemoryNetwork } from '../../network/memory-network.js';
import type { WorldEvent } from '../invariant.js';
import type { Machine } from '../machine/machine.js';
import { describeFault } from '../plan/describe-fault.js';
import type { Fault, Plan, Whom } from '../plan/plan.js';
import { CommonFaults } from './common-faults.js';
import { type EndOfFault, FaultsInForce } from './faults-in-force.js';
import { cutsOf } from './shapes.js';

/** The parts of a world that faults change. */
export interface FaultSite {
  readonly plan: Plan;
  readonly clock: SimulatedClock;
  readonly network: MemoryNetwork;
  readonly machines: ReadonlyMap<string, Machine>;
  readonly tell: (event: WorldEvent) => void;
  /** The machine that led last. */
  readonly lastLeader: () => Machine | undefined;
}

type Of<Kind extends Fault['kind']> = Extract<Fault, { kind: Kind }>;

/** Begins and ends the faults of a world of nodes. */
export class Faults {
  readonly #site: FaultSite;
  readonly #common: CommonFaults;
  readonly #inForce: FaultsInForce<Fault>;

  constructor(site: FaultSite) {
    const { clock, network, machines, plan } = site;
    this.#site = site;
    this.#inForce = new FaultsInForce(clock, (text, of) => site.tell({ kind: 'fault', text, ...of }));
    this.#common = new CommonFaults({
      clock,
      network,
      machines,
      weather: plan.network,
      find: (whom) => this.#machine(whom),
      strike: (fault) => this.strike(fault),
      tell: (text) => site.tell({ kind: 'fault', text }),
    });
  }

  /** {@inheritDoc CommonFaults.lastArrivalMs} */
  get lastArrivalMs(): number {
    return this.#common.lastArrivalMs;
  }

  /** Begins a fault now. It ends after its time, or with {@link endAll}. */
  strike(fault: Fault): void {
    const text = describeFault(fault, (whom) => this.#machine(whom).id);
    this.#site.tell({ kind: 'fault', text, begins: fault });
    this.#inForce.add(fault, this.#begin(fault));
  }

  /** Ends all faults. Makes the network and the disks reliable, and starts every machine that is down. */
  endAll(): void {
    this.#inForce.endAll();
    this.#common.healAll();
  }

  #begin(fault: Fault): EndOfFault {
    switch (fault.kind) {
      case 'shape':
        return this.#shape(fault);
      case 'transfer':
        this.#call(this.#machine(fault.whom), 'transfer', fault.to);
        return undefined;
      case 'stepDown':
        this.#call(this.#machine(fault.whom), 'stepDown', undefined);
        return undefined;
      case 'position':
        return this.#position(fault);
      case 'replaceDisk':
        return this.#replaceDisk(fault);
      default:
        return this.#common.begin(fault);
    }
  }

  #shape({ shape, centre }: Of<'shape'>): EndOfFault {
    const voters = this.#voters().map(({ id }) => id);
    const leader = this.#machine('LEADER').id;
    // In the shape `periphery` the leader must not be the centre. In all others it may be.
    const middle = this.#machine(centre).id;
    const other = voters.find((id) => id !== leader) ?? leader;
    const site = { voters, leader, centre: shape === 'periphery' && middle === leader ? other : middle };
    return this.#common.cut(cutsOf(shape, site));
  }

  #replaceDisk({ whom }: Of<'replaceDisk'>): EndOfFault {
    const machine = this.#machine(whom);
    machine.replaceDisk();
    return () => machine.start();
  }

  #position({ whom, to }: Of<'position'>): EndOfFault {
    const machine = this.#machine(whom);
    machine.position = to;
    return () => {
      machine.position = machine.plan.position;
    };
  }

  /** Calls a method of a node, as its user does. Does nothing if the process is stopped or does not lead. */
  #call(machine: Machine, call: 'transfer' | 'stepDown', to: Whom | undefined): void {
    const { node, id, condition } = machine;
    if (node === undefined || condition !== 'running' || !node.isLeader()) return;
    const { tell } = this.#site;
    const target = to === undefined ? undefined : this.#machine(to).id;
    tell({ kind: 'call', by: id, call, ...(target !== undefined && { to: target }) });
    const calling = call === 'transfer' ? node.transfer({ to: target }) : node.stepDown();
    calling.then(
      (successor) => tell({ kind: 'callEnded', by: id, call, outcome: successor ?? 'done' }),
      (cause: unknown) => {
        const outcome = cause instanceof GraftError ? cause.code : String(cause);
        tell({ kind: 'callEnded', by: id, call, outcome });
      },
    );
  }

  // ---------------------------------------------------------------- machines

  #machine(whom: Whom): Machine {
    const { machines, lastLeader } = this.#site;
    const known = machines.get(whom);
    if (known !== undefined) return known;
    const voters = this.#voters();
    const leader = voters.find((machine) => machine.isLeader()) ?? lastLeader();
    const heir = whom === 'HEIR' ? machines.get(leader?.node?.status().heir ?? '') : undefined;
    const found = heir ?? (whom === 'HEIR' ? voters.find((each) => each !== leader) : leader) ?? voters[0];
    if (found === undefined || (whom !== 'LEADER' && whom !== 'HEIR')) {
      throw new GraftError('INVALID_OPTION', `${whom} is no machine of this world (${this.#ids().join(', ')})`);
    }
    return found;
  }

  #voters(): readonly Machine[] {
    return [...this.#site.machines.values()].filter(({ observer }) => !observer);
  }

  #ids(): readonly string[] {
    return [...this.#site.machines.keys()];
  }
}
