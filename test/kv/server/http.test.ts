// Requests to graft kv as HTTP libraries and gateways send them. nginx.long.test.ts has a real gateway.
import { once } from 'node:events';
import { rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { describe, expect, test, vi } from 'vitest';
import { Credentials } from '../../../src/transport/peers/credentials.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { serve, until } from './served-map.ts';

/** Sends bytes, and resolves with everything that arrives until the server closes the connection. */
function sendRaw(port: number, bytes: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(bytes);
  return text(socket);
}

describe('preconditions', () => {
  test.each([
    [{ 'if-none-match': '"1"' }, '304 "1"'],
    [{ 'if-none-match': '"a,b", W/"1"' }, '304 "1"'],
    [{ 'if-none-match': '*' }, '304 "1"'],
    [{ 'if-none-match': '"2"' }, '200 "1"'],
    [{ 'if-match': '"2", "1"' }, '200 "1"'],
    [{ 'if-match': '"2"' }, '412 "1"'],
    [{ 'if-match': '"2"', 'if-none-match': '"1"' }, '412 "1"'],
    [{ 'if-match': 'undefined' }, '200 "1"'],
  ])('%j on a read gives %s, and 404 for a missing key', async (headers, expected) => {
    const { ask } = await serve();
    await ask('PUT /kv/k', 'a');
    for (const method of ['GET', 'HEAD']) {
      expect((await ask(`${method} /kv/k`, '', headers)).slice(0, 7)).toBe(expected);
      expect(await ask(`${method} /kv/none`, '', headers)).toMatch(/^404/);
    }
  });

  test.each([
    [{ 'if-match': 'W/"1"' }, 'new'],
    [{ 'if-match': '"7","1"' }, 'new'],
    [{ 'if-match': ['"7"', '"1"'] }, 'new'],
    [{ 'if-match': ', "other" ,, "1",' }, 'new'],
    [{ 'if-match': 'W/"7"' }, 'old'],
    [{ 'if-match': '"7", "8"' }, 'old'],
    [{ 'if-match': '"other"' }, 'old'],
    [{ 'if-match': '"0"' }, 'old'],
    [{ 'if-none-match': '"7", "1"' }, 'old'],
    [{ 'if-none-match': '"7"' }, 'new'],
    [{ 'if-match': '*', 'if-none-match': '"7"' }, 'new'],
    [{ 'if-match': '"1"', 'if-none-match': '*' }, 'old'],
  ])('%j on a write leaves the %s value', async (headers, value) => {
    const { ask, machine } = await serve();
    await ask('PUT /kv/k', 'old');
    expect(await ask('PUT /kv/k', 'new', headers)).toBe(value === 'new' ? '200 "2"' : '412 "1" CONDITION_FAILED');
    expect(machine.get('k')?.value).toBe(value);
  });

  /** Another client writes just before each of the next `times` proposals. */
  async function contested(times: number) {
    const served = await serve();
    const { replica, machine, state } = served;
    await served.ask('PUT /kv/k', 'old');
    const { propose } = replica;
    const proposals = vi.spyOn(replica, 'propose').mockImplementation((command) => {
      if (proposals.mock.calls.length <= times)
        machine.apply({ key: 'k', value: 'other' }, { index: ++state.index, timeMs: 0 });
      return propose(command);
    });
    return { ...served, proposals };
  }

  test('with a list hold when the write is applied, in commands that release 03c27d7 understands', async () => {
    const { ask, proposals } = await contested(1);
    expect(await ask('PUT /kv/k', 'new', { 'if-match': '"1", "2"' })).toBe('200 "4"');
    expect(proposals.mock.calls.map(([{ only }]) => only)).toEqual([1, 2]);
  });

  test('with a list fail if another write comes between the check and the proposal', async () => {
    const { ask } = await contested(1);
    expect(await ask('PUT /kv/k', 'new', { 'if-match': '"1", "9"' })).toBe('412 "2" CONDITION_FAILED');
    expect(await ask('GET /kv/k')).toBe('200 "2" other');
  });

  test('mutant: if the command lacks the checked version, that other write is lost', async () => {
    const { ask, replica, machine, state } = await serve();
    await ask('PUT /kv/k', 'old');
    const { propose } = replica;
    vi.spyOn(replica, 'propose').mockImplementation((command) => {
      machine.apply({ key: 'k', value: 'other' }, { index: ++state.index, timeMs: 0 });
      return propose({ ...command, only: undefined });
    });
    expect(await ask('PUT /kv/k', 'new', { 'if-match': '"1", "9"' })).toBe('200 "3"');
  });

  test('with a list are tried a bounded number of times', async () => {
    const { ask, proposals } = await contested(Number.POSITIVE_INFINITY);
    expect(await ask('PUT /kv/k', 'new', { 'if-none-match': '"999"' })).toBe('429 BUSY');
    expect(proposals).toHaveBeenCalledTimes(8);
  });

  test('hold for the greatest version', async () => {
    const { ask, state } = await serve();
    state.index = Number.MAX_SAFE_INTEGER - 1;
    await ask('PUT /kv/k', 'a');
    expect(await ask('GET /kv/k', '', { 'if-none-match': `"${Number.MAX_SAFE_INTEGER}"` })).toMatch(/^304/);
  });

  test('on a listing match no ETag', async () => {
    const { ask } = await serve();
    expect(await ask('GET /kv', '', { 'if-match': '"1"' })).toBe('412 CONDITION_FAILED');
    expect(await ask('GET /kv', '', { 'if-none-match': '"1"' })).toBe('200');
  });
});

test('a PUT of a range is rejected, and the value stays', async () => {
  const { ask } = await serve();
  await ask('PUT /kv/k', 'blue');
  expect(await ask('PUT /kv/k', 'g', { 'content-range': 'bytes 0-0/4' })).toBe('400 BAD_REQUEST');
  expect(await ask('GET /kv/k')).toBe('200 "1" blue');
});

test('a byte order mark before a transaction is ignored, and one in its value is kept', async () => {
  const { ask } = await serve();
  const body = JSON.stringify({ writes: [{ key: 'k', value: '\uFEFFv' }] });
  expect(await ask('POST /txn', `\uFEFF${body}`)).toBe('200');
  expect(await ask('GET /kv/k')).toBe('200 "1" \uFEFFv');
});

test.each(['PUT /kv/k', 'POST /txn'])('%s refuses a body that is not UTF-8, and says what to send', async (line) => {
  const { open } = await serve();
  for (const [body, headers, reason] of [
    [gzipSync('{}'), { 'content-encoding': 'gzip' }, /send it uncompressed/],
    [Buffer.from('\uFEFF{}', 'utf16le'), {}, /not valid UTF-8/],
    [Buffer.of(0xff), { 'content-encoding': 'Identity' }, /base64/],
  ] as const) {
    const answer = JSON.parse(await text(await open(line, body, headers)));
    expect(answer).toEqual({ error: 'BAD_REQUEST', message: expect.stringMatching(reason) });
  }
});

test('text is stored whatever its Content-Encoding says', async () => {
  const { ask } = await serve();
  for (const encoding of ['utf-8', 'gzip']) {
    expect(await ask('PUT /kv/k', encoding, { 'content-encoding': encoding })).toMatch(/^200/);
    expect(await ask('GET /kv/k')).toContain(encoding);
  }
});

test('HEAD of a listing or of the changes ends without lines, and holds no stream', async () => {
  const { ask, machine } = await serve({ maxListings: 1, maxWatchers: 1 });
  await ask('PUT /kv/k', 'a');
  for (const path of ['/changes', '/kv', '/changes']) expect(await ask(`HEAD ${path}`)).toBe('200');
  expect(machine.history.listeners.size).toBe(0);
});

test('an absolute target is served, and its host counts instead of the header', async () => {
  const { ask } = await serve();
  expect(await ask('PUT HTTP://localhost:7500/kv/a/../b', 'v', { host: 'other.example' })).toBe('200 "1"');
  expect(await ask('GET /kv/a/../b')).toBe('200 "1" v');
  expect(await ask('GET http://other.example/kv')).toBe('403 NOT_LOCAL');
});

describe('a prefix', () => {
  test.each([
    ['prefix=c++', ['c++/x']],
    ['prefix=c%2B%2B', ['c++/x']],
    ['prefix=my%20', ['my key']],
    ['prefix=my+k', ['my key']],
    ['prefix=%C3%A4', ['ä']],
    ['prefix=100%25', ['100%']],
    ['prefix=100%', ['100%']],
    ['prefix=a=b%26', ['a=b&c']],
    ['stale&prefix=my&prefix=my', ['my key']],
  ])('?%s finds %j', async (query, keys) => {
    const { ask, open } = await serve();
    for (const key of ['c++/x', 'my%20key', '%C3%A4', '100%25', 'a=b&c']) await ask(`PUT /kv/${key}`);
    const lines = (await text(await open(`GET /kv?${query}`))).split('\n').slice(0, -1);
    expect(lines.map((line) => JSON.parse(line).key)).toEqual(keys);
  });

  test.each(['prefix=%E4', 'prefix=a&prefix=b'])('?%s is rejected', async (query) => {
    const { ask } = await serve();
    for (const path of ['/kv', '/changes']) expect(await ask(`GET ${path}?${query}`)).toBe('400 BAD_REQUEST');
  });
});

describe('for a gateway', () => {
  test('changes are marked as not to be buffered, and an idle connection is kept for 30 s', async () => {
    const { open } = await serve();
    const { headers } = await open('GET /changes', '', { connection: 'keep-alive' });
    expect(headers).toMatchObject({ 'x-accel-buffering': 'no', 'keep-alive': 'timeout=30' });
  });

  test('a listing over HTTP/1.0 has its length in bytes', async () => {
    const { ask, port } = await serve();
    for (const key of ['a', 'b', 'c']) await ask(`PUT /kv/${key}`, 'ä\n'.repeat(40_000));
    const [head, body = ''] = (await sendRaw(port, 'GET /kv HTTP/1.0\r\nhost: localhost\r\n\r\n')).split('\r\n\r\n');
    expect(body.split('\n')).toHaveLength(4);
    expect(head).toContain(`content-length: ${Buffer.byteLength(body)}\r\n`);
  });
});

describe('an error has a code', () => {
  test('for a key that exceeds the limit of the headers', async () => {
    const { ask } = await serve();
    expect(await ask(`GET /kv/${'k'.repeat(100_000)}`)).toBe('431 HEADERS_TOO_LARGE');
  });

  test.each(['/kv?prefix=ä', '/kv/my key'])('for the unencoded URL %s', async (path) => {
    const { port } = await serve();
    const response = await sendRaw(port, `GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`);
    expect(response).toMatch(/^HTTP\/1.1 400 .*"error":"BAD_REQUEST".*percent-encode/s);
  });

  test('for a surplus connection, until there is room', async () => {
    const { ask, open, machine } = await serve({ maxConnections: 1 });
    const first = await open('GET /changes');
    expect(await ask('PUT /kv/k')).toBe('429 BUSY');
    first.destroy();
    await until(() => machine.history.listeners.size === 0);
    expect(await ask('PUT /kv/k')).toBe('200 "1"');
  });

  test('unless the client would take it for the response to a write that is still pending', async () => {
    const { port, state } = await serve();
    state.gate = () => new Promise(() => undefined);
    expect(
      await sendRaw(port, 'DELETE /kv/k HTTP/1.1\r\nhost: localhost\r\n\r\nnot HTTP\r\n\r\n').catch(() => ''),
    ).toBe('');
  });
});

describe('a token', () => {
  const [BANNER, RETIRED, TOKEN] = ['#'.repeat(20), 'the-retired-long-token', 'the-current-long-token'];
  async function serveWith(content: string) {
    const tokenFile = await (await temporaryFiles())('tokens', content);
    const { ask } = await serve({}, tokenFile);
    return {
      tokenFile,
      statusFor: async (authorization: string, path = '/kv') =>
        (await ask(`GET ${path}`, '', { authorization })).slice(0, 3),
    };
  }

  test('is accepted with the scheme in any letter case, but not in another case itself', async () => {
    const { statusFor } = await serveWith(TOKEN);
    for (const scheme of ['bearer', 'BEARER', 'Bearer ']) expect(await statusFor(`${scheme} ${TOKEN}`)).toBe('200');
    for (const header of [`Bearer ${TOKEN.toUpperCase()}`, `Basic ${TOKEN}`, TOKEN])
      expect(await statusFor(header)).toBe('401');
  });

  test('in a comment is not accepted', async () => {
    const warnings = recordWarnings();
    const { statusFor } = await serveWith(`${BANNER}\n#${RETIRED}\n# ${RETIRED}\n${TOKEN}  # the shop\n`);
    for (const line of [BANNER, `#${RETIRED}`, RETIRED]) expect(await statusFor(`Bearer ${line}`)).toBe('401');
    expect(await statusFor(`Bearer ${TOKEN}`)).toBe('200');
    expect(await warnings()).toEqual([]);
  });

  test('is retired with # even if it is the last one, and such a file is rejected at the start', async () => {
    const { statusFor, tokenFile } = await serveWith(TOKEN);
    await writeFile(tokenFile, `#${TOKEN}\n`);
    // Poll a key, since a listing is cut off if its token is revoked while it is being sent.
    await until(async () => (await statusFor(`Bearer ${TOKEN}`, '/kv/k')) === '401');
    expect(await statusFor(`Bearer #${TOKEN}`)).toBe('401');
    await expect(serve({}, tokenFile)).rejects.toThrow(/^--token-file .* has only comments/);
  });

  async function readFrom(content: string, name: 'secretFile' | '--token-file') {
    const secretFile = await (await temporaryFiles())('tokens', content);
    const credentials = new Credentials({ secretFile }, name);
    await credentials.read();
    /** Resolves with the secrets that are accepted after each of three reads. */
    const poll = async () => {
      const accepted = [];
      for (let read = 0; read < 3; read++) {
        await credentials.renew();
        accepted.push(credentials.current.secrets);
      }
      return accepted;
    };
    return { secretFile, credentials, poll };
  }

  test.each([
    ['', [], /is empty/],
    [`short\n${TOKEN}`, [TOKEN], /line 1 of --token-file .* is not 16 to 1024/],
    [`${TOKEN}\nread-only tokens:\n${RETIRED}`, [TOKEN], /line 3 of --token-file .* looks read-only/],
  ])('outlasts a short rewrite, and is revoked if the file stays %j', async (content, valid, warning) => {
    const warnings = recordWarnings();
    const { secretFile, credentials, poll } = await readFrom(RETIRED, '--token-file');
    for (let rewrite = 0; rewrite < 3; rewrite++) {
      await writeFile(secretFile, content);
      expect(await credentials.renew()).toBe(false);
      await writeFile(secretFile, RETIRED);
      expect(await credentials.renew()).toBe(false);
    }
    await writeFile(secretFile, content);
    expect(await poll()).toEqual([[RETIRED], [RETIRED], valid]);
    expect(String(await warnings())).toMatch(warning);
  });

  test('is revoked if the file stays missing', async () => {
    const { secretFile, poll } = await readFrom(TOKEN, '--token-file');
    await rm(secretFile);
    expect(await poll()).toEqual([[TOKEN], [TOKEN], []]);
  });

  test.each(['', `short\n${TOKEN}`])('of the peers stays valid if their file stays %j', async (content) => {
    const { secretFile, poll } = await readFrom(RETIRED, 'secretFile');
    await writeFile(secretFile, content);
    expect(await poll()).toEqual([[RETIRED], [RETIRED], [RETIRED]]);
  });
});

test.each([
  ['GET /kv/k', '', '', 200],
  ['GET /kv/k', 'if-none-match: *\r\n', '', 304],
  ['GET /kv/none', '', '', 404],
  ['GET /kv', '', '', 200],
  ['PUT /kv/k', '', 'b', 200],
  ['PUT /kv/k', 'if-match: "7"\r\n', 'b', 412],
  ['DELETE /kv/k', '', '', 200],
  ['POST /txn', '', '{', 400],
  ['GET /kv/k', 'origin: null\r\n', '', 403],
])('the response to %s %j forbids caching and sniffing, once', async (line, header, body, status) => {
  const { ask, port } = await serve();
  await ask('PUT /kv/k', 'a');
  const headers = `host: localhost\r\nconnection: close\r\ncontent-length: ${body.length}\r\n${header}`;
  const response = await sendRaw(port, `${line} HTTP/1.1\r\n${headers}\r\n${body}`);
  expect(response.match(/^HTTP\S+ \d+|^(cache-control|x-content-type-options): \S+/gm)).toEqual([
    `HTTP/1.1 ${status}`,
    'cache-control: no-store',
    'x-content-type-options: nosniff',
  ]);
});

test.each([
  ['a short body', 'grüße!!', ''],
  ['a body in several packets', `${'x'.repeat(100_000)}grüße!!`, ''],
  ['the last body of a connection', 'grüße!!', 'connection: close\r\n'],
])(
  '%s that follows its headers is not stored if it is longer than its Content-Length',
  async (_what, value, header) => {
    const { ask, port } = await serve();
    const socket = connect(port, '127.0.0.1');
    const headers = `host: localhost\r\nexpect: 100-continue\r\ncontent-length: ${value.length}\r\n${header}`;
    socket.write(`PUT /kv/k HTTP/1.1\r\n${headers}\r\n`);
    await once(socket, 'data');
    socket.write(value);
    await once(socket, 'close');
    // A write that was accepted would be applied before this one.
    await ask('PUT /kv/later', 'a');
    expect((await ask('GET /kv/k')).slice(0, 3)).toBe('404');
  },
);

describe('a body that arrives with its headers', () => {
  test('is not stored if it is longer than its Content-Length', async () => {
    const { ask, port } = await serve();
    const value = 'grüße!!';
    await sendRaw(port, `PUT /kv/k HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${value.length}\r\n\r\n${value}`);
    expect(await ask('GET /kv/k')).toMatch(/^404/);
  });

  test.each([
    ['POST /txn', '', 400],
    ['PUT /kv/k', 'if-match: "7", "8"\r\n', 412],
  ])('leaves the connection open when %s is rejected', async (line, header, status) => {
    const { port } = await serve();
    const socket = connect(port, '127.0.0.1').setEncoding('utf8');
    socket.write(`${line} HTTP/1.1\r\nhost: localhost\r\ncontent-length: 1\r\n${header}\r\n{`);
    const [response] = await once(socket, 'data');
    socket.destroy();
    expect(response.match(/^HTTP\S+ \d+|^Connection: \S+/gm)).toEqual([`HTTP/1.1 ${status}`, 'Connection: keep-alive']);
  });
});
