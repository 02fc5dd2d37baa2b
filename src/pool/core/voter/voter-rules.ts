import type { PoolName } from '../ids.js';
import { FirstStart } from '../list/first-start.js';
import { ListKeeper } from '../list/list-keeper.js';
import { Newcomer, type NewcomerStart } from '../list/newcomer.js';
import type { ListMessage } from '../messages.js';
import type { VoterSettings } from '../options.js';
import type { VoterMembershipKind, VoterStatus } from '../status.js';
import type { VoterDurableState } from './journal.js';
import { PoolVoting, type VoterMemory } from './pool-voting.js';
import type { VoterInput, VoterOutcome, VoterStart } from './voter-io.js';
import { VoterOutbox } from './voter-outbox.js';

/** The most pools that one voter serves at a time (rule P11, limits). */
const MAX_POOLS = 10_000;

/**
 * The rules of one voter: a state machine without a clock, a timer or IO of its own. Everything that it does is the
 * {@link VoterOutcome} of a {@link VoterInput}.
 *
 * ```text
 * VoterRules ── FirstStart           until all voters have met (rule P9, first start)
 *       ├────── Newcomer             until a voter with a new directory has a seat (rule P9, lost disk)
 *       ├────── ListKeeper           accepts and takes over other lists of voters
 *       ├────── PoolVoting           for each pool: frames, votes, answers
 *       │         ├── Sessions       the members that it knows
 *       │         └── Elections      the member that it stands by in each, and the next to invite
 *       ├────── VoterDurableState    what it remembers after a crash
 *       └────── VoterOutbox          its effects, in order
 * ```
 */
export class VoterRules {
  readonly settings: VoterSettings;
  readonly #durable: VoterDurableState;
  readonly #outbox: VoterOutbox;
  readonly #memory: VoterMemory;
  readonly #firstStart: FirstStart;
  readonly #newcomer: Newcomer;
  readonly #listKeeper: ListKeeper;
  readonly #pools = new Map<PoolName, PoolVoting>();
  /** The time of the next search for elections that nobody wants. */
  #tidyMs = Number.POSITIVE_INFINITY;

  constructor({ settings, incarnation, durable }: VoterStart) {
    this.settings = settings;
    this.#durable = durable;
    this.#outbox = new VoterOutbox(durable);
    this.#firstStart = this.createFirstStart(this.#outbox, durable);
    this.#newcomer = this.createNewcomer({ settings, durable, outbox: this.#outbox, proposer: incarnation });
    this.#listKeeper = this.createListKeeper(this.#outbox, durable);
    this.#memory = {
      settings,
      durable,
      outbox: this.#outbox,
      epoch: incarnation,
      votesFromMs: Number.POSITIVE_INFINITY,
      promiseWrite: 0,
      outOfStepMs: Number.NEGATIVE_INFINITY,
    };
  }

  protected createFirstStart(outbox: VoterOutbox, durable: VoterDurableState): FirstStart {
    return new FirstStart(this.settings, durable, outbox);
  }

  protected createNewcomer(start: NewcomerStart): Newcomer {
    return new Newcomer(start);
  }

  protected createListKeeper(outbox: VoterOutbox, durable: VoterDurableState): ListKeeper {
    return new ListKeeper(this.settings, durable, outbox);
  }

  protected createPool(pool: PoolName, memory: VoterMemory): PoolVoting {
    return new PoolVoting(pool, memory);
  }

  /**
   * Returns the milliseconds after a start in which it votes for nobody, since it has forgotten its promises. Those of
   * its last run may have been longer than the ones it makes now (rule P4, promise).
   */
  protected waitAfterStartMs(): number {
    return Math.max(this.settings.promiseMs, this.#durable.promiseMs);
  }

  /** Takes one input, and returns its effects. */
  handle(input: VoterInput): VoterOutcome {
    const { nowMs } = input;
    switch (input.kind) {
      case 'start':
        this.#start(nowMs);
        break;
      case 'frame':
        // Until all voters have met, nobody can vote, and members get no answer. Nor do they get any from a voter that
        // was replaced.
        if (this.#durable.hasBegun && this.#durable.isListed) this.#poolOf(input.pool)?.takeFrame(input.frame, nowMs);
        break;
      case 'introduction': {
        const { hasBegun, list } = input.introduction;
        if (hasBegun && list !== undefined) this.#listKeeper.takeOver(list);
        this.#firstStart.hear(input.introduction, nowMs);
        break;
      }
      case 'listMessage':
        this.#hearOfList(input.message, nowMs);
        break;
      case 'deadline':
        this.#wake(nowMs);
        break;
    }
    this.#newcomer.goOn(nowMs);
    this.#listKeeper.goOn(nowMs);
    return { effects: this.#outbox.drain(), nextDeadlineMs: this.#nextDeadlineMs() };
  }

  status(nowMs: number): VoterStatus {
    const { votesFromMs, outOfStepMs } = this.#memory;
    const { hasBegun, isListed, list } = this.#durable;
    const votes = hasBegun && isListed && nowMs >= votesFromMs;
    return {
      id: this.settings.id,
      list: hasBegun ? list : undefined,
      membership: this.#membership(),
      waitsFor: [...this.#firstStart.waitsFor, ...this.#newcomer.waitsFor],
      votes,
      inStepMs: votes ? nowMs - Math.max(votesFromMs, outOfStepMs) : undefined,
      pools: [...this.#pools.values()].map((pool) => pool.status(nowMs)),
    };
  }

  #membership(): VoterMembershipKind {
    if (this.#newcomer.isActive) return 'joining';
    if (!this.#durable.hasBegun) return 'meeting';
    return this.#durable.isListed ? 'listed' : 'replaced';
  }

  #hearOfList(message: ListMessage, nowMs: number): void {
    if (message.kind === 'listRequest') {
      this.#listKeeper.hear(message);
      return;
    }
    const waitMs = this.#newcomer.hear(message, nowMs);
    if (waitMs === undefined) return;
    this.#memory.votesFromMs = nowMs + waitMs;
    this.#firstStart.start(nowMs);
  }

  #start(nowMs: number): void {
    this.#memory.votesFromMs = nowMs + this.waitAfterStartMs();
    this.#tidyMs = nowMs + this.settings.forgetAfterMs;
    for (const pool of this.#durable.pools()) this.#poolOf(pool);
    this.#listKeeper.start();
    this.#firstStart.start(nowMs);
  }

  #wake(nowMs: number): void {
    this.#firstStart.onDeadline(nowMs);
    for (const pool of this.#pools.values()) if (nowMs >= pool.nextDeadlineMs()) pool.wake(nowMs);
    if (nowMs < this.#tidyMs) return;
    this.#tidyMs = nowMs + this.settings.forgetAfterMs;
    for (const pool of this.#pools.values()) pool.forgetElections();
  }

  #poolOf(name: PoolName): PoolVoting | undefined {
    const known = this.#pools.get(name);
    if (known !== undefined || this.#pools.size >= MAX_POOLS) return known;
    const pool = this.createPool(name, this.#memory);
    this.#pools.set(name, pool);
    return pool;
  }

  #nextDeadlineMs(): number {
    const listMs = Math.min(this.#newcomer.nextDeadlineMs, this.#listKeeper.nextDeadlineMs);
    let nextMs = Math.min(this.#firstStart.nextDeadlineMs, listMs, this.#tidyMs);
    for (const pool of this.#pools.values()) nextMs = Math.min(nextMs, pool.nextDeadlineMs());
    return nextMs;
  }
}
