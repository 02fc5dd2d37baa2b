// Parses the files in proto/ for scripts/generate-wire.mjs, together with the annotations in trailing comments:
//
//   @as name       our name for the field, or the `kind` of a oneof choice. Default: the field's name in camelCase
//   @optional      the default value (0, false, '', an empty list, no message) is decoded as undefined
//   @omitted       the same, but the property is left out
//   @positive      an integer from 1. Any other uint64 is a safe integer from 0
//   @priority      an integer from 0 to 255
//   @id, @clusterName, @poolName, @electionName      a string that follows those naming rules
//   @nested        a oneof choice is `{ kind, [kind]: message }` instead of `{ kind, ...message }`
//   @manual        a oneof choice that the codec validates by hand
import { readFileSync } from 'node:fs';
import protobuf from 'protobufjs';

const FLAGS = 'optional omitted positive priority id clusterName poolName electionName nested manual'.split(' ');

/** Returns the messages and enums of a file, such as `proto/graft.proto`. */
export function readSchema(proto) {
  const source = readFileSync(new URL(`../../${proto}`, import.meta.url), 'utf8');
  const parsed = protobuf.parse(source, { keepCase: true, alternateCommentMode: true, preferTrailingComment: true });
  parsed.root.resolveAll();
  const all = parsed.root.lookup(parsed.package).nestedArray;
  return {
    messages: all.filter((each) => each instanceof protobuf.Type),
    enums: all.filter((each) => each instanceof protobuf.Enum),
  };
}

/** Returns our name of a field, and the set of its other annotations. */
export function annotationsOf({ name, comment, parent }) {
  const annotations = { name: name[0].toLowerCase() + name.slice(1), flags: new Set() };
  for (const [, alias, flag] of (comment ?? '').matchAll(/@as (\w+)|@(\w+)/g)) {
    if (alias !== undefined) annotations.name = alias;
    else if (FLAGS.includes(flag)) annotations.flags.add(flag);
    else throw new Error(`${parent.name}.${name}: unknown annotation @${flag}`);
  }
  return annotations;
}

/** Returns our names of an enum's values, in the order of their numbers: `TERM_TOO_LOW` becomes `termTooLow`. */
export function enumNames({ name, values }) {
  return Object.entries(values).map(([value, number], index) => {
    if (number !== index) throw new Error(`${name}.${value}: number the values from 0, without gaps`);
    return value.toLowerCase().replace(/_(\w)/g, (_, letter) => letter.toUpperCase());
  });
}
