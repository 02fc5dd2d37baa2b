import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { NodeConnectionOptions as OptionsV3 } from '@nats-io/transport-node';
import { nkeys, type ConnectionOptions as OptionsV2 } from 'nats';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { Attempt } from '../../../src/runtime/timeouts.ts';
import { NatsRpcDriver, RECOMMENDED_CONNECT_OPTIONS } from '../../../src/transport/nats/index.ts';
import { OwnConnection } from '../../../src/transport/nats/own-connection/own-connection.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { Authority } from '../http/certificates.ts';
import { CLIENT_PACKAGES, missing, openWith } from './own-connections.ts';
import { heartbeat, recorder } from './recorder.ts';
import { SilentServer } from './silent-server.ts';
import { TcpProxy } from './tcp-proxy.ts';

/** Writes a credentials file like nsc's, for a server that knows its users by their keys and ignores the JWT. */
async function credentialsFile(seed: string): Promise<string> {
  const directory = scratchDirectory();
  const file = join(directory, 'user.creds');
  const part = (name: string, text: string) => `-----BEGIN ${name}-----\n${text}\n------END ${name}------\n\n`;
  await writeFile(file, part('NATS USER JWT', 'eyJ0eXAiOiJKV1QifQ.e30.c2ln') + part('USER NKEY SEED', seed));
  return file;
}

/** Aborts with the error `too late` after a second, or after more of them until `isEnough`. */
function afterASecond(isEnough: () => boolean): AbortSignal {
  const abort = new AbortController();
  const timer = setInterval(() => isEnough() && abort.abort(new Error('too late')), 1_000);
  onTestFinished(() => clearInterval(timer));
  return abort.signal;
}

describe('A NatsRpcDriver that opens its own connection', () => {
  let server: NatsServer;
  let proxy: TcpProxy;
  beforeEach(async () => {
    server = await NatsServer.start();
    proxy = await TcpProxy.start(server.port);
  });
  afterEach(async () => {
    await proxy[Symbol.asyncDispose]();
    await server.stop();
  });

  it('sends, receives, and closes the connection together with itself', async () => {
    const node = recorder();
    const driver = new NatsRpcDriver({ servers: proxy.url });
    await driver.init(node);
    driver.broadcast(heartbeat(1));
    await vi.waitUntil(() => node.received.length === 1, 10_000);
    expect(proxy.lines).toBe(1);
    await driver.close();
    await vi.waitUntil(() => proxy.lines === 0, 10_000);
    expect(node.errors).toEqual([]);
  });

  it("takes options of the clients' own types", () => {
    const [v2, v3]: [OptionsV2, OptionsV3] = [
      { servers: ['a', 'b'], tls: null },
      { servers: 'c', reconnectJitter: 1 },
    ];
    expect(new NatsRpcDriver(v2)).toBeInstanceOf(NatsRpcDriver);
    expect(new NatsRpcDriver(v3)).toBeInstanceOf(NatsRpcDriver);
  });

  it('comes back by itself soon after an outage', async () => {
    const node = recorder();
    const driver = new NatsRpcDriver({ servers: server.url });
    await driver.init(node);
    await server.kill();
    await vi.waitUntil(() => node.errors.length === 1, 10_000);
    await server.restart();
    await vi.waitUntil(() => {
      driver.broadcast(heartbeat(1));
      return node.received.length > 0;
    }, 10_000);
    await driver.close();
  });

  it('closes the connection again when init is rejected', async () => {
    await using strict = await NatsServer.start({
      config: 'authorization { users = [{ user: u, password: p, permissions: { subscribe: "graft.billing.>" } }] }',
    });
    await using line = await TcpProxy.start(strict.port);
    const driver = new NatsRpcDriver({ servers: line.url, user: 'u', pass: 'p' });
    await expect(driver.init(recorder())).rejects.toMatchObject({ code: 'DRIVER_FAILED' });
    await vi.waitUntil(() => line.lines === 0, 10_000);
    await driver.close();
  });

  it('waits in init for a server, tells why, and rejects with the reason at its limit, without any password', async () => {
    await server.kill();
    const node = recorder();
    const servers = server.url.replace('//', '//me:secret@');
    const driver = new NatsRpcDriver({ servers }, { initTimeoutMs: 500 });
    const why = `no connection to NATS at 127.0.0.1:${server.port}: connection refused`;
    await expect(driver.init(node)).rejects.toMatchObject({ code: 'DRIVER_FAILED', message: why });
    expect(node.errors.map(({ code, message }) => [code, message])).toEqual([
      ['DRIVER_DISCONNECTED', `${why}; it is tried again`],
    ]);
    const late = new NatsRpcDriver({ servers: server.url }, { initTimeoutMs: 60_000 });
    const initialised = late.init(recorder());
    await server.restart();
    await initialised;
    await late.close();
  });

  it('rejects init if the server refuses the user', async () => {
    await using strict = await NatsServer.start({ config: 'authorization { user: u, password: p }' });
    const driver = new NatsRpcDriver({ servers: strict.url, user: 'u', pass: 'wrong' }, { initTimeoutMs: 1_000 });
    await expect(driver.init(recorder())).rejects.toMatchObject({
      code: 'DRIVER_FAILED',
      message: expect.stringContaining('Authorization Violation'),
    });
  });

  it.each(CLIENT_PACKAGES)('signs in by a file of credentials, or with a seed, with %s', async (client) => {
    const user = nkeys.createUser();
    await using strict = await NatsServer.start({
      config: `authorization { users = [{ nkey: ${user.getPublicKey()} }] }`,
    });
    const seed = new TextDecoder().decode(user.getSeed());
    const file = await credentialsFile(seed);
    for (const option of ['credentialsFile', 'nkeyFile']) {
      const connection = await openWith(client, { servers: strict.url, [option]: file });
      await connection.flush();
      await connection.close();
    }
    // Control: without the credentials, the server refuses.
    await expect(openWith(client, { servers: strict.url })).rejects.toMatchObject({ code: 'DRIVER_FAILED' });
  });

  it('rejects init if the credentials file is missing or invalid, and does not show its content', async () => {
    const limit = { initTimeoutMs: 1_000 };
    const absent = new NatsRpcDriver({ servers: server.url, credentialsFile: '/no/such.creds' }, limit);
    await expect(absent.init(recorder())).rejects.toMatchObject({
      code: 'DRIVER_FAILED',
      message: expect.stringMatching(/credentialsFile cannot be read: ENOENT.*"\/no\/such.creds"/),
    });
    const file = await credentialsFile('secret');
    const failure = await new NatsRpcDriver({ servers: server.url, credentialsFile: file }, limit)
      .init(recorder())
      .catch((error: unknown) => error);
    expect(failure).toMatchObject({ code: 'DRIVER_FAILED' });
    expect(String(failure)).not.toContain('secret');
    const both = { credentialsFile: file, authenticator: () => ({}) };
    expect(() => new NatsRpcDriver(both)).toThrowError(expect.objectContaining({ code: 'INVALID_OPTION' }));
  });

  it('aborts a dial at its timeout, and closes its connection if that still opens', async () => {
    proxy.hold();
    const driver = new NatsRpcDriver({ servers: proxy.url }, { initTimeoutMs: 300 });
    await expect(driver.init(recorder())).rejects.toMatchObject({ message: expect.stringContaining('within 300 ms') });
    expect(proxy.lines).toBe(1);
    proxy.release();
    await vi.waitUntil(() => proxy.lines === 0, 10_000);
    await driver.close();
  });

  it('aborts a dial when it is closed, and when the AbortSignal aborts', async () => {
    proxy.hold();
    const driver = new NatsRpcDriver({ servers: proxy.url }, { initTimeoutMs: 600_000 });
    const initialised = driver.init(recorder());
    await Promise.all([expect(initialised).rejects.toMatchObject({ code: 'DRIVER_FAILED' }), driver.close()]);

    const reason = new Error('no longer wanted');
    const abort = new AbortController();
    const aborted = new NatsRpcDriver({ servers: proxy.url }).init(recorder(), abort.signal);
    abort.abort(reason);
    await expect(aborted).rejects.toBe(reason);
    proxy.release();
    await vi.waitUntil(() => proxy.lines === 0, 10_000);
  });
});

describe.each(CLIENT_PACKAGES)('With a server that accepts connections and says nothing, %s', (client) => {
  it('connects to the next one of the list', async () => {
    await using silent = await SilentServer.start();
    await using server = await NatsServer.start();
    const servers = [silent.address, server.url];
    // On a busy machine the second server may miss the timeout too, and another round begins.
    const failed = vi.fn();
    const connection = await openWith(client, { servers, noRandomize: true, timeout: 100 }, { failed });
    const rounds = failed.mock.calls.length + 1;
    expect([silent.dials, connection.getServer()]).toEqual([rounds, server.url.slice('nats://'.length)]);
    await connection.close();
  });

  it.each([{}, { tls: { handshakeFirst: true } }])(
    'leaves no socket open after any number of dials: %o',
    async (options) => {
      await using silent = await SilentServer.start();
      const reasons: string[] = [];
      const failed = ({ message }: Error) => reasons.push(message);
      const source = { servers: silent.address, timeout: 20, reconnectTimeWait: 1, ...options };
      const signal = afterASecond(() => silent.dials > 1);
      await expect(openWith(client, source, { signal, failed })).rejects.toThrow('too late');
      expect(silent.dials).toBeGreaterThan(1);
      await vi.waitUntil(() => silent.clients === 0, 10_000);
      const start = `no connection to NATS at ${silent.address}: no answer in time`;
      expect(reasons).not.toHaveLength(0);
      expect(reasons.filter((reason) => !reason.startsWith(start))).toEqual([]);
    },
  );

  it.each([
    ['nats', undefined, true],
    ['tls', undefined, true],
    ['tls', { handshakeFirst: true }, false],
  ])('names the option for handshake_first, unless it is set: %s://, %o', async (scheme, tls, isNamed) => {
    await using silent = await SilentServer.start();
    const error = await openWith(client, { servers: `${scheme}://${silent.address}`, tls, timeout: 200 }).catch(String);
    expect(error).toContain('no answer in time');
    expect(error.includes('tls.handshakeFirst, or --tlsfirst')).toBe(isNamed);
  });
});

it.each(CLIENT_PACKAGES)(
  'A server that closes the connection at the first step of TLS does not crash the process, with %s and certificate files',
  async (client) => {
    await using authority = await Authority.create();
    const caFile = join(await mkdtemp(join(tmpdir(), 'graft-tls-')), 'ca.pem');
    onTestFinished(() => rm(dirname(caFile), { recursive: true }));
    await writeFile(caFile, await authority.certificate);
    let dials = 0;
    const breaker = createServer((socket) => {
      dials += 1;
      socket.on('error', () => undefined);
      socket.write('INFO {"version":"2.9.10","max_payload":1000,"proto":1,"tls_required":true}\r\n');
      // The moment is random: a client that reads the files itself has one in which an error of the socket would be
      // unhandled.
      setTimeout(() => socket.resetAndDestroy(), Math.random() * 4);
    });
    breaker.listen(0, '127.0.0.1');
    await once(breaker, 'listening');
    const servers = `127.0.0.1:${(breaker.address() as AddressInfo).port}`;
    const source = { servers, timeout: 20, reconnectTimeWait: 1, tls: { caFile } };
    const signal = afterASecond(() => dials > 1);
    await expect(openWith(client, source, { signal, failed: () => undefined })).rejects.toThrow('too late');
    breaker.close();
    expect(dials).toBeGreaterThan(1);
  },
);

it.each(CLIENT_PACKAGES)('%s names handshakeFirst if the server greets in plain text', async (client) => {
  await using server = await NatsServer.start();
  const opening = openWith(client, { servers: server.url, tls: { handshakeFirst: true } });
  await expect(opening).rejects.toThrow('remove tls.handshakeFirst, or --tlsfirst');
});

describe('OwnConnection.open', () => {
  let attempt: Attempt;
  beforeEach(() => {
    attempt = new Attempt({ limitMs: 60_000, expired: () => new Error('too late') });
  });
  afterEach(() => attempt.end());
  const open = (source: object, importClient: (name: string) => Promise<unknown>) =>
    OwnConnection.open({ source, signal: attempt.signal, importClient });

  it('gives the client the recommended options and those of the user, for one server after the other', async () => {
    const given: unknown[] = [];
    const connect = async (options: unknown) => {
      given.push(options);
      throw new Error('seen');
    };
    const options = { servers: ['one', 'two'], user: 'u', pingInterval: 9, noRandomize: true };
    await expect(open(options, async () => ({ connect }))).rejects.toMatchObject({
      message: 'no connection to NATS at one:4222, two:4222: seen',
    });
    const own = { reconnect: false, waitOnFirstConnect: false };
    expect(given).toMatchObject([
      { ...RECOMMENDED_CONNECT_OPTIONS, ...options, ...own, servers: ['one:4222'] },
      { ...RECOMMENDED_CONNECT_OPTIONS, ...options, ...own, servers: ['two:4222'] },
    ]);
  });

  it('does not suggest handshake_first for an address that has accepted no connection', async () => {
    const connect = () => Promise.reject(new Error('timeout'));
    await expect(open({ servers: 'tls://127.0.0.1' }, async () => ({ connect }))).rejects.toMatchObject({
      message: 'no connection to NATS at 127.0.0.1:4222: no answer in time',
    });
  });

  it('says what to install if there is no client', async () => {
    await expect(open({}, (name) => Promise.reject(missing(name)))).rejects.toMatchObject({
      code: 'DRIVER_FAILED',
      message: expect.stringContaining('npm install nats'),
    });
  });

  it.each([
    ['does not load', () => Promise.reject(new SyntaxError('broken')), 'does not load: npm install nats (broken)'],
    [
      'lacks a part of its own',
      () => Promise.reject(missing('nkeys.js')),
      "does not load: npm install nats (Cannot find package 'nkeys.js'",
    ],
    ['has no connect', () => Promise.resolve({}), 'has no connect()'],
    ['connects to something else', () => Promise.resolve({ connect: async () => ({}) }), 'returned no connection'],
  ])('distinguishes a client that %s from a missing one', async (_, importClient, complaint) => {
    await expect(open({}, importClient)).rejects.toMatchObject({
      code: 'DRIVER_FAILED',
      message: expect.stringContaining(complaint),
    });
  });
});
