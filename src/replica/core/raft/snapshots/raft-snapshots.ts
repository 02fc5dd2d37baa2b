import type { Instant } from '../../../../base/instants.ts';
import type { LogIndex } from '../../replication/log.ts';
import type { RaftState } from '../raft-state.ts';
import type { IncomingSnapshots } from './incoming-snapshots.ts';
import type { OutgoingSnapshots } from './outgoing-snapshots.ts';
import type { SenderPort, SnapshotInput, SnapshotMessage } from './snapshot-io.ts';

export interface SnapshotParts {
  readonly outgoing: (state: RaftState, port: SenderPort) => OutgoingSnapshots;
  readonly incoming: (state: RaftState) => IncomingSnapshots;
}

/**
 * The snapshot transfers of one replica (docs/internals/replication.md, rule 28, snapshots). Most replicas never have any,
 * so each side is created when it is first needed.
 *
 * ```text
 *   RaftSnapshots ── OutgoingSnapshots        when a transfer begins, pauses and ends
 *      │                ├── SnapshotTransfer     which parts one follower gets next
 *      │                └── SnapshotPacing       how many bytes may be ahead of heartbeats
 *      └──────────── IncomingSnapshots        which parts are written, and when they replace state and log
 *                       └── SnapshotInbox        the parts that are not written yet
 * ```
 */
export class RaftSnapshots {
  readonly #state: RaftState;
  readonly #parts: SnapshotParts;
  #outgoing: OutgoingSnapshots | undefined;
  #incoming: IncomingSnapshots | undefined;

  constructor(state: RaftState, parts: SnapshotParts) {
    this.#state = state;
    this.#parts = parts;
  }

  /**
   * When the input `snapshotDeadline` is due. It is separate from the group's deadline, which a host suspends while the group
   * waits for an election (rule G11). A transfer outlasts elections, and must still return its permit and its disk space.
   */
  get nextDeadlineMs(): number {
    return Math.min(this.#outgoing?.nextDeadlineMs ?? Infinity, this.#incoming?.nextDeadlineMs ?? Infinity);
  }

  /** {@inheritDoc OutgoingSnapshots.neededAfter} */
  neededAfter(newest: LogIndex): LogIndex {
    return this.#outgoing?.neededAfter(newest) ?? Infinity;
  }

  onMessage(message: SnapshotMessage, at: Instant): void {
    if (message.kind === 'snapshotProgress') this.#outgoing?.onProgress(message, at);
    else {
      this.#incoming ??= this.#parts.incoming(this.#state);
      this.#incoming.onPart(message);
    }
  }

  handle(input: SnapshotInput, at: Instant): void {
    if (input.kind === 'incomingSnapshot') this.#incoming?.onEvent(input.event, at);
    else if (input.kind === 'outgoingSnapshot') {
      if (input.event.kind === 'begin') this.#outgoing ??= this.#parts.outgoing(this.#state, input.event.port);
      this.#outgoing?.onEvent(input.event, at);
    } else {
      this.#outgoing?.onDeadline(at);
      this.#incoming?.onDeadline(at);
    }
  }

  /** Runs after every input. */
  advance(at: Instant): void {
    this.#incoming?.advance(at);
  }
}
