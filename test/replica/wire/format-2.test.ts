// Configurations of format 2, and the messages about members (docs/internals/replication.md, rule 45, formats).
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { listOf } from '../../../src/replica/core/membership/roster.ts';
import type { ReplicaMessage } from '../../../src/replica/core/replication/messages.ts';
import { decodeReplicaMessage, encodeReplicaMessage, toWireEntry } from '../../../src/replica/wire/codec.ts';
import { readReplicaMessage } from '../../../src/replica/wire/replica.pb.ts';
import { WireReader } from '../../../src/wire/protobuf.ts';

const [a, b, c] = [parseNodeId('a'), parseNodeId('b'), parseNodeId('c')];
const VOTER = { id: a, storageId: 1, role: 'voter', address: 'http://a' } as const;
const LEARNER = { id: b, storageId: 0, role: 'learner', address: undefined } as const;
const ROSTER = { clusterId: 2 ** 48 - 1, recoveredAtMs: 5, members: [VOTER, LEARNER], removed: [c], isChanged: true };
const NOTICE = { kind: 'seatNotice', voter: a, storageId: 1, voters: listOf(7, ROSTER), format: 2 } as const;
const FIELDS_OF_03C27D7 = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 14, 15];
const ID = { origin: 3, serial: 4, version: 7, clusterId: 9 };

const SPACE = { kind: 'spaceNotice', from: a, own: 1, quorum: 2 } as const;
const COMPARISON = {
  ...{ kind: 'comparison', from: a, round: 2, isAnswer: true, machineVersion: 3, since: 4, engine: 'e' },
  checksums: [{ index: 5, outcomes: 6, state: 7 }],
} as const;

const MESSAGES: readonly ReplicaMessage[] = [
  { ...SPACE, clusterId: 9 },
  { ...COMPARISON, clusterId: 9 },
  { ...NOTICE, hello: { incarnation: 1, toldVersion: 2, role: 'learner', join: true, rejoin: false, wasMember: true } },
  {
    ...NOTICE,
    address: 'http://a',
    answer: { incarnation: 1, verdict: 'upgradeNeeded', addresses: [{ id: b, address: 'x' }] },
  },
  { kind: 'changeRequest', from: a, action: 'remove', ids: [b, c], role: 'voter', address: 'http://b', ...ID },
  {
    ...{ kind: 'changeAnswer', outcome: 'oldRelease', ids: [b], ...ID },
    members: [
      {
        id: a,
        role: 'staging',
        address: 'x',
        isLeader: false,
        isActive: true,
        lastHeardMs: 0,
        entriesBehind: undefined,
        snapshot: { bytes: 0, totalBytes: 2 ** 33 },
      },
    ],
  },
];

test.each(MESSAGES)('a $kind is read as it was written', (message) => {
  expect(decodeReplicaMessage(encodeReplicaMessage(message))).toEqual(message);
});

// The receiver may be rolled back while a message is in flight, whatever it has announced (replica seed 1238).
test.each(MESSAGES)('a $kind travels as a kind of message that release 03c27d7 knows', (message) => {
  expect(FIELDS_OF_03C27D7).toContain((encodeReplicaMessage(message)[0] ?? 0) >> 3);
});

test.each([
  { message: SPACE, hex: '3a0aea01070a016110011802' },
  { message: COMPARISON, hex: '3a1822160a0161100218012003280432060805100618073a0165' },
])('a $message.kind has the bytes of a ReadAnswer to no request', ({ message, hex }) => {
  expect(Buffer.from(encodeReplicaMessage(message)).toString('hex')).toBe(hex);
});

test('the schema has no kind of message that release 03c27d7 would report as malformed', () => {
  const schema = readFileSync(new URL('../../../proto/replica.proto', import.meta.url), 'utf8');
  const [kinds = ''] = /oneof Message \{[^}]*/.exec(schema) ?? [];
  expect([...kinds.matchAll(/= (\d+);/g)].map(([, field]) => Number(field))).toEqual(FIELDS_OF_03C27D7);
});

test('a reader that skips the roster finds one seat without an id, which release 03c27d7 refuses', () => {
  const { fields } = readReplicaMessage(new WireReader(encodeReplicaMessage(NOTICE)));
  expect(fields.voters.seats).toEqual([{ voter: '', storageId: 0 }]);
});

test('only an entry with a configuration of format 2 has version 2', () => {
  const { roster, ...format1 } = NOTICE.voters;
  const entries = [undefined, format1, { ...format1, roster }].map((voters) => ({
    index: 1,
    term: 1,
    payload: new Uint8Array(),
    voters,
  }));
  expect(entries.map((entry) => toWireEntry(entry).version)).toEqual([1, 1, 2]);
});

test.each([
  [{ voters: listOf(1, { ...ROSTER, members: [LEARNER] }) }, /a voter among them/],
  [{ voters: listOf(1, { ...ROSTER, members: [VOTER, VOTER] }) }, /each id once/],
  [{ address: 'x'.repeat(513) }, /the length of Address is 513/],
])('a notice that could not come from a replica is malformed: %#', (wrong, reason) => {
  expect(() => decodeReplicaMessage(encodeReplicaMessage({ ...NOTICE, ...wrong }))).toThrow(reason);
});
