import type { HeartbeatResponse, Incarnation } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { StorageId } from './seats.ts';

/** How the leader treats a heartbeat response. */
export type ResponseResult =
  | 'counts'
  /** It is older than another response, or was sent before the voter restarted (rule 4, identity). */
  | 'stale'
  /** Two live processes respond under this id (rule 4). */
  | 'duplicate';

/** What the leader knows about another voter from its heartbeat responses. */
export class FollowerProgress {
  readonly id: NodeId;
  /** Its directory, in a configuration of format 2. */
  storageId: StorageId | undefined;
  /** The latest round it has acknowledged; 0 before the first response, and while its id is duplicated. */
  ackedRound = 0;
  /** The duration of the grant that came with `ackedRound`; undefined if the voter did not say. */
  grantMs: number | undefined;
  /** A learner is part of no quorum until it has been a staging member. */
  isLearner = false;
  /** Its priority as a successor (rule 10, heir). */
  priority = 0;
  /** The process that currently responds. */
  incarnation: Incarnation = 0;
  /** The process that responded before; 0 if there was none. */
  formerIncarnation: Incarnation = 0;
  /** The latest round sent when the current process first responded. */
  #sinceRound = 0;
  #doubtedUntilRound = 0;

  constructor(id: NodeId) {
    this.id = id;
  }

  /**
   * Records a response. A restarted voter has a new incarnation, and late responses from the old process may still
   * arrive. They are harmless if their round was sent before the new process first responded. If the old process
   * acknowledges a later round, two live processes share the id.
   *
   * @param newestRound the latest round that the leader has sent.
   * @param doubtRounds how many rounds must pass without a duplicate before this id's responses count again.
   */
  recordResponse(response: HeartbeatResponse, newestRound: number, doubtRounds: number): ResponseResult {
    const { incarnation, round } = response;
    if (incarnation !== this.incarnation) {
      if (round <= this.#sinceRound) return 'stale';
      if (incarnation === this.formerIncarnation) {
        this.#doubtedUntilRound = newestRound + doubtRounds;
        this.ackedRound = 0;
        return 'duplicate';
      }
      this.formerIncarnation = this.incarnation;
      this.incarnation = incarnation;
      this.#sinceRound = newestRound;
      // Covers of the new process can advance `ackedRound` before any of its responses has counted (rule G8).
      if ((response.grantMs ?? Infinity) < (this.grantMs ?? Infinity)) this.grantMs = response.grantMs;
    }
    if (round <= this.#doubtedUntilRound || round < this.ackedRound) return 'stale';
    this.priority = response.priority;
    if (round === this.ackedRound) return 'stale';
    this.ackedRound = round;
    this.grantMs = response.grantMs;
    return 'counts';
  }
}
