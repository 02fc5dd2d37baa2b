import { causeText, GraftError } from '../../base/errors.js';
import { type ClusterName, describe, isNodeId, type NodeId } from '../../base/names.js';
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

/** The kinds of questions that a node answers. */
export type QuestionKind = 'status' | 'stepDown';

/** The longest question that is read, in bytes. */
export const MAX_QUESTION_BYTES = 1_024;

/** The content of a question. Its kind is told by its subject or route. */
export interface QuestionBody {
  /** The node that should lead next. Default: the heir. */
  readonly to: NodeId | undefined;
}

export function encodeQuestion({ to }: QuestionBody): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ v: CONTROL_VERSION, to }));
}

/** Reads a question: no bytes at all, or a JSON object. All its fields are optional, and unknown ones are skipped. */
export function decodeQuestion(bytes: Uint8Array): QuestionBody | ControlRefusal {
  if (bytes.length === 0) return { to: undefined };
  if (bytes.length > MAX_QUESTION_BYTES) {
    return malformed(`a question has ${MAX_QUESTION_BYTES} bytes at most, and this one ${bytes.length}`);
  }
  const value = parseJson(bytes);
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    return malformed('a question is empty, or a JSON object');
  }
  const { v = CONTROL_VERSION, to = undefined }: { readonly v?: unknown; readonly to?: unknown } = value;
  if (v !== CONTROL_VERSION) return malformed(`v is ${describe(v)}: this node knows version ${CONTROL_VERSION}`);
  if (to !== undefined && !isNodeId(to)) return malformed(`to is ${describe(to)}: give the id of a voter`);
  return { to };
}

function parseJson(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  } catch {
    return undefined;
  }
}

function malformed(message: string): ControlRefusal {
  return { error: 'malformed', message };
}
