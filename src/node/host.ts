import type { GraftError } from '../base/errors.js';
import type { NodeId } from '../base/names.js';
import type { ReplicaStatus } from '../base/states.js';
import type { Elector } from '../core/election/elector.js';
import type { Settings } from '../core/election/options.js';
import type { Seats } from '../core/membership/seats.js';
import type { WorkStatus } from '../runtime/work/leader-tasks.js';
import type { EventLoopDelay } from './health/event-loop-delay.js';
import type { Node } from './node.js';
import type { PrepareHeir } from './work/leadership-transfer.js';

/** Shows a node to its user in another thread. */
export interface NodeHost {
  /**
   * Called when the elector has taken an input, before any of its effects is carried out. When a leader gives up, the
   * user's thread must see that before a message leaves that lets another node lead (rule 9, leadership transfer).
   */
  readonly shown: (elector: Elector, delay: EventLoopDelay) => void;
}

/** A node, and the functions that only its host may call. */
export interface HostedNode {
  readonly node: Node;
  readonly settings: Settings;
  /**
   * Notes whether the host could do a leader's work: its thread shows life, and its log can be written. If not, a leader
   * hands over at once.
   */
  readonly setHostAlive: (isAlive: boolean) => void;
  /**
   * Lets this node stand for election though its work has failed, or has not ended yet. It knows something that the others
   * have to learn from it first. When it no longer may, it hands over.
   */
  readonly setNeeded: (isNeeded: boolean) => void;
  /** Notes which directories of the replicas count. A lease rests on these alone (rule 22, lost disk). */
  readonly setSeats: (seats: Seats) => void;
  /** Lists the voters that could take over from this leader, the best first. */
  readonly heirs: () => readonly NodeId[];
  /** Has each planned handover wait until the host has made an heir ready. */
  readonly prepareHeirsBy: (prepare: PrepareHeir) => void;
  /** Notes the state of the work under `lead()`, which runs in that thread. Resolves when the node has acted on it. */
  readonly noteWork: (work: WorkStatus) => Promise<void>;
  /** Adds the state of a replicated log to the status of this node. */
  readonly showReplica: (status: () => ReplicaStatus) => void;
  /** Reports an error as if it were the node's own. */
  readonly report: (error: GraftError) => void;
  /** Ends leadership at once, without a handover, and closes the node. `error` is reported, and `lead()` rejects with it. */
  readonly fail: (error: GraftError) => void;
  /** Calls `listener` when the node has begun to close by itself. It has reported the error by then. */
  readonly onFailure: (listener: (error: GraftError) => void) => void;
}
