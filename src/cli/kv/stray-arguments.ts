// The messages for arguments that `graft kv` and its client commands do not take. The usual ones would quote the
// argument, which here may be a secret value.
import { describe } from '../../base/names.ts';
import type { StrayArguments } from '../flags/flags.ts';

/** Each client command, followed by its names in other stores. */
const SYNONYMS: readonly (readonly string[])[] = [
  ['get', 'read', 'cat', 'show'],
  ['put', 'set', 'write', 'add', 'create', 'update'],
  ['del', 'delete', 'rm', 'remove', 'unset'],
  ['list', 'ls', 'keys', 'scan'],
  ['watch', 'subscribe', 'tail', 'changes'],
];

/** For `graft kv` itself, which gets every line that does not begin with a client command. */
export function suggestClientCommand({ words, unknownOption }: StrayArguments): string | undefined {
  for (const { text } of words) {
    const [command] = SYNONYMS.find((names) => names.includes(text.toLowerCase())) ?? [];
    if (command === text) return `write ${command} directly after graft kv, and the options after it`;
    if (command !== undefined) return `there is no graft kv ${text}: use graft kv ${command}`;
  }
  const [first] = words;
  // A word after an unknown option is probably the value of that option.
  if (first === undefined || first.position > (unknownOption?.position ?? Infinity)) return undefined;
  return `argument ${first.position} is not an option, nor one of the commands get, put, del, list or watch`;
}

/** For a client command whose positional arguments are `names`. */
export function suggestDoubleDash({ unknownOption }: StrayArguments, names: readonly string[]): string | undefined {
  if (unknownOption === undefined) return undefined;
  const { position, text } = unknownOption;
  const shown = names.includes('[VALUE]') ? `argument ${position}` : describe(text);
  return `${shown} begins with a dash but is not an option. If it is data, put -- before it, and all options before the --`;
}
