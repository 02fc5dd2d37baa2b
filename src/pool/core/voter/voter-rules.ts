import type { NodeId } from '../../../base/names.ts';
import type { PoolName } from '../ids.ts';
import type { Introduction, ListMessage } from '../messages.ts';
import type { VoterSettings } from '../options.ts';
import { FirstStart, Newcomer, type NewcomerOptions } from '../reconfiguration/first-start.ts';
import { ListAcceptor } from '../reconfiguration/list-acceptor.ts';
import { SetGuard } from '../reconfiguration/set-guard.ts';
import { introductionOf } from '../reconfiguration/voter-sets.ts';
import type { VoterMembershipKind, VoterStatus } from '../status.ts';
import type { VoterDurableState } from './journal.ts';
import { PoolVoting, type VoterContext } from './pool-voting.ts';
import type { VoterInput, VoterOutcome, VoterRulesOptions } from './voter-io.ts';
import { VoterOutbox } from './voter-io.ts';

/** Per voter (rule P11, limits). A pool is never forgotten, since its floor must outlive its elections (rule P2). */
const MAX_POOLS = 10_000;

/**
 * The state machine of a voter. It has no clock, timer or I/O of its own.
 *
 * ```text
 * VoterRules ── FirstStart         bootstrapping (rule P9, first start)
 *       ├────── Newcomer           joining a running set with a new directory (rule P9, lost disk)
 *       ├────── ListAcceptor       accepting and adopting changes of the voter list
 *       ├────── SetGuard           keeping other voter sets away from these three (rule P13, voter sets)
 *       ├────── PoolVoting         per pool: heartbeats, votes and grants
 *       │         ├── Sessions     the known members
 *       │         └── Elections    who holds each grant, and whom to invite next
 *       └────── VoterDurableState  what survives a crash
 * ```
 */
export class VoterRules {
  readonly settings: VoterSettings;
  readonly #durable: VoterDurableState;
  readonly #outbox: VoterOutbox;
  readonly #context: VoterContext;
  readonly #firstStart: FirstStart;
  readonly #newcomer: Newcomer;
  readonly #listAcceptor: ListAcceptor;
  readonly #setGuard: SetGuard;
  readonly #pools = new Map<PoolName, PoolVoting>();
  /** When to look for elections to forget. */
  #cleanupMs = Number.POSITIVE_INFINITY;
  #reportedFull = false;

  constructor({ settings, incarnation, durable }: VoterRulesOptions) {
    this.settings = settings;
    this.#durable = durable;
    this.#outbox = new VoterOutbox(durable);
    this.#firstStart = this.createFirstStart(this.#outbox, durable);
    this.#newcomer = this.createNewcomer({ settings, durable, outbox: this.#outbox, proposer: incarnation });
    this.#listAcceptor = this.createListAcceptor(this.#outbox, durable);
    this.#setGuard = this.createSetGuard(this.#outbox, durable);
    this.#context = {
      settings,
      durable,
      outbox: this.#outbox,
      epoch: incarnation,
      votesFromMs: Number.POSITIVE_INFINITY,
      promiseWrite: 0,
      hearsForeignSet: false,
      outOfStepMs: Number.NEGATIVE_INFINITY,
    };
  }

  protected createFirstStart(outbox: VoterOutbox, durable: VoterDurableState): FirstStart {
    return new FirstStart(this.settings, durable, outbox);
  }

  protected createNewcomer(options: NewcomerOptions): Newcomer {
    return new Newcomer(options);
  }

  protected createListAcceptor(outbox: VoterOutbox, durable: VoterDurableState): ListAcceptor {
    return new ListAcceptor(this.settings, durable, outbox);
  }

  protected createSetGuard(outbox: VoterOutbox, durable: VoterDurableState): SetGuard {
    return new SetGuard(this.settings, durable, outbox);
  }

  protected createPool(pool: PoolName, context: VoterContext): PoolVoting {
    return new PoolVoting(pool, context);
  }

  /**
   * How long the voter abstains after a start, having forgotten its grants. Those of its last run may have been longer
   * than the ones it makes now (rule P4, promise).
   */
  protected waitAfterStartMs(): number {
    return Math.max(this.settings.promiseMs, this.#durable.promiseMs);
  }

  handle(input: VoterInput): VoterOutcome {
    const { nowMs } = input;
    switch (input.kind) {
      case 'start':
        this.#start(nowMs);
        break;
      case 'frame':
        this.#context.hearsForeignSet = this.foreignVoters(nowMs).length > 0;
        // Members get no response before the voters have bootstrapped, or from a replaced voter.
        if (this.#durable.hasBegun && this.#durable.isListed) this.#poolOf(input.pool)?.onFrame(input.frame, nowMs);
        break;
      case 'introduction':
        this.#onIntroduction(input.introduction, nowMs);
        break;
      case 'listMessage':
        this.#onListMessage(input.message, nowMs);
        break;
      case 'foundingMark':
        this.#firstStart.onFoundingMark(input.isPresent, nowMs);
        break;
      case 'deadline':
        this.#onDeadline(nowMs);
        break;
    }
    this.#newcomer.abandonUnless((list) => this.#setGuard.isOwn(list, nowMs));
    this.#newcomer.advance(nowMs);
    this.#listAcceptor.advance(nowMs);
    return { effects: this.#outbox.drain(), nextDeadlineMs: this.#nextDeadlineMs() };
  }

  status(nowMs: number): VoterStatus {
    const { votesFromMs, outOfStepMs } = this.#context;
    const { hasBegun, isListed, list } = this.#durable;
    const votes = hasBegun && isListed && nowMs >= votesFromMs;
    return {
      id: this.settings.id,
      list: hasBegun ? list : undefined,
      membership: this.#membership(),
      waitsFor: [...this.#firstStart.waitsFor, ...this.#newcomer.waitsFor],
      ...(this.#firstStart.awaitsCluster && { awaitsCluster: true }),
      votes,
      inStepMs: votes ? nowMs - Math.max(votesFromMs, outOfStepMs) : undefined,
      pools: [...this.#pools.values()].map((pool) => pool.status(nowMs)),
    };
  }

  /** What this voter knows about the members of a pool, for queries. */
  directoryOf(pool: PoolName): Pick<PoolVoting, 'members' | 'leaders' | 'changes'> | undefined {
    return this.#pools.get(pool);
  }

  foreignVoters(nowMs: number): readonly NodeId[] {
    return this.#setGuard.foreignVoters(nowMs);
  }

  #membership(): VoterMembershipKind {
    if (this.#newcomer.isActive) return 'joining';
    if (!this.#durable.hasBegun) return 'meeting';
    return this.#durable.isListed ? 'listed' : 'replaced';
  }

  #onIntroduction(introduction: Introduction, nowMs: number): void {
    const { voter, hasBegun, list } = introduction;
    if (hasBegun && list !== undefined) {
      if (!this.#setGuard.admits(voter, list, nowMs)) return;
      this.#listAcceptor.adopt(list);
    } else if (this.#setGuard.blocksFirstStart(nowMs)) return;
    this.#firstStart.receive(introduction, nowMs);
  }

  #onListMessage(message: ListMessage, nowMs: number): void {
    if (message.kind === 'listRequest') {
      if (message.list === undefined || this.#setGuard.isOwn(message.list, nowMs)) this.#listAcceptor.receive(message);
      // The proposer may be a new directory of this set that has only seen a stray voter so far.
      else if (this.#durable.hasBegun) this.#outbox.introduce(introductionOf(this.settings.id, this.#durable));
      return;
    }
    if (!this.#setGuard.admits(message.voter, message.list, nowMs)) return;
    const waitMs = this.#newcomer.receive(message, nowMs);
    if (waitMs === undefined) return;
    this.#context.votesFromMs = nowMs + waitMs;
    this.#firstStart.start(nowMs);
  }

  #start(nowMs: number): void {
    this.#context.votesFromMs = nowMs + this.waitAfterStartMs();
    this.#cleanupMs = nowMs + this.settings.forgetAfterMs;
    for (const pool of this.#durable.pools()) this.#poolOf(pool);
    this.#listAcceptor.start();
    this.#firstStart.start(nowMs);
  }

  #onDeadline(nowMs: number): void {
    if (this.#setGuard.blocksFirstStart(nowMs)) this.#firstStart.blockSoloStart();
    this.#firstStart.onDeadline(nowMs);
    for (const pool of this.#pools.values()) if (nowMs >= pool.nextDeadlineMs()) pool.onDeadline(nowMs);
    if (nowMs < this.#cleanupMs) return;
    this.#cleanupMs = nowMs + this.settings.forgetAfterMs;
    for (const pool of this.#pools.values()) pool.forgetElections();
  }

  #poolOf(name: PoolName): PoolVoting | undefined {
    const known = this.#pools.get(name);
    if (known !== undefined) return known;
    if (this.#pools.size >= MAX_POOLS) {
      const text =
        `pool ${name} gets no response, since a voter serves ${MAX_POOLS} pool names at most and never forgets one: ` +
        'reuse an earlier name, or start other voters in another NATS account';
      if (!this.#reportedFull) this.#outbox.report('POOL_FULL', text);
      this.#reportedFull = true;
      return undefined;
    }
    const pool = this.createPool(name, this.#context);
    this.#pools.set(name, pool);
    return pool;
  }

  #nextDeadlineMs(): number {
    const listMs = Math.min(this.#newcomer.nextDeadlineMs, this.#listAcceptor.nextDeadlineMs);
    let nextMs = Math.min(this.#firstStart.nextDeadlineMs, listMs, this.#cleanupMs);
    for (const pool of this.#pools.values()) nextMs = Math.min(nextMs, pool.nextDeadlineMs());
    return nextMs;
  }
}
