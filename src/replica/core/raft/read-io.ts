import type { FromCluster } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { ReadAnswer, ReadRequest, ReadRound, ReadRoundAnswer } from '../replication/messages.ts';

/** The messages of `RaftReads`. A {@link ReadAnswer} needs no decision, and goes straight to its callers. */
export type ReadMessage = FromCluster & (ReadRequest | ReadRound | ReadRoundAnswer);

/** A read of this replica's own callers. */
export interface LocalRead {
  readonly kind: 'read';
  readonly request: ReadRequest;
  /** A probe measures one round trip, so it does not wait for the round in flight. */
  readonly isProbe: boolean;
}

export type ReadEffect =
  | { readonly kind: 'sendLog'; readonly to: NodeId; readonly message: ReadRound | ReadRoundAnswer }
  /** The response to a read request. `to` may be this replica. */
  | { readonly kind: 'answerRead'; readonly to: NodeId; readonly message: ReadAnswer };
