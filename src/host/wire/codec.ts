// Encodes and decodes the bundles between hosts (docs/internals/groups.md, rule G4, bundles).
import type { GroupNumber, NodeId } from '../../base/names.ts';
import { refuse } from '../../wire/fields.ts';
import { readPayload, WireWriter } from '../../wire/protobuf.ts';
import { type Beat, type BeatAnswer, MAX_NOTICES } from '../core/covers/messages.ts';
import * as wire from './host.pb.ts';

export interface GroupFrame {
  readonly group: GroupNumber;
  readonly payload: Uint8Array;
}

/** The answer to a beat, with the session that it offers for requests (rule G28, calls). */
export interface SessionAnswer extends BeatAnswer {
  readonly session?: number | undefined;
}

export interface Bundle {
  readonly from: NodeId;
  readonly clusterId: number;
  readonly frames: readonly GroupFrame[];
  readonly beat: Beat | undefined;
  readonly answer: SessionAnswer | undefined;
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

/** A step of a request between two hosts (rule G28, calls). proto/host.proto describes the fields. */
export type SessionMessage = Readonly<wire.SessionMessage>;

/** The group number of the frames that hold a {@link SessionMessage}. No group has it. */
export const SESSION_FRAMES: GroupNumber = Number.MAX_SAFE_INTEGER;
/** How many requests one host can have in flight to another. */
export const SESSION_SLOTS = 4_096;
/** What a session message adds to its payload, at most, with a kind of 32 bytes. */
export const SESSION_OVERHEAD_BYTES = 96;
/** The fields that only requests and responses use. */
export const EMPTY_SESSION_MESSAGE = Object.freeze({
  slot: 0,
  serial: 0,
  kind: '',
  group: 0,
  payload: new Uint8Array(),
});

export function encodeSessionMessage(message: SessionMessage): Uint8Array {
  const writer = new WireWriter();
  writer.reserve(message.payload.length + SESSION_OVERHEAD_BYTES);
  return wire.writeSessionMessage(writer, message).payload();
}

/**
 * The result shares memory with `frame`.
 * @throws GraftError `MALFORMED_MESSAGE`, and nothing else.
 */
export function decodeSessionMessage(frame: Uint8Array): SessionMessage {
  const what = 'session message';
  const message = wire.checkSessionMessage(what, readPayload(what, frame, wire.readSessionMessage));
  return message.slot < SESSION_SLOTS ? message : refuse(what, 'Slot', message.slot, `less than ${SESSION_SLOTS}`);
}
