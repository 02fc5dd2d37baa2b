// The wire code that we generate reads and writes what protobufjs's own does, byte for byte, whatever the fields or bytes.
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, test } from 'vitest';
import { type Fields, type StaticType, staticProtobufjs } from '../../scripts/build/static-protobufjs.mjs';
import { annotationsOf, enumNames, readSchema } from '../../scripts/build/wire-schema.mjs';
import type { Message } from '../../src/base/messages.ts';
import { encodeFrame, encodeMessage } from '../../src/election/wire/codec.ts';
import * as graftCode from '../../src/election/wire/graft.pb.ts';
import * as hostCode from '../../src/host/wire/host.pb.ts';
import * as poolCode from '../../src/pool/wire/pool.pb.ts';
import * as replicaCode from '../../src/replica/wire/replica.pb.ts';
import * as peerCode from '../../src/transport/grpc/peer.pb.ts';
import { WireReader, WireWriter } from '../../src/wire/protobuf.ts';
import { arbitraryMessages, MESSAGE_KINDS } from '../election/wire/arbitrary-messages.ts';
import { rounds } from '../support/rounds.ts';

const graft = await staticProtobufjs();

/** Every file in proto/, the code that we generate from it, and protobufjs's. */
const SOURCES = [
  { proto: 'graft.proto', namespace: 'graft', ours: graftCode, theirs: graft },
  { proto: 'host.proto', namespace: 'graft.host', ours: hostCode, theirs: await staticProtobufjs('host') },
  { proto: 'peer.proto', namespace: 'graft.peer', ours: peerCode, theirs: await staticProtobufjs('peer') },
  { proto: 'pool.proto', namespace: 'graft.pool', ours: poolCode, theirs: await staticProtobufjs('pool') },
  { proto: 'replica.proto', namespace: 'graft.replica', ours: replicaCode, theirs: await staticProtobufjs('replica') },
];

const edges = [0n, 1n, 127n, 128n, 2n ** 32n, 2n ** 49n - 1n, 2n ** 49n, 2n ** 53n - 1n, 2n ** 53n, 2n ** 64n - 1n];
const bits = fc.oneof(fc.constantFrom(...edges), fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }));
/** As it is read: a number where that is safe. */
const uint64 = bits.map((value) => (value <= Number.MAX_SAFE_INTEGER ? Number(value) : value));
const uint32 = fc.oneof(fc.nat({ max: 300 }), fc.nat({ max: 2 ** 32 - 1 }));
const string = fc.oneof(
  fc.stringMatching(/^[a-z0-9-]{0,20}$/),
  fc.string({ unit: 'binary', maxLength: 20 }),
  // The length prefix takes a second byte from 128 on. Drawing each letter of such a string would be slow.
  fc
    .tuple(fc.stringMatching(/^[a-z]{7}$/), fc.integer({ min: 120, max: 300 }))
    .map(([word, length]) => word.padEnd(length, word)),
);
const bytes = fc.option(fc.uint8Array({ minLength: 1, maxLength: 300 }), { nil: undefined });

const ARBITRARY: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  ...{ uint64, uint32, string, bytes, bool: fc.boolean() },
};

/** Typed for one message each, and asked here for any. */
type Read = (reader: WireReader) => Fields;
type Write = (writer: WireWriter, fields: Fields) => void;

/** One message of a .proto, which both read and write. */
interface Subject {
  readonly name: string;
  readonly type: protobuf.Type;
  readonly theirs: StaticType;
  readonly readOurs: Read;
  readonly writeOurs: Write;
}

const SUBJECTS = SOURCES.flatMap(({ proto, namespace, ours, theirs }) => {
  const code = new Map<string, unknown>(Object.entries(ours));
  return readSchema(`proto/${proto}`).messages.map(
    (type): Subject => ({
      name: `${namespace}.${type.name}`,
      type,
      theirs: theirs[type.name as keyof typeof theirs],
      readOurs: code.get(`read${type.name}`) as Read,
      writeOurs: code.get(`write${type.name}`) as Write,
    }),
  );
});

/** All fields of a message, or the one message of a oneof. */
function arbitraryFields(type: protobuf.Type): fc.Arbitrary<Fields> {
  const model = Object.fromEntries(type.fieldsArray.map((field) => [field.name, arbitraryField(field)]));
  if (type.oneofsArray.length === 0) return fc.record(model, { noNullPrototype: true });
  return fc.oneof(...Object.entries(model).map(([choice, fields]) => fields.map((value) => ({ [choice]: value }))));
}

function arbitraryField({ type, resolvedType, repeated }: protobuf.Field): fc.Arbitrary<unknown> {
  // In a list, bytes can be empty, and never absent.
  if (repeated && type === 'bytes') return fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 4 });
  const one =
    resolvedType instanceof protobuf.Type
      ? arbitraryFields(resolvedType)
      : resolvedType instanceof protobuf.Enum
        ? fc.constantFrom(...Object.values(resolvedType.values))
        : ARBITRARY[type];
  if (one === undefined) throw new Error(`no values are made up for ${type}`);
  return repeated ? fc.array(one, { maxLength: 4 }) : one;
}

/** Converts a message with the schema's names to what our writers take: our names, enums as strings, tagged unions. */
function toOurs(type: protobuf.Type, fields: Fields): Fields {
  const ours: Fields = {};
  for (const field of type.fieldsArray.filter(({ name }) => name in fields)) {
    const { name, flags } = annotationsOf(field);
    const { resolvedType } = field;
    let value = fields[field.name];
    if (resolvedType instanceof protobuf.Enum) value = enumNames(resolvedType)[Number(value)];
    if (resolvedType instanceof protobuf.Type) value = eachMessage(value, (one) => toOurs(resolvedType, one));
    if (field.partOf) return flags.has('nested') ? { kind: name, [name]: value } : { kind: name, ...Object(value) };
    ours[name] = value;
  }
  return ours;
}

/** Converts what our readers return to the schema's names. */
function fromOurs(type: protobuf.Type, raw: Fields): Fields {
  const fields: Fields = {};
  for (const field of type.fieldsArray) {
    const { name } = annotationsOf(field);
    const { resolvedType } = field;
    const value = field.partOf ? (raw['kind'] === name ? raw['fields'] : undefined) : raw[name];
    const isMessage = resolvedType instanceof protobuf.Type && value !== undefined;
    fields[field.name] = isMessage ? eachMessage(value, (one) => fromOurs(resolvedType, one)) : value;
  }
  return fields;
}

function eachMessage(value: unknown, convert: (fields: Fields) => Fields): unknown {
  return Array.isArray(value) ? value.map(convert) : convert(Object(value));
}

/** As protobufjs takes them: 64 bits in two halves. */
function forProtobufjs(fields: Fields): Fields {
  return mapped(fields, (value) => {
    if (typeof value !== 'bigint' && !Number.isSafeInteger(value)) return value;
    const all = BigInt(value as number | bigint);
    if (all < 2n ** 32n) return value;
    return { low: Number(BigInt.asIntN(32, all)), high: Number(BigInt.asIntN(32, all >> 32n)), unsigned: true };
  });
}

function write({ type, writeOurs }: Subject, fields: Fields): Uint8Array {
  const writer = new WireWriter();
  writeOurs(writer, toOurs(type, fields));
  return writer.payload();
}

function read({ type, readOurs }: Subject, payload: Uint8Array): Fields {
  return comparable(fromOurs(type, readOurs(new WireReader(payload))));
}

function readByProtobufjs({ theirs }: Subject, payload: Uint8Array): Fields {
  return comparable(theirs.toObject(theirs.decode(payload), { defaults: true, longs: String }));
}

/** Numbers of any kind as text, bytes in hexadecimal, and nothing that is absent. */
function comparable(fields: Fields): Fields {
  return mapped(fields, (value) => {
    if (value instanceof Uint8Array) return value.length > 0 ? { bytes: hex(value) } : undefined;
    return typeof value === 'number' || typeof value === 'bigint' ? String(value) : value;
  });
}

/** `expect` compares strings much faster than arrays. */
function hex(payload: Uint8Array): string {
  return Buffer.from(payload).toString('hex');
}

function mapped(fields: Fields, change: (value: unknown) => unknown): Fields {
  const entries = Object.entries(fields)
    .map(([name, value]) => [name, mappedValue(value, change)] as const)
    .filter(([, value]) => value !== undefined && value !== null);
  return Object.fromEntries(entries);
}

function mappedValue(value: unknown, change: (value: unknown) => unknown): unknown {
  if (Array.isArray(value)) return value.map((each) => mappedValue(each, change));
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return change(value);
  return mapped({ ...value }, change);
}

describe.each(SUBJECTS)('$name', (subject) => {
  const { type, theirs } = subject;

  test('with any fields is written and read as protobufjs writes and reads it', async () => {
    await fc.assert(
      fc.property(arbitraryFields(type), (fields) => {
        const payload = theirs.encode(forProtobufjs(fields)).finish();
        expect(hex(write(subject, fields))).toBe(hex(payload));
        for (const memory of [Buffer.from(payload), new Uint8Array(payload)]) {
          expect(read(subject, memory)).toEqual(readByProtobufjs(subject, memory));
        }
      }),
      { numRuns: rounds({ quick: 8, all: 50 }) },
    );
  });

  // For a message without fields, protobufjs leaves out its check for the illegal field number 0, so it is no reference.
  if (type.fieldsArray.length === 0) return;

  const changes = fc.array(
    fc.record({ at: fc.nat({ max: 600 }), gone: fc.nat({ max: 3 }), put: fc.uint8Array({ maxLength: 4 }) }),
    { maxLength: 3 },
  );
  const changed = fc.tuple(arbitraryFields(type), arbitraryFields(type), changes).map(([first, second, places]) => {
    // Twice in a row: fields that are there again, and messages in a frame that are merged.
    let payload = Buffer.concat([first, second].map((fields) => theirs.encode(forProtobufjs(fields)).finish()));
    for (const { at, gone, put } of places) {
      const start = at % (payload.length + 1);
      payload = Buffer.concat([payload.subarray(0, start), put, payload.subarray(start + gone)]);
    }
    return payload;
  });

  test('of any bytes is read or refused as protobufjs reads or refuses it', async () => {
    const outcomes = new Set<string>();
    const agree = fc.property(fc.oneof(changed, fc.uint8Array({ maxLength: 60 })), (payload) => {
      const outcome = (readWith: typeof read) => {
        try {
          return readWith(subject, payload);
        } catch {
          return 'refused';
        }
      };
      const expected = outcome(readByProtobufjs);
      outcomes.add(typeof expected);
      expect(outcome(read)).toEqual(expected);
    });
    await fc.assert(agree, { numRuns: rounds({ quick: 30, all: 150 }) });
    // With some seeds, a few payloads all have the same outcome.
    if (outcomes.size < 2) await fc.assert(agree, { numRuns: 600 });
    // Bytes that are always refused, or never, would prove nothing.
    expect(outcomes).toEqual(new Set(['object', 'string']));
  });
});

test.each(MESSAGE_KINDS)('a %s of the core is what protobufjs would write of its fields', async (kind) => {
  const name = kind === 'presence' ? 'voteResponse' : kind;
  const type = graft[`${name[0]?.toUpperCase()}${name.slice(1)}`.replace('PreVote', 'Vote') as keyof typeof graft];
  await fc.assert(
    fc.property<[Message]>(arbitraryMessages[kind], (message) => {
      for (const [payload, of] of [
        [encodeMessage(message), type],
        [encodeFrame(message), graft.Frame],
      ] as const) {
        expect(Buffer.from(of.encode(of.decode(payload)).finish())).toEqual(Buffer.from(payload));
      }
    }),
  );
});
