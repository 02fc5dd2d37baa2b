// A manual run is requested on the route of a step-down, so that the same permissions apply on every transport.
//
// The request is in the field `to`, as `trigger:SCHEDULE:TERM:ID`, where nodes expect it. It is not a valid node id,
// so it cannot be taken for a step-down.

import { parseJsonObject } from '../../base/json.js';
import type { NodeId } from '../../base/names.js';
import { readTriggerRequest, type TriggerRequest } from '../../schedule/core/trigger.js';

export function encodeTriggerTarget({ schedule, term, id }: TriggerRequest): NodeId {
  return `trigger:${schedule}:${term}:${id}` as NodeId;
}

/** Returns `undefined` unless the body of a step-down request is a valid request for a manual run. */
export function decodeTriggerBody(body: Uint8Array, version: number): TriggerRequest | undefined {
  const { v = version, to } = parseJsonObject(body) ?? {};
  if (v !== version || typeof to !== 'string') return undefined;
  const [, schedule, term, id] = /^trigger:([^:]+):(\d+):([^:]+)$/.exec(to) ?? [];
  return readTriggerRequest({ schedule, id, term: Number(term) });
}
