import { parsePoolName } from '../../../../src/pool/core/ids.ts';
import { parseVoterSettings } from '../../../../src/pool/core/options.ts';
import { CoreWorld, type CoreWorldOptions, firstFailure } from '../../../verification/simulation/cores/core-world.ts';
import { Links } from '../../../verification/simulation/cores/links.ts';
import { ForeignSet, type ForeignVoters } from './foreign-set.ts';
import { LEADERSHIP_COVERAGE, PoolInvariants } from './invariants.ts';
import { type MakeMember, MemberMachine } from './member-machine.ts';
import { PoolNetwork } from './network.ts';
import { describePlan, drawPlan, POOL_FAULTS, type PoolFault, type PoolPlan, type PoolPlanOptions } from './plan.ts';
import { VoterGroup } from './voter-group.ts';
import type { MakeVoter, VoterMachine } from './voter-machine.ts';

export interface PoolWorldOptions extends PoolPlanOptions, CoreWorldOptions<PoolFault> {
  readonly makeVoter?: MakeVoter;
  readonly makeMember?: MakeMember;
  /** The voters of another set, which come and go until the world heals. Default: none. */
  readonly foreign?: ForeignVoters;
}

export const POOL_CORE_COVERAGE = [...POOL_FAULTS, ...LEADERSHIP_COVERAGE];

/** How long a healed world has to recover. Delayed messages may be in flight for 5 s of that. */
const HEALING_MS = 12_000;
/** How long the leaders must have lasted at the end. */
const STEADY_MS = 2_000;

/** Bare voters and members with faulty clocks, disks and links. */
export class PoolWorld extends CoreWorld<PoolFault> {
  readonly description: string;
  protected readonly replay: string;
  protected readonly checks: PoolInvariants;
  protected readonly links: Links;
  protected readonly voters: VoterGroup;
  protected readonly members: readonly MemberMachine[];
  readonly #plan: PoolPlan;

  constructor(options: PoolWorldOptions) {
    const { seed, makeVoter, makeMember, faults = POOL_FAULTS, faultyMs = 20_000 } = options;
    super({ seed, faults, faultyMs, maxGapMs: 600, maxEvents: 400_000 });
    const { timeline, weather, random } = this;
    const plan = drawPlan(random, options);
    const { lossRate, lateRate, elections, promiseMs, forgetAfterMs } = plan;
    const invariants = new PoolInvariants(timeline, options.observers);
    this.links = new Links({ timeline, weather, random, lossRate, lateRate });
    const network = new PoolNetwork(this.links);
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
    this.description = describePlan(plan);
    this.replay = `GRAFT_SEED=${seed} npx vitest run test/pool/core/worlds.test.ts`;
    this.checks = invariants;
    this.voters = voters;
    this.members = members;
    this.#plan = plan;
  }

  protected inject(fault: PoolFault): void {
    const { timeline, weather, random, members } = this;
    const [voter, member, election] = [
      this.pick(this.voters.machines),
      this.pick(members),
      this.pick(this.#plan.elections),
    ];
    const leader = members.find((one) => one.leads(election)) ?? member;
    const victim = random() < 0.5 ? leader : member;
    const machine = random() < 0.5 ? voter : victim;
    switch (fault) {
      case 'cut':
        this.#cut(machine);
        break;
      case 'memberCrash':
        victim.kill();
        timeline.in(random() * random() * 1_500, () => victim.start());
        break;
      case 'voterCrash':
        voter.kill();
        timeline.in(random() * random() * 1_500, () => voter.start());
        break;
      case 'lostDisk':
        this.voters.loseDisk(voter);
        break;
      case 'movedVoter':
        this.voters.move(voter);
        break;
      case 'otherNumber':
        this.voters.resize(voter);
        break;
      case 'pause':
        machine.block(random() * 1_500);
        break;
      case 'suspend':
        machine.suspend(random() * 3_000);
        break;
      case 'wallStep':
        victim.stepWallClock((random() - (weather.kinds.includes('suspend') ? 0 : 0.5)) * 20_000);
        break;
      case 'stepDown':
        leader.take({ kind: 'stepDown', election });
        break;
      case 'comeAndGo':
        if (victim.wants.has(election)) victim.leave(election);
        else victim.join(election);
        break;
      case 'close':
        victim.take({ kind: 'close' });
        break;
      case 'loss':
      case 'delay':
      case 'slowDisk':
        // These faults happen to single messages and writes.
        break;
    }
  }

  /** Cuts one direction of one link, or most links of a machine, or heals everything. */
  #cut(machine: VoterMachine | MemberMachine): void {
    const { links, voters, members, random } = this;
    const { name } = machine;
    const others = [...voters.machines, ...members].map((other) => other.name);
    if (random() < 0.4) {
      links.healAll();
    } else if (random() < 0.5) {
      const other = this.pick(others);
      if (random() < 0.5) links.cut(name, other);
      else links.cut(other, name);
    } else {
      for (const other of others) {
        if (random() < 0.8) links.cut(other, name);
        if (random() < 0.8) links.cut(name, other);
      }
    }
  }

  protected recover(): void {
    for (const machine of [...this.voters.machines, ...this.members]) machine.start();
    this.advance(HEALING_MS - STEADY_MS);
    const before = this.#leaders();
    this.advance(STEADY_MS);
    this.#checkRecovered(before);
  }

  #leaders(): readonly (MemberMachine | undefined)[] {
    return this.#plan.elections.map((election) => this.members.find((member) => member.leads(election)));
  }

  /**
   * Checks that every wanted election has the same leader all the time, and that every voter stands by that leader and
   * by nobody else (rule P6, both sides know the same).
   */
  #checkRecovered(before: readonly (MemberMachine | undefined)[]): void {
    const leaders = this.#leaders();
    for (const [index, election] of this.#plan.elections.entries()) {
      const leader = leaders[index];
      const isWanted = this.members.some((member) => member.wants.has(election));
      if (isWanted && (leader === undefined || leader !== before[index])) {
        this.checks.fail('liveness', `no lasting leader of ${election} within ${HEALING_MS} ms after healing`);
      }
      for (const voter of this.voters.present) {
        const known = voter.status()?.pools[0]?.elections.find((one) => one.election === election);
        if (known?.standsBy?.session === leader?.session) continue;
        const other = known?.standsBy?.member ?? 'nobody';
        this.checks.fail('no voter is missing for good', `${voter.id} stands by ${other} in ${election}`);
      }
    }
  }
}

export function firstViolation(seeds: number, options: Omit<PoolWorldOptions, 'seed'>, firstSeed = 1) {
  return firstFailure(seeds, firstSeed, (seed) => new PoolWorld({ ...options, seed }).run());
}
