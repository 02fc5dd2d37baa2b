import { GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Beats } from '../core/covers/beats.ts';
import type { Catalogue } from './catalogue.ts';

/** A member is reported after this many of the longest election timeouts. */
const PATIENCE = 10;

/**
 * Reports a member of the catalogue that is no host. A stand-alone replica with the cluster's name joins like one, and
 * then is a voter of every new group without ever running it. It shows by taking part in the election without sending beats.
 */
export class StrangerWatch {
  readonly #catalogue: Catalogue;
  readonly #beats: Beats;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** Since when each has been suspect; `Infinity` once it has been reported. */
  readonly #sinceMs = new Map<NodeId, number>();

  constructor(catalogue: Catalogue, beats: Beats, clock: Clock, electionTimeoutMaxMs: number) {
    this.#timeoutMs = PATIENCE * electionTimeoutMaxMs;
    this.#catalogue = catalogue;
    this.#beats = beats;
    this.#clock = clock;
  }

  /** Call it with each beat. */
  check(): void {
    const { hosts, control } = this.#catalogue;
    for (const { id } of hosts) {
      if (!control.isInContactWith(id) || this.#beats.epochFor(id) !== undefined) {
        this.#sinceMs.delete(id);
        continue;
      }
      const nowMs = this.#clock.nowMs();
      const sinceMs = this.#sinceMs.get(id) ?? nowMs;
      const isDue = nowMs - sinceMs >= this.#timeoutMs;
      this.#sinceMs.set(id, isDue ? Number.POSITIVE_INFINITY : sinceMs);
      if (isDue) control.reporter.report(notAHost(id));
    }
  }
}

function notAHost(id: NodeId): GraftError {
  const text = `member ${id} is running, but sends no beats, so it serves no group. It may be a Replica instead of a ReplicaHost`;
  const advice = 'Remove it and give it another cluster name, or let it publish to the subjects of hosts';
  return new GraftError('CLUSTER_MISMATCH', `${text}. ${advice}`);
}
