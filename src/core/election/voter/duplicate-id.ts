import type { Instant } from '../../../base/instants.js';
import { isPast } from '../../../base/instants.js';
import type { Incarnation, Term } from '../../../base/messages.js';
import { DUE } from '../deadlines.js';
import type { ElectionState } from '../election-state.js';

/**
 * Finds out whether another live process has this node's id (rule 4, identity). Processes that share an id hear
 * everything that is sent to it, so each sends a message to its own id when it starts.
 *
 * A message from another incarnation of this id is a suspicion only: this node may have sent it before it was
 * restarted. A message that repeats the present incarnation is proof, since only a process that is alive now can know
 * it.
 */
export class DuplicateId {
  readonly #election: DuplicateIdParts;
  #other: { readonly incarnation: Incarnation; readonly provenUntilMs: number } | undefined;
  /** The earliest time at which a message to this id is answered again; undefined before the first. */
  #nextAnswerMs: number | undefined;

  constructor(election: DuplicateIdParts) {
    this.#election = election;
  }

  /** True while a second process is known to be alive. */
  get present(): boolean {
    return this.#other !== undefined;
  }

  /**
   * Tells other processes with this id that this one is alive: in the first moments, while votes have to wait anyway,
   * and later for as long as there is a second process.
   * @returns true when the second process has gone.
   */
  speak(term: Term, waitUntilMs: number, { nowMs }: Instant): boolean {
    if (this.#other !== undefined && nowMs >= this.#other.provenUntilMs) {
      this.#other = undefined;
      return true;
    }
    this.#tell(this.#other?.incarnation ?? 0, term);
    if (this.present || nowMs < waitUntilMs) {
      const { deadlines, settings } = this.#election;
      deadlines.set(DUE.presence, nowMs + settings.timings.heartbeatIntervalMs);
    }
    return false;
  }

  /**
   * Takes in a message that another process sent under this id. `heard` is the incarnation that it repeats, 0 for none.
   * @returns true when it proves a second process that was not known.
   */
  hear(other: Incarnation, heard: Incarnation, term: Term, { nowMs }: Instant): boolean {
    const { settings, incarnation, deadlines } = this.#election;
    if (other === incarnation || settings.observer) return false;
    const { heartbeatIntervalMs, electionTimeoutMaxMs } = settings.timings;
    if (heard !== incarnation) {
      // One answer an interval at most, whatever arrives: otherwise two processes could answer each other without end.
      if (!isPast(this.#nextAnswerMs, nowMs)) return false;
      this.#nextAnswerMs = nowMs + heartbeatIntervalMs;
      this.#tell(other, term);
      return false;
    }
    const news = !this.present;
    this.#other = { incarnation: other, provenUntilMs: nowMs + electionTimeoutMaxMs };
    if (news) deadlines.set(DUE.presence, nowMs);
    return news;
  }

  #tell(heard: Incarnation, term: Term): void {
    const { settings, incarnation, location, outbox } = this.#election;
    outbox.send(settings.id, { kind: 'presence', voter: settings.id, term, incarnation, heard, ...location });
  }
}

type DuplicateIdParts = Pick<ElectionState, 'settings' | 'incarnation' | 'location' | 'outbox' | 'deadlines'>;
