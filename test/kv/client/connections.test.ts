// How KvClient connects: the forms of an endpoint, TLS, and tokens.
import { once } from 'node:events';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { parseFlags } from '../../../src/cli/flags/flags.ts';
import { readServedCertificate, SERVED_TLS_FLAGS } from '../../../src/cli/kv/tls-flags.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { Authority, type Identity } from '../../transport/http/certificates.ts';
import { serve } from '../server/served-map.ts';
import { clientOf, failureOf, gateway, movableClock, rejects, relay } from './gateway.ts';

test('an endpoint needs no scheme, and with direct: false is reached through the global fetch', async () => {
  const spy = vi.spyOn(globalThis, 'fetch');
  onTestFinished(() => spy.mockRestore());
  const url = `127.0.0.1:${(await serve()).port}`;
  expect(await clientOf([{ url }], { direct: false }).get('k')).toBeUndefined();
  expect(spy.mock.calls[0][0]).toBe(`http://${url}/kv/k`);
});

test('an endpoint may have a port that fetch blocks', async () => {
  const { port } = await serve();
  let node: { url: string } | undefined;
  for (const listen of [10_080, 6_665, 6_666, 6_668, 6_669])
    node ??= await gateway(port, relay, /./, { listen }).catch(() => undefined);
  const kv = clientOf([node], { direct: false });
  expect([await kv.set('k', 'ä'), await kv.get('k')]).toEqual([1, 'ä']);
});

test('a write with a read-only token fails at once', async () => {
  const { server, port } = await serve();
  const kv = clientOf([await gateway(port, rejects(403, 'WRONG_TOKEN'), /^(?!GET)/), server]);
  for (const write of [kv.set('k', 'v'), kv.delete('k'), kv.renew('k', { ttlMs: 60_000, version: 1 })].map(failureOf))
    expect(await write).toMatch(/^DRIVER_FAILED the token is read-only/);
});

describe('over TLS', () => {
  let own: Identity;
  let foreign: Identity;
  beforeAll(async () => {
    const issue = async () => {
      await using authority = await Authority.create();
      return await authority.issue(['localhost']);
    };
    [own, foreign] = await Promise.all([issue(), issue()]);
  });
  const secured = async (options = {}) => gateway((await serve()).port, relay, /./, { tls: { ...own, ...options } });
  const withoutKeepAlive = async (response, forward) => {
    const answer = await forward();
    answer.pipe(response.writeHead(answer.statusCode, { ...answer.headers, connection: 'close' }));
  };

  test('a client with a certificate writes, reads and watches on one connection', async () => {
    const node = await secured({ requestCert: true });
    const connected = vi.fn();
    node.server.on('connection', connected);
    const kv = clientOf([{ url: node.url.replace('https://', '') }], { tls: own });
    expect([await kv.set('k', 'v'), await kv.get('k')]).toEqual([1, 'v']);
    expect((await kv.watch({ after: 0 }).next()).value.version).toBe(1);
    expect(connected).toHaveBeenCalledOnce();
  });

  test('a failed handshake is explained without waiting for the timeout', async () => {
    const { url, requests } = await secured({ requestCert: true });
    const cases = [
      [url, undefined, 'not trusted'],
      [url, { ca: foreign.ca }, 'not trusted'],
      [url, { ca: own.ca }, 'give a valid client certificate'],
      [url.replace('localhost', '127.0.0.1'), own, 'for another host'],
      [`127.0.0.1:${(await serve()).port}`, own, 'does not speak TLS'],
      [url, { caFile: './missing.pem' }, 'tls.caFile cannot be read'],
      [url, { ...own, key: foreign.key }, 'is not the key of'],
    ];
    for (const [url, tls, text] of cases) {
      const kv = clientOf([{ url }], { tls, timeoutMs: 600_000 });
      expect(await failureOf(kv.set('k', 'v'))).toMatch(new RegExp(`^DRIVER_FAILED .*${text}`));
    }
    expect(requests).toEqual([]);
  });

  test('a certificate error on the connection of the write itself counts as not applied', async () => {
    const node = await secured();
    node.fault = (response, forward) => {
      node.server.setSecureContext(foreign);
      return withoutKeepAlive(response, forward);
    };
    const kv = clientOf([node], { tls: { ca: own.ca } });
    expect(await failureOf(kv.set('k', 'v'))).toMatch(/^DRIVER_FAILED .*not trusted/);
  });

  test('a write does not take an idle connection on which the server has announced its shutdown', async () => {
    const node = await secured();
    const kv = clientOf([node], { tls: own });
    node.server.keepAliveTimeout = 0;
    const [[socket]] = await Promise.all([once(node.server, 'secureConnection'), kv.set('k', 'v')]);
    socket.write('HTTP/1.1 408 Request Timeout\r\nconnection: close\r\ncontent-length: 0\r\n\r\n');
    // Sooner than the client would close it for being idle.
    await vi.waitUntil(() => socket.destroyed, { timeout: 15_000, interval: 5 });
    expect(await kv.set('k', 'w')).toBe(2);
  });

  test.each(['get', 'watch'])('a %s that was given up keeps its new connection', async (method) => {
    const [node, abort] = [await secured(), new AbortController()];
    const kv = clientOf([node], { tls: own });
    const sockets = [];
    node.fault = (response, forward) => {
      sockets.push(response.socket);
      abort.abort('too slow');
      return relay(response, forward);
    };
    const { signal } = abort;
    await expect(method === 'get' ? kv.get('k', { signal }) : kv.watch({ after: 0, signal }).next()).rejects.toBe(
      'too slow',
    );
    const isReused = () =>
      Promise.all([...new Set(sockets)].map(() => kv.get('k'))).then(() => sockets.lastIndexOf(sockets[0]) > 0);
    await vi.waitUntil(isReused, { timeout: 15_000, interval: 5 });
  });

  test('replaced files are used, and half-replaced ones are not', async () => {
    const [node, write, skip] = [await secured({ requestCert: true }), await temporaryFiles(), movableClock()];
    node.fault = withoutKeepAlive;
    const tls = { ca: own.ca, certFile: await write('cert', own.cert), keyFile: await write('key', own.key) };
    const kv = clientOf([node], { tls });
    await kv.set('k', 'v');
    await write('cert', foreign.cert);
    skip(2_000);
    expect(await kv.get('k')).toBe('v');
    await write('key', foreign.key);
    node.server.setSecureContext({ ...own, ca: foreign.ca });
    skip(2_000);
    expect(await kv.get('k')).toBe('v');
  });

  test('a CA file that ends within its second certificate replaces nothing, on a node or a client', async () => {
    const [node, write, skip] = [await secured(), await temporaryFiles(), movableClock()];
    node.fault = withoutKeepAlive;
    const bundle = `${foreign.ca}${own.ca}`;
    const [cert, key, caFile] = [await write('cert', own.cert), await write('key', own.key), await write('ca', bundle)];
    const args = ['--serve-cert', cert, '--serve-key', key, '--client-ca', caFile];
    const served = await readServedCertificate(parseFlags(SERVED_TLS_FLAGS, args, {}));
    const kv = clientOf([node], { tls: { caFile } });
    await kv.set('k', 'v');
    await write('ca', bundle.slice(0, -200));
    skip(2_000);
    expect([await failureOf(kv.get('k')), await failureOf(served.read())]).toEqual([
      'no error',
      expect.stringMatching(/--client-ca .*cut short/),
    ]);
  });

  test('options that would weaken it unnoticed are rejected', () => {
    for (const tls of [true, null, { ca: [own.ca] }, { cert: own.cert }, { ca: own.ca, caFile: 'ca' }, { names: {} }])
      expect(() => clientOf([{ url: 'https://localhost:7500' }], { tls })).toThrow(/tls/);
    expect(() => clientOf([{ url: 'http://localhost:7500' }], { tls: own })).toThrow(/give an https: address/);
  });
});
