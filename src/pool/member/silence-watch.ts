import { GraftError } from '../../base/errors.js';
import { quorumSize } from '../../base/quorum.js';
import type { FrameNumber, PoolName } from '../../core/pool/ids.js';
import type { VoterLink } from '../../core/pool/member/voter-links.js';

/** Milliseconds between two checks, and the length of a silence that is reported. */
const INTERVAL_MS = 1_000;
const PATIENCE_MS = 5_000;
/** The least number of failed checks in a row. After a long pause of this process, one check may precede unread answers. */
const LEAST_CHECKS = 3;

type AnsweringVoter = Pick<VoterLink, 'voter' | 'answered'>;

/**
 * Notices that too few voters answer to elect a leader. A member would not notice this otherwise: it would wait for its
 * turn for ever. It checks when a frame is sent, so it needs no timer.
 */
export class SilenceWatch {
  readonly #pool: PoolName;
  readonly #report: (error: GraftError) => void;
  #lookedMs = Number.NEGATIVE_INFINITY;
  /** The frame that was sent at the last check. */
  #lookedFrame: FrameNumber = 1;
  #failedChecks = 0;
  #silentSinceMs: number | undefined;
  #isReported = false;

  constructor(pool: PoolName, report: (error: GraftError) => void) {
    this.#pool = pool;
    this.#report = report;
  }

  /** Checks the voters. Call it whenever a frame is sent. */
  look(nowMs: number, frame: FrameNumber, voters: readonly AnsweringVoter[]): void {
    if (nowMs - this.#lookedMs < INTERVAL_MS) return;
    // Live voters have answered the frame of the last check, or a later one. Compare frame numbers, not times: the clock is
    // read after the frame was sent, so that very frame would count as too old. It may be the only one since then.
    const answering = voters.filter(({ answered }) => answered >= this.#lookedFrame);
    this.#lookedMs = nowMs;
    this.#lookedFrame = frame;
    if (voters.length > 0 && answering.length >= quorumSize(voters.length)) {
      this.#silentSinceMs = undefined;
      this.#failedChecks = 0;
      this.#isReported = false;
      return;
    }
    this.#silentSinceMs ??= nowMs;
    this.#failedChecks += 1;
    if (this.#isReported || this.#failedChecks < LEAST_CHECKS || nowMs - this.#silentSinceMs < PATIENCE_MS) return;
    this.#isReported = true;
    this.#report(new GraftError('VOTERS_SILENT', this.#describe(voters, answering)));
  }

  #describe(voters: readonly AnsweringVoter[], answering: readonly AnsweringVoter[]): string {
    if (voters.length === 0) {
      return (
        `no voter answers pool ${this.#pool}, so nobody is elected: start the voters, give them and this member the same ` +
        'NATS servers, and see that this user may speak to them'
      );
    }
    const names = (those: readonly AnsweringVoter[]) => those.map(({ voter }) => voter).join(', ') || 'none';
    return (
      `too few voters answer pool ${this.#pool} to elect anybody: ${names(answering)} of ${names(voters)}; see whether ` +
      'the others run'
    );
  }
}
