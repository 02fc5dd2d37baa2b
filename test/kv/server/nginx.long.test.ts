// graft kv behind a real nginx, with the defaults of its proxy module and with compression.
import { once } from 'node:events';
import { chmod } from 'node:fs/promises';
import { connect } from 'node:net';
import { dirname } from 'node:path';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { ensureNginx } from '../../../scripts/install/ensure-nginx.mjs';
import { GraftProcess } from '../../cli/graft-process.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';

const LIMIT = { timeout: 60_000, interval: 50 };
const TOKEN = 'the-token-of-this-test';

let nginx: string;
beforeAll(async () => {
  nginx = await ensureNginx();
}, 300_000);

/** The proxy writes no response to disk, so that a client that stops reading leaves the listing unfinished. */
const configOf = (port: number, upstream: string) => `
  daemon off; master_process off; pid nginx.pid; error_log stderr;
  events {}
  http {
    access_log off;
    ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`).join(' ')}
    gzip on; gzip_types text/plain application/x-ndjson;
    proxy_max_temp_file_size 0;
    server { listen 127.0.0.1:${port}; location / { proxy_pass ${upstream}; } }
  }`;

async function behindNginx() {
  const write = await temporaryFiles();
  const tokens = await write('tokens', `${TOKEN}\n`);
  const cwd = dirname(tokens);
  // Started by root, nginx hands its temporary folders to another user.
  await chmod(cwd, 0o755);
  const [peerPort, port = 0] = await freePorts(2);
  const line = `kv -c x --voters a --id a --dir a --peers a=http://127.0.0.1:${peerPort} --timings relaxed`;
  const kv = await GraftProcess.start([...line.split(' '), '--serve', '0', '--token-file', tokens], { cwd });
  onTestFinished(() => kv[Symbol.asyncDispose]());
  await kv.logs(/serves http/);
  const upstream = /serves (http\S+)/.exec(kv.stderr)?.[1] ?? '';
  const gateway = new Subprocess(nginx, ['-p', cwd, '-c', await write('nginx.conf', configOf(port, upstream))]);
  onTestFinished(() => gateway.stop());
  const ask = (method: string, path: string, { body, ...headers }: Record<string, string> = {}) =>
    fetch(`http://127.0.0.1:${port}${path}`, {
      method,
      body,
      headers: { authorization: `bearer ${TOKEN}`, ...headers },
    });
  await vi.waitFor(
    async () => expect((await ask('HEAD', '/kv').catch(() => undefined))?.status, gateway.stderr).toBe(200),
    LIMIT,
  );
  return { kv, ask, upstream };
}

test('behind nginx, changes arrive, weakened ETags work, and a cut listing fails', { timeout: 180_000 }, async () => {
  const { kv, ask, upstream } = await behindNginx();
  const idle = connect(Number(new URL(upstream).port), '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void idle.destroy());
  const head = `HEAD /kv HTTP/1.1\r\nhost: kv\r\nauthorization: Bearer ${TOKEN}\r\n\r\n`;
  idle.write(head);
  await once(idle, 'data');

  const value = 'long enough to be compressed';
  await ask('PUT', '/kv/a//b+c', { body: value });
  const etag = (await ask('GET', '/kv/a//b+c')).headers.get('etag') ?? '';
  expect(etag).toMatch(/^W\//);
  expect((await ask('GET', '/kv/a//b+c', { 'if-none-match': etag })).status).toBe(304);

  let changes = '';
  let wasIdleKept: boolean | undefined;
  const stream = (await ask('GET', '/changes?prefix=a//b+')).body?.pipeThrough(new TextDecoderStream());
  const write = (chunk: string) => {
    changes += chunk;
    // A stream confirms every 5 s, so the third line comes after Node's default would have closed the idle connection.
    if (changes.split('"current"').length > 3) wasIdleKept ??= !idle.readableEnded;
  };
  stream?.pipeTo(new WritableStream({ write })).catch(() => undefined);
  await vi.waitFor(() => expect(changes).toContain(value), LIMIT);
  expect((await ask('PUT', '/kv/a//b+c', { body: 'second', 'if-match': etag })).status).toBe(200);
  expect((await ask('PUT', '/kv/a//b+c', { body: 'third', 'if-match': etag })).status).toBe(412);
  await vi.waitFor(() => expect(changes).toContain('"value":"second"'), LIMIT);

  // JSON makes six bytes of each of these, so the listing exceeds the buffers of both connections.
  const large = '\u0001'.repeat(128 * 1_024);
  for (let key = 0; key < 64; key++) {
    // On a busy machine the node may lose its lease, and tell the client to send the write again.
    await vi.waitFor(async () => {
      const response = await ask('PUT', `/kv/large/${key}`, { body: large });
      expect(response.status, (await response.text()) + kv.stderr).toBe(200);
    }, LIMIT);
  }
  const list = () => ask('GET', '/kv?prefix=large/', { 'accept-encoding': 'identity' });
  expect((await (await list()).text()).split('\n')).toHaveLength(65);

  await vi.waitUntil(() => wasIdleKept !== undefined, LIMIT);
  expect(wasIdleKept).toBe(true);

  const cut = await list();
  await kv.end('SIGKILL');
  expect(cut.status).toBe(200);
  await expect(cut.text()).rejects.toThrow();
});
