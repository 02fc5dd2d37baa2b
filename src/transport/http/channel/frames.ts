/** The most bytes of one message between replicas. It is the default of a NATS server, so the same commands fit. */
export const LONGEST_CHANNEL_PAYLOAD = 1_048_576;
const LENGTH_BYTES = 4;
/** The most bytes of one request: the longest message, or several shorter ones. */
export const LONGEST_CHANNEL_BODY = LENGTH_BYTES + LONGEST_CHANNEL_PAYLOAD;
/** The most messages in one request. The receiver handles them in one turn, during which no heartbeat is heard. */
export const MOST_CHANNEL_FRAMES = 1_024;

/** Copies a message, and puts its length before it. */
export function channelFrame(payload: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(LENGTH_BYTES + payload.length);
  frame.writeUInt32BE(payload.length);
  frame.set(payload, LENGTH_BYTES);
  return frame;
}

/** Returns the messages of a request; undefined if one is cut off, or if there are too many. */
export function channelPayloads(body: Buffer): readonly Uint8Array[] | undefined {
  const payloads: Uint8Array[] = [];
  for (let at = 0; at < body.length; ) {
    const start = at + LENGTH_BYTES;
    if (start > body.length || payloads.length === MOST_CHANNEL_FRAMES) return undefined;
    at = start + body.readUInt32BE(at);
    if (at > body.length) return undefined;
    payloads.push(body.subarray(start, at));
  }
  return payloads;
}
