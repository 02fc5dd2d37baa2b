// Rule 22, lost disk: the leader can only check the storage id of a heartbeat response if the encoding carries it.
import { expect, test } from 'vitest';
import { decodeFrame, encodeFrame } from '../../../src/election/wire/codec.ts';
import { decodeJson, encodeJson } from '../../../src/transport/http/json-body.ts';
import { heartbeatResponse } from '../core/electors.ts';

test.each([
  ['protobuf', (message) => decodeFrame(encodeFrame(message))],
  ['JSON', (message) => decodeJson(message.kind, encodeJson(message))],
])('%s carries the storage id of a replica, and adds none for a node', (_name, carry) => {
  const ofNode = heartbeatResponse({ term: 3 });
  const ofReplica = { ...ofNode, storageId: 2 ** 48 - 1 };
  expect([carry(ofNode), carry(ofReplica)]).toStrictEqual([ofNode, ofReplica]);
});
