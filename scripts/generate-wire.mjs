// Generates the wire code from the files in proto/: `node scripts/generate-wire.mjs [folder]`, by default into src. The
// result is committed, and a test fails if it is stale. scripts/build/wire-schema.mjs lists the annotations in the schemas.
//
// Each message X gets:
//
//   X, writeX       the message with our field names, and its encoder. Our own types are assignable to X
//   RawX, readX     the fields as protobuf decodes them, with default values and no validation
//   checkX          validates a RawX and returns our form. It runs after reading, since a later field replaces an earlier one
//
// A message that consists of a oneof becomes a union tagged by `kind`. We use protobufjs's parser, reader and writer, but
// not its generator, whose code is slower and rounds 64-bit integers unless the package `long` is installed.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';
import { annotationsOf, enumNames, readSchema } from './build/wire-schema.mjs';

const target = process.argv[2] ?? fileURLToPath(new URL('../src', import.meta.url));

const SOURCES = [
  { proto: 'proto/graft.proto', file: 'election/wire/graft.pb.ts' },
  { proto: 'proto/host.proto', file: 'host/wire/host.pb.ts' },
  { proto: 'proto/peer.proto', file: 'transport/grpc/peer.pb.ts' },
  { proto: 'proto/pool.proto', file: 'pool/wire/pool.pb.ts' },
  { proto: 'proto/replica.proto', file: 'replica/wire/replica.pb.ts' },
];

/** The names that generated code may use. Each file imports those that it does use. */
const IMPORTS = [
  ['src/base/names.ts', ['isClusterName']],
  ['src/pool/core/ids.ts', ['isElectionName', 'isPoolName']],
  ['src/wire/fields.ts', ['readEnum', 'readId', 'readInteger', 'readPositive', 'readPriority', 'refuse']],
  ['src/wire/protobuf.ts', ['type WireInteger', 'type WireReader', 'type WireWriter']],
];

const VARINT = 0;
const LENGTH_DELIMITED = 2;
const SCALARS = {
  uint64: { type: 'number', raw: 'WireInteger', absent: '0', read: 'integer', write: 'integer', wireType: VARINT },
  uint32: { type: 'number', absent: '0', read: 'uint32', write: 'uint32', wireType: VARINT },
  bool: { type: 'boolean', absent: 'false', read: 'bool', write: 'bool', wireType: VARINT },
  string: { type: 'string', absent: "''", read: 'text', write: 'string', wireType: LENGTH_DELIMITED },
  bytes: { type: 'Uint8Array', absent: 'undefined', read: 'bytes', write: 'bytes', wireType: LENGTH_DELIMITED },
};
const NAMES = {
  clusterName: ['isClusterName', 'the name of a cluster'],
  poolName: ['isPoolName', 'the name of a pool'],
  electionName: ['isElectionName', 'the name of an election'],
};

/** Returns the code for one value of a field's type: `read(before)`, `write(value)` and `check(value)`. */
function valueCode({ id, name, type, resolvedType }, flags) {
  if (resolvedType instanceof protobuf.Type) {
    const tag = (id << 3) | LENGTH_DELIMITED;
    return {
      ...{ tag, type, raw: `Raw${type}`, absent: 'undefined', isMessage: true },
      read: (before) => `r.nested(read${type}, ${before})`,
      write: (value) => `write${type}(w.begin(${tag}), ${value}).ldelim()`,
      check: (value) => `check${type}(what, ${value})`,
    };
  }
  if (resolvedType instanceof protobuf.Enum) {
    const tag = (id << 3) | VARINT;
    const list = enumListName(type);
    return {
      ...{ tag, type: `(typeof ${list})[number]`, raw: 'number', absent: '0' },
      isSet: (value) => `${value} !== '${enumNames(resolvedType)[0]}'`,
      read: () => 'r.int32()',
      write: (value) => `w.tag(${tag}).int32(${list}.indexOf(${value}))`,
      check: (value) => `readEnum(what, '${type}', ${value}, ${list})`,
    };
  }
  const scalar = SCALARS[type];
  if (scalar === undefined) return undefined;
  const tag = (id << 3) | scalar.wireType;
  return {
    ...{ tag, type: scalar.type, raw: scalar.raw ?? scalar.type, absent: scalar.absent },
    isSet: type === 'bytes' ? (value) => `${value}?.length` : undefined,
    read: () => `r.${scalar.read}()`,
    write: (value) => `w.tag(${tag}).${scalar.write}(${value})`,
    check: (value) => checkScalar({ name, type, flags }, value),
  };
}

function checkScalar({ name, type, flags }, value) {
  const [isName, expected] = Object.entries(NAMES).find(([flag]) => flags.has(flag))?.[1] ?? [];
  if (isName !== undefined)
    return `(${isName}(${value}) ? ${value} : refuse(what, '${name}', ${value}, '${expected}'))`;
  if (flags.has('id')) return `readId(what, '${name}', ${value})`;
  if (flags.has('priority')) return `readPriority(what, ${value})`;
  if (flags.has('positive')) return `readPositive(what, '${name}', ${value})`;
  return type === 'uint64' ? `readInteger(what, '${name}', ${value})` : value;
}

function describeField(field) {
  const { name, flags } = annotationsOf(field);
  const code = valueCode(field, flags);
  const { map, options, partOf, repeated, parent } = field;
  // A oneof holds only messages, and is the only content of its message. Packed lists are not supported.
  const isChoice = code?.isMessage && parent.fieldsArray.every((other) => other.partOf === partOf);
  const isPlain = code !== undefined && (!repeated || (code.tag & 7) === LENGTH_DELIMITED);
  if (map || options?.proto3_optional || !(partOf ? isChoice : isPlain)) {
    throw new Error(`${parent.name}.${field.name}: scripts/generate-wire.mjs does not support this kind of field`);
  }
  const isOptional = flags.has('optional') || flags.has('omitted');
  return { ...code, name, flags, repeated, isOptional, protoName: field.name };
}

/** Returns the code for a field of an ordinary message. */
function fieldCode(field) {
  const { name, type, raw, absent, repeated, isOptional, isMessage, protoName } = field;
  const value = `m.${name}`;
  const declare = (text) => (isOptional ? `${name}?: ${text} | undefined` : `${name}: ${text}`);
  if (repeated) {
    const list = field.check('each') === 'each' ? value : `${value}.map((each) => ${field.check('each')})`;
    return {
      declaration: declare(`readonly ${type}[]`),
      rawDeclaration: `${name}: ${raw}[]`,
      initial: `${name}: []`,
      read: `${value}.push(${field.read('undefined')})`,
      write: `${isOptional ? `if (${value}) ` : ''}for (const each of ${value}) ${field.write('each')};`,
      check: checkedProperty(field, `${value}.length > 0`, list),
    };
  }
  const fallback = isMessage ? `refuse(what, '${protoName}', undefined, 'a ${type}')` : 'new Uint8Array()';
  const present = absent === 'undefined' && !isOptional ? `${value} ?? ${fallback}` : value;
  return {
    declaration: declare(type),
    rawDeclaration: `${name}: ${raw}${absent === 'undefined' ? ' | undefined' : ''}`,
    initial: `${name}: ${absent}`,
    // A message that occurs twice is merged.
    read: `${value} = ${field.read(value)}`,
    // proto3 does not write default values.
    write: `if (${field.isSet?.(value) ?? value}) ${field.write(value)};`,
    check: checkedProperty(field, value, field.check(present)),
  };
}

function checkedProperty({ name, flags }, isSet, checked) {
  if (flags.has('omitted')) return `...(${isSet} ? { ${name}: ${checked} } : undefined)`;
  return `${name}: ${flags.has('optional') ? `${isSet} ? ${checked} : undefined` : checked}`;
}

/** Returns a `{ ... }` block with as many items on a line as fit. */
function block(head, items, separator, tail = '') {
  const line = `${head}{ ${items.join(`${separator} `)} }${tail}`;
  if (line.length <= 120) return line;
  const indent = head.match(/^ */)[0];
  const lines = [];
  for (const item of items) {
    if (lines.length > 0 && lines.at(-1).length + item.length + 2 <= 120)
      lines.push(`${lines.pop()} ${item}${separator}`);
    else lines.push(`${indent}  ${item}${separator}`);
  }
  return `${head}{\n${lines.join('\n')}\n${indent}}${tail}`;
}

function reader(name, initial, cases) {
  return `export function read${name}(r: WireReader, m?: Raw${name}): Raw${name} {
${block('  m ??= ', initial, ',', ';')}
  while (r.pos < r.len) {
    const tag = r.tag();
    ${cases.map(([tag, code]) => `if (tag === ${tag}) ${code};\n    else `).join('')}r.skipField(tag);
  }
  return m;
}`;
}

function writer(name, statements) {
  return `export function write${name}(w: WireWriter, ${statements.length === 0 ? '_m' : 'm'}: ${name}): WireWriter {
${statements.map((line) => `  ${line}\n`).join('')}  return w;
}`;
}

/** `choice` is set for a message that occurs only as that choice of a oneof. It then carries the `kind` itself. */
function generateMessage({ name, fieldsArray }, choice) {
  const fields = fieldsArray.map(describeField).map((field) => ({ tag: field.tag, ...fieldCode(field) }));
  const all = (key) => fields.map((field) => field[key]);
  const checks = [...(choice ? [`kind: '${choice.name}' as const`] : []), ...all('check')];
  const what = checks.some((code) => code.includes('(what,')) ? 'what' : '_what';
  const check = `export function check${name}(${what}: string, ${checks.length === 0 ? '_m' : 'm'}: Raw${name}) {\n${block('  return ', checks, ',', ';')}\n}`;
  const cases = fields.map(({ tag, read }) => [tag, read]);
  return [
    block(`export interface ${name} `, all('declaration'), ';'),
    block(`export interface Raw${name} `, all('rawDeclaration'), ';'),
    writer(name, all('write')),
    reader(name, all('initial'), cases),
    ...(choice?.flags.has('manual') ? [] : [check]),
  ];
}

function generateUnion({ name, fieldsArray, oneofsArray: [oneof] }, choiceOf) {
  const choices = fieldsArray.map(describeField).map((choice) => {
    const { name: kind, type, raw, flags } = choice;
    const isNested = flags.has('nested');
    const checked = `check${type}(m.kind, m.fields)`;
    const tagged = `{ kind: m.kind, ${isNested ? `${kind}: ` : '...'}${checked} }`;
    return {
      type: isNested ? `{ kind: '${kind}'; ${kind}: ${type} }` : `({ kind: '${kind}' } & ${type})`,
      raw: `{ kind: '${kind}'; fields: ${raw} }`,
      // The last choice wins, and is merged with an earlier one of the same kind.
      read: [
        choice.tag,
        `m = { kind: '${kind}', fields: ${choice.read(`m.kind === '${kind}' ? m.fields : undefined`)} }`,
      ],
      write: `if (m.kind === '${kind}') ${choice.write(isNested ? `m.${kind}` : 'm')};`,
      check: flags.has('manual') ? undefined : `if (m.kind === '${kind}') return ${choiceOf(type) ? checked : tagged};`,
    };
  });
  const all = (key) => choices.map((choice) => choice[key]);
  const unknown = `refuse(what, '${oneof.name}', undefined, 'a ${oneof.name.toLowerCase()} of a kind that this version knows')`;
  const check = `export function check${name}(what: string, m: Raw${name}) {\n  ${all('check').join('\n  ')}\n  return ${unknown};\n}`;
  return [
    `export type ${name} =\n  | ${all('type').join('\n  | ')};`,
    `export type Raw${name} =\n  | ${[...all('raw'), '{ kind: undefined }'].join('\n  | ')};`,
    writer(name, [all('write').join('\n  else ')]),
    reader(name, ['kind: undefined'], all('read')),
    ...(all('check').includes(undefined) ? [] : [check]),
  ];
}

/** `ClaimKind` becomes `CLAIM_KINDS`. */
function enumListName(name) {
  return `${name.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase()}S`;
}

function importsOf(code, file) {
  return IMPORTS.flatMap(([module, names]) => {
    const used = names.filter((name) => new RegExp(`\\b${name.replace('type ', '')}\\b`).test(code));
    const path = relative(join('src', dirname(file)), module);
    const clause = names[0].startsWith('type ')
      ? `type { ${used.join(', ').replaceAll('type ', '')} }`
      : `{ ${used.join(', ')} }`;
    return used.length === 0 ? [] : `import ${clause} from '${path}';\n`;
  }).join('');
}

function generate({ proto, file }) {
  const { messages, enums } = readSchema(proto);
  const fields = messages.flatMap(({ fieldsArray }) => fieldsArray);
  const choiceOf = (type) => {
    const [use, ...others] = fields.filter((field) => field.type === type);
    return use?.partOf && others.length === 0 ? annotationsOf(use) : undefined;
  };
  const lists = enums.map((each) => {
    const names = enumNames(each).map((name) => `'${name}'`);
    return `export const ${enumListName(each.name)} = [${names.join(', ')}] as const;`;
  });
  const parts = messages.map((message) => {
    const isUnion = message.oneofsArray.length > 0;
    return (isUnion ? generateUnion(message, choiceOf) : generateMessage(message, choiceOf(message.name))).join('\n');
  });
  const code = [...lists, ...parts].join('\n\n');
  return `// Generated from ${proto} by \`npm run generate\`. Do not edit.\n${importsOf(code, file)}\n${code}\n`;
}

for (const source of SOURCES) {
  const file = join(target, source.file);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, generate(source));
}
