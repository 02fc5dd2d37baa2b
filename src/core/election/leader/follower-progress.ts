import type { HeartbeatResponse, Incarnation } from '../../../base/messages.js';
import type { NodeId } from '../../../base/names.js';

/** The meaning of an answer to a heartbeat for the leader. */
export type AnswerFinding =
  /** It counts. */
  | 'counts'
  /** It is older than another answer, or the voter sent it before it was restarted (rule 4, identity). */
  | 'stale'
  /** Two live processes answer under this id (rule 4). */
  | 'twins';

/** One other voter, as the leader knows it from the answers to its heartbeats. */
export class FollowerProgress {
  readonly id: NodeId;
  /** The newest round that it has answered; 0 before the first answer, and while its id is in doubt. */
  answeredRound = 0;
  /** Its priority as an heir (rule 10, heir). */
  priority = 0;
  /** The process that answers now. */
  incarnation: Incarnation = 0;
  /** The process that answered before; 0 when there was none. */
  formerIncarnation: Incarnation = 0;
  /** The newest round that had been sent when the present process was first heard. */
  #sinceRound = 0;
  #doubtedUntilRound = 0;

  constructor(id: NodeId) {
    this.id = id;
  }

  /**
   * Takes in an answer. After a restart, a voter answers with a new incarnation. Late answers of the old process still
   * come in: those to rounds that were sent before the new process was first heard say nothing. But if the old process
   * answers a round that was sent later, two live processes share the id.
   *
   * @param newestRound the newest round that the leader has sent.
   * @param doubtRounds the number of rounds that must pass with one owner of the id before its answers count again.
   */
  answer(response: HeartbeatResponse, newestRound: number, doubtRounds: number): AnswerFinding {
    const { incarnation, round } = response;
    if (incarnation !== this.incarnation) {
      if (round <= this.#sinceRound) return 'stale';
      if (incarnation === this.formerIncarnation) {
        this.#doubtedUntilRound = newestRound + doubtRounds;
        this.answeredRound = 0;
        return 'twins';
      }
      this.formerIncarnation = this.incarnation;
      this.incarnation = incarnation;
      this.#sinceRound = newestRound;
    }
    if (round <= this.#doubtedUntilRound) return 'stale';
    this.priority = response.priority;
    if (round <= this.answeredRound) return 'stale';
    this.answeredRound = round;
    return 'counts';
  }
}
