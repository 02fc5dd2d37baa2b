// The control protocol: the status and step-down requests that a node serves over any transport.
import { causeText, GraftError } from '../../base/errors.ts';
import { parseJsonObject } from '../../base/json.ts';
import { type ClusterName, describe, isNodeId, type NodeId } from '../../base/names.ts';
import type { NodeControls } from '../../election/rpc-driver.ts';
import { fitSchedules, jsonBytes } from '../../schedule/core/schedule-json.ts';
import type { TriggerOutcome, TriggerRequest } from '../../schedule/core/trigger.ts';
import { statusOutcome, toTriggerOutcome } from '../../schedule/remote-trigger.ts';
import { decodeTriggerBody } from './trigger-request.ts';

/** Fields may be added within a version, but their meaning never changes. */
export const CONTROL_VERSION = 1;
export const MAX_QUESTION_BYTES = 1_024;
/** Schedules fill a status up to this size. Clients read 64 KiB, and drivers add their addresses. */
const MAX_STATUS_BYTES = 49_152;
/** Room for the field that `ControlServer` adds. */
const ADMIN_FIELD_BYTES = 32;

export type QuestionKind = 'status' | 'stepDown';

/** The body of a request. Its kind follows from its subject or route. */
export interface QuestionBody {
  /** The node that should lead next. Default: the designated successor. */
  readonly to: NodeId | undefined;
}

export const CONTROL_ERRORS = [
  'malformed',
  // The driver was not given `allowStepDown`.
  'stepDownOff',
  'notLeader',
  // No eligible voter responds, or the named one does not. The node still leads.
  'noHeir',
  // The node stepped down, and has seen no new leader.
  'noSuccessor',
  'failed',
] as const;

export interface ControlError {
  readonly error: (typeof CONTROL_ERRORS)[number];
  readonly message: string;
}

const ERRORS_BY_CODE: ReadonlyMap<string, ControlError['error']> = new Map([
  ['NOT_LEADER', 'notLeader'],
  ['NO_HEIR', 'noHeir'],
  ['NO_SUCCESSOR', 'noSuccessor'],
]);

interface ControlledNode {
  readonly id: NodeId;
  readonly cluster: ClusterName;
  readonly node: NodeControls;
  readonly allowStepDown: boolean;
  /** The transport's limit for a response. */
  readonly maxBytes?: number | undefined;
}

/** The fields of every response. The node's status or an error is added to them. */
type ControlResponse = { readonly v: number; readonly id: NodeId; readonly cluster: ClusterName };

/** Encodes the body of a control request as UTF-8 JSON, with the version of the control protocol. */
export function encodeQuestion({ to }: QuestionBody): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ v: CONTROL_VERSION, to }));
}

/** Accepts an empty body or a JSON object. All fields are optional, and unknown ones are skipped. */
export function decodeQuestion(bytes: Uint8Array): QuestionBody | ControlError {
  const malformed = (message: string): ControlError => ({ error: 'malformed', message });
  if (bytes.length === 0) return { to: undefined };
  if (bytes.length > MAX_QUESTION_BYTES) {
    return malformed(`a request has at most ${MAX_QUESTION_BYTES} bytes, and this one has ${bytes.length}`);
  }
  const fields = parseJsonObject(bytes);
  if (fields === undefined) return malformed('a request is empty, or a JSON object');
  const { v = CONTROL_VERSION, to } = fields;
  if (v !== CONTROL_VERSION) return malformed(`v is ${describe(v)}: this node knows version ${CONTROL_VERSION}`);
  if (to !== undefined && !isNodeId(to)) return malformed(`to is ${describe(to)}: give the id of a voter`);
  return { to };
}

/** Serves one request. The response to a step-down comes when the transfer has ended. Never rejects. */
export async function respond(
  target: ControlledNode,
  kind: QuestionKind,
  body: Uint8Array,
): Promise<ControlResponse | (ControlResponse & ControlError)> {
  const run = kind === 'stepDown' && body.length <= MAX_QUESTION_BYTES && decodeTriggerBody(body, CONTROL_VERSION);
  if (run) return { v: CONTROL_VERSION, id: target.id, cluster: target.cluster, ...(await trigger(target, run)) };
  const request = decodeQuestion(body);
  const error = 'error' in request ? request : kind === 'stepDown' && (await stepDown(target, request));
  return error ? { v: CONTROL_VERSION, id: target.id, cluster: target.cluster, ...error } : statusResponse(target);
}

/** In interop mode there is no lease, and `leaseLeftMs` becomes null in JSON. */
export function statusResponse({
  id,
  cluster,
  node,
  maxBytes = MAX_STATUS_BYTES,
}: Omit<ControlledNode, 'allowStepDown'>): ControlResponse {
  const status = { v: CONTROL_VERSION, id, cluster, ...node.status() };
  const schedules = node.schedules?.();
  if (schedules === undefined) return status;
  const room = Math.min(maxBytes, MAX_STATUS_BYTES) - jsonBytes(status) - ADMIN_FIELD_BYTES;
  return { ...status, ...fitSchedules(schedules, room) };
}

async function trigger(
  { id, node, allowStepDown }: ControlledNode,
  { schedule, ...options }: TriggerRequest,
): Promise<TriggerOutcome & Partial<Pick<ControlError, 'error'>>> {
  if (!allowStepDown || node.trigger === undefined) {
    const advice = 'start it with --allow-step-down, or its driver with allowStepDown: true';
    const message = `node ${id} does not accept requests to its schedules: ${advice}`;
    return { error: 'stepDownOff', code: 'STEP_DOWN_OFF', message };
  }
  const outcome = await toTriggerOutcome(async () => {
    const all = node.schedules?.() ?? [];
    if (options.command === 'status') return statusOutcome(schedule, all, () => all.map(({ name }) => name));
    const status = JSON.stringify(all.find(({ name }) => name === schedule));
    return { status, scheduledAtMs: (await node.trigger?.(schedule, options))?.getTime() };
  });
  return outcome.code === undefined ? outcome : { ...outcome, error: ERRORS_BY_CODE.get(outcome.code) ?? 'failed' };
}

async function stepDown(target: ControlledNode, { to }: QuestionBody): Promise<ControlError | undefined> {
  const { id, node, allowStepDown } = target;
  if (!allowStepDown) {
    const message = `node ${id} does not accept step-down requests: start its driver with allowStepDown: true`;
    return { error: 'stepDownOff', message };
  }
  if (!node.status().isLeader) {
    return { error: 'notLeader', message: `node ${id} does not lead; its status says who does` };
  }
  try {
    await node.stepDown(to);
    return undefined;
  } catch (cause) {
    const error = (cause instanceof GraftError && ERRORS_BY_CODE.get(cause.code)) || 'failed';
    return { error, message: causeText(cause) };
  }
}
