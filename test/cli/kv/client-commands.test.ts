// graft kv get, put, del, list and watch. Pipes are in test/kv/client/processes.long.test.ts.
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { frozen, gateway, rejects } from '../../kv/client/gateway.ts';
import { serve, until } from '../../kv/server/served-map.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { graftHere } from '../graft-here.ts';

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

test('the commands use fetch, and so its proxy', async () => {
  using fetched = vi.spyOn(globalThis, 'fetch');
  const { server } = await serve();
  expect((await kvAt(server, 'put k v')).code).toBe(0);
  expect(fetched).toHaveBeenCalledWith(`${server.url}/txn`, expect.anything());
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

function pipeToStdin(): PassThrough {
  const input = new PassThrough();
  const spy = vi.spyOn(process, 'stdin', 'get').mockReturnValue(input);
  onTestFinished(() => spy.mockRestore());
  return input;
}

test.each([
  ['k -', 'piped', '-', /leave VALUE out/],
  ['k @-', 'piped', '@-', /leave VALUE out/],
  ['k /dev/stdin', 'piped', '/dev/stdin', /leave VALUE out/],
  ['k /dev/fd/63', '', '/dev/fd/63', /leave VALUE out/],
  ['k @package.json', '', '@package.json', /leave VALUE out/],
  ['k hunter2\r', '', 'hunter2\r', /carriage return/],
  // These are unambiguous. In a `while read` loop, the standard input has the remaining lines.
  ['k v', 'next line\n', 'v', /^$/],
  ['k ', '', '', /^$/],
  ['k @alice', '', '@alice', /^$/],
  ['k package.json', '', 'package.json', /^$/],
  ['k', '-', '-', /^$/],
  ['k', '\uFFFD', '\uFFFD', /^$/],
  ['k=1', 'v\r\n', 'v\r\n', /^$/],
  ['k -- -5', '', '-5', /^$/],
])('put %j with the input %j stores %j, and warns %s', async (words, input, stored, warning) => {
  const [{ server, machine }, warnings] = [await serve(), recordWarnings()];
  pipeToStdin().end(input);
  expect((await kvAt(server, `put ${words}`)).code).toBe(0);
  expect(machine.get(words.split(' ')[0]).value).toBe(stored);
  expect(String(await warnings())).toMatch(warning);
  expect(String(await warnings())).not.toContain('hunter2');
});

test.each([
  ['k', /standard input is empty.*"" for an empty one/],
  ['k --json', /standard input is empty/],
  ['k=hunter2', /not KEY=VALUE/],
])('put %j with an empty input is a usage error, and changes nothing', async (words, reason) => {
  const { server, machine } = await serve();
  await kvAt(server, 'put k former');
  pipeToStdin().end();
  const { code, stderr } = await kvAt(server, `put ${words}`);
  expect([code, machine.get('k').value, machine.get('k=hunter2')]).toEqual([2, 'former', undefined]);
  expect(stderr).toMatch(reason);
  expect(stderr).not.toContain('hunter2');
});

test('put refuses a VALUE whose bytes were not UTF-8, and stores nothing', async () => {
  const { server, machine } = await serve();
  const { code, stderr } = await kvAt(server, 'put k hunter2\uFFFD');
  expect([code, machine.get('k')]).toEqual([2, undefined]);
  expect(stderr).toMatch(/not UTF-8.*base64/);
  expect(stderr).not.toContain('hunter2');
});

test('put says that it is waiting for a standard input that stays silent', async () => {
  const [{ server }, warnings, exit] = [await serve(), recordWarnings(), new AbortController()];
  pipeToStdin();
  const result = kvAt(server, 'put k --timeout 1ms', { signal: exit.signal });
  await until(async () => String(await warnings()).includes('still waiting for the standard input'));
  exit.abort();
  expect((await result).code).toBe(10);
});

test.each([
  ['set k --hunter2', 2, /use graft kv put/],
  ['delete k', 2, /use graft kv del/],
  ['ls', 2, /use graft kv list/],
  ['k=hunter2', 2, /put, del, list or watch/],
  ['--json put k --hunter2', 2, /write put directly after graft kv/],
  ['--endpoints 127.0.0.1:1 get k', 2, /write get directly after graft kv/],
  ['put k -5', 2, /argument 2 .* put -- before/],
  ['put --ttl 1s k --hunter2', 2, /argument 4 .* put -- before/],
  ['put k -----BEGIN-hunter2', 2, /put -- before/],
  ['get -5', 2, /"-5" .* put -- before/],
  ['put k -h', 0, /nothing was stored/],
  ['put -h', 0, /^$/],
])('kv %s exits with %i and advice, without showing a value', async (line, code, advice) => {
  const result = await kvAt({ url: '' }, line);
  expect(result).toMatchObject({ code, stderr: expect.stringMatching(advice) });
  expect(result.stderr).not.toContain('hunter2');
});

test('--if-version makes put and del conditional, and an empty one is an error', async () => {
  const { server, machine } = await serve();
  expect((await kvAt(server, 'put k a --if-version 0 --ttl 1h --json')).stdout).toBe('{"key":"k","version":1}\n');
  for (const [line, code, stderr] of [
    ['put k b --if-version 0', 5, /"k" has version 1/],
    ['put k b --if-version 9 --json', 5, /^\{"error":"CONDITION_FAILED",.*"version":1\}/],
    ['put other b --if-version 1', 5, /does not exist/],
    ['put k b --if-version=', 2, /--if-version/],
    ['del k --if-version=', 2, /--if-version/],
    ['del k --if-version 0', 2, /from 1/],
    ['del k --if-version 9', 5, /has version 1/],
    ['del other --if-version 1', 11, /no key/],
  ]) {
    expect(await kvAt(server, line), line).toEqual({ code, stdout: '', stderr: expect.stringMatching(stderr) });
  }
  expect(machine.get('k')).toMatchObject({ value: 'a', expiresAtMs: 3_600_000 });
  const { version } = JSON.parse((await kvAt(server, 'put k b --if-version 1 --json')).stdout);
  expect((await kvAt(server, `del k --if-version ${version}`)).code).toBe(0);
  expect(machine.size).toBe(0);
});
