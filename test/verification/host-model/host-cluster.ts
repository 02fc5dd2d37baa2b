import type { NodeId } from '../../../src/base/names.ts';
import type { Step, Visit } from '../model/cluster.ts';
import type { Explorable } from '../model/explorer.ts';
import type { HostConfiguration } from './configurations.ts';
import { aftereffects, faultsIn, nextOperation } from './disturbances.ts';
import { Interned } from './interned.ts';
import { needsOperator, unfinishedWork, violationIn } from './invariants.ts';
import { Machines, type Mutation } from './machines.ts';
import { INVARIANTS } from './properties.ts';
import { catchUp, isBehind, offerGroupSteps } from './raft.ts';
import { applyEntry, offerHostSteps, startProcess } from './shell.ts';
import { type Group, HOSTS, type Host, newProcess, required, type Schedule, type Shared } from './state.ts';
import { type Action, type Activity, type Context, type Offer, World } from './world.ts';

/** The `outcome` of a step: the hosts' own progress, something done to them, or the end of a run. */
export const [PROGRESS, DISTURBANCE, END] = [0, 1, 2];

interface Lane {
  readonly lane: string;
  readonly isSlow: boolean;
}

interface Choice {
  readonly action: Action;
  readonly outcome: number;
  readonly isFault?: boolean;
  /** The activity and host of a step of the hosts. */
  readonly lane?: string;
}

/**
 * A few hosts and one name, with the real `HostCore`, `CatalogueState` and refusals (docs/internals/verification.md). Read
 * state.ts first, then world.ts, shell.ts, raft.ts and invariants.ts.
 *
 * This file schedules the steps. Operations, faults and the steps of a configuration's slow activities can come at any point.
 * The other steps keep a fixed order, and timers fire when none of those is left.
 */
export class HostCluster implements Explorable {
  readonly words: number;
  readonly #ids: readonly NodeId[];
  readonly mostSteps = undefined;
  readonly cutOff = 0;
  readonly cutShort = 0;
  readonly context: Context;
  readonly #configuration: HostConfiguration;
  readonly #slow: ReadonlySet<string>;
  readonly #lanes = new Map<Activity, readonly Lane[]>();
  readonly #schedules = new Interned<Schedule>();
  readonly #shared = new Interned<Shared>();
  readonly #groups = new Interned<readonly Group[]>();
  readonly #hosts = new Interned<Host>();

  constructor(configuration: HostConfiguration, mutation: Mutation) {
    const script = [...configuration.setup, ...configuration.script];
    this.words = 3 + configuration.hosts;
    this.#ids = HOSTS.slice(0, configuration.hosts);
    this.#configuration = configuration;
    this.#slow = new Set(['recover', ...configuration.slow]);
    this.context = {
      machines: new Machines(this.#ids, mutation, {
        usesCopies: script.some(({ copies }) => copies !== undefined),
        hasStalls: configuration.hasStalls === true,
      }),
      script,
      hasVitals: configuration.hasVitals === true,
      factKeys: new Interned(),
      reached: new Set(),
    };
  }

  first(): Uint32Array {
    let world = new World({
      context: this.context,
      schedule: { operations: 0, faults: 0, delayed: [] },
      shared: { log: [0], lags: this.#ids.map(() => 0), strays: [], suspected: undefined },
      hosts: this.#ids.map((id) => newProcess({ id, status: 'down', copies: [], mark: 0, savedIndex: 0 })),
      groups: [],
    });
    for (;;) {
      const isSetUp = world.schedule.operations === this.#configuration.setup.length;
      const action = this.#progressIn(world)[0]?.action ?? (isSetUp ? undefined : nextOperation(world));
      if (action === undefined) break;
      world = this.#after(world, { action, outcome: PROGRESS });
    }
    this.context.reached.clear();
    return this.#encode(world, new Uint32Array(this.words));
  }

  /** The scripts name their hosts, so there is no symmetry to remove. */
  settle(): void {}

  violationIn(state: Uint32Array): string | undefined {
    return violationIn(this.#decode(state));
  }

  visitSteps(state: Uint32Array, visit: Visit): void {
    const world = this.#decode(state);
    const encoded = state.slice();
    this.#choicesIn(world).forEach((choice, input) => {
      const next = this.#after(world, choice);
      encoded.set(state);
      visit(this.#encode(next, encoded, world), { voter: 0, input, outcome: choice.outcome }, next.violation);
    });
  }

  stateAfter(state: Uint32Array, { input }: Step): Uint32Array {
    const world = this.#decode(state);
    return this.#encode(this.#after(world, required(this.#choicesIn(world)[input])), state.slice());
  }

  describe(state: Uint32Array, { input }: Step): string {
    const { id, text, request } = required(this.#choicesIn(this.#decode(state))[input]).action;
    const detail = request === undefined ? '' : JSON.stringify(this.context.machines.requests.at(request));
    return `${id} ${text} ${detail.replaceAll('"', '')}`.trimEnd();
  }

  // ---------------------------------------------------------------- scheduling

  #choicesIn(world: World): readonly Choice[] {
    const { faults, mostFaults } = this.#configuration;
    const choices = this.#progressIn(world);
    // Hosts that wait for an operator may go on retrying.
    const isWaiting = choices.every(({ lane }) => lane?.startsWith('timer')) && needsOperator(world);
    if (choices.length === 0 || isWaiting) choices.push({ action: FINISH, outcome: END });
    for (const action of [nextOperation(world), ...aftereffects(world)]) {
      if (action !== undefined) choices.push({ action, outcome: DISTURBANCE });
    }
    if (world.schedule.faults === mostFaults) return choices;
    for (const action of faultsIn(world, faults)) choices.push({ action, outcome: DISTURBANCE, isFault: true });
    return choices;
  }

  #progressIn(world: World): Choice[] {
    const { faults, mostFaults } = this.#configuration;
    const { delayed } = world.schedule;
    const [choices, timers, delays]: [Choice[], Choice[], Choice[]] = [[], [], []];
    let nextLane: string | undefined;
    this.#offerSteps(world, (activity: Activity, action: Action): void => {
      const { lane, isSlow } = this.#laneOf(activity, action.id);
      const choice = { action, outcome: PROGRESS, lane };
      if (isSlow || delayed.includes(lane) || lane === nextLane) choices.push(choice);
      else if (activity === 'timer') timers.push(choice);
      else if (nextLane === undefined) {
        nextLane = lane;
        choices.push(choice);
        if (world.schedule.faults === mostFaults || !faults.includes('delay')) return;
        const run = (next: World): void => {
          next.schedule.delayed = [...delayed, lane].sort();
        };
        delays.push({
          action: { id: action.id, text: `is delayed (${activity})`, run },
          outcome: DISTURBANCE,
          isFault: true,
        });
      }
    });
    return choices.concat(nextLane === undefined ? timers : delays);
  }

  #offerSteps(world: World, offer: Offer): void {
    const { log, suspected } = world.shared;
    for (const host of world.hosts) {
      const { id, status } = host;
      for (let lag = 0; status === 'down' && lag < log.length; lag++) {
        if (this.context.machines.catalogues.at(log.at(-1 - lag)).state.index < host.savedIndex) break;
        offer('recover', {
          id,
          text: `starts, ${lag} entries behind`,
          run: (next, own) => startProcess(next, own, lag),
        });
      }
      if (id === suspected) offer('recover', { id, text: 'is heard again', run: endSuspicion });
      if (world.lagOf(host) > 0) offer('apply', { id, text: 'applies an entry of the catalogue', run: applyEntry });
      if (status === 'up' && this.#isSlow('changed', host) && host.seen !== world.factsIdOf(host)) {
        offer('changed', { id, text: 'notices the changes', run: (next, own) => next.announceChanges(own) });
      }
    }
    for (const host of world.hosts) offerHostSteps(world, host, offer);
    for (const group of world.groups) offerGroupSteps(world, group, offer);
  }

  #isSlow(activity: Activity, { id }: Host): boolean {
    return this.#laneOf(activity, id).isSlow;
  }

  #laneOf(activity: Activity, id: NodeId): Lane {
    let lanes = this.#lanes.get(activity);
    if (lanes === undefined) {
      lanes = HOSTS.map((host) => {
        // Any candidate may win.
        const lane = activity === 'elect' ? activity : `${activity} ${host}`;
        return { lane, isSlow: this.#slow.has(activity) || this.#slow.has(lane) };
      });
      this.#lanes.set(activity, lanes);
    }
    return required(lanes[HOSTS.indexOf(id)]);
  }

  #after(world: World, { action, lane, isFault }: Choice): World {
    const { faults, mostFaults } = this.#configuration;
    const next = new World(world);
    const { schedule, shared } = next;
    if (isFault) schedule.faults += 1;
    if (lane !== undefined && schedule.delayed.includes(lane))
      schedule.delayed = schedule.delayed.filter((other) => other !== lane);
    action.run(next, next.host(action.id));
    // These two are part of the step that causes them, unless they are slow.
    for (const host of next.hosts) {
      if (isBehind(next, host) && !this.#isSlow('learn', host)) catchUp(next, host);
      if (host.status === 'up' && !this.#isSlow('changed', host)) next.announceChanges(host);
    }
    const mayCrash = schedule.faults < mostFaults && (faults.includes('crash') || faults.includes('damage'));
    const needed = 1 + Math.max(...shared.lags);
    if (shared.log.length > needed && !mayCrash && next.hosts.every(({ status }) => status !== 'down'))
      shared.log = shared.log.slice(-needed);
    return next;
  }

  // ---------------------------------------------------------------- encoding

  #decode(state: Uint32Array): World {
    return new World({
      context: this.context,
      schedule: this.#schedules.at(state[0]),
      shared: this.#shared.at(state[1]),
      groups: this.#groups.at(state[2]),
      hosts: this.#ids.map((_, index) => this.#hosts.at(state[3 + index])),
    });
  }

  /** @param before the world that `state` holds, whose unchanged parts keep their ids. */
  #encode(world: World, state: Uint32Array, before?: World): Uint32Array {
    if (differs(world.schedule, before?.schedule)) state[0] = this.#schedules.idOf(world.schedule);
    if (differs(world.shared, before?.shared)) state[1] = this.#shared.idOf(world.shared);
    if (world.groups !== before?.groups) state[2] = this.#groups.idOf(world.groups);
    world.hosts.forEach((host, index) => {
      if (differs(host, before?.hosts[index])) state[3 + index] = this.#hosts.idOf(host);
    });
    return state;
  }
}

const FINISH: Action = {
  id: required(HOSTS[0]),
  text: 'and the other hosts have no step left',
  run: (world) => {
    const work = needsOperator(world) ? undefined : unfinishedWork(world);
    if (work !== undefined) world.violation = `${INVARIANTS.converges}: ${work}`;
  },
};

function endSuspicion({ shared }: World): void {
  shared.suspected = undefined;
}

function differs<Part extends object>(part: Part, before: Part | undefined): boolean {
  if (before === undefined) return true;
  for (const key in part) if (part[key] !== before[key]) return true;
  return false;
}
