import { deepStrictEqual } from 'node:assert/strict';
import { freePort } from '../../../scripts/harness/ports.mjs';
import type { GraftError } from '../../../src/base/errors.ts';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import type { ReplicaMessage } from '../../../src/replica/core/replication/messages.ts';
import { openPeerChannel } from '../../../src/replica/peers/replica-channel.ts';
import { decodeReplicaMessage, encodeReplicaMessage } from '../../../src/replica/wire/codec.ts';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { channelFrame, channelPayloads } from '../../../src/transport/http/protocol.ts';
import { mutateBytes } from './mutate-bytes.ts';
import { exchange, statusesIn, withBody } from './raw-http.ts';
import type { Source } from './source.ts';
import type { OpenTarget, Target } from './target.ts';

const a = parseNodeId('a');
const data = Uint8Array.of(1, 2, 3);
const voters = { version: 1, seats: [{ voter: a, storageId: 5 }], isInForce: true };
const position = { term: 6, index: 8 };
const request = { origin: 11, serial: 2 };
const entries = [
  { term: 7, index: 9, payload: data },
  { term: 7, index: 10, payload: Uint8Array.of(), voters },
];
const MESSAGES: readonly ReplicaMessage[] = [
  { kind: 'appendRequest', term: 7, leader: a, previous: position, entries, commitIndex: 8, acknowledgedBy: 5 },
  { kind: 'acknowledgement', term: 7, voter: a, matchIndex: 9, commitIndex: 8, storageId: 5, isSeated: true },
  { kind: 'mismatch', term: 7, voter: a, previousIndex: 8, lastIndex: 3, storageId: 5 },
  { kind: 'seatNotice', voter: a, storageId: 5, voters },
  { kind: 'proposal', from: a, batch: { ...request, appliedIndex: 8, timeMs: 1_000, commands: [data, data] } },
  { kind: 'refusal', ...request, longestCommand: 100 },
  { kind: 'readRequest', from: a, ...request, byQuorum: true },
  { kind: 'readAnswer', ...request, index: 8 },
  { kind: 'readRound', term: 7, leader: a, round: 1 },
  { kind: 'readRoundAnswer', term: 7, voter: a, storageId: 5, round: 1 },
  { kind: 'snapshotPart', term: 7, leader: a, last: position, length: 9, offset: 3, data },
  { kind: 'snapshotProgress', term: 7, voter: a, lastIndex: 8, offset: 6 },
];
const PAYLOADS = MESSAGES.map((message) => encodeReplicaMessage(message));

/** Each message that is posted to a replica is passed on or reported. A refused request passes on none. */
export const replicaTarget: Target = {
  name: 'replica',
  purpose: 'POST /replica of the HTTP driver: the messages of replicas and their frames, changed',
  inspectEvery: 200,
  open,
};

async function open(): Promise<OpenTarget> {
  const port = await freePort();
  const peers = { a: 'http://127.0.0.1:1', b: `http://127.0.0.1:${port}` };
  const driver = new HttpRpcDriver({ peers, bodyTimeoutMs: 60_000 });
  const received: ReplicaMessage[] = [];
  const errors: GraftError[] = [];
  // The peer is not there, which is reported too.
  const report = (error: GraftError) => void (error.code === 'DRIVER_DISCONNECTED' || errors.push(error));
  const own = { cluster: parseClusterName('orders'), id: parseNodeId('b'), report };
  await driver.init({ ...own, interop: false, receive: () => undefined });
  const receive = (message: ReplicaMessage) => received.push(message);
  await openPeerChannel({ ...own, peers: [a], driver, receive, ended: report, signal: undefined });

  async function post(from: string, body: Buffer) {
    const head = ['POST /cluster/replica HTTP/1.1', 'host: 127.0.0.1', `graft-from: ${from}`];
    const [status] = statusesIn(await exchange(port, [withBody(head, body)]));
    for (const error of errors) if (error.code !== 'MALFORMED_MESSAGE' || error.message.length > 1_000) throw error;
    return { status, taken: received.splice(0), reported: errors.splice(0).length };
  }

  return {
    async feed(source) {
      const from = source.chance(0.95) ? a : source.pick(['z', '', '../a', '__proto__']);
      const body = bodyOf(source);
      const frames = channelPayloads(body)?.length;
      const { status, taken, reported } = await post(from, body);
      deepStrictEqual(status, from !== a ? 403 : frames === undefined ? 400 : 202);
      if (status === 202) deepStrictEqual(taken.length + reported, frames);
      else deepStrictEqual(taken, []);
      for (const message of taken) {
        deepStrictEqual(decodeReplicaMessage(new Uint8Array(encodeReplicaMessage(message))), message);
      }
      if (status !== 202) return String(status);
      return reported > 0 ? 'MALFORMED_MESSAGE' : 'taken';
    },
    async inspect() {
      const { status, taken } = await post(a, Buffer.concat(PAYLOADS.map(channelFrame)));
      deepStrictEqual([status, taken.length], [202, MESSAGES.length]);
    },
    [Symbol.asyncDispose]: () => driver.close(),
  };
}

function bodyOf(source: Source): Buffer {
  const frame = () => channelFrame(mutateBytes(source.pick(PAYLOADS), source));
  const whole = Buffer.concat(Array.from({ length: 1 + source.size(8) }, frame));
  // A longer body would be refused unread.
  return Buffer.from(source.chance(0.2) ? mutateBytes(whole, source, 2) : whole).subarray(0, 1_048_576);
}
