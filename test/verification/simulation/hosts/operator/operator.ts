import { GraftError } from '../../../../../src/base/errors.ts';
import { WRITE_STEPS } from '../../../../../src/testing/engine/plan.ts';
import { PlanRandom, seededRng } from '../../../../../src/testing/random.ts';
import type { HostMachine } from '../machine.ts';
import type { Action } from './plan.ts';
import type { OperatorWorld } from './world.ts';

type Host = HostMachine['host'];

/** One execution of an action. */
interface Attempt extends Action {
  readonly random: PlanRandom;
  readonly signal?: AbortSignal;
}

/** After these errors, and after an abort, a call may or may not take effect. */
const UNCERTAIN: ReadonlySet<string> = new Set(['OUTCOME_UNKNOWN', 'NODE_CLOSED']);
const LONGEST_DELAY_MS = 4_000;
const MOST_SYNCS = 60;
const INTERRUPTIONS = {
  abort: 3,
  crash: 4,
  crashAtWrite: 2,
  isolate: 3,
  pause: 1,
  restart: 1,
  failWrites: 2,
  hangWrites: 1,
};

/** Makes the calls of a plan through the public API, without checking first whether they are wise. */
export class Operator {
  /** The hosts whose removal was cancelled. If that came too late, `add` has reserved the id of a host that is off. */
  readonly readded = new Set<string>();
  readonly #world: OperatorWorld;

  constructor(world: OperatorWorld) {
    this.#world = world;
  }

  perform(action: Action): void {
    const world = this.#world;
    const { manner, name } = action;
    const random = new PlanRandom(seededRng(action.salt));
    const [via, other] = [world.machine(action.via), world.machine(action.whom)];
    const attempt = { ...action, whom: other.id, random };
    const aborts = new AbortController();
    const again = (): void => this.#begin(random.pick([via, other]), attempt);
    this.#begin(via, { ...attempt, signal: aborts.signal });
    if (manner === 'twice') this.#meanwhile(random, again);
    else if (manner !== 'once') {
      this.#meanwhile(random, () => {
        this.#interrupt(random.pick([via, via, other]), aborts, random);
        if (manner === 'interrupted and repeated') world.later(random.upTo(LONGEST_DELAY_MS), again);
      });
    }
    if (action.kind !== 'create') this.#meanwhile(random, () => this.#use(name, random));
  }

  /** Runs `step` at some point of the operation that begins now. Early points are likelier, since many operations are short. */
  #meanwhile(random: PlanRandom, step: () => void): void {
    if (random.chance(0.3)) this.#world.later(LONGEST_DELAY_MS ** random.upTo(1), step);
    else this.#world.afterSyncs(random.upTo(random.upTo(MOST_SYNCS)), step);
  }

  #interrupt({ id, process }: HostMachine, aborts: AbortController, random: PlanRandom): void {
    const world = this.#world;
    const kind = world.plan.hasOutage ? 'abort' : random.weighted(INTERRUPTIONS);
    if (kind === 'abort') {
      aborts.abort();
      return;
    }
    if (kind === 'crash' && world.isCalling(process)) world.note('a host is killed during a call');
    const [how, step] = [random.pick(['kill', 'powerCut'] as const), Math.floor(random.upTo(WRITE_STEPS + 1))];
    world.strike({
      kind,
      whom: id,
      how,
      step,
      ways: random.pick(['both', 'in', 'out']),
      forMs: random.upTo(2 * LONGEST_DELAY_MS),
    });
  }

  /** A client uses the group while the operation is in progress. */
  #use(name: string, random: PlanRandom): void {
    const world = this.#world;
    const { traffic, clients, serving } = world;
    const holders = serving.filter(({ host }) => host?.peek(name) !== undefined);
    const peeks = random.chance(0.5);
    void world.call(random.pick(holders.length > 0 ? holders : serving), 'use', async (host) => {
      const handle = (peeks && host.peek(name)) || (await clients.open(host, name, { create: false }));
      await Promise.all([traffic.write(handle), traffic.read(handle)]);
    });
  }

  #begin(via: HostMachine, attempt: Attempt): void {
    const world = this.#world;
    const { kind, whom, random } = attempt;
    if (kind === 'removeAllHosts') void this.#removeAllHosts(attempt);
    else {
      const what = { refillAll: 'refill', cancelRemoval: 'removeHost' }[kind] ?? kind;
      for (const machine of kind === 'refillAll' ? world.serving : [via]) {
        void world.call(machine, what, (host) => this.#call(host, { ...attempt, kind: what }));
      }
    }
    if (kind !== 'cancelRemoval') return;
    this.#meanwhile(random, () => {
      void world.call(via, kind, async (host) => {
        if (!host.status().retiring.includes(whom)) return false;
        this.readded.add(whom);
        return await host.members.add(whom);
      });
    });
  }

  /** @returns false if there was nothing to do. */
  async #call(host: Host, attempt: Attempt): Promise<unknown> {
    const { clients, traffic } = this.#world;
    const { kind, name, voters, copies, signal } = attempt;
    switch (kind) {
      case 'create':
        return await this.#create(host, attempt);
      case 'remove':
      case 'recreate':
        this.#world.working.delete(name);
        await clients.remove(host, name);
        return kind === 'remove' || (!clients.isStopped && (await this.#create(host, attempt)));
      case 'move':
        return await this.#place(attempt, () => host.move(name, { voters, copies, signal }));
      case 'refill':
        return await host.refill(name, { signal });
      case 'backUp':
        return await traffic.backUp(await clients.open(host, name, { create: false, signal }), signal);
      case 'removeHost':
        return await this.#world.removeHost(host, attempt.whom);
      default:
        return traffic.backups.length > 0 && (await this.#restore(host, attempt));
    }
  }

  /** Creates the group, and then writes to it and backs it up on one of its hosts. */
  async #create(host: Host, { name, voters, copies, signal }: Attempt): Promise<void> {
    const world = this.#world;
    const { clients, traffic } = world;
    const end = world.targets.request(name, voters, copies);
    await clients.open(host, name, { voters, copies, signal }).catch((error) => {
      if (error.code !== 'NOT_HERE') throw error;
    });
    end('perhaps applied');
    const hosts =
      copies === undefined ? voters : world.machine(host.id).program?.facts.catalogue.listings.get(name)?.voters;
    void world.call(world.machine(hosts?.[0] ?? host.id), 'backUp', async (holder) => {
      const handle = await clients.open(holder, name, { create: false });
      await traffic.write(handle);
      await traffic.backUp(handle);
    });
  }

  async #place(
    { name, voters, copies }: Attempt,
    call: () => Promise<void>,
    options?: { replace: boolean },
  ): Promise<void> {
    const end = this.#world.targets.request(name, voters, copies, options);
    try {
      await call();
      end('applied');
    } catch (error) {
      if (isRefusal(error)) end('refused');
      throw error;
    }
  }

  async #restore(host: Host, attempt: Attempt): Promise<void> {
    const world = this.#world;
    const { restores, backups } = world.traffic;
    const { kind, name, voters, copies, signal, random } = attempt;
    const replace = kind !== 'restoreIfAbsent';
    const restore = restores.begin({
      ...{ name, replace, backup: random.pick(backups), isReadable: kind !== 'restoreUnreadable' },
      countTarget: () => {
        const targets = voters ? [voters] : [world.plan.founders, ...(replace ? world.targets.pinsOf(name) : [])];
        const sizes = targets.map((ids) => ids.filter((id) => !world.leaving.has(world.machine(id))).length);
        return copies ?? Math.min(...sizes);
      },
    });
    try {
      await this.#place(attempt, () => host.restore(name, restore.file, { voters, copies, replace, signal }), {
        replace,
      });
    } catch (error) {
      if (isRefusal(error)) restores.refused(restore, error.code);
      throw error;
    }
    restores.resolved(restore);
    if (voters?.includes(host.id) === false) world.note('a host outside voters restores a group');
  }

  /** Goes on to the next host whatever the last call has said. */
  async #removeAllHosts({ random, signal }: Attempt): Promise<void> {
    const world = this.#world;
    for (const id of world.plan.founders) {
      if (signal?.aborted || world.clients.isStopped) return;
      const others = world.serving.filter((machine) => machine.id !== id);
      const via = random.pick(others.length > 0 ? others : world.serving);
      await world.call(via, 'removeHost', (host) => world.removeHost(host, id));
    }
  }
}

function isRefusal(error: unknown): error is GraftError {
  return error instanceof GraftError && !UNCERTAIN.has(error.code);
}
