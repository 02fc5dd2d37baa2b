import type { CommandCodec } from './state-machine.js';

/** Turns commands into JSON and back. It keeps what JSON keeps: no `undefined`, no `Map`, and a `Date` as a text. */
export function jsonCodec<Command>(): CommandCodec<Command> {
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
  return {
    encode(command) {
      // Undefined has no JSON, and would be an error only when a node applies it.
      return encoder.encode(JSON.stringify(command) ?? 'null');
    },
    decode: (bytes) => JSON.parse(decoder.decode(bytes)),
    readsInPlace: true,
  };
}
