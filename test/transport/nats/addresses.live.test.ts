// Every part of an address is used, as in the Go client, or the address is refused.
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { inspect } from 'node:util';
import { describe, expect, it } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { NatsInquirer, NatsLink, NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { parseServers } from '../../../src/transport/nats/own-connection/server-address.ts';
import { CLIENT_PACKAGES, openWith } from './own-connections.ts';

describe.each(CLIENT_PACKAGES)('An address, with %s', (client) => {
  it('nats://user:password@host signs in as that user, and each server has its own', async () => {
    await using first = await NatsServer.start({ config: 'authorization { user: "a@b", password: "p:%/" }' });
    await using second = await NatsServer.start({ config: 'authorization { user: c, password: d }' });
    const servers = [first.url.replace('//', '//a%40b:p%3A%25%2F@'), second.url.replace('//', '//c:d@')];
    const connection = await openWith(client, { servers, noRandomize: true, user: 'nobody', pass: 'x' });
    await first.kill();
    await expect.poll(() => connection.getServer(), { timeout: 10_000 }).toBe(`127.0.0.1:${second.port}`);
    await connection.flush();
    await connection.close();
  });

  it('nats://token@host signs in with that token', async () => {
    await using server = await NatsServer.start({ config: 'authorization { token: "s3cret" }' });
    const connection = await openWith(client, { servers: server.url.replace('//', '//s3cret@') });
    await connection.flush();
    await connection.close();
    await expect(openWith(client, { servers: server.url })).rejects.toThrow(/authorization violation/i);
  });

  it('tls://host sends nothing to a server without TLS, not even a password', async () => {
    const heard: Buffer[] = [];
    const sockets: Socket[] = [];
    const listener = createServer((socket) => {
      sockets.push(socket.on('data', (data) => heard.push(data)).on('error', () => undefined));
      socket.write(`INFO ${JSON.stringify({ version: '2.9.10', max_payload: 1_000, proto: 1, headers: true })}\r\n`);
    });
    listener.listen(0, '127.0.0.1');
    await once(listener, 'listening');
    const address = listener.address();
    const port = typeof address === 'object' ? address?.port : undefined;
    await expect(openWith(client, { servers: `tls://user:secret@127.0.0.1:${port}` })).rejects.toThrow(
      `no connection to NATS at 127.0.0.1:${port}: the server has no TLS, which is asked for`,
    );
    expect(Buffer.concat(heard).toString()).toBe('');
    for (const socket of sockets) socket.destroy();
    listener.close();
  });

  it.each([
    [{ servername: '127.0.0.1' }, /servername.* IP address/],
    [{ checkServerIdentity: 'no' }, /checkServerIdentity.* must be of type function/],
  ])('the TLS option %o, which Node.js rejects, is not blamed on the server', async (tls, message) => {
    await using listener = createServer((socket) => {
      socket.on('error', () => undefined).resume();
      socket.write(
        `INFO ${JSON.stringify({ version: '2.9.10', max_payload: 1_000, proto: 1, tls_required: true })}\r\n`,
      );
    });
    await once(listener.listen(0, '127.0.0.1'), 'listening');
    const servers = `127.0.0.1:${listener.address().port}`;
    await expect(openWith(client, { servers, tls })).rejects.toThrow(message);
  });
});

describe('parseServers', () => {
  const login = undefined;
  it.each([
    [{}, [{ hostPort: '127.0.0.1:4222', host: '127.0.0.1', login }]],
    [{ port: 7 }, [{ hostPort: '127.0.0.1:7', host: '127.0.0.1', login }]],
    [{ servers: [] }, [{ hostPort: '127.0.0.1:4222', host: '127.0.0.1', login }]],
    [{ servers: 'n1' }, [{ hostPort: 'n1:4222', host: 'n1', login }]],
    [
      { servers: 'nats://n1:1, n2' },
      [
        { hostPort: 'n1:1', host: 'n1', login },
        { hostPort: 'n2:4222', host: 'n2', login },
      ],
    ],
    [
      { servers: ['nats://n_1.x/', '[::1]:5', '::1'] },
      [
        { hostPort: 'n_1.x:4222', host: 'n_1.x', login },
        { hostPort: '[::1]:5', host: '::1', login },
        { hostPort: '[::1]:4222', host: '::1', login },
      ],
    ],
    [{ servers: 'u:p@ss@n1' }, [{ hostPort: 'n1:4222', host: 'n1', login: { user: 'u', pass: 'p@ss' } }]],
    [{ servers: 'u:p w@n1' }, [{ hostPort: 'n1:4222', host: 'n1', login: { user: 'u', pass: 'p w' } }]],
    [{ servers: 'nats://u:@n1' }, [{ hostPort: 'n1:4222', host: 'n1', login: { user: 'u', pass: '' } }]],
  ])('reads %o', (options, addresses) => {
    expect(parseServers(options)).toEqual({ addresses, needsTls: false });
  });

  it.each(['n1,nats://u:p@n2', 'u:p@n1, u:p@n2', 'nats://u:p@n1,n2', 'nats://u:a/b%2C#?@n1,tls://t@bücher.example.'])(
    'reads two servers in %s',
    (servers) => expect(parseServers({ servers }).addresses).toHaveLength(2),
  );

  it('needs TLS for all servers if one is tls://', () => {
    expect(parseServers({ servers: ['n1', 'TLS://n2'] }).needsTls).toBe(true);
  });

  it.each([
    [{ servers: 'ws://n1' }, 'ws:// is not supported'],
    [{ servers: 'wss://me:hunter2@n1' }, 'wss:// is not supported: give tls://'],
    [{ servers: 'https://me:hunter2@n1' }, 'https:// is not supported: give tls://'],
    [{ servers: 'tcp://n1:4222' }, 'tcp:// is not supported'],
    [{ servers: 'nats://n1:4222/orders' }, 'nothing after the port'],
    [{ servers: 'nats://n1:4222?token=hunter2' }, 'nothing after the port'],
    [{ servers: 'n1:99999' }, 'nothing after the port'],
    [{ servers: 'nats://me:hunter2' }, 'give nats://host:port'],
    [{ servers: '$NATS_URL' }, 'give nats://host:port'],
    [{ servers: 'nats://n1:4222 nats://n2:4222' }, 'separate addresses with commas'],
    [{ servers: 'n1\nn2' }, 'separate addresses with commas'],
    [{ servers: 'nats://me:hunter2@n1 nats://me:hunter2@n2' }, 'separate addresses with commas'],
    [{ servers: '' }, 'it is empty'],
    [{ servers: 'n1,tls://n2,' }, 'NATS server 3 of 3 cannot be used: it is empty'],
    [{ servers: [new URL('nats://me:hunter2@n1')] }, 'give a string'],
    [{ servers: '"nats://n1:4222"' }, 'quotation marks'],
    [{ servers: "'tls://me:hunter2@n1'" }, 'quotation marks'],
    [{ servers: 'nats://me:hunter2%@n1' }, 'written %25'],
    [{ servers: 'nats://me:hunter2/x,y@n1' }, '%2C'],
    [{ servers: 'nats://me:x,y,hunter2@n1' }, '%2C'],
    [{ servers: 'nats://me:hunter2,tcp://x,y@n1' }, '%2C'],
    // Each half of these would pass as an address, and the error of the dial would show the first.
    [{ servers: 'nats://hunter2,x@n1' }, '%2C'],
    [{ servers: 'nats://me:x@hunter2,y@n1' }, '%2C'],
    [{ servers: 'me:1234,hunter2@n1' }, '%2C'],
    // These would pass as the user "tls", and send the password in plain text.
    [{ servers: 'tls:/me:hunter2@n1' }, 'begin it with one tls:// or nats://'],
    [{ servers: 'nats://tls://me:hunter2@n1' }, 'begin it with one tls:// or nats://'],
    [{ servers: 'n1', port: 4 }, 'write host:port there'],
    [{ servers: 'tls://n1', tls: null }, 'forbids TLS'],
  ])('%o is refused before a dial, without showing the login', async (options, advice) => {
    for (const Class of [NatsLink, NatsRpcDriver, NatsInquirer]) {
      const error = await (async () => new Class(options))().catch((thrown) => thrown);
      expect(error).toMatchObject({ code: 'INVALID_OPTION', message: expect.stringContaining(advice) });
      expect(inspect(error)).not.toContain('hunter2');
    }
  });
});
