import type { Message, MessageKind } from '../../../base/messages.js';
import { encodeMessage } from '../../../wire/election/codec.js';
import { JSON_TYPE, PROTOBUF_TYPE } from '../headers.js';
import { encodeJson } from '../json-body.js';

/** A message that is ready to be posted. It is encoded once for all peers. */
export interface EncodedMessage {
  readonly kind: MessageKind;
  readonly contentType: string;
  readonly body: Uint8Array | string;
  /** The time of sending, in milliseconds of `performance.now()`. */
  readonly sentAtMs: number;
}

export function encodeForPost(message: Message, body: 'protobuf' | 'json'): EncodedMessage {
  const { kind } = message;
  const sentAtMs = performance.now();
  if (body === 'json') return { kind, contentType: JSON_TYPE, body: encodeJson(message), sentAtMs };
  return { kind, contentType: PROTOBUF_TYPE, body: encodeMessage(message), sentAtMs };
}
