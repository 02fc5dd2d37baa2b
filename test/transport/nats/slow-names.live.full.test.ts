import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { Authority } from '../http/certificates.ts';
import { FakeDns } from '../peers/fake-dns.ts';
import { CLIENT_PACKAGES, OwnMember } from './own-connections.ts';

describe.each(CLIENT_PACKAGES)('While DNS lookups hang, an own connection with %s', (client) => {
  it('skips a dead name, and reconnects to the known address of a live one without another lookup', async () => {
    await using before = await NatsServer.start();
    using dns = new FakeDns({ 'live.test': '127.0.0.1' });
    const servers = ['dead.test', `live.test:${before.port}`];
    await using member = await OwnMember.join(client, { servers, noRandomize: true });
    await before.kill();
    await using after = await NatsServer.start({ port: before.port });
    await member.untilHeard();
    expect(dns.hanging).toEqual(['dead.test']);
    expect(member.connection.getServer()).toBe(`live.test:${after.port}`);
  });

  it('returns to a slow name before its first attempt fails, if the other servers are down', async () => {
    await using server = await NatsServer.start();
    using dns = new FakeDns({ 'down.test': '127.0.0.1' });
    const servers = [`slow.test:${server.port}`, `down.test:${await freePort()}`];
    const answerLate = async (): Promise<void> => {
      await vi.waitUntil(() => dns.requested.includes('down.test'), 20_000);
      dns.records.set('slow.test', '127.0.0.1');
      dns.release();
    };
    await using member = (await Promise.all([OwnMember.join(client, { servers, noRandomize: true }), answerLate()]))[0];
    expect(member.connection.getServer()).toBe(servers[0]);
  });

  it('still requires TLS at the known address, and a certificate for the name', async () => {
    await using authority = await Authority.create();
    const folder = scratchDirectory();
    const configFor = async (name: string): Promise<string> => {
      const { cert, key } = await authority.issue([name]);
      const file = join(folder, name);
      await writeFile(file, Buffer.concat([cert, key]));
      return `tls { cert_file: "${file}", key_file: "${file}" }`;
    };
    const config = await configFor('live.test');
    await using before = await NatsServer.start({ config });
    const { port } = before;
    using dns = new FakeDns({ 'live.test': '127.0.0.1' });
    const tls = { ca: String(await authority.certificate) };
    await using member = await OwnMember.join(client, { servers: `live.test:${port}`, tls, reconnectTimeWait: 20 });
    const errors: string[] = [];
    void (async () => {
      for await (const { error } of member.connection.status()) errors.push(String(error));
    })();
    dns.records.clear();
    await before.kill();
    for (const [wrong, complaint] of [
      ['', 'has no TLS'],
      [await configFor('other.test'), 'altnames'],
    ]) {
      await using _wrong = await NatsServer.start({ port, config: wrong });
      await vi.waitFor(() => expect(errors.join()).toContain(complaint), 20_000);
    }
    await using _after = await NatsServer.start({ port, config });
    await member.untilHeard();
    expect(dns.hanging).toEqual(['live.test']);
  });
});
