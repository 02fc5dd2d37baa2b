import type { NodeId } from '../../../base/names.ts';
import type { VoterList } from '../messages.ts';
import { intervalsOf, type VoterSettings } from '../options.ts';
import type { VoterDurableState } from '../voter/journal.ts';
import type { VoterOutbox } from '../voter/voter-io.ts';
import { describeSet, isSameSet, type ObservedSet, ObservedSets } from './voter-sets.ts';

/** The evidence that a set is the one that a new directory was meant for. The strongest wins. */
const FIT = Object.freeze({ none: 0, sharesName: 1, listsJournal: 2 });

/**
 * Filters out and reports the messages of other voter sets (rule P13, voter sets). Without it, a voter would take a
 * foreign list with a higher number for its own next one, and permanently record that it was removed.
 */
export class SetGuard {
  readonly #settings: VoterSettings;
  readonly #durable: VoterDurableState;
  readonly #outbox: VoterOutbox;
  /** All sets seen before this voter bootstrapped, and the foreign ones since. */
  readonly #sets = new ObservedSets();

  constructor(settings: VoterSettings, durable: VoterDurableState, outbox: VoterOutbox) {
    this.#settings = settings;
    this.#durable = durable;
    this.#outbox = outbox;
  }

  foreignVoters(nowMs: number): readonly NodeId[] {
    return this.#sets.all.filter(({ list }) => !this.isOwn(list, nowMs)).flatMap((set) => set.aliveVoters(nowMs));
  }

  /** Bootstrapping must wait if it would create a second set beside a running one. */
  blocksFirstStart(nowMs: number): boolean {
    return this.#durable.list === undefined && this.#sets.all.some((set) => set.aliveVoters(nowMs).length > 0);
  }

  /** Records a bootstrapped voter's list, and returns whether its message may be processed. */
  admits(voter: NodeId, list: VoterList, nowMs: number): boolean {
    if (this.#durable.hasBegun && this.isOwn(list, nowMs)) return true;
    const set = this.#sets.of(list, nowMs);
    set.receive(voter, list, nowMs, 2 * intervalsOf(this.#settings.promiseMs).presenceMs);
    if (this.isOwn(list, nowMs)) return true;
    if (set.tryReport('foreign', nowMs)) this.#outbox.report('FOREIGN_VOTER', this.#describe(voter, set));
    return false;
  }

  /**
   * Whether a list belongs to this voter's set. Before bootstrapping, that is the set that fits best, or none while two
   * that fit equally well are alive.
   */
  isOwn(list: VoterList, nowMs: number): boolean {
    const { hasBegun, list: own } = this.#durable;
    if (hasBegun && own !== undefined) return isSameSet(own, list);
    const fit = this.#fitOf(this.#sets.all.find((set) => isSameSet(set.list, list))?.list ?? list);
    // A voter with `add` need not know the current names.
    if (fit === FIT.none && !this.#settings.add && !this.#durable.isNewcomer) return false;
    return this.#sets.all.every((other) => {
      if (isSameSet(other.list, list)) return true;
      const otherFit = this.#fitOf(other.list);
      return otherFit < fit || (otherFit === fit && other.aliveVoters(nowMs).length === 0);
    });
  }

  #fitOf({ seats }: VoterList): number {
    if (seats.some(({ journal }) => journal === this.#durable.journal.id)) return FIT.listsJournal;
    return seats.some(({ voter }) => this.#settings.voters.includes(voter)) ? FIT.sharesName : FIT.none;
  }

  #describe(voter: NodeId, { list }: ObservedSet): string {
    const { hasBegun, list: own } = this.#durable;
    const foreign = `voter ${voter} of ${describeSet(list)} uses this NATS account`;
    const remedy = 'Stop the voters that do not belong here, or point them at their own NATS servers';
    if (hasBegun && own !== undefined)
      return `${foreign} and is ignored: this voter belongs to ${describeSet(own)}. ${remedy}`;
    return (
      `${foreign}. ${this.#settings.id} has a new directory: it does not start a second set, and joins an existing one only ` +
      `if --voters (voters) clearly means that one. ${remedy}. Then restart this voter. If the new voters are to ` +
      'replace that set, restart the members too'
    );
  }
}
