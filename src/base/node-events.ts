import type { GraftError } from './errors.ts';
import type { Term } from './messages.ts';
import type { NodeId } from './names.ts';
import type { ChangeReason, State } from './states.ts';

/** A change of a node's state. Changes to and from `LEADER` strictly alternate. */
export interface StateChange {
  readonly from: State;
  readonly to: State;
  /** The term of the change. When leadership ends, the term that was led. */
  readonly term: Term;
  readonly reason: ChangeReason;
}

/** The end of an attempt of a scheduled job. Times are in milliseconds since 1970. */
export interface AttemptEvent {
  readonly schedule: string;
  /** Its scheduled time. */
  readonly atMs: number;
  readonly attempt: number;
  readonly state: 'finished' | 'failed' | 'interrupted';
  readonly isManual: boolean;
  readonly startMs: number;
  readonly durationMs: number;
  /** The name of this member or node. */
  readonly instance: string;
  readonly term: Term;
  /** The whole message of the job's error, unless it has finished. */
  readonly error: string | undefined;
}

/** The events of a node, by name, with the value that listeners receive. */
export interface NodeEvents {
  /** The state of this node has changed. */
  readonly stateChange: StateChange;
  /** This node has become the leader. */
  readonly elected: { readonly term: Term };
  /** This node has stopped being the leader. `term` is the term that it led. */
  readonly deposed: { readonly term: Term; readonly reason: StateChange['reason'] };
  /** The known leader has changed. `leader` is undefined if none is known. */
  readonly leaderChange: { readonly leader: NodeId | undefined; readonly term: Term };
  /** An attempt of a scheduled job has ended on this node. */
  readonly run: AttemptEvent;
  /** The same error that `Handler.asyncError` receives. */
  readonly asyncError: GraftError;
}
