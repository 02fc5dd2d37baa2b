import type { Instant } from '../../../../src/base/instants.ts';
import type { Message } from '../../../../src/base/messages.ts';
import { type NodeId, parseNodeId } from '../../../../src/base/names.ts';
import type { Effect, Sending } from '../../../../src/election/core/effects.ts';
import { Elector, type ElectorOptions } from '../../../../src/election/core/elector.ts';
import type { Input } from '../../../../src/election/core/inputs.ts';
import { type Settings, settle } from '../../../../src/election/core/options.ts';
import { Host } from '../../../verification/simulation/cores/host.ts';
import type { Links, Weather } from '../../../verification/simulation/cores/links.ts';
import type { Timeline } from '../../../verification/simulation/cores/timeline.ts';
import { Disk, type Stored, type WriteFate } from './disk.ts';
import type { Invariants } from './invariants.ts';
import type { Fault, MachinePlan, WorldPlan } from './plan.ts';

/** Creates an elector: the real class, or a mutant. */
export type MakeElector = (start: ElectorOptions) => Elector;

/** The parts of a world that its machines share. */
export interface Surroundings {
  readonly timeline: Timeline;
  readonly links: Links;
  /** All machines, including this one. */
  readonly machines: readonly Machine[];
  readonly weather: Weather<Fault>;
  readonly random: () => number;
  readonly makeElector: MakeElector | undefined;
  /** Term and vote do not survive a restart, which violates rule 1. */
  readonly forgetsDisk: boolean;
}

const WRITE_FAILURE_RATE = 0.02;
const LATE_WRITE_RATE = 0.3;
/** Longer than a round of votes, and sometimes longer than an election timeout. */
const MAX_WRITE_MS = 700;

type Command = Input extends infer One ? (One extends Instant ? Omit<One, keyof Instant> : never) : never;

/** A machine with two clocks, a disk and at most one process, which is a bare elector. */
export class Machine {
  readonly id: NodeId;
  readonly plan: MachinePlan;
  stored: Stored = { term: 0, votedFor: undefined, isNew: true };

  readonly #settings: Settings;
  readonly #surroundings: Surroundings;
  #invariants: Invariants | undefined;
  #elector: Elector | undefined;
  #disk: Disk;
  readonly #host: Host<Message>;

  constructor(plan: MachinePlan, { cluster, timings, preVote }: WorldPlan, surroundings: Surroundings) {
    this.id = parseNodeId(plan.id);
    this.plan = plan;
    const { observer, priority } = plan;
    this.#settings = settle(this.id, { cluster, timings, preVote, observer, priority });
    this.#surroundings = surroundings;
    const { timeline, random } = surroundings;
    this.#host = new Host({
      timeline,
      random,
      rate: plan.rate,
      receive: (message) => this.#receive(message),
      wake: () => this.command({ kind: 'deadline' }),
      // The application may call `isLeader()` before any input is handled, so the clocks alone must get it right.
      onResume: () => this.#invariants?.checkLeases(),
    });
    this.#disk = this.#openDisk();
  }

  watch(invariants: Invariants): void {
    this.#invariants = invariants;
  }

  get elector(): Elector | undefined {
    return this.#elector;
  }

  /** Whether this machine's `isLeader()` is currently true. False while it sleeps, because nothing can call it then. */
  get leads(): boolean {
    return !this.asleep && (this.#elector?.isLeader(this.#host.instant()) ?? false);
  }

  get asleep(): boolean {
    return this.#host.asleep;
  }

  // ---------------------------------------------------------------- lifecycle

  start(): void {
    if (this.#elector === undefined) this.#host.boot(() => this.#boot());
  }

  #boot(): void {
    if (this.#elector !== undefined) return;
    const { random, makeElector = (start: ElectorOptions) => new Elector(start), forgetsDisk } = this.#surroundings;
    if (forgetsDisk) this.stored = { term: 0, votedFor: undefined, isNew: false };
    this.#invariants?.onStart(this);
    this.#elector = makeElector({
      settings: this.#settings,
      rng: { next: random },
      incarnation: 1 + Math.floor(random() * 2 ** 40),
      recovered: this.stored,
    });
    this.#disk = this.#openDisk();
    this.#handle({ kind: 'start' });
  }

  /** Kills the process, without a graceful shutdown. */
  kill(): void {
    if (this.#elector !== undefined) this.#disk.die();
    this.#elector = undefined;
    this.#host.stop();
  }

  /** Blocks the event loop. */
  block(forMs: number): void {
    this.#host.block(forMs);
  }

  /** Suspends the machine, which stops its monotonic clock. */
  suspend(forMs: number): void {
    this.#host.suspend(forMs);
  }

  stepWallClock(byMs: number): void {
    this.#host.stepWallClock(byMs);
  }

  command(command: Command): void {
    if (this.#elector !== undefined && !this.#host.blocked) this.#handle(command);
  }

  arrive(message: Message): void {
    if (this.#elector !== undefined) this.#host.arrive(message);
  }

  #receive(message: Message): void {
    if (this.#elector !== undefined) this.#handle({ kind: 'message', message, grantVote: true });
  }

  // ---------------------------------------------------------------- process

  #handle(command: Command): void {
    const elector = this.#elector;
    if (elector === undefined) return;
    const outcome = elector.handle({ ...command, ...this.#host.instant() });
    for (const effect of outcome.effects) this.#apply(effect);
    this.#host.setAlarm(outcome.nextDeadlineMs);
  }

  #apply(effect: Effect): void {
    switch (effect.kind) {
      case 'persist':
        this.#disk.write(effect);
        break;
      case 'broadcast':
      case 'send':
        this.#disk.carryWhenDurable(effect);
        break;
      case 'stateChange':
        this.#invariants?.onStateChange(this, effect);
        break;
      case 'report':
        this.#invariants?.onReport(this, effect.code, effect.text);
        break;
      case 'leaderChange':
        break;
    }
  }

  // ---------------------------------------------------------------- disk

  #openDisk(): Disk {
    const { timeline } = this.#surroundings;
    return new Disk({
      timeline,
      fate: () => this.#fateOfWrite(),
      store: (state) => this.#store(state),
      carry: (sending) => this.#carry(sending),
      ended: (end) => this.#handle(end),
      whenFree: (act) => this.#host.whenFree(act),
    });
  }

  #fateOfWrite(): WriteFate {
    const { weather, random } = this.#surroundings;
    const fails = weather.brings('persistFailure') && random() < WRITE_FAILURE_RATE;
    const isLate = weather.brings('lateWrite') && random() < LATE_WRITE_RATE;
    if (fails) this.#invariants?.note('write failed');
    return { lastsMs: isLate ? random() * random() * MAX_WRITE_MS : 0, fails, isStored: !fails || random() < 0.5 };
  }

  #store({ term, votedFor, isNew }: Stored): void {
    this.#invariants?.onStore(this, term);
    this.stored = { term, votedFor, isNew };
  }

  #carry(sending: Sending): void {
    const { links, machines } = this.#surroundings;
    this.#invariants?.onSend(this, sending);
    for (const peer of machines) {
      if (peer === this || (sending.kind === 'send' && peer.id !== sending.to)) continue;
      links.carry(this.id, peer.id, () => peer.arrive(sending.message));
    }
  }
}
