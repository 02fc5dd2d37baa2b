// Temporary problems of servers and networks. After each of them, a node on a connection of the driver's own is heard
// again, without any help.

import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { connect } from 'nats';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { NatsOperator } from '../../support/nats-jwt.ts';
import { fileDirectory } from '../../support/temporary-files.ts';
import { Authority } from '../http/certificates.ts';
import { FakeDns } from '../peers/fake-dns.ts';
import { CLIENT_PACKAGES, OwnMember } from './own-connections.ts';
import { TcpProxy } from './tcp-proxy.ts';

const folder = fileDirectory();

/** Replaces a file by renaming, so that nobody ever reads half of it. */
async function replaceFile(name: string, text: string | Buffer): Promise<string> {
  const file = join(folder, name);
  await writeFile(`${file}.new`, text);
  await rename(`${file}.new`, file);
  return file;
}

const user = (name: string, permissions = '') => `{ user: ${name}, password: p ${permissions} }`;
const users = (...list: readonly string[]) => `authorization { users = [${list.join(', ')}] }`;
const login = { user: 'node', pass: 'p' };

/** The reasons for which a server ends a client's connection (docs.nats.io, reference, system errors). */
const REASONS = [
  ...['Authorization Violation', 'Authentication Timeout', 'Credentials have been revoked', 'Server Shutdown'],
  ...['User Authentication Expired', 'User Authentication Revoked', 'Account Authentication Expired'],
  ...['Maximum Connections Exceeded', 'maximum account active connections exceeded', 'Maximum Payload Violation'],
  ...['Maximum Control Line Exceeded', 'Maximum Subscriptions Exceeded', 'Slow Consumer', 'Stale Connection'],
  ...['Unknown Protocol Operation', 'Parser Error', 'Invalid Client Protocol', 'Secure Connection - TLS Required'],
];

describe.each(CLIENT_PACKAGES)('A node with %s reconnects', (client) => {
  it.concurrent('after the server has refused its user for a while, and the reason was reported once', async () => {
    await using server = await NatsServer.start({ config: users(user('node'), user('other')) });
    await using member = await OwnMember.join(client, { servers: server.url, ...login });
    await member.untilHeard();
    await server.reload(users(user('other')));
    await vi.waitUntil(() => member.complaints.length === 2, 20_000);
    // Long enough for several refusals. The clients themselves would give up after the second.
    await setTimeout(1_500);
    await server.reload(users(user('node'), user('other')));
    await member.untilHeard();
    expect(member.complaints).toEqual([
      expect.stringMatching(/^DRIVER_DISCONNECTED: the connection to NATS at 127\.0\.0\.1:\d+ is lost/),
      expect.stringMatching(
        /^DRIVER_DISCONNECTED: .*: Authorization Violation; it keeps trying; check that the server/i,
      ),
    ]);
  });

  it.concurrent('after the server has ended its connection for having too many', async () => {
    await using server = await NatsServer.start({ config: '' });
    await using member = await OwnMember.join(client, { servers: server.url });
    await using _other = await OwnMember.join(client, { servers: server.url }, 'b');
    // There is only one place, and the other client takes it until there are more.
    await server.reload('max_connections: 1');
    await setTimeout(500);
    await server.reload('max_connections: 2');
    await member.untilHeard();
  });

  it.concurrent('after its own authenticator has failed for a while, which makes the clients themselves stop reconnecting', async () => {
    await using server = await NatsServer.start({ config: users(user('node')) });
    let isVaultThere = true;
    const authenticator = () => {
      if (!isVaultThere) throw new Error('the vault is away');
      return login;
    };
    await using member = await OwnMember.join(client, { servers: server.url, authenticator });
    isVaultThere = false;
    await server.restart();
    await vi.waitUntil(() => member.complaints.some((each) => each.includes('the vault is away')), 20_000);
    isVaultThere = true;
    await member.untilHeard();
  });

  it.concurrent('after its server was away behind a gateway that still accepted connections, with one report', async () => {
    await using server = await NatsServer.start();
    await using gateway = await TcpProxy.start(server.port);
    await using member = await OwnMember.join(client, { servers: gateway.url });
    await server.kill();
    // Long enough for several dials.
    await setTimeout(1_500);
    await server.restart();
    await member.untilHeard();
    expect(member.complaints).toEqual([expect.stringMatching(/^DRIVER_DISCONNECTED: .* is lost/)]);
  });

  it.concurrent('after any reason that the server gave for ending its connection', async () => {
    await using server = await NatsServer.start();
    await using proxy = await TcpProxy.start(server.port);
    await using member = await OwnMember.join(client, { servers: proxy.url });
    for (const reason of REASONS) {
      proxy.inject(`-ERR '${reason}'\r\n`);
      proxy.cut();
      await member.untilHeard();
    }
  });

  it('after something other than NATS has answered on its connection', async () => {
    await using server = await NatsServer.start();
    await using proxy = await TcpProxy.start(server.port);
    // The clients write about this to the console.
    const silenced = vi.spyOn(console, 'log').mockReturnValue();
    onTestFinished(() => silenced.mockRestore());
    await using member = await OwnMember.join(client, { servers: proxy.url, pingInterval: 100 });
    proxy.inject('HTTP/1.1 502 Bad Gateway\r\n\r\n');
    await vi.waitUntil(() => member.complaints.length === 1, 20_000);
    await member.untilHeard();
  });

  it.concurrent('on a server that was away when the node started', async () => {
    const [port = 0] = await freePorts(1);
    await using second = await NatsServer.start();
    const servers = [`127.0.0.1:${port}`, second.url];
    await using member = await OwnMember.join(client, { servers, noRandomize: true });
    await using _first = await NatsServer.start({ port });
    await second.kill();
    await member.untilHeard();
    expect(member.connection.getServer()).toBe(servers[0]);
  });

  it.concurrent('on another member of the cluster, although its options name only one', async () => {
    const [one = 0, two = 0] = await freePorts(2);
    const routes = `routes: ["nats-route://127.0.0.1:${one}", "nats-route://127.0.0.1:${two}"]`;
    const config = (port: number) => `cluster { name: x, listen: "127.0.0.1:${port}", ${routes} }`;
    await using known = await NatsServer.start({ config: config(one) });
    await using told = await NatsServer.start({ config: config(two) });
    // The servers find each other within a second or two, and tell clients that connect after that.
    await vi.waitUntil(
      async () => {
        const connection = await connect({ servers: known.url });
        const urls = connection.info?.connect_urls ?? [];
        await connection.close();
        return urls.includes(`127.0.0.1:${told.port}`);
      },
      { timeout: 20_000, interval: 100 },
    );
    await using member = await OwnMember.join(client, { servers: known.url });
    await known.kill();
    await member.untilHeard();
    expect(member.connection.getServer()).toBe(`127.0.0.1:${told.port}`);
  });

  it.concurrent('with credentials that were renewed before they expired', async () => {
    const operator = new NatsOperator();
    await using server = await NatsServer.start({ config: operator.config() });
    // Repeated, since on a busy machine the credentials may expire before the node has joined.
    await using member = await vi.waitFor(async () => {
      const credentialsFile = await replaceFile('user.creds', operator.credentials(Date.now() + 3_000));
      return await OwnMember.join(client, { servers: server.url, credentialsFile });
    }, 40_000);
    await replaceFile('user.creds', operator.credentials(Date.now() + 3_600_000));
    await vi.waitUntil(() => member.complaints.length === 1, 20_000);
    await member.untilHeard();
    expect(member.complaints).toEqual([expect.stringMatching(/is lost \((?:user )?authentication expired\)/i)]);
  });

  it.concurrent('with a certificate of a new authority, after servers and nodes have got new ones', async () => {
    const renew = async () => {
      await using authority = await Authority.create();
      const [own, others] = [await authority.issue(['localhost']), await authority.issue(['node'])];
      for (const part of ['cert', 'key', 'ca'] as const) {
        await replaceFile(`server.${part}`, own[part]);
        await replaceFile(`node.${part}`, others[part]);
      }
    };
    await renew();
    const path = (name: string) => join(folder, name);
    const files = `cert_file: "${path('server.cert')}", key_file: "${path('server.key')}", ca_file: "${path('server.ca')}"`;
    await using server = await NatsServer.start({ config: `tls { ${files}, verify: true }` });
    const tls = { certFile: path('node.cert'), keyFile: path('node.key'), caFile: path('node.ca') };
    await using member = await OwnMember.join(client, { servers: `tls://localhost:${server.port}`, tls });
    await renew();
    await server.restart();
    await member.untilHeard();
  });

  it.concurrent('after a permission was taken away and given back', async () => {
    const server = await NatsServer.start({ config: users(user('node')) });
    await using _server = server;
    await using member = await OwnMember.join(client, { servers: server.url, ...login });
    await member.untilHeard();
    await server.reload(users(user('node', ', permissions: { subscribe: { deny: "graft.orders.heartbeat" } }')));
    await vi.waitUntil(() => member.complaints.length > 0, 20_000);
    await server.reload(users(user('node')));
    await member.untilHeard();
    expect(member.complaints[0]).toContain('does not let this user subscribe to graft.orders.heartbeat');
  });

  it.concurrent('on another server after its own fell silent with much unsent data, within the time of pings and one dial', async () => {
    await using silent = await NatsServer.start();
    await using other = await NatsServer.start();
    const options = { servers: [silent.url, other.url], noRandomize: true, pingInterval: 100, timeout: 500 };
    await using member = await OwnMember.join(client, options);
    await silent.freeze();
    for (let count = 0; count < 200; count += 1) member.connection.publish('somebody.elses', new Uint8Array(100_000));
    await member.untilHeard();
    expect(member.connection.getServer()).toBe(other.url.slice('nats://'.length));
  });

  it.concurrent('on another server when its own retires (lame-duck mode)', async () => {
    await using retiring = await NatsServer.start({ config: 'lame_duck_grace_period: "50ms"' });
    await using other = await NatsServer.start();
    await using member = await OwnMember.join(client, { servers: [retiring.url, other.url], noRandomize: true });
    await retiring.retire();
    await member.untilHeard();
    expect(member.connection.getServer()).toBe(other.url.slice('nats://'.length));
  });

  it('at the new address of its server, after the DNS name has changed', async () => {
    await using before = await NatsServer.start();
    using dns = new FakeDns({ 'nats.example': '127.0.0.1' });
    await using member = await OwnMember.join(client, { servers: `nats.example:${before.port}` });
    await before.kill();
    await using after = await NatsServer.start({ port: before.port, address: '127.0.0.2' });
    dns.records.set('nats.example', '127.0.0.2');
    await member.untilHeard();
    expect(after.port).toBe(before.port);
  });
});
