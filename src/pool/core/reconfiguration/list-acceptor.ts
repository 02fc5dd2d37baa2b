import type { ListRequest, VoterList } from '../messages.ts';
import { intervalsOf, type VoterSettings } from '../options.ts';
import type { VoterDurableState } from '../voter/journal.ts';
import type { VoterOutbox } from '../voter/voter-io.ts';
import { introductionOf, journalOf } from './voter-sets.ts';

/**
 * A voter's Paxos acceptor role (rule P9, change of the list): it promises rounds, accepts the next list, and adopts
 * chosen ones. Each `protected` method holds one rule, so that a mutant can remove it.
 */
export class ListAcceptor {
  readonly #settings: VoterSettings;
  readonly #durable: VoterDurableState;
  readonly #outbox: VoterOutbox;
  /** When to ask again whether the accepted list was chosen; `Infinity` without an accepted list. */
  #askAgainMs = Number.POSITIVE_INFINITY;

  constructor(settings: VoterSettings, durable: VoterDurableState, outbox: VoterOutbox) {
    this.#settings = settings;
    this.#durable = durable;
    this.#outbox = outbox;
  }

  get nextDeadlineMs(): number {
    return this.#askAgainMs;
  }

  /** Reports that this directory was replaced or removed, which is permanent. */
  start(): void {
    if (this.#durable.hasBegun && !this.#durable.isListed) this.#reportReplaced();
  }

  /** Adopts a newer list whole, not just its number, so that a replaced voter learns that it no longer counts. */
  adopt(list: VoterList): void {
    const { hasBegun, isListed } = this.#durable;
    if (!hasBegun || list.number <= (this.#durable.list?.number ?? 0)) return;
    this.#outbox.record({ kind: 'list', list });
    if (isListed && !this.#durable.isListed) this.#reportReplaced();
  }

  receive({ round, list, next }: ListRequest): void {
    const durable = this.#durable;
    if (!durable.hasBegun) return;
    if (list !== undefined) this.adopt(list);
    if (!durable.isListed || durable.list === undefined) return;
    if (this.mayPromiseRound(round)) this.#outbox.record({ kind: 'round', round });
    const isOwner = round.number === durable.round.number && round.proposer === durable.round.proposer;
    const follows = list?.number === durable.list.number;
    if (next !== undefined && isOwner && follows && this.isAboveAllTerms(next)) this.#accept(round.number, next);
    this.#outbox.sendToVoters({
      kind: 'listReply',
      to: round.proposer,
      voter: this.#settings.id,
      journal: durable.journal.id,
      round: durable.round,
      list: durable.list,
      accepted: durable.accepted,
      greatestTerm: durable.greatestTerm(),
      promiseMs: Math.ceil(Math.max(this.#settings.promiseMs, durable.promiseMs)),
    });
  }

  /**
   * Polls the others for their list while this voter has accepted one that is not current. If it had missed the end of
   * the change, it would otherwise reject all terms of the new list forever.
   */
  advance(nowMs: number): void {
    if (!this.isInDoubt()) {
      this.#askAgainMs = Number.POSITIVE_INFINITY;
      return;
    }
    const { idleMs } = intervalsOf(this.#settings.promiseMs);
    if (nowMs >= this.#askAgainMs) this.#outbox.introduce(introductionOf(this.#settings.id, this.#durable));
    else if (this.#askAgainMs !== Number.POSITIVE_INFINITY) return;
    this.#askAgainMs = nowMs + idleMs;
  }

  protected isInDoubt(): boolean {
    return this.#durable.accepted !== undefined;
  }

  protected mayPromiseRound({ number }: ListRequest['round']): boolean {
    return number > this.#durable.round.number;
  }

  protected isAboveAllTerms({ number }: VoterList): boolean {
    return number > this.#durable.greatestTerm();
  }

  #accept(round: number, list: VoterList): void {
    if (this.#durable.accepted?.round !== round) this.#outbox.record({ kind: 'accepted', round, list });
  }

  #reportReplaced(): void {
    const { id } = this.#settings;
    const journal = this.#durable.list === undefined ? undefined : journalOf(this.#durable.list, id);
    const reason =
      journal === undefined
        ? `${id} was removed from the list of voters`
        : `another directory has replaced that of ${id}`;
    this.#outbox.report(
      'VOTER_REPLACED',
      `${reason}, so this one does not vote any more: stop this voter. If it should vote again, give it an empty ` +
        'directory, and start it with --replace or --add',
    );
  }
}
