// Replaces secrets and certificates in their files while a node runs.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { Pool } from 'undici';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { fileDirectory } from '../../support/temporary-files.ts';
import { heartbeat } from '../nats/recorder.ts';
import { reaches } from '../peers/peer-cluster.ts';
import { Authority, type Identity } from './certificates.ts';
import { HttpCluster, PATIENT } from './http-cluster.ts';

const [OLD, NEW] = ['the-old-secret-of-all-nodes', 'the-new-secret-of-all-nodes'];
const LIMIT = { timeout: 30_000, interval: 50 };

const folder = fileDirectory();

describe('a secret in a file', () => {
  const secretFile = () => join(folder, 'secret');
  const statusFor = async (url: string, secret: string) =>
    (await fetch(`${url}/id`, { headers: { authorization: `Bearer ${secret}` } })).status;

  test('that is replaced: the new secret is accepted, and the old one is refused', async () => {
    await writeFile(secretFile(), `${OLD}\n`);
    await using cluster = await HttpCluster.of(['a', 'b']);
    const [a, b] = [await cluster.join('a', { secretFile: secretFile() }), await cluster.join('b', { secret: NEW })];
    expect([await statusFor(a.url, OLD), await statusFor(a.url, NEW)]).toEqual([200, 401]);
    await writeFile(secretFile(), NEW);
    await vi.waitUntil(async () => (await statusFor(a.url, NEW)) === 200, LIMIT);
    expect(await statusFor(a.url, OLD)).toBe(401);
    await reaches(a, b);
  });

  test('with several lines: each is accepted and the first is sent, so that nodes can change it one after the other', async () => {
    await writeFile(secretFile(), `${NEW}\r\n\n${OLD}\n`);
    await using cluster = await HttpCluster.of(['a', 'b', 'c']);
    const [b, c] = [await cluster.join('b', { secret: NEW }), await cluster.join('c', { secret: OLD })];
    const a = await cluster.join('a', { secretFile: secretFile(), ...PATIENT });
    expect([await statusFor(a.url, OLD), await statusFor(a.url, NEW)]).toEqual([200, 200]);
    a.driver.broadcast(heartbeat(1));
    await vi.waitUntil(() => b.node.received.length === 1 && a.driver.counts.peers['c']?.failed === 1, LIMIT);
    expect(c.node.received).toEqual([]);
  });

  test('that becomes unusable: the old secret stays in use, the error is reported once, and a later file counts', async () => {
    await writeFile(secretFile(), OLD);
    await using cluster = await HttpCluster.of(['a']);
    const { url, node } = await cluster.join('a', { secretFile: secretFile() });
    await writeFile(secretFile(), 'short');
    await vi.waitUntil(() => node.errors.length === 1, LIMIT);
    expect(node.errors).toMatchObject([
      {
        code: 'DRIVER_FAILED',
        message: expect.stringMatching(/^line 1 of secretFile .* The previous credentials stay in use$/),
      },
    ]);
    expect(node.errors[0]?.message).not.toContain('short');
    expect(await statusFor(url, OLD)).toBe(200);
    await writeFile(secretFile(), NEW);
    await vi.waitUntil(async () => (await statusFor(url, NEW)) === 200, LIMIT);
    expect(node.errors).toHaveLength(1);
  });

  test('that does not exist is refused at the start, by name', async () => {
    await using cluster = await HttpCluster.of(['a']);
    await expect(cluster.join('a', { secretFile: join(folder, 'away') })).rejects.toMatchObject({
      ...{ code: 'DRIVER_FAILED', message: expect.stringMatching(/^secretFile cannot be read: ENOENT/) },
    });
  });
});

describe('certificates in files', () => {
  let former: Authority;
  let next: Authority;
  beforeAll(async () => {
    [former, next] = await Promise.all([Authority.create(), Authority.create()]);
  });
  afterAll(() => Promise.all([former, next].map((one) => one[Symbol.asyncDispose]())));

  async function put(name: string, { cert, key, ca }: Identity) {
    const files = { certFile: `${name}.crt`, keyFile: `${name}.key`, caFile: `${name}.ca` };
    const paths = Object.fromEntries(Object.entries(files).map(([part, file]) => [part, join(folder, file)]));
    for (const [path, pem] of [
      [files.certFile, cert],
      [files.keyFile, key],
      [files.caFile, ca],
    ] as const) {
      await writeFile(join(folder, path), pem);
    }
    return paths;
  }

  /** Tells whether the certificate that is shown at `port` was signed by the authority of this identity. */
  const isSignedBy = (port: number, { cert, key, ca }: Identity) =>
    new Promise<boolean>((resolve) => {
      const socket = connect({ port, host: '127.0.0.1', cert, key, ca, checkServerIdentity: () => undefined });
      socket.on('error', () => resolve(false)).on('secureConnect', () => resolve(socket.end().authorized));
    });

  test('are read once with an `undici` option that has only a Pool', async () => {
    await using cluster = await HttpCluster.of(['a', 'b'], 'https');
    const b = await cluster.join('b', { tls: await former.issue(['b']) });
    const tls = await put('only-pool', await former.issue(['a']));
    const a = await cluster.join('a', { tls, undici: { Pool }, connectTimeoutMs: 30_000, ...PATIENT });
    a.driver.broadcast(heartbeat(1));
    await vi.waitUntil(() => b.node.received.length === 1, LIMIT);
    expect(b.node.received).toEqual([heartbeat(1)]);
  });

  test('that are replaced count from the next connection on, in both directions', async () => {
    await using cluster = await HttpCluster.of(['a', 'b'], 'https');
    const a = await cluster.join('a', { tls: await put('a', await former.issue(['a'])) });
    expect(await isSignedBy(a.port, await former.issue(['operator']))).toBe(true);
    const operator = await next.issue(['operator']);
    await put('a', await next.issue(['a']));
    await vi.waitUntil(() => isSignedBy(a.port, operator), LIMIT);
    // A node that has joined since then knows only the new authority.
    const b = await cluster.join('b', { tls: await next.issue(['b']) });
    await reaches(a, b);
    // On a busy machine, the absence of b until then may have been reported.
    expect(a.node.errors.map(({ code }) => code)).not.toContain('DRIVER_FAILED');
  });
});
