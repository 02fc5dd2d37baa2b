import { deepStrictEqual, ok } from 'node:assert';
import { buffer } from 'node:stream/consumers';
import { GraftError } from '../../../src/base/errors.ts';
import { BackupTransfers } from '../../../src/host/backup/backup-transfers.ts';
import { CallCodec } from '../../../src/host/calls/call-codec.ts';
import { CallServer } from '../../../src/host/calls/call-server.ts';
import { decodeSessionMessage, encodeSessionMessage } from '../../../src/host/wire/codec.ts';
import { decodeAdminResponse } from '../../../src/transport/control/admin.ts';
import { mutateBytes } from './mutate-bytes.ts';
import { mutateJson } from './mutate-json.ts';
import type { Source } from './source.ts';
import type { Target } from './target.ts';

const GROUP = { name: 'tenant', number: 7 };
const DATA = Buffer.from('a backup');
const HEAD = { bytes: DATA.length, index: 9, term: 2, unappliedEntries: 0 };
const FAILURE = { name: 'Error', code: 'BUSY', message: 'try again' };
const LIMITS = { maxPayloadBytes: 1_000_000 };
const STEPS = ['request', 'running', 'answer', 'notRun', 'unknown', 'closing', 'release'];

/** Both ends of the requests between hosts (rules G28 and G29). Each takes a message, or refuses it with a `GraftError`. */
export const requestsTarget: Target = {
  name: 'requests',
  purpose: 'the requests between hosts and their responses: sessions, calls and the parts of backups',
  inspectEvery: 2_000,
  open: async () => ({ feed, inspect: () => undefined, [Symbol.asyncDispose]: async () => undefined }),
};

async function feed(source: Source): Promise<string> {
  const [name, run] = source.pick(Object.entries({ session, call, response, upload, download }));
  try {
    return `${name} ${(await run(source)) === false ? 'refused' : 'taken'}`;
  } catch (error) {
    if (error instanceof GraftError) return `${name} refused`;
    throw error;
  }
}

/** The parts of a host that the handlers use. It has one group, which is ready to serve. */
function mockHost(send = undefined) {
  const handlers = new Map();
  const copy = { ...GROUP, handle: {}, replica: { hasLeader: true, isLeader: true, view: () => ({ version: 3 }) } };
  const catalogue = { timeoutMs: 1_000, rng: { next: () => 0.5 }, settings: { timings: { electionTimeoutMaxMs: 0 } } };
  return {
    id: 'a',
    isOpen: true,
    limits: { clientRequests: 0 },
    clock: { nowMs: () => 0 },
    settings: { catalogue, forGroups: {} },
    groups: { get: (name) => (name === GROUP.name ? copy : undefined), copies: new Map([[GROUP.number, copy]]) },
    reconciler: { wake: () => undefined, until: async () => true },
    requests: { ...LIMITS, send, handle: (kind, handler) => handlers.set(kind, handler) },
    receive: (kind, payload) => handlers.get(kind)({ kind, group: GROUP.number, payload }, 'b'),
  };
}

function session(source: Source): void {
  const fields = { incarnation: 2 ** 47, session: 2, slot: 4_095, serial: 9, kind: 'call', group: 7, payload: DATA };
  const bytes = mutateBytes(encodeSessionMessage({ ...fields, step: source.pick(STEPS) }), source);
  const message = decodeSessionMessage(new Uint8Array(bytes));
  deepStrictEqual(decodeSessionMessage(new Uint8Array(encodeSessionMessage(message))), message);
}

async function call(source: Source): Promise<boolean> {
  const host = mockHost();
  let runs = 0;
  const server = new CallServer(host, () => ++runs);
  const { kind } = await host.receive('call', mutateJson({ name: GROUP.name, request: { key: 'plan' } }, source));
  deepStrictEqual([runs, server.running.has(GROUP.name)], [kind === 'answer' ? 1 : 0, false]);
  for (const version of [mutateBytes(Buffer.from('2'), source), Buffer.from('3')]) await host.receive('drain', version);
  const afterDrain = await host.receive('call', Buffer.from(JSON.stringify(GROUP)));
  deepStrictEqual(afterDrain, { kind: 'notRun', reason: 'is leaving the group' });
  return kind === 'answer';
}

function response(source: Source): void {
  const payload = source.chance(0.3)
    ? Buffer.concat([Buffer.from('{"error":'), mutateJson(FAILURE, source), Buffer.from('}')])
    : mutateJson(source.pick([{ response: [1] }, { error: FAILURE, hasReturned: false }]), source);
  new CallCodec(LIMITS).decodeResponse(payload, { name: GROUP.name, host: 'b' });
}

async function upload(source: Source): Promise<boolean> {
  const [host, signals, codes] = [mockHost(), [], []];
  const transfers = new BackupTransfers(host, async (_group, { signal }) => {
    signals.push(signal);
    return {
      isFilling: false,
      stream: {
        ...HEAD,
        async *[Symbol.asyncIterator]() {
          yield DATA;
        },
      },
    };
  });
  transfers.start();
  for (const op of ['open', source.pick(['open', 'read', 'close']), 'read']) {
    const fields = { op, stream: 1, name: GROUP.name, part: source.size(10) };
    const request = source.chance(0.5) ? mutateJson(fields, source) : Buffer.from(JSON.stringify(fields));
    codes.push(decodeAdminResponse((await host.receive('backup', request)).payload).fields.code);
  }
  transfers.close();
  ok(
    signals.every(({ aborted }) => aborted),
    'a stream was left open',
  );
  ok(!codes.includes('HANDLER_FAILED'), 'a request has caused an error without a code');
  return codes.every((code) => code === undefined);
}

async function download(source: Source): Promise<void> {
  const host = mockHost(async (_to, { payload }) => {
    const valid = JSON.parse(payload).op === 'open' ? { ...HEAD, isFilling: false } : { isDone: false };
    const header = mutateJson(source.chance(0.1) ? FAILURE : valid, source);
    const part = source.chance(0.5) ? DATA : mutateBytes(DATA, source);
    return { kind: 'answer', payload: Buffer.concat([header, Buffer.from('\n'), part]) };
  });
  const { stream } = await new BackupTransfers(host).fetch('b', GROUP, {});
  deepStrictEqual((await buffer(stream)).length, stream.bytes);
}
