// The two ends of the admin protocol, joined by an inquirer that can lose responses.
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { AdminClient } from '../../../src/client/admin-client.ts';
import type { NodeControls } from '../../../src/election/rpc-driver.ts';
import {
  AdminServer,
  decodeAdminResponse,
  encodeAdminRequest,
  MAX_PENDING_READS,
  MAX_PENDING_REQUESTS,
  MAX_STREAMS,
} from '../../../src/transport/control/admin.ts';
import { STREAM_IDLE_MS, STREAM_WINDOW_PARTS } from '../../../src/transport/control/reply-stream.ts';
import { recorder } from '../nats/recorder.ts';

const MAX_PAYLOAD = 2_000;

function connected(admin: NodeControls['admin'], { allowAdmin = true, losesEvery = 0 } = {}) {
  const node = { heartbeatIntervalMs: 100, status: () => ({ isLeader: true }), stepDown: async () => undefined, admin };
  const context = { ...recorder(), node };
  const server = new AdminServer(context, { allowAdmin });
  onTestFinished(() => server.close());
  let count = 0;
  const exchange = async (request: { readonly payload: Uint8Array }) => {
    const { payload } = await server.serve(request.payload, MAX_PAYLOAD);
    expect(payload.length).toBeLessThanOrEqual(MAX_PAYLOAD);
    if (++count % losesEvery === 0) throw new GraftError('NO_ANSWER', 'the response was lost');
    return payload;
  };
  const status = async () => ({ nodes: [{ id: 'a', isLeader: true, ...server.statusFields }] });
  const client = new AdminClient(context.cluster, { exchange } as never, { status } as never);
  const send = async (op: string, args = {}) =>
    decodeAdminResponse((await server.serve(encodeAdminRequest(op, args))).payload)?.fields;
  return { server, send, request: (op: string, args = {}) => client.request({ op, args, limitMs: 30_000 }) };
}

async function* partsOf(...parts: readonly (Uint8Array | Error)[]): AsyncGenerator<Uint8Array> {
  for (const part of parts) {
    if (part instanceof Error) throw part;
    yield part;
  }
}

async function bytesOf(stream: AsyncIterable<Uint8Array> | undefined): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const part of stream ?? []) parts.push(part);
  return Buffer.concat(parts);
}

test('a result and an error reach the caller', async () => {
  const { request } = connected(async (op, args) => {
    if (op === 'echo') return { result: args };
    throw new GraftError('NO_LEADER', 'nobody leads');
  });
  expect(await request('echo', { ids: ['d'] })).toEqual({ id: 'a', result: { ids: ['d'] }, stream: undefined });
  await expect(request('other')).rejects.toMatchObject({ code: 'NO_LEADER', message: 'nobody leads' });
});

test('without allowAdmin nothing is performed, even if the client asks anyway', async () => {
  const admin = vi.fn();
  const { request, send } = connected(admin, { allowAdmin: false });
  await expect(request('echo')).rejects.toMatchObject({ code: 'ADMIN_OFF' });
  expect(await send('echo')).toMatchObject({ error: 'adminOff', code: 'ADMIN_OFF' });
  expect(admin).not.toHaveBeenCalled();
});

test('a stream arrives whole, within the payload limit, although responses are lost', async () => {
  const parts = [randomBytes(10), new Uint8Array(0), randomBytes(3_000), randomBytes(1)];
  const { request } = connected(async () => ({ stream: partsOf(...parts) }), { losesEvery: 3 });
  expect(await bytesOf((await request('snapshot')).stream)).toEqual(Buffer.concat(parts));
});

test('a stream whose source fails does not look complete', async () => {
  const failure = new GraftError('LOG_READ_FAILED', 'the disk');
  const { request } = connected(async () => ({ stream: partsOf(randomBytes(3_000), failure) }));
  await expect(bytesOf((await request('snapshot')).stream)).rejects.toMatchObject({ code: 'LOG_READ_FAILED' });
});

test('streams are bounded, and one that is not read is dropped', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { send } = connected(async () => ({ stream: partsOf(randomBytes(1)) }));
  const [first] = await Promise.all(Array.from({ length: MAX_STREAMS }, () => send('snapshot')));
  expect(await send('snapshot')).toMatchObject({ code: 'BUSY' });
  expect(await send('stream.read', { stream: first?.['stream'], offset: 7 })).toMatchObject({ code: 'INVALID_OPTION' });
  vi.advanceTimersByTime(STREAM_IDLE_MS);
  expect(await send('stream.read', { stream: first?.['stream'], offset: 0 })).toMatchObject({ code: 'NO_ANSWER' });
  expect(await send('snapshot')).toHaveProperty('stream');
});

test('pending requests are bounded, and end when the driver closes', async () => {
  const { send, server } = connected(
    (_op, _args, signal) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
  );
  const pending = Array.from({ length: MAX_PENDING_REQUESTS }, () => send('slow'));
  expect(await send('slow')).toMatchObject({ code: 'BUSY' });
  server.close();
  for (const response of await Promise.all(pending)) expect(response).toMatchObject({ code: 'NODE_CLOSED' });
});

test.each(['', '[]', '{"op":1}', '{"op":"x","args":[]}', '{"v":2,"op":"x"}'])('%j is malformed', async (body) => {
  expect((await connected(vi.fn()).server.serve(Buffer.from(body))).error).toBe('malformed');
});

test('only the parts of one window can be read', async () => {
  const { send } = connected(async () => ({ stream: partsOf(randomBytes(1)) }));
  const { stream } = (await send('snapshot')) ?? {};
  const read = (part: unknown) => send('stream.read', { stream, part });
  for (const part of [STREAM_WINDOW_PARTS, -1, 0.5, '0', undefined]) {
    expect(await read(part)).toMatchObject({ code: 'INVALID_OPTION' });
  }
  expect(await read(STREAM_WINDOW_PARTS - 1)).toMatchObject({ isDone: true });
  expect(await read(0)).toMatchObject({ isDone: false });
  await read(STREAM_WINDOW_PARTS);
  expect(await read(0)).toMatchObject({ code: 'INVALID_OPTION' });
});

test('a read by offset can be repeated', async () => {
  const { send } = connected(async () => ({ stream: partsOf(randomBytes(5)) }));
  const { stream } = (await send('snapshot')) ?? {};
  for (const offset of [0, 0, 5, 5]) {
    expect(await send('stream.read', { stream, offset })).toMatchObject({ isDone: offset === 5 });
  }
});

test('the parts after a failed one fail too', async () => {
  const { send } = connected(async () => ({ stream: partsOf(new GraftError('LOG_READ_FAILED', 'the disk')) }));
  const { stream } = (await send('snapshot')) ?? {};
  expect(await send('stream.read', { stream, part: 3 })).toMatchObject({ code: 'LOG_READ_FAILED' });
});

test('pending reads are bounded, and keep out no other request', async () => {
  const stuck = { [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => undefined) }) };
  const { send } = connected(async (op) => (op === 'snapshot' ? { stream: stuck } : { result: op }));
  const { stream } = (await send('snapshot')) ?? {};
  for (let count = 0; count < MAX_PENDING_READS; count++) void send('stream.read', { stream, part: 0 });
  expect(await send('stream.read', { stream, part: 0 })).toMatchObject({ code: 'BUSY' });
  expect(await send('echo')).toMatchObject({ result: 'echo' });
});
