// Encodes and decodes the bundles between hosts (docs/internals/groups.md, rule G4, bundles).
import type { GroupNumber, NodeId } from '../../base/names.js';
import { type Beat, type BeatAnswer, MAX_NOTICES } from '../../core/covers/messages.js';
import { refuse } from '../fields.js';
import { readPayload, WireWriter } from '../protobuf.js';
import * as wire from './host.pb.js';

export interface GroupFrame {
  readonly group: GroupNumber;
  readonly payload: Uint8Array;
}

export interface Bundle {
  readonly from: NodeId;
  readonly clusterId: number;
  readonly frames: readonly GroupFrame[];
  readonly beat: Beat | undefined;
  readonly answer: BeatAnswer | undefined;
}

/** What a bundle adds to its frames, at most: the sender and the cluster id. */
export const BUNDLE_OVERHEAD_BYTES = 160;
/** What a frame adds to its payload, at most: the group's number, three tags and two lengths. */
export const FRAME_OVERHEAD_BYTES = 20;

const WHAT = 'bundle';

export function encodeBundle(bundle: Bundle): Uint8Array {
  const writer = new WireWriter();
  let bytes = BUNDLE_OVERHEAD_BYTES;
  for (const { payload } of bundle.frames) bytes += payload.length + FRAME_OVERHEAD_BYTES;
  writer.reserve(bytes);
  return wire.writeBundle(writer, bundle).payload();
}

/**
 * Decodes the result of {@link encodeBundle}. The frames share memory with `payload`.
 * @throws GraftError `MALFORMED_MESSAGE`, and nothing else, for any other bytes.
 */
export function decodeBundle(payload: Uint8Array): Bundle {
  const bundle = wire.checkBundle(WHAT, readPayload(WHAT, payload, wire.readBundle));
  const count = Math.max(bundle.beat?.refusals.length ?? 0, bundle.answer?.notices.length ?? 0);
  return count <= MAX_NOTICES ? bundle : refuse(WHAT, 'the number of notices', count, `${MAX_NOTICES} at most`);
}
