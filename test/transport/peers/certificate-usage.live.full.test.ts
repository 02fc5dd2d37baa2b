// A certificate with the wrong extended key usage is named as the cause.
import { beforeAll, describe, expect, test } from 'vitest';
import { ServedCertificate } from '../../../src/kv/server/served-certificate.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { Authority, type Identity } from '../http/certificates.ts';
import { PeerCluster, TRANSPORTS, until } from './peer-cluster.ts';

let identities: Record<string, Identity>;
beforeAll(async () => {
  await using ours = await Authority.create();
  identities = {
    a: await ours.issue(['a'], { usage: 'serverAuth,clientAuth' }),
    serverOnly: await ours.issue(['b'], { usage: 'serverAuth' }),
    clientOnly: await ours.issue(['b'], { usage: 'clientAuth' }),
  };
});

describe.each(TRANSPORTS)('over $name', (transport) => {
  test('a certificate without clientAuth fails the start of its node', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b'], { isSecure: true });
    await expect(cluster.join('b', { tls: identities.serverOnly })).rejects.toMatchObject({
      code: 'DRIVER_FAILED',
      message: expect.stringContaining('tls.cert lacks the extended key usage clientAuth'),
    });
  });

  test('a certificate without serverAuth is named by the peer that dials it', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b'], { isSecure: true });
    await cluster.join('b', { tls: identities.clientOnly });
    const { node } = await cluster.join('a', { tls: identities.a, ...transport.patient });
    await until(() => node.errors.length > 0);
    expect(node.errors[0].message).toContain('certificate purpose');
  });
});

test('graft kv refuses to serve a certificate without serverAuth', async () => {
  const write = await temporaryFiles();
  const { cert, key } = identities.clientOnly;
  await expect(
    ServedCertificate.open({ cert: await write('cert', cert), key: await write('key', key) }),
  ).rejects.toThrow(/^--serve-cert .* lacks the extended key usage serverAuth/);
});
