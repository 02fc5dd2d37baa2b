import type { Term } from '../../../../base/messages.ts';
import type { NodeId } from '../../../../base/names.ts';
import type { Electorate } from '../../../../election/core/electorate.ts';
import type { SnapshotProgress } from '../../replication/messages.ts';
import { BARRIER_INDEX, SnapshotBarriers } from '../../replication/snapshot-barriers.ts';
import type { TransferLimits } from '../../replication/snapshot-transfer.ts';
import {
  MAX_SNAPSHOT_PART_BYTES,
  MAX_SNAPSHOT_QUEUE_BYTES,
  MAX_SNAPSHOT_WINDOW_BYTES,
  type SnapshotLink,
} from '../../replication/snapshot-window.ts';
import { type RaftState, RESEND_AFTER_MS } from '../raft-state.ts';
import type { SenderPort } from './snapshot-io.ts';

/** Less room than this stays unused, so that parts do not become ever shorter. */
const MIN_ROOM_BYTES = MAX_SNAPSHOT_PART_BYTES / 4;

/** The limits that all transfers of a sender share, since they share its connection with each other and with heartbeats. */
export class SnapshotPacing {
  readonly #state: RaftState;
  readonly #port: SenderPort;
  readonly #barriers = new SnapshotBarriers();

  constructor(state: RaftState, port: SenderPort) {
    this.#state = state;
    this.#port = port;
  }

  /** A group does not know its host's transport, and the entries of other groups queue behind its parts on any. */
  get link(): SnapshotLink {
    const { channel, limits } = this.#port;
    return { minTimeoutMs: RESEND_AFTER_MS, carriesHeartbeats: channel.carriesHeartbeats || limits.sending.isShared };
  }

  /** Heartbeats wait behind one part's bytes at most: either no more are in flight, or barriers have shown the rest to be elsewhere. */
  get limits(): TransferLimits {
    const { channel, limits } = this.#port;
    const partBytes = channel.maxDataBytes;
    const maxBytes = this.link.carriesHeartbeats ? MAX_SNAPSHOT_QUEUE_BYTES : MAX_SNAPSHOT_WINDOW_BYTES;
    const windowBytes = limits.sending.share * maxBytes;
    if (!channel.carriesHeartbeats) return { partBytes, windowBytes };
    const electorate = this.#electorate;
    const roomBytes =
      electorate === undefined ? 0 : this.#barriers.roomBytes(this.#state.elector.settings.id, electorate);
    if (roomBytes >= MIN_ROOM_BYTES) return { partBytes: Math.min(partBytes, roomBytes), windowBytes };
    return { partBytes, windowBytes: Math.min(windowBytes, MAX_SNAPSHOT_PART_BYTES) };
  }

  /** Follows a part with a barrier. A voter that is being sent a snapshot gets none, since it could displace a probe there. */
  onSent(term: Term, bytes: number, transfers: readonly { readonly to: NodeId }[]): void {
    const serial = this.#barriers.onSent(bytes);
    const leader = this.#state.elector.settings.id;
    for (const voter of this.#electorate?.voters ?? []) {
      if (voter === leader || transfers.some(({ to }) => to === voter)) continue;
      const empty = { last: { term, index: BARRIER_INDEX }, length: 0, offset: 0, data: new Uint8Array() };
      this.#state.emit([
        { kind: 'sendLog', to: voter, message: { kind: 'snapshotPart', term, leader, ...empty, serial } },
      ]);
    }
  }

  /** @returns whether the limits may have grown. */
  onBarrierResponse({ voter, term, serial }: SnapshotProgress): boolean {
    const electorate = this.#electorate;
    if (electorate === undefined || serial === undefined || term !== this.#state.elector.term) return false;
    this.#barriers.onResponse(voter, serial, electorate);
    return true;
  }

  /** Undefined on a shared connection, since barriers prove nothing about the heartbeats of other elections. */
  get #electorate(): Electorate | undefined {
    return this.#port.channel.hasDedicatedConnection ? this.#state.replicator?.configuration.electorate : undefined;
  }
}
