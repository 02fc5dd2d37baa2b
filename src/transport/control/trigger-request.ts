// A schedule is operated on the route of a step-down, so that the same permissions apply on every transport.
//
// The request is in the field `to`, as `trigger:SCHEDULE:TERM:ID[:COMMAND]`, where nodes expect it. It is not a valid node id,
// so it cannot be taken for a step-down.

import { parseJsonObject } from '../../base/json.ts';
import type { NodeId } from '../../base/names.ts';
import { readTriggerRequest, type TriggerRequest } from '../../schedule/core/trigger.ts';

export function encodeTriggerTarget({ schedule, term, id, command }: TriggerRequest): NodeId {
  return `trigger:${schedule}:${term}:${id}${command === undefined ? '' : `:${command}`}` as NodeId;
}

/** Returns `undefined` unless the body of a step-down request is a valid request to a schedule. */
export function decodeTriggerBody(body: Uint8Array, version: number): TriggerRequest | undefined {
  const { v = version, to } = parseJsonObject(body) ?? {};
  if (v !== version || typeof to !== 'string') return undefined;
  const [, schedule, term, id, command] = /^trigger:([^:]+):(\d+):([^:]+)(?::([^:]+))?$/.exec(to) ?? [];
  return readTriggerRequest({ schedule, id, term: Number(term), command });
}
