import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parse } from 'yaml';
import { KvAccess } from '../../../src/kv/server/kv-access.ts';
import { Credentials } from '../../../src/transport/peers/credentials.ts';
import { graftHere } from '../../cli/graft-here.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { serve, until } from './served-map.ts';

const [READER, WRITER] = ['Zq8sVb2LmXw4Tn6RkYp0', 'HdJc5Ue7Ga1Fo3Ki9NyB'];
const fileOf = (text: string) => `data:;base64,${btoa(text)}`;
const TOKENS = fileOf(`read-only ${READER} # the dashboard\n${WRITER}\n`);
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });

/** Sends every operation of the OpenAPI description, and returns which were forbidden and which reached the log. */
async function tryEveryRoute(authorization: string) {
  const { paths } = parse(await readFile(new URL('../../../docs/reference/kv.openapi.yaml', import.meta.url), 'utf8'));
  const { open, apply, state } = await serve({}, TOKENS);
  const result = { forbidden: [], logged: [] };
  for (const [path, item] of Object.entries(paths)) {
    for (const method of Object.keys(item)
      .filter((name) => item[name].responses)
      .sort()) {
      apply({ key: 'k', value: 'v' });
      const { index } = state;
      const line = `${method.toUpperCase()} ${path.replace('{key}', 'k')}${method === 'patch' ? '?ttl=1h' : ''}`;
      const body = method === 'post' ? '{"writes":[{"key":"k","delete":true}]}' : undefined;
      const { statusCode } = (await open(line, body, { authorization })).destroy();
      expect([200, 403], line).toContain(statusCode);
      if (statusCode === 403) result.forbidden.push(line);
      if (state.index > index) result.logged.push(line);
    }
  }
  return result;
}

const WRITES = ['DELETE /kv/k', 'PATCH /kv/k?ttl=1h', 'PUT /kv/k', 'POST /txn'];

test('a read-only token may use every route that reads, and none that writes', async () => {
  for (const scheme of ['Bearer ', 'bEARER   '])
    expect(await tryEveryRoute(scheme + READER)).toEqual({ forbidden: WRITES, logged: [] });
  expect(await tryEveryRoute(`Bearer ${WRITER}`)).toEqual({ forbidden: [], logged: WRITES });
});

test('mutant: without authorization, a read-only token writes', async () => {
  const mutant = vi.spyOn(KvAccess.prototype, 'authorize').mockReturnValue();
  onTestFinished(() => mutant.mockRestore());
  expect((await tryEveryRoute(`Bearer ${READER}`)).logged).toEqual(WRITES);
});

test.each([
  [`${WRITER}\n#read-only ${READER}`, READER, '401 WRONG_TOKEN'],
  [` read-only\t ${READER}\r\n`, READER, '403 WRONG_TOKEN'],
  [`${READER}\nread-only ${READER}\n${READER}`, READER, '403 WRONG_TOKEN'],
  [`read-only ${READER}`, `read-only ${READER}`, '401 WRONG_TOKEN'],
])('with the file %j, a write with %j gets %s', async (text, token, expected) => {
  const { ask } = await serve({}, fileOf(text));
  expect(await ask('PUT /kv/k', 'v', bearer(token))).toBe(expected);
});

test.each([
  [`read-only:${READER}`, 1],
  [`READ_ONLY=${READER}`, 1],
  [`[readonly]${READER}`, 1],
  [`ro:${READER}`, 1],
  [`${READER},ro`, 1],
  [`${READER}#read-only`, 1],
  [`${READER} # read-only`, 1],
  [`${READER} # ro`, 1],
  [`${WRITER}\n${READER} # the dashboard (read only)\r\n`, 2],
  [`# Read-only tokens:\n${READER}`, 2],
  [`# read-only tokens for dashboards\n${READER}`, 2],
  [`# read-only (dashboard)\n${READER}`, 2],
  [`# --- read-only ---\n${READER}`, 2],
  [`# read-only\nread-only ${READER} # read-only\n${WRITER}`, undefined],
  [`# read-only ${READER}\n${WRITER}`, undefined],
  [`ro-${READER}ro # from the euro zone`, undefined],
])('the file %j is refused for a misplaced mark in line %s', async (text, line) => {
  const problem = await new Credentials({ secretFile: fileOf(text) }, '--token-file').read().then(() => '', String);
  expect(problem).toMatch(line ? new RegExp(`line ${line} of .* looks read-only.*read-only TOKEN`) : /^$/);
  expect(problem).not.toContain(READER);
});

test("a client's own file may say in a comment that its token is read-only", async () => {
  const { server } = await serve({}, TOKENS);
  const args = ['kv', 'list', '--endpoints', server.url, '--token-file', fileOf(`${READER} # read-only`)];
  expect(await graftHere(args)).toMatchObject({ code: 0, stderr: '' });
});

test('the advice after a wrong token asks for the token alone', async () => {
  const { server } = await serve({}, TOKENS);
  for (const token of [`read-only:${READER}`, `read-only ${READER}`]) {
    const { stderr } = await graftHere(['kv', 'get', 'k', '--endpoints', server.url], {
      env: { GRAFT_KV_TOKEN: token },
    });
    expect(stderr).toContain('without `read-only`');
    expect(stderr).not.toContain(READER);
  }
});

test('a misspelt mark is an error, and so is a mark on a secret of peers', async () => {
  for (const text of [`readonly ${READER}`, `${READER} read-only`, `read-only\n${READER}`, `read-only #${READER}`])
    await expect(serve({}, fileOf(text))).rejects.toThrow(/^line 1 of --token-file .*`read-only `/);
  await expect(new Credentials({ secretFile: TOKENS }).read()).rejects.toThrow('line 1 of secretFile');
});

test('a token is demoted without a restart, and one that is removed during its upload gains nothing', async () => {
  const file = await (await temporaryFiles())('tokens', `read-only ${READER}\n${WRITER}`);
  const { port, ask } = await serve({}, file);
  const headers = { ...bearer(READER), expect: '100-continue' };
  const upload = request({ host: '127.0.0.1', port, method: 'PUT', path: '/kv/k', headers, agent: false });
  await once(upload, 'continue');
  await writeFile(file, `read-only ${WRITER}`);
  await until(async () => (await ask('DELETE /kv/k', undefined, bearer(WRITER))) === '403 WRONG_TOKEN');
  const [response] = await once(upload.end('v'), 'response');
  expect(response.resume().statusCode).toBe(403);
});

test('the commands send a read-only token, and say that even the largest value was not written', async () => {
  const { server, apply } = await serve({}, TOKENS);
  apply({ key: 'k', value: 'v' });
  const kv = (...words: string[]) => graftHere(['kv', ...words, '--endpoints', server.url, '--token-file', TOKENS]);
  expect(await kv('put', 'k', 'x'.repeat(131_072))).toMatchObject({
    code: 6,
    stderr: expect.stringContaining('read-only'),
  });
  expect(await kv('get', 'k')).toMatchObject({ code: 0, stdout: 'v' });
});
