/** Turns messages into bytes and back, for drivers (docs/internals/election.md, section 4). */
export { decodeFrame, decodeMessage, MAX_PAYLOAD_BYTES } from './decode.js';
export { encodeFrame, encodeMessage } from './encode.js';
