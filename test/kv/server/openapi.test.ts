// The server of graft kv against docs/reference/kv.openapi.yaml, in both directions.
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { GraftError } from '../../../src/base/errors.ts';
import { KV_STATUS } from '../../../src/kv/server/kv-error.ts';
import { serve, until } from './served-map.ts';

const source = readFileSync(new URL('../../../docs/reference/kv.openapi.yaml', import.meta.url), 'utf8');
const api = inline(parse(source), parse(source));
const ajv = new Ajv2020();
const ID = '0.0f8fad5b-d9cb-469f-a165-70867728950e.1';
const METHODS = ['get', 'head', 'put', 'delete', 'post', 'patch', 'options'];

/** Replaces references by their targets, and closes every object, so that an undocumented field is an error. */
function inline(node, root) {
  if (typeof node !== 'object' || node === null) return node;
  if (Array.isArray(node)) return node.map((each) => inline(each, root));
  if (node.$ref)
    return inline(
      node.$ref
        .split('/')
        .slice(1)
        .reduce((parent, name) => parent[name], root),
      root,
    );
  const fields = Object.fromEntries(Object.entries(node).map(([name, value]) => [name, inline(value, root)]));
  return node.type === 'object' ? { ...fields, additionalProperties: false } : fields;
}

function expectValid(schema: object, value: unknown): void {
  expect(ajv.validate(schema, value), `${JSON.stringify(value)}: ${ajv.errorsText()}`).toBe(true);
}

/** Checks a response, and returns the name of the entry that describes it. */
function check(
  line: string,
  { statusCode, headers }: Pick<IncomingMessage, 'statusCode' | 'headers'>,
  body: string,
): string {
  const [method = '', path = ''] = line.split(/[ ?]/);
  const { operationId, responses } = api.paths[path.replace(/^\/kv\/.*/, '/kv/{key}')][method.toLowerCase()];
  const status = String(statusCode) in responses ? String(statusCode) : 'default';
  if (status === 'default') expect(statusCode, line).toBeGreaterThanOrEqual(400);
  const { content, headers: described = {} } = responses[status];
  for (const [name, { required, schema }] of Object.entries<{ required?: boolean; schema: object }>(described)) {
    if (required || name.toLowerCase() in headers) expectValid(schema, headers[name.toLowerCase()]);
  }
  if (content === undefined) expect(body).toBe('');
  else {
    const type = headers['content-type']?.split(';')[0] ?? '';
    expect(Object.keys(content), line).toContain(type);
    const values =
      type === 'text/plain'
        ? [body]
        : body
            .trimEnd()
            .split('\n')
            .map((each) => JSON.parse(each));
    for (const value of values) expectValid(content[type].schema, value);
  }
  return `${operationId} ${status}`;
}

test('every response is as described, and every described response occurs', async () => {
  const { open, ask, state, server, apply } = await serve({
    closingMs: 30_000,
    historyBytes: 1_000,
    machineVersion: 4,
  });
  const seen = new Set<string>();
  const send = async (line: string, headers = {}, body?: object) => {
    if (body) expectValid(api.paths['/txn'].post.requestBody.content['application/json'].schema, body);
    const response = await open(line, body && JSON.stringify(body), headers);
    seen.add(check(line, response, await text(response)));
  };
  await send('PUT /kv/k');
  for (const method of ['GET', 'HEAD']) {
    for (const path of ['/kv/k', '/kv/k?stale', '/kv/none', '/kv?prefix=k&stale']) await send(`${method} ${path}`);
    await send(`${method} /kv/k`, { 'if-none-match': '"1"' });
  }
  await send('HEAD /changes?prefix=k');
  for (const method of ['GET', 'PUT', 'DELETE']) await send(`${method} /kv/k`, { 'if-match': '"99"' });
  for (const headers of [{}, { 'if-match': '"99"' }]) await send('PATCH /kv/k?ttl=1h', headers);
  const writes = [
    { key: 'l', value: 'v', ttl: '1h' },
    { key: 'm', delete: true },
  ];
  for (const version of [1, 99]) await send('POST /txn', {}, { conditions: [{ key: 'k', version }], writes });
  const conflict = { conditions: [{ key: 'k', version: 99 }], writes };
  const batch = [{ get: 'k' }, { get: 'none' }, { transaction: conflict }, ...writes.map((write) => ({ write }))];
  await send('POST /txn', {}, { batch });
  for (const line of ['GET /kv/k', 'GET /kv?limit=1', 'POST /txn']) await send(line);
  await send('DELETE /kv/k');
  await send('DELETE /kv/k');
  await send('PATCH /kv/k?ttl=1h');
  for (const method of ['PUT', 'PATCH', 'DELETE']) await send(`${method} /kv/${'k'.repeat(9_000)}`);
  apply({ key: 'object', value: { on: true } });
  for (const line of ['GET /kv/object', 'GET /kv']) await send(line);
  await ask('PUT /kv/long', 'x'.repeat(1_000));
  await send('GET /changes?since=0');
  state.gate = () => Promise.reject(new GraftError('NO_LEADER', 'nobody'));
  for (const path of ['/kv/k', '/kv', '/changes'])
    for (const method of ['GET', 'HEAD']) await send(`${method} ${path}`);
  state.gate = () => Promise.reject(new GraftError('OUTCOME_UNKNOWN', 'perhaps'));
  for (const line of ['PUT /kv/k', 'DELETE /kv/k', 'PATCH /kv/k?ttl=1h']) await send(line);
  await send('POST /txn', {}, { writes });

  let reads = 0;
  state.gate = async () => reads++;
  const following = Promise.all([send('GET /changes'), send(`GET /changes?since=${state.index}`)]);
  await until(() => reads === 2);
  for (const method of ['PUT', 'DELETE']) await ask(`${method} /kv/k`);
  await Promise.all([following, server.close()]);

  const operations = Object.values<object>(api.paths).flatMap((item) =>
    Object.values(item).filter((each) => each.responses),
  );
  const described = operations.flatMap(({ operationId, responses }) =>
    Object.keys(responses).map((status) => `${operationId} ${status}`),
  );
  expect([...seen].sort()).toEqual(described.sort());
});

test('the server accepts the described methods and query parameters, and no others', async () => {
  const { open } = await serve();
  const statusOf = async (line: string, body?: string) => (await open(line, body)).destroy().statusCode;
  for (const [template, item] of Object.entries<Record<string, { parameters?: [] }> & { parameters: [] }>(api.paths)) {
    for (const method of METHODS) {
      const line = `${method.toUpperCase()} ${template.replace('{key}', 'k')}`;
      expect((await statusOf(line)) !== 405, line).toBe(method in item);
      if (!(method in item)) continue;
      const names = [...(item.parameters ?? []), ...(item[method]?.parameters ?? [])].map(({ name }) => name);
      for (const query of ['prefix', 'stale', 'ttl=1h', 'limit=1', 'after=k', 'since=0', `id=${ID}`]) {
        const required = method === 'patch' ? '&ttl=1h' : '';
        const status = await statusOf(`${line}?${query}${required}`, method === 'post' ? '{"writes":[]}' : undefined);
        expect(status !== 400, `${line}?${query}`).toBe(names.includes(query.split('=')[0]));
      }
    }
  }
});

test('the schemas accept the transactions and conditions that the server accepts, and no others', async () => {
  const { ask } = await serve({ machineVersion: 4 });
  // As published: `inline` would close the objects.
  const { paths, components } = parse(source);
  const { schema } = paths['/txn'].post.requestBody.content['application/json'];
  const accepts = new Ajv2020({ strict: false }).compile({ ...schema, components });
  const writes = [
    ...[undefined, null, 'v', 7].flatMap((value) =>
      [undefined, null, true, false].flatMap((flag) =>
        [undefined, null, '1s'].map((ttl) => ({ key: 'k', value, ttl, delete: flag })),
      ),
    ),
    ...['', '7d', '1m0s', '.5s', '1.2.3s', '1s1m', '5'].map((ttl) => ({ key: 'k', value: 'v', ttl })),
    ...['', 'k'.repeat(1_025)].flatMap((key) => [
      { key, value: 'v' },
      { key, delete: true },
    ]),
    { key: 'k', value: 'v', more: 1 },
  ];
  const conditions = [null, [], [{}], [{ key: '', version: 0 }], [{ key: 'k', version: 0, more: 1 }]];
  const bodies = [
    ...writes.map((write) => ({ writes: [write] })),
    ...conditions.map((each) => ({ conditions: each, writes: [] })),
    { writes: [], more: 1 },
    ...[ID, null, '', '0.me.1'].map((id) => ({ id, writes: [] })),
  ];
  for (const body of bodies.map((each) => JSON.stringify(each)))
    expect(accepts(JSON.parse(body)), body).toBe((await ask('POST /txn', body)) === '200');
  for (const { name, schema: header } of [api.components.parameters.IfMatch, api.components.parameters.IfNoneMatch]) {
    for (const value of ['', ',', '*', '7', '"7", W/"9"', 'seven', '"7" "9"']) {
      const answer = await ask('PUT /kv/k', '', { [name]: value });
      expect(ajv.validate(header, value), `${name}: ${value}`).toBe(answer !== '400 BAD_REQUEST');
    }
  }
});

test('the description has every error code with its status', () => {
  const listed = [...source.matchAll(/- ([A-Z_]+) # (\d+)/g)].map(([, code, status]) => [code, Number(status)]);
  expect(listed).toEqual(Object.entries(KV_STATUS));
});

test('mutant: a response with a missing header, another status or another field is noticed', () => {
  const headers = { 'content-type': 'application/json', etag: '"1"' };
  const body = '{"key":"k","version":1}';
  expect(check('PUT /kv/k', { statusCode: 200, headers }, body)).toBe('setValue 200');
  expect(() => check('PUT /kv/k', { statusCode: 200, headers: { ...headers, etag: undefined } }, body)).toThrow();
  expect(() => check('PUT /kv/k', { statusCode: 201, headers }, body)).toThrow();
  expect(() => check('PUT /kv/k', { statusCode: 200, headers }, body.replace('}', ',"more":1}'))).toThrow();
});
