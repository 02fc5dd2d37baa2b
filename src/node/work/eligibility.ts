import type { Elector } from '../../election/elector.js';
import type { WorkState } from '../../protocol/work-state.js';
import type { Loop } from '../loop/loop.js';
import type { LeadershipTransfer } from './leadership-transfer.js';

/** Options of an {@link Eligibility}. */
export interface EligibilityOptions {
  readonly elector: Elector;
  readonly loop: Loop;
  readonly leadershipTransfer: LeadershipTransfer;
}

/**
 * Decides whether this node stands for election. It does so only while it could do a leader's work (rule 10, heir).
 * Otherwise it would be elected for nothing, while another node could have done the work.
 */
export class Eligibility {
  readonly #options: EligibilityOptions;
  #work: WorkState = 'none';
  #isHostAlive = true;
  #isNeeded = false;
  #canLead = true;

  constructor(options: EligibilityOptions) {
    this.#options = options;
  }

  get work(): WorkState {
    return this.#work;
  }

  /**
   * Notes the new state of the work under `lead()`.
   * @returns a promise that resolves when the node has acted on it. After `failed`, another node leads by then, or none
   *   could be found.
   */
  async noteWork(work: WorkState): Promise<void> {
    this.#work = work;
    const { elector, leadershipTransfer } = this.#options;
    // Other work under `lead()` is let end before leadership is given up (rule 9, leadership transfer).
    if (work === 'failed' && elector.state === 'LEADER') {
      await leadershipTransfer.stepDown(elector.term, () => this.update());
    }
    this.update();
  }

  /** Notes whether the thread that does the work shows life. If it shows none, a leader hands over at once. */
  setHostAlive(isHostAlive: boolean): void {
    // A replica says this after each message. To decide anew would cut short the handover after work that has failed.
    if (isHostAlive === this.#isHostAlive) return;
    this.#isHostAlive = isHostAlive;
    this.update();
  }

  /** Notes whether this node has to lead whatever its work does: nobody else could. */
  setNeeded(isNeeded: boolean): void {
    this.#isNeeded = isNeeded;
    this.update();
  }

  /** Decides anew, after the state of the work or of the node has changed. */
  update(): void {
    const canLead = this.#isHostAlive && (this.#isNeeded || this.#couldWork());
    if (canLead === this.#canLead) return;
    this.#canLead = canLead;
    this.#options.loop.post({ kind: 'canLead', canLead });
  }

  #couldWork(): boolean {
    // Before a handover, a leader tells its work to end, and leads on meanwhile. On any other node, old work that still
    // runs would keep the work of a new leadership from beginning.
    if (this.#work === 'stopping') return this.#options.elector.state === 'LEADER';
    return this.#work !== 'failed';
  }
}
