// A refused TLS handshake names its cause, over HTTP and gRPC.
import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { KvTls } from '../../../src/kv/client/kv-tls.ts';
import { Credentials } from '../../../src/transport/peers/credentials.ts';
import { Authority, type Identity } from '../http/certificates.ts';
import { PeerCluster, TRANSPORTS, until } from './peer-cluster.ts';

const DAY_MS = 86_400_000;

let identities: Record<string, Identity>;
beforeAll(async () => {
  await using ours = await Authority.create();
  await using theirs = await Authority.create();
  identities = {
    a: await ours.issue(['a'], { usage: 'serverAuth,clientAuth' }),
    serverOnly: await ours.issue(['b'], { usage: 'serverAuth' }),
    foreign: await theirs.issue(['b']),
  };
});

let warnings: string[];
beforeEach(() => {
  warnings = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((text) => void warnings.push(String(text)));
});
afterEach(() => vi.restoreAllMocks());

const closed = (socket) => new Promise((resolve) => socket.on('error', resolve).on('close', resolve).resume());
const handshake = (port, options) => closed(connectTls(port, '127.0.0.1', { rejectUnauthorized: false, ...options }));

function advance(clock, ms: number): void {
  const now = clock.now.bind(clock);
  vi.spyOn(clock, 'now').mockImplementation(() => now() + ms);
}

describe.each(TRANSPORTS)('over $name', (transport) => {
  test('each cause is a warning once an hour, and never an error of the node', async () => {
    await using cluster = await PeerCluster.of(transport, ['a'], { isSecure: true });
    const { port, driver, node } = await cluster.join('a', { tls: identities.a });
    const clients = [
      [/UNABLE_TO_VERIFY_LEAF_SIGNATURE|SELF_SIGNED|CERT_SIGNATURE/, () => handshake(port, identities.foreign)],
      [/INVALID_PURPOSE.*clientAuth/, () => handshake(port, identities.serverOnly)],
      [/PEER_DID_NOT_RETURN_A_CERTIFICATE/, () => handshake(port, {})],
      [/UNSUPPORTED_PROTOCOL/, () => handshake(port, { ...identities.a, maxVersion: 'TLSv1.2' })],
      [/HTTP_REQUEST/, () => closed(connect(port, '127.0.0.1').end('GET / HTTP/1.1\r\n\r\n'))],
    ] as const;
    for (const [index, [, client]] of [...clients, ...clients].entries()) {
      await client();
      await until(() => driver.counts.rejected.badHandshake > index);
    }
    expect(warnings).toEqual(clients.map(([cause]) => expect.stringMatching(cause)));
    advance(performance, 3_600_000);
    await handshake(port, {});
    await until(() => warnings.length === clients.length + 1);
    expect(node.errors).toEqual([]);
  });

  test('a TCP probe is counted without a warning, whether it closes or resets', async () => {
    await using cluster = await PeerCluster.of(transport, ['a'], { isSecure: true });
    const { port, driver, node } = await cluster.join('a', { tls: identities.a });
    for (const end of ['end', 'resetAndDestroy']) {
      const socket = connect(port, '127.0.0.1');
      await once(socket, 'connect');
      await closed(socket[end]());
    }
    await until(() => driver.counts.rejected.badHandshake === 2);
    expect([warnings, node.errors]).toEqual([[], []]);
  });

  test('a certificate that expires while its node runs is a warning', async () => {
    await using cluster = await PeerCluster.of(transport, ['a'], { isSecure: true });
    await cluster.join('a', { tls: identities.a });
    expect(warnings).toEqual([]);
    advance(Date, 3 * DAY_MS);
    await until(() => warnings.length > 0);
    expect(warnings).toEqual([expect.stringMatching(/^tls.cert expired at \d{4}-.*renew it/)]);
  });
});

test('a certificate that has already expired is loaded, with one warning', async () => {
  advance(Date, 3 * DAY_MS);
  const credentials = new Credentials({ tls: identities.a });
  expect([await credentials.read(), await credentials.read()]).toEqual([true, false]);
  expect(warnings).toEqual([expect.stringContaining('tls.cert expired')]);
});

test('a client of graft kv warns about its certificate too', async () => {
  advance(Date, 3 * DAY_MS);
  await new KvTls(identities.serverOnly).context({ mayReload: true });
  expect(warnings).toEqual([expect.stringContaining('clientAuth'), expect.stringContaining('expired')]);
});
