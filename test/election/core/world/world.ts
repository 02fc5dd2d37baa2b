import { CoreWorld, type CoreWorldOptions, firstFailure } from '../../../verification/simulation/cores/core-world.ts';
import { Links } from '../../../verification/simulation/cores/links.ts';
import { Invariants } from './invariants.ts';
import { Machine, type MakeElector } from './machine.ts';
import { describePlan, drawPlan, FAULTS, type Fault, type PlanOptions } from './plan.ts';

export interface WorldOptions extends PlanOptions, CoreWorldOptions<Fault> {
  readonly makeElector?: MakeElector;
  readonly forgetsDisk?: boolean;
}

/** Every fault, and every way to gain and lose leadership. A long run must see them all. */
export const ELECTOR_COVERAGE = [
  ...FAULTS.filter((fault) => fault !== 'persistFailure'),
  ...['write failed', 'transfer of a leader', 'LEADER won', 'CANDIDATE asked'],
  ...['FOLLOWER leaseExpired', 'FOLLOWER newerTerm', 'FOLLOWER steppedDown', 'FOLLOWER persistFailed'],
  ...['PRE_CANDIDATE lostElection', 'PRE_CANDIDATE newerTerm'],
];

/** How long a healed world has to elect a leader. Delayed messages may be in flight for 5 s of that. */
const HEALING_MS = 15_000;
/** How long that leader must have lasted at the end. */
const STEADY_MS = 2_000;

/** Bare electors with faulty clocks, disks and links. */
export class World extends CoreWorld<Fault> {
  readonly description: string;
  protected readonly replay: string;
  protected readonly checks: Invariants;
  protected readonly links: Links;
  protected readonly machines: Machine[] = [];

  constructor(options: WorldOptions) {
    const { seed, makeElector, faults = FAULTS, faultyMs = 30_000, forgetsDisk = false } = options;
    super({ seed, faults, faultyMs, maxGapMs: 600, maxEvents: 600_000 });
    const { timeline, weather, random, machines } = this;
    const plan = drawPlan(random, options);
    this.description = describePlan(plan);
    this.replay = `GRAFT_SEED=${seed} npx vitest run test/election/core/worlds.full.test.ts`;
    this.links = new Links({ timeline, weather, random, lossRate: plan.lossRate, lateRate: plan.lateRate });
    this.checks = new Invariants(machines, timeline, options.observers);
    const surroundings = { timeline, links: this.links, machines, weather, random, makeElector, forgetsDisk };
    machines.push(...plan.machines.map((machine) => new Machine(machine, plan, surroundings)));
    for (const machine of machines) {
      machine.watch(this.checks);
      timeline.in(random() * 200, () => machine.start());
    }
  }

  protected recover(): void {
    const leaderTerm = () => this.machines.find((machine) => machine.leads)?.elector?.term;
    for (const machine of this.machines) machine.start();
    this.advance(HEALING_MS - STEADY_MS);
    const term = leaderTerm();
    this.advance(STEADY_MS);
    if (term !== undefined && leaderTerm() === term) return;
    this.checks.fail('liveness', `no stable leader within ${HEALING_MS} ms after healing`);
  }

  protected inject(fault: Fault): void {
    const machine = this.pick(this.machines);
    const { machines, random } = this;
    switch (fault) {
      case 'cut':
        this.#cut(machine);
        break;
      case 'restart':
        if (!machine.asleep) this.#restart(machine, random() * random() * 1500);
        break;
      case 'pause':
        machine.block(random() * 1500);
        break;
      case 'suspend':
        machine.suspend(random() * 3000);
        break;
      case 'wallStep':
        machine.stepWallClock((random() - (this.weather.kinds.includes('suspend') ? 0 : 0.5)) * 20_000);
        break;
      case 'transfer':
        this.#transfer();
        break;
      case 'campaign':
        machine.command({ kind: 'campaign' });
        break;
      case 'falseHint':
        for (const peer of machines) if (random() < 0.8) peer.command({ kind: 'peerGone', id: machine.id });
        break;
      case 'loss':
      case 'delay':
      case 'persistFailure':
      case 'lateWrite':
        // These faults happen to single messages and writes.
        break;
    }
  }

  /** Kills a process. Connections to it are then refused, which some of its peers notice. */
  #kill(machine: Machine): void {
    const { timeline, machines, random } = this;
    machine.kill();
    for (const peer of machines) {
      if (random() < 0.5) timeline.in(random() * 20, () => peer.command({ kind: 'peerGone', id: machine.id }));
    }
  }

  /** Cuts one direction of one link, or most of a machine's links; or heals everything. */
  #cut(machine: Machine): void {
    const { links, machines, random } = this;
    if (random() < 0.4) {
      links.healAll();
    } else if (random() < 0.5) {
      links.cut(machine.id, this.pick(machines).id);
    } else {
      for (const peer of machines) {
        if (random() < 0.8) links.cut(peer.id, machine.id);
        if (random() < 0.8) links.cut(machine.id, peer.id);
      }
    }
  }

  #restart(machine: Machine, afterMs: number): void {
    this.#kill(machine);
    this.timeline.in(afterMs, () => machine.start());
  }

  #transfer(): void {
    const { machines, checks, random } = this;
    const leader = machines.find((machine) => machine.leads);
    if (leader === undefined) return;
    checks.note('transfer of a leader');
    const successors = leader.elector?.heirs() ?? [];
    const to = successors[Math.floor(random() * successors.length)];
    leader.command(random() < 0.5 ? { kind: 'stepDown' } : { kind: 'transfer', to });
    if (random() < 0.3) this.#restart(leader, random() * 500);
  }
}

export function firstViolation(seeds: number, options: Omit<WorldOptions, 'seed'>, firstSeed = 1) {
  return firstFailure(seeds, firstSeed, (seed) => new World({ ...options, seed }).run());
}
