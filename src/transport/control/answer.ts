import { causeText, GraftError } from '../../base/errors.js';
import type { ClusterName, NodeId } from '../../base/names.js';
import type { NodeControls } from '../rpc-driver.js';

/**
 * The version of questions and answers. Fields may be added without a new version. The meaning of a field never changes
 * within a version.
 */
export const CONTROL_VERSION = 1;

/** The reason why a node does not do what it was asked. */
export type RefusalReason =
  /** The question cannot be understood. */
  | 'malformed'
  /** Nobody may make this node step down from outside, since its driver was not given `allowStepDown`. */
  | 'stepDownOff'
  | 'notLeader'
  /** No voter that could take over answers, or not the one that was named. The node still leads. */
  | 'noHeir'
  /** The node gave up leadership, and heard of no new leader. */
  | 'noSuccessor'
  | 'failed';

export interface ControlRefusal {
  readonly error: RefusalReason;
  /** An explanation for people. */
  readonly message: string;
}

/** The node that was asked. */
export interface AskedNode {
  readonly id: NodeId;
  readonly cluster: ClusterName;
  readonly node: NodeControls;
}

/** The fields that every answer has. The status or a refusal is added to them, and all of it becomes JSON. */
export type ControlAnswer = { readonly v: number; readonly id: NodeId; readonly cluster: ClusterName };

/**
 * Answers with everything that the node knows. In interop mode there is no lease, and `leaseLeftMs` becomes null in
 * JSON.
 */
export function answerStatus({ id, cluster, node }: AskedNode): ControlAnswer {
  return { v: CONTROL_VERSION, id, cluster, ...node.status() };
}

export function refuseQuestion({ id, cluster }: AskedNode, refusal: ControlRefusal): ControlAnswer & ControlRefusal {
  return { v: CONTROL_VERSION, id, cluster, ...refusal };
}

/** Makes the node step down, if that is allowed, and answers when it has. Never rejects. */
export async function answerStepDown(
  asked: AskedNode,
  { allowStepDown, to }: { readonly allowStepDown: boolean; readonly to: NodeId | undefined },
): Promise<ControlAnswer | (ControlAnswer & ControlRefusal)> {
  const { id, node } = asked;
  if (!allowStepDown) {
    return refuseQuestion(asked, {
      error: 'stepDownOff',
      message: `node ${id} takes no step-down from outside: start its driver with allowStepDown: true`,
    });
  }
  if (!node.status().isLeader) {
    return refuseQuestion(asked, { error: 'notLeader', message: `node ${id} does not lead; its status says who does` });
  }
  try {
    await node.stepDown(to);
    return answerStatus(asked);
  } catch (error) {
    return refuseQuestion(asked, {
      error: (error instanceof GraftError && REASONS.get(error.code)) || 'failed',
      message: causeText(error),
    });
  }
}

const REASONS: ReadonlyMap<string, RefusalReason> = new Map([
  ['NOT_LEADER', 'notLeader'],
  ['NO_HEIR', 'noHeir'],
  ['NO_SUCCESSOR', 'noSuccessor'],
]);
