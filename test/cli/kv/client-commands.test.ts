// graft kv get, put, del, list and watch. Pipes are in test/client/kv/processes.long.test.ts.
import { expect, test } from 'vitest';
import { frozen, gateway, rejects } from '../../client/kv/gateway.js';
import { graftHere } from '../graft-here.js';
import { serve, until } from './served-map.js';

const kvAt = ({ url }: { url: string }, line: string, { env = {}, signal = undefined } = {}) =>
  graftHere(['kv', ...line.split(' ')], { env: { GRAFT_KV_ENDPOINTS: url, ...env }, signal });

test('each command prints its result, and has an exit code for each outcome', async () => {
  const { server } = await serve({ maxBytes: 1_000 });
  for (const [line, code, stdout, stderr = /^$/] of [
    ['put a x\ny', 0, ''],
    ['put --ttl 7d --json -- b -h', 0, '{"key":"b","version":2}\n'],
    ['get a', 0, 'x\ny'],
    ['get b --json', 0, '{"key":"b","value":"-h","version":2,"expiresAtMs":604800000}\n'],
    ['list', 0, 'a=x\\ny\nb=-h\n'],
    ['list a --json', 0, '{"key":"a","value":"x\\ny","version":1}\n'],
    ['del a', 0, ''],
    ['del a', 11, '', /no key "a"/],
    ['get a --json', 11, '', /^\{"error":"NO_SUCH_KEY"/],
    ['get', 2, '', /KEY is missing/],
    ['put a two words', 2, '', /3 arguments/],
    [`put a ${'x'.repeat(2_000)} --json`, 5, '', /MAP_FULL/],
    ['watch --after 99 --json', 5, '', /VERSION_TOO_OLD/],
  ]) {
    expect(await kvAt(server, line), line).toEqual({ code, stdout, stderr: expect.stringMatching(stderr) });
  }
});

test('only a write that may be applied exits with 10, also when it is interrupted', async () => {
  const { port } = await serve();
  const exit = new AbortController();
  expect((await kvAt(await gateway(port, frozen), 'put k v --timeout 50ms')).code).toBe(6);
  for (const fault of [rejects(504, 'OUTCOME_UNKNOWN'), () => exit.abort()])
    expect((await kvAt(await gateway(port, fault, /^POST/), 'put k v', { signal: exit.signal })).code).toBe(10);
});

test('watch prints changes until it is interrupted', async () => {
  const { server, apply, state, machine } = await serve();
  apply({ key: 'k', value: 'v' });
  apply({ key: 'other', value: 'v' });
  apply({ key: 'k' });
  const exit = new AbortController();
  const result = kvAt(server, 'watch k --after 0', { signal: exit.signal });
  await until(() => machine.history.listeners.size === 1);
  // The gap ends the stream. When the command reconnects, it has printed all earlier lines.
  await fetch(`${server.url}/changes`).then(({ body }) => body.cancel());
  state.gate = async () => exit.abort();
  machine.history.skipTo(9);
  expect(await result).toEqual({ code: 0, stdout: '1 put k=v\n3 del k\n', stderr: '' });
});

test('the token comes from a file or the environment, and a wrong one is not shown', async () => {
  const token = 'Zq8sVb2LmXw4Tn6RkYp0HdJc';
  const file = `data:;base64,${btoa(`# for tests\n${token}\n`)}`;
  const { server } = await serve({}, file);
  expect((await kvAt(server, `list --token-file ${file}`)).code).toBe(0);
  expect((await kvAt(server, 'list', { env: { GRAFT_KV_TOKEN: token } })).code).toBe(0);
  const { code, stderr } = await kvAt(server, 'put k v', { env: { GRAFT_KV_TOKEN: `${token}x` } });
  expect([code, stderr.includes('token is missing or wrong'), stderr.includes(token)]).toEqual([6, true, false]);
});
