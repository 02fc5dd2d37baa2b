import { GraftError } from '../base/errors.js';
import { describe } from '../base/names.js';
import { JsonCheck } from './json-check.js';
import type { CommandCodec } from './state-machine.js';

/**
 * Turns commands into JSON and back.
 * @param check refuses commands whose content JSON would lose. Give `JSON` itself for commands that were checked before.
 */
export function jsonCodec<Command>(
  check: Pick<JsonCheck, 'stringify'> = new JsonCheck('command'),
): CommandCodec<Command> {
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
  return {
    encode(command) {
      const text = check.stringify(command);
      // Undefined has no JSON, and would be an error only when a node applies it.
      if (text !== undefined || command === undefined) return encoder.encode(text ?? 'null');
      throw new GraftError('INVALID_VALUE', `command is ${describe(command)}: JSON cannot store it. Give data`);
    },
    decode: (bytes) => JSON.parse(decoder.decode(bytes)),
    readsInPlace: true,
  };
}
