import type { Rng } from '../../base/random.ts';
import type { ReplicationOptions } from '../../replica/options.ts';
import type { LogStorage } from '../../replica/storage/log-storage.ts';
import { timePassed } from '../../runtime/timeouts.ts';
import type { CoverageCondition } from '../engine/coverage.ts';
import type { EndOfFault } from '../engine/fault-injector.ts';
import type { InvariantLabel, InvariantOf, Observers } from '../engine/monitor.ts';
import { describeCommonEvent } from '../engine/report.ts';
import { Playback, type Scenario } from '../engine/runner.ts';
import { Simulation } from '../engine/simulation.ts';
import { WorkWatch } from '../engine/work-watch.ts';
import type { FrameFacts } from '../network/memory-network.ts';
import { type ReplicaEvent, ReplicaMachine, type ReplicaProgram, type Workload } from './machine.ts';
import {
  describeReplicaFault,
  describeReplicaPlan,
  drawReplicaPlan,
  type ReplicaFault,
  type ReplicaPlan,
} from './plan.ts';

export interface ReplicaView {
  readonly nowMs: number;
}

export type ReplicaObservers = Observers<ReplicaEvent, ReplicaView>;

/** Errors that no injected fault can cause. */
const IMPOSSIBLE_ERRORS =
  /INTERNAL|ENTRIES_LOST|HANDLER_FAILED|SECOND_LEADER|STATE_MACHINE_FAILED|REPLICA_DIVERGED|REPLICAS_DIFFER/;

export const NO_IMPOSSIBLE_ERROR: InvariantOf<ReplicaEvent, ReplicaView> = {
  name: 'no impossible error',
  kind: 'safety',
  source: 'rule 14',
  hears: ['error'],
  observe(event) {
    const text = event.kind === 'error' ? `${event.by}: ${event.code} ${event.text}` : '';
    return IMPOSSIBLE_ERRORS.test(text) ? text : undefined;
  },
};

export const RECOVERS: InvariantLabel = {
  name: 'all is well after healing',
  kind: 'liveness',
  source: 'rules 16 and 25',
};

/** How long the clients keep going after the healing. */
const COOL_DOWN_MS = 1_000;
/** How long the replicas then have to recover. */
export const MAX_RECOVERY_MS = 20_000;
const READ_RETRY_MS = 50;
const TRANSFER_RETRY_MS = 500;

/** Real replicas with clients, under the faults of a plan. A subclass supplies the workload and checks its results. */
export abstract class ReplicaWorld<Runs extends ReplicaProgram>
  extends Simulation<ReplicaPlan, ReplicaFault, ReplicaEvent, ReplicaView>
  implements Workload<Runs>
{
  hasClients = true;
  readonly workWatch: WorkWatch;
  protected readonly machines: readonly ReplicaMachine<Runs>[];

  constructor(plan: ReplicaPlan, { invariants = [], hearers = [] }: ReplicaObservers = {}) {
    const workWatch = new WorkWatch();
    super(plan, { invariants: [NO_IMPOSSIBLE_ERROR, workWatch, ...invariants], hearers });
    this.workWatch = workWatch;
    this.machines = plan.machines.map((machine) => new ReplicaMachine(machine, this, this.deps));
    for (const machine of this.machines) this.addMachine(machine);
  }

  abstract startReplica(options: ReplicationOptions & { readonly storage: LogStorage }): Promise<Runs>;

  abstract operate(program: Runs, random: Rng): Promise<void>;

  /** Reads from a replica after the clients have stopped. Retried until it resolves. */
  protected abstract readFinalState(program: Runs): Promise<void>;

  /** Whether the run may end, once every replica has been read. */
  protected abstract get hasConverged(): boolean;

  /** Runs the final checks, which report with `fail`. Also called if the world did not converge in time. */
  protected abstract verify(): void;

  /**
   * Injects the faults, heals the world, reads from every replica, and verifies the result.
   * @throws InvariantViolation
   */
  async play(untilStep = Number.POSITIVE_INFINITY): Promise<void> {
    const playback = new Playback<ReplicaFault>(this, untilStep);
    await playback.injectFaults();
    await playback.wait(COOL_DOWN_MS);
    this.hasClients = false;
    await this.converge(playback);
    this.end();
  }

  /** Waits until every replica has been read, and verifies the result. */
  protected async converge(playback: Playback<ReplicaFault>): Promise<void> {
    const unread = new Set(this.machines.map(({ id }) => id));
    for (const machine of this.machines) void this.#readEventually(machine).then(() => unread.delete(machine.id));
    await playback.wait(MAX_RECOVERY_MS, () => unread.size === 0 && this.hasConverged);
    if (unread.size === 0) this.verify();
    else
      this.fail(RECOVERS, `${[...unread].join(', ')} could not be read for ${MAX_RECOVERY_MS} ms after the last fault`);
  }

  protected get view(): ReplicaView {
    return this;
  }

  protected frameEvent(kind: 'sent' | 'delivered' | 'lost', from: string, { to, bytes }: FrameFacts): ReplicaEvent {
    return { kind, from, to, bytes: bytes.length };
  }

  protected resolveRole(): undefined {
    return undefined;
  }

  protected describeFault(fault: ReplicaFault): string {
    return describeReplicaFault(fault);
  }

  protected inject(fault: ReplicaFault): EndOfFault {
    if (fault.kind === 'transfer') return this.#transfer(fault.to, this.nowMs + fault.forMs);
    return fault.kind === 'loseDisk' ? this.#loseDisk(fault.whom) : this.injectCommon(fault);
  }

  /** Keeps trying until `endMs`, even past the healing, because faults often leave the cluster without a leader. */
  #transfer(to: string, endMs: number): EndOfFault {
    if (this.nowMs <= endMs && !this.machines.some((machine) => machine.transfer(to))) {
      this.clock.setTimer(TRANSFER_RETRY_MS, () => this.#transfer(to, endMs));
    }
    return undefined;
  }

  /** A quorum must keep every committed entry, and one replica must stay able to campaign. */
  protected mayLoseDisk(id: string): boolean {
    return this.machines.every(({ isVoter }) => isVoter) && id !== this.plan.worksAlone;
  }

  #loseDisk(id: string): EndOfFault {
    if (!this.mayLoseDisk(id)) return undefined;
    const machine = this.machines.find((each) => each.id === id);
    machine?.loseDisk();
    return () => machine?.start();
  }

  async #readEventually(machine: ReplicaMachine<Runs>): Promise<void> {
    while (machine.isInService) {
      try {
        if (machine.program !== undefined) return await this.readFinalState(machine.program);
      } catch {
        // There was no leader yet.
      }
      await timePassed(this.clock, READ_RETRY_MS);
    }
  }
}

/** The scenario of replicas with the workload that `createWorld` supplies. */
export function replicaScenario<Runs extends ReplicaProgram>(
  createWorld: (plan: ReplicaPlan, observers: ReplicaObservers) => ReplicaWorld<Runs>,
  coverage: readonly CoverageCondition<ReplicaEvent, ReplicaView>[] = [],
): Scenario<ReplicaPlan, ReplicaEvent, ReplicaView> {
  return {
    coverage,
    drawPlan: (seed) => drawReplicaPlan(seed),
    describePlan: describeReplicaPlan,
    describeFault: describeReplicaFault,
    describeEvent: describeReplicaEvent,
    start(plan, observers, untilStep) {
      const world = createWorld(plan, observers);
      return { world, done: world.play(untilStep) };
    },
  };
}

function describeReplicaEvent(event: ReplicaEvent): string {
  switch (event.kind) {
    case 'diskLost':
      return `${event.by} has an empty disk`;
    case 'promoted':
      return `${event.by} is a voter again`;
    case 'transferred':
      return `${event.by} has transferred leadership`;
    case 'sent':
    case 'delivered':
    case 'lost':
      return `${event.from} -> ${event.to} ${event.bytes} bytes ${event.kind}`;
    default:
      return describeCommonEvent(event);
  }
}
