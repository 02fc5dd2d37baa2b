// A service with slow and failing work is scaled, deployed and crashed. After each step its shards must be balanced in
// time, with few moves and short gaps, and then stay where they are (rules P12 and J9, fair share). The network has
// delays but no faults: the other scenarios check safety under those.
import { type Note, noted } from '../../../../src/testing/engine/coverage.ts';
import { InvariantViolation, Monitor, type Observers } from '../../../../src/testing/engine/monitor.ts';
import { describeCommonEvent } from '../../../../src/testing/engine/report.ts';
import type { Scenario } from '../../../../src/testing/engine/runner.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { scaleOutWhileBusy } from './busy-shards.ts';
import { type Instance, Service, type ServicePlan } from './service.ts';

const STEPS = ['scaleOut', 'scaleIn', 'crash', 'rollingDeploy', 'sickInstance', 'moreShards'] as const;
const GROUP_STEPS = ['scaleOut', 'scaleIn', 'crash', 'rollingDeploy', 'sickInstance', 'drain', 'someGroups'] as const;

interface Step {
  readonly kind: (typeof STEPS | typeof GROUP_STEPS)[number] | 'outageAndCrash';
  /** The pause before the step, which also shifts it against the heartbeats. */
  readonly atMs: number;
  readonly count: number;
}

export interface BalancePlan extends ServicePlan {
  readonly instances: number;
  readonly schedule: readonly Step[];
  /** Whether it ends with a group of schedules, whose runs pin their shards. */
  readonly endsBusy?: boolean;
}

/** A generous bound for a handover: a few round trips, and a second invitation if the voters disagree. */
const HANDOVER_MS = 600;
/** The wait for further members at a cold start. */
const GATHER_MS = 1_000;
/** Instances that start together are this far apart at most. */
const STAGGER_MS = 150;
/**
 * With several groups, the instance that is short in total may have its share of the group in which a shard is free.
 * Another one then takes that shard and passes one on. The limits count no such moves, so this many are allowed.
 */
const MAX_PASSED_ON = 2;

interface Limits {
  readonly withinMs: number;
  /** The fewest moves that balance the shards. */
  readonly moves: number;
  readonly gapMs?: number;
}

class BalanceWorld {
  readonly harms = [];
  steps = 0;
  readonly #plan: BalancePlan;
  readonly #service: Service;
  readonly #monitor: Monitor<Note, { readonly nowMs: number }>;
  #shards: number;

  constructor(plan: BalancePlan, observers: Observers<Note, { readonly nowMs: number }>) {
    this.#plan = plan;
    this.#service = new Service(plan);
    this.#monitor = new Monitor(observers);
    this.#shards = plan.shards;
  }

  get nowMs(): number {
    return this.#service.clock.nowMs();
  }

  abandon(): void {
    for (const { clock } of this.#service.instances) clock.kill();
  }

  async play(): Promise<void> {
    const service = this.#service;
    await service.startBackend();
    await this.#step('coldStart', async () => {
      await this.#startSome(this.#plan.instances);
      // A bucket that is new has to wait out the leases of one that it may have replaced.
      const waitMs = this.#plan.backend === 'voters' ? 0 : service.promiseMs * 1.1;
      // Nobody knows yet which shards fail, and each may leave its instance one short.
      const { badShards, drainMs } = this.#plan;
      const correctionMs = badShards === 0 ? 0 : service.settleMs + drainMs;
      return { withinMs: waitMs + GATHER_MS + HANDOVER_MS + correctionMs, moves: this.#good + badShards };
    });
    for (const { kind, atMs, count } of this.#plan.schedule) {
      await this.#rest(atMs);
      if (this.#complete.length === 1 && ['scaleIn', 'crash', 'drain', 'outageAndCrash'].includes(kind)) continue;
      if (kind === 'outageAndCrash') await this.#outage(count);
      await this.#step(kind, () => this[kind === 'outageAndCrash' ? 'crash' : kind](count));
    }
    await this.#rest(service.settleMs + this.#plan.drainMs);
    if (this.#plan.endsBusy !== true) return;
    this.#note('busyScaleOut');
    const problem = await scaleOutWhileBusy(service, HANDOVER_MS);
    if (problem !== undefined) this.#fail('balancing waits for busy shards, and no longer', problem);
  }

  async #rest(ms: number): Promise<void> {
    const service = this.#service;
    const before = service.starts;
    await service.clock.advance(ms);
    if (service.starts > before) this.#fail('shards stay where they are', `${service.starts - before} moved`);
  }

  /** NATS is down until all leases have expired. Returns once every instance has had a notice from every other. */
  async #outage(count: number): Promise<void> {
    const service = this.#service;
    service.bucket.restart(4_000, 100 * count);
    await service.clock.advance(4_000);
    await service.untilBalanced();
    await service.clock.advance(2_000);
  }

  async scaleOut(count: number): Promise<Limits> {
    const { instances, settleMs } = this.#service;
    const before = this.#service.spread;
    await this.#startSome(count);
    const [level, extra] = [Math.floor(this.#good / instances.length), this.#good % instances.length];
    const over = before.filter((load) => load > level);
    const moves = over.reduce((sum, load) => sum + load - level, 0) - Math.min(extra, over.length);
    return { withinMs: settleMs + 2 * this.#plan.drainMs + HANDOVER_MS, moves };
  }

  async scaleIn(count: number): Promise<Limits> {
    const victim = this.#pick(count);
    const moves = victim.working.size;
    await this.#service.stop(victim);
    return { withinMs: HANDOVER_MS, moves };
  }

  async drain(count: number): Promise<Limits> {
    const victim = this.#pick(count);
    const moves = victim.working.size;
    await this.#service.drain(victim);
    return { withinMs: HANDOVER_MS, moves };
  }

  /** Adds an instance that takes part in only some of the groups. */
  async someGroups(count: number): Promise<Limits> {
    const { groups: sizes = [], drainMs } = this.#plan;
    const groups = [...sizes.keys()].filter((index) => (index + count) % 3 !== 0 && index <= 2 * count);
    await this.#service.start({ groups });
    const moves = Math.ceil(this.#good / this.#service.instances.length);
    return { withinMs: this.#service.settleMs + 2 * drainMs + HANDOVER_MS, moves };
  }

  async crash(count: number): Promise<Limits> {
    const victim = this.#pick(count);
    const gapMs = this.#service.promiseMs * 1.1 + (this.#plan.backend === 'voters' ? 100 : 0);
    this.#service.kill(victim);
    return { withinMs: gapMs, moves: victim.working.size, gapMs };
  }

  /** Starts a new instance, waits for `count` seconds, stops an old one, and so on. */
  async rollingDeploy(count: number): Promise<Limits> {
    const service = this.#service;
    for (const old of this.#complete) {
      await this.#startSome(1);
      await service.clock.advance(count ** 2 * 500);
      await service.stop(old);
    }
    return { withinMs: service.settleMs + 2 * this.#plan.drainMs + HANDOVER_MS, moves: 2 * this.#good };
  }

  /** It gets its share once, and then one shard of each group after each pause. */
  async sickInstance(): Promise<Limits> {
    const service = this.#service;
    const sick = await service.start({ shards: this.#shards, isSick: true });
    await service.clock.advance(service.settleMs + 20_000);
    await service.stop(sick);
    // The shards that failed there are left out of the balance for one more settling delay.
    await service.clock.advance(service.settleMs);
    const share = Math.ceil(this.#good / (service.instances.length + 1));
    // Each of those shards starts twice: there, and back on a healthy instance.
    return {
      withinMs: 2 * this.#plan.drainMs + HANDOVER_MS,
      moves: 2 * (2 * share + 5 * (this.#plan.groups?.length ?? 1)),
    };
  }

  /** One instance with more shards runs beside the others for a while, and leaves again. */
  async moreShards(count: number): Promise<Limits> {
    const service = this.#service;
    const added = await service.start({ shards: this.#shards + count * 4 });
    await service.clock.advance(service.settleMs + 2 * this.#plan.drainMs + HANDOVER_MS);
    if (!service.isBalanced) this.#fail('shards are balanced in time', `with two counts: ${service.spread}`);
    await service.clock.advance(3_000);
    const moves = 2 * added.working.size - count * 4;
    await service.stop(added);
    // The added shards have no instance until the next such step.
    return { withinMs: HANDOVER_MS, moves, gapMs: Number.POSITIVE_INFINITY };
  }

  get #good(): number {
    return this.#shards - this.#plan.badShards;
  }

  /** The instances that take part in all groups. */
  get #complete(): readonly Instance[] {
    return this.#service.instances.filter(({ groups }) => groups.length === (this.#plan.groups?.length ?? 0));
  }

  #pick(count: number): Instance {
    const instances = this.#complete;
    const instance = instances[count % instances.length];
    if (instance === undefined) throw new Error('no instance is running');
    return instance;
  }

  async #startSome(count: number): Promise<void> {
    for (let index = 0; index < count; index++) {
      if (index > 0) await this.#service.clock.advance((STAGGER_MS * index) / count);
      await this.#service.start({ shards: this.#shards });
    }
  }

  async #step(name: string, act: () => Promise<Limits>): Promise<void> {
    const service = this.#service;
    const before = service.starts;
    this.steps += 1;
    this.#note(name);
    service.longestGapMs = 0;
    const { withinMs: directMs, moves: fewest, gapMs = HANDOVER_MS } = await act();
    const ms = await service.untilBalanced();
    const [moves, { longestGapMs, spread, violation }] = [service.starts - before, service];
    this.#note(`${spread} after ${ms} ms and ${moves} moves (${fewest}); longest gap ${Math.round(longestGapMs)} ms`);
    if (violation !== undefined) this.#fail('one instance works on a shard', violation, 'safety');
    const passedOn = this.#plan.groups === undefined ? 0 : Math.min(MAX_PASSED_ON, Math.max(0, moves - fewest));
    const withinMs = directMs + (passedOn === 0 ? 0 : this.#plan.drainMs + HANDOVER_MS);
    if (ms > withinMs) this.#fail('shards are balanced in time', `${name}: ${spread} after ${ms} ms, not ${withinMs}`);
    if (moves > fewest + passedOn) this.#fail('few shards move', `${name}: ${moves} moves, not ${fewest}`);
    if (longestGapMs > gapMs)
      this.#fail('no shard waits long', `${name}: ${Math.round(longestGapMs)} ms, not ${gapMs}`);
  }

  #note(text: string): void {
    this.#monitor.dispatch({ kind: 'note', text }, this);
  }

  #fail(invariant: string, text: string, kind: 'safety' | 'liveness' = 'liveness'): never {
    throw new InvariantViolation({
      kind,
      invariant,
      source: 'rules P12, J9',
      text,
      step: this.steps,
      atMs: this.nowMs,
    });
  }
}

/** Even seeds run on voters, odd ones on JetStream. */
export function drawOneGroup(seed: number): BalancePlan {
  const random = new PlanRandom(derivedRng(seed, 'plan'));
  const upTo = (max: number) => 1 + Math.floor(random.upTo(max));
  return {
    seed,
    backend: seed % 2 === 0 ? 'voters' : 'jetstream',
    shards: random.pick([7, 12, 30, 64]),
    drainMs: random.pick([10, 500, 2_000]),
    badShards: random.pick([0, 0, 1, 3]),
    instances: upTo(4),
    schedule: Array.from({ length: 3 }, () => {
      return { kind: random.pick(STEPS), atMs: Math.round(random.between(2_000, 5_000)), count: upTo(4) };
    }),
  };
}

/** Half of the seeds have several groups. Half of the others on JetStream end with an outage and a crash. A third end busy. */
function drawPlan(seed: number): BalancePlan {
  const plan = { ...drawOneGroup(seed), endsBusy: seed % 3 === 2 };
  const random = new PlanRandom(derivedRng(seed, 'groups'));
  if (seed % 8 === 1) {
    const last: Step = {
      kind: 'outageAndCrash',
      atMs: Math.round(random.between(2_000, 5_000)),
      count: random.pick([1, 2, 3, 4]),
    };
    return { ...plan, schedule: [...plan.schedule, last] };
  }
  if (seed % 8 < 4) return plan;
  const sizes = random.pick([[1], [3], [1, 2, 3], [2, 5, 7]]);
  const groups = Array.from({ length: random.pick([3, 5, 8]) }, () => random.pick(sizes));
  return {
    ...plan,
    groups,
    shards: groups.reduce((sum, size) => sum + size),
    badShards: Math.min(plan.badShards, 1),
    schedule: plan.schedule.map((step) => ({ ...step, kind: random.pick(GROUP_STEPS) })),
  };
}

export const BALANCE_SCENARIO: Scenario<BalancePlan, Note, { readonly nowMs: number }> = {
  coverage: [...new Set([...STEPS, ...GROUP_STEPS, 'outageAndCrash', 'busyScaleOut'])].map((name) => noted(name)),
  drawPlan,
  describePlan: ({ backend, instances, shards, groups = [shards], badShards, drainMs }) =>
    `${backend}, ${instances} instances, ${groups.join('+')} shards of which ${badShards} fail, work stops in ${drainMs} ms`,
  describeFault: ({ kind, count }) => `${kind} ${count}`,
  describeEvent: describeCommonEvent,
  start(plan, observers) {
    const world = new BalanceWorld(plan, observers);
    return { world, done: world.play() };
  },
};
