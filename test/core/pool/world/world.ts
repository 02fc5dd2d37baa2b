import { parsePoolName } from '../../../../src/core/pool/ids.js';
import { parseVoterSettings } from '../../../../src/core/pool/options.js';
import { seededRandom } from '../../../support/seeded-random.js';
import { Links } from '../../../verification/simulation/cores/links.js';
import { Timeline } from '../../../verification/simulation/cores/timeline.js';
import { Weather } from '../../election/world/faults.js';
import { PoolChaos } from './chaos.js';
import { POOL_FAULTS, type PoolFault } from './faults.js';
import { ForeignSet, type ForeignVoters } from './foreign-set.js';
import { PoolInvariants } from './invariants.js';
import { type MakeMember, MemberMachine } from './member-machine.js';
import { PoolNetwork } from './network.js';
import { describePlan, drawPlan, type PoolPlan, type PoolPlanOptions } from './plan.js';
import { VoterGroup } from './voter-group.js';
import type { MakeVoter } from './voter-machine.js';

export interface PoolWorldOptions extends PoolPlanOptions {
  /** Decides everything that is random. */
  readonly seed: number;
  readonly makeVoter?: MakeVoter;
  readonly makeMember?: MakeMember;
  /** The true time with faults, in milliseconds. Default 20 s. */
  readonly faultyMs?: number;
  /** The faults that may happen. Default: all. */
  readonly faults?: readonly PoolFault[];
  /** The voters of another set that come and go until the world heals. Default: none. */
  readonly foreign?: ForeignVoters;
}

/** The result of a world. */
export interface PoolWorldReport {
  readonly seed: number;
  /** The first violation of an invariant, with its time. */
  readonly violation: string | undefined;
  readonly plan: string;
  /** The number of times that each event has happened. */
  readonly seen: ReadonlyMap<string, number>;
  readonly events: number;
}

/** The time in which a healed world has to recover. Old messages may be under way for 5 s of it. */
const HEALING_MS = 12_000;
/** The least time for which it has to stay well. */
const STEADY_MS = 2_000;
/** A limit that a world of five voters and five members never comes close to. */
const MOST_EVENTS = 400_000;

/**
 * Bare voters and members, with faulty clocks, disks and networks. Only the world itself knows the true time. First,
 * all invariants must hold under faults. Then everything heals, and every election must have a leader that all voters
 * stand by.
 */
export class PoolWorld {
  readonly #seed: number;
  readonly #plan: PoolPlan;
  readonly #faultyMs: number;
  readonly #timeline = new Timeline();
  readonly #weather: Weather<PoolFault>;
  readonly #links: Links;
  readonly #voters: VoterGroup;
  readonly #members: readonly MemberMachine[];
  readonly #invariants = new PoolInvariants();
  readonly #chaos: PoolChaos;

  constructor(options: PoolWorldOptions) {
    const { seed, makeVoter, makeMember, faults = POOL_FAULTS, faultyMs = 20_000 } = options;
    const random = seededRandom(seed);
    const plan = drawPlan(random, options);
    const { lossRate, lateRate, elections, promiseMs, forgetAfterMs } = plan;
    const timeline = this.#timeline;
    const invariants = this.#invariants;
    const weather = new Weather(faults);
    const links = new Links({ timeline, weather, random, lossRate, lateRate });
    const network = new PoolNetwork(links);
    const surroundings = { timeline, network, weather, random, invariants, makeVoter, makeMember };
    const pool = parsePoolName('orders');
    const rateOf = (index: number) => plan.rates[index] ?? 1;
    const settingsOf = (id: string) =>
      parseVoterSettings({
        ...{ id, promiseMs, forgetAfterMs, replace: true, add: true },
        voters: [...new Set([...plan.voters, id])],
      });
    const voters = new VoterGroup(plan.voters, { ...surroundings, settingsOf, rates: plan.rates });
    const members = plan.members.map((name, index) => {
      const wants = elections.filter(() => random() < 0.8);
      return new MemberMachine(name, pool, wants, rateOf(plan.voters.length + index), surroundings);
    });
    invariants.watch(elections, members);
    network.connect(voters.machines, members);
    for (const machine of [...voters.machines, ...members]) timeline.in(random() * 200, () => machine.start());
    if (options.foreign !== undefined) new ForeignSet(options.foreign, { ...surroundings, voters, settingsOf }).begin();
    this.#seed = seed;
    this.#plan = plan;
    this.#faultyMs = faultyMs;
    this.#weather = weather;
    this.#links = links;
    this.#voters = voters;
    this.#members = members;
    this.#chaos = new PoolChaos({ ...surroundings, links, voters, members, elections });
  }

  run(): PoolWorldReport {
    this.#chaos.begin();
    this.#runUntil(this.#faultyMs);
    this.#heal();
    this.#runUntil(this.#faultyMs + HEALING_MS - STEADY_MS);
    const before = this.#leaders();
    this.#runUntil(this.#faultyMs + HEALING_MS);
    this.#demandThatAllIsWell(before);
    const { violation, seen } = this.#invariants;
    const at = `t = ${this.#timeline.nowMs.toFixed(1)} ms`;
    return {
      seed: this.#seed,
      violation: violation === undefined ? undefined : `${violation} (${at})`,
      plan: describePlan(this.#plan),
      seen,
      events: this.#timeline.count,
    };
  }

  #runUntil(limitMs: number): void {
    if (this.#invariants.violation !== undefined) return;
    this.#timeline.runUntil(limitMs, () => {
      if (this.#timeline.count > MOST_EVENTS) this.#invariants.fail(`rest: more than ${MOST_EVENTS} events`);
      return this.#invariants.violation !== undefined;
    });
  }

  #heal(): void {
    this.#weather.calmDown();
    this.#links.healAll();
    for (const machine of [...this.#voters.machines, ...this.#members]) machine.start();
  }

  #leaders(): readonly (MemberMachine | undefined)[] {
    return this.#plan.elections.map((election) => this.#members.find((member) => member.leads(election)));
  }

  /**
   * Checks that every wanted election has the same leader all the time, and that every voter stands by that leader and
   * by nobody else (rule P6, both sides know the same).
   */
  #demandThatAllIsWell(before: readonly (MemberMachine | undefined)[]): void {
    const leaders = this.#leaders();
    for (const [index, election] of this.#plan.elections.entries()) {
      const leader = leaders[index];
      const isWanted = this.#members.some((member) => member.wants.has(election));
      if (isWanted && (leader === undefined || leader !== before[index])) {
        this.#invariants.fail(`liveness: no lasting leader of ${election} within ${HEALING_MS} ms after healing`);
      }
      for (const voter of this.#voters.present) {
        const known = voter.status()?.pools[0]?.elections.find((one) => one.election === election);
        if (known?.standsBy?.session === leader?.session) continue;
        const other = known?.standsBy?.member ?? 'nobody';
        this.#invariants.fail(`no voter is missing for good: ${voter.id} stands by ${other} in ${election}`);
      }
    }
  }
}

/** Runs worlds from `firstSeed` on, until one violates an invariant or `seeds` of them have run. */
export function firstViolation(
  seeds: number,
  options: Omit<PoolWorldOptions, 'seed'>,
  firstSeed = 1,
): PoolWorldReport | undefined {
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    const report = new PoolWorld({ ...options, seed }).run();
    if (report.violation !== undefined) return report;
  }
  return undefined;
}

/** Describes a failure, with the command that repeats it. */
export function describeFailure({ seed, violation, plan, events }: PoolWorldReport): string {
  return [
    `FAILED  ${violation}`,
    `seed    ${seed}, after ${events} events`,
    `world   ${plan}`,
    `replay  GRAFT_SEED=${seed} npx vitest run test/core/pool/worlds.test.ts`,
  ].join('\n');
}
