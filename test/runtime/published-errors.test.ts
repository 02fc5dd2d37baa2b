// What leaves the process has an error's message and the codes of its causes. The local log has the whole text.
import { expect, test } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import { CallCodec } from '../../src/host/calls/call-codec.ts';
import { MemoryLog, Node } from '../../src/index.ts';
import { lineWriter } from '../../src/runtime/logger.ts';
import { MemoryNetwork, MockRpcDriver, SimulatedClock } from '../../src/testing/index.ts';
import { every, MemoryStore } from '../schedule/stage.ts';

const wrapped = () =>
  new Error('the backup failed', { cause: Object.assign(new Error('dump -pSECRET'), { code: 'EPIPE' }) });
const fail = () => Promise.reject(wrapped());
const loggerWith = (write) => ({ debug: write, info: write, warn: write, error: write });

test.each([
  ['a job', fail, new MemoryStore()],
  ['the store of a schedule', () => {}, { read: fail, replace: fail }],
])('the cause of an error of %s is only in the log', async (_what, job, store) => {
  const [clock, lines] = [new SimulatedClock(), []];
  const parts = { clock, rpc: new MockRpcDriver(new MemoryNetwork({ clock })), log: new MemoryLog() };
  const logger = loggerWith((line) => lines.push(line));
  const node = await Node.start({ id: 'a', cluster: { name: 'c', voters: ['a'] }, logger, ...parts });
  void node.schedule('backup', every(1), job, { store });
  await clock.advance(5_000);
  const published = JSON.stringify([node.status(), await store.read('backup').catch(() => '')]);
  await clock.settled(node.close());
  expect(published).toContain('the backup failed: EPIPE');
  expect(published).not.toContain('SECRET');
  expect(lines.join('\n')).toContain('the backup failed: dump -pSECRET');
});

test('the response to a call has only the code of a cause', () => {
  const codec = new CallCodec({ maxPayloadBytes: 1_000 });
  const payload = codec.encodeError(wrapped(), { hasReturned: false });
  expect(String(payload)).not.toContain('SECRET');
  expect(() => codec.decodeResponse(payload, { name: 'g', host: 'a' })).toThrow(
    /serve threw: the backup failed: EPIPE$/,
  );
});

test("a logger's redacted copy of a cause keeps its numbers and booleans", () => {
  const url = 'https://rates.example/today?key=SECRET';
  const cause = Object.assign(new Error(`GET ${url}`), { status: 429, retryable: true, url, request: { url } });
  const logged = [];
  const write = lineWriter(loggerWith((_line, { err }) => logged.push({ ...err.cause })));
  write('error', 'failed', { err: new GraftError('WORK_FAILED', 'failed', { cause }) });
  expect(logged).toEqual([{ name: 'Error', status: 429, retryable: true }]);
});
