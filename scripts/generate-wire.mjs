// Generates the code that reads and writes messages from the files in proto/:
// `node scripts/generate-wire.mjs [folder]`. The folder is src by default. The generated code is committed, and a test
// fails if it differs from a new run.
//
// protobufjs parses the .proto files here, and its reader and writer are used at run time. Its own generator is not
// used, since its code leaves room for fields that our messages never have.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';

const project = dirname(dirname(fileURLToPath(import.meta.url)));
const target = process.argv[2] ?? join(project, 'src');

const SOURCES = [
  { proto: 'proto/graft.proto', namespace: 'graft', file: 'wire/election/graft.pb.ts' },
  { proto: 'proto/pool.proto', namespace: 'graft.pool', file: 'wire/pool/pool.pb.ts' },
  { proto: 'proto/replica.proto', namespace: 'graft.replica', file: 'wire/replica/replica.pb.ts' },
];

function header({ proto, file }) {
  const wire = relative(dirname(file), 'wire') || '.';
  return `// Generated from ${proto} by \`npm run generate\`: change that file, never this one.
import type { WireInteger, WireReader } from '${wire}/reader.js';
import type { WireWriter } from '${wire}/writer.js';
`;
}

/**
 * For each type: its type in TypeScript, its value when the field is absent, and the methods that read and write it.
 */
const SCALARS = {
  uint64: { type: 'WireInteger', absent: '0', read: 'integer', write: 'integer', wireType: 0 },
  uint32: { type: 'number', absent: '0', read: 'uint32', write: 'uint32', wireType: 0 },
  bool: { type: 'boolean', absent: 'false', read: 'bool', write: 'bool', wireType: 0 },
  string: { type: 'string', absent: "''", read: 'text', write: 'string', wireType: 2 },
  bytes: { type: 'Uint8Array | undefined', absent: 'undefined', read: 'bytes', write: 'bytes', wireType: 2 },
};
/** Enums are read as numbers. The caller judges a number that it does not know. */
const ENUM = { type: 'number', absent: '0', read: 'int32', write: 'int32', wireType: 0 };
const LENGTH_DELIMITED = 2;

/** Describes one field by the pieces of code that are made for it. */
function describeField(field) {
  const { name, type, resolvedType, repeated, map, options, partOf, parent } = field;
  const scalar = resolvedType instanceof protobuf.Enum ? ENUM : SCALARS[type];
  const isMessage = resolvedType instanceof protobuf.Type;
  // A oneof may only hold messages, and must be the only content of its message.
  const isChoice = isMessage && parent.fieldsArray.every((other) => other.partOf === partOf);
  const isKnown = repeated ? isMessage || scalar?.wireType === LENGTH_DELIMITED : scalar || isMessage;
  if (map || options?.proto3_optional || !(partOf ? isChoice : isKnown)) {
    throw new Error(`${parent.name}.${name}: teach scripts/generate-wire.mjs such a field first`);
  }
  if (repeated) return describeList(field, isMessage);
  return isMessage ? describeMessage(field) : describeScalar(field, scalar);
}

function describeScalar({ name, id, type }, scalar) {
  const tag = (id << 3) | scalar.wireType;
  return {
    ...scalar,
    name,
    tag,
    read: `fields.${name} = reader.${scalar.read}();`,
    // In proto3, a field with its default value is not written: 0, false or nothing.
    isThere: type === 'bytes' ? `fields.${name}?.length` : `fields.${name}`,
    write: [`writer.tag(${tag}).${scalar.write}(fields.${name});`],
  };
}

function describeMessage({ name, id, type, partOf, parent }) {
  const tag = (id << 3) | LENGTH_DELIMITED;
  const nested = `reader.nested(read${type}, fields.${name})`;
  return {
    name,
    tag,
    type: `${type} | undefined`,
    isOptional: true,
    absent: 'undefined',
    // Of a oneof, only the last choice counts. Any other message that comes twice is merged.
    read: partOf ? `fields = { ...no${parent.name}(), ${name}: ${nested} };` : `fields.${name} = ${nested};`,
    isThere: `fields.${name} !== undefined`,
    write: [`writer.tag(${tag}).fork();`, `write${type}(writer, fields.${name});`, 'writer.ldelim();'],
  };
}

function describeList({ name, id, type }, isMessage) {
  const tag = (id << 3) | LENGTH_DELIMITED;
  return {
    name,
    tag,
    type: `${type === 'bytes' ? 'Uint8Array' : type}[]`,
    absent: '[]',
    read: `fields.${name}.push(${isMessage ? `reader.nested(read${type}, undefined)` : `reader.${SCALARS[type].read}()`});`,
    each: `fields.${name}`,
    write: isMessage
      ? [`writer.tag(${tag}).fork();`, `write${type}(writer, each);`, 'writer.ldelim();']
      : [`writer.tag(${tag}).${SCALARS[type].write}(each);`],
  };
}

function writeField({ each, isThere, write }) {
  const condition = each ? `for (const each of ${each})` : `if (${isThere})`;
  return `  ${condition} {\n${write.map((line) => `    ${line}\n`).join('')}  }`;
}

function generate({ name, fieldsArray }) {
  const fields = fieldsArray.map(describeField);
  return `
export interface ${name} {
${fields.map((field) => `  ${field.name}${field.isOptional ? '?' : ''}: ${field.type};`).join('\n')}
}

function no${name}(): ${name} {
  return { ${fields.map((field) => `${field.name}: ${field.absent}`).join(', ')} };
}

/** Reads a message. Its fields replace those in \`fields\`, and unknown ones are skipped. */
export function read${name}(reader: WireReader, fields = no${name}()): ${name} {
  while (reader.pos < reader.len) {
    const tag = reader.tag();
    switch (tag) {
${fields.map((field) => `      case ${field.tag}:\n        ${field.read}\n        break;`).join('\n')}
      default:
        reader.skipType(tag & 7, 0, tag >>> 3);
    }
  }
  return fields;
}

export function write${name}(writer: WireWriter, fields: ${name}): void {
${fields.map(writeField).join('\n')}
}
`;
}

for (const source of SOURCES) {
  const { root } = protobuf.parse(readFileSync(join(project, source.proto), 'utf8'), { keepCase: true });
  root.resolveAll();
  const messages = root.lookup(source.namespace).nestedArray.filter((each) => each instanceof protobuf.Type);
  const file = join(target, source.file);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, header(source) + messages.map(generate).join(''));
}
