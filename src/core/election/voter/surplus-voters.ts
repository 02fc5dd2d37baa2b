import type { NodeId } from '../../../base/names.js';
import { type DeadlineTable, DUE } from '../deadlines.js';
import type { Settings } from '../options.js';
import type { Outbox } from '../outbox.js';
import { RecentVoters } from './recent-voters.js';

/**
 * Finds out whether more voters are alive than the cluster's size (rule 3, cluster). Where voters are listed this is
 * not needed, since their ids decide who counts.
 */
export class SurplusVoters {
  readonly #settings: Settings;
  readonly #outbox: Outbox;
  readonly #deadlines: DeadlineTable;
  readonly #recentVoters: RecentVoters;
  #present = false;

  constructor(settings: Settings, outbox: Outbox, deadlines: DeadlineTable) {
    this.#settings = settings;
    this.#outbox = outbox;
    this.#deadlines = deadlines;
    const { membership, id, timings } = settings;
    this.#recentVoters = new RecentVoters(id, membership.size, timings.electionTimeoutMaxMs);
  }

  /** True while more voters than the size are known to be alive. */
  get present(): boolean {
    return this.#present;
  }

  /** Notes that a voter was heard. @returns true when there are too many from now on. */
  hear(voter: NodeId, nowMs: number): boolean {
    if (!this.#recentVoters.hear(voter, nowMs)) return false;
    this.#deadlines.set(DUE.surplusVoters, nowMs + this.#settings.timings.electionTimeoutMaxMs);
    if (this.#present) return false;
    this.#present = true;
    const { id, membership } = this.#settings;
    const alive = [id, ...this.#recentVoters.alive(nowMs)];
    this.#outbox.report(
      'TOO_MANY_VOTERS',
      `cluster.size is ${membership.size} and ${alive.length} voters are alive (${alive.join(', ')}): ` +
        'nobody leads while this lasts; stop the surplus ones, make them observers, or list cluster.voters. ' +
        "Another service may use this cluster's name",
    );
    return true;
  }

  /** Looks whether the surplus voters are gone. */
  look(nowMs: number): void {
    this.#present = this.#recentVoters.hasSurplus(nowMs);
    if (this.#present) this.#deadlines.set(DUE.surplusVoters, nowMs + this.#settings.timings.heartbeatIntervalMs);
  }
}
