// A certificate with the wrong extended key usage is named as the cause. These tests wait until a node reports the outage
// of its peer; refused-handshakes.test.ts has the warnings that come at once.
import { afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { Authority, type Identity } from '../http/certificates.js';
import { PeerCluster, TRANSPORTS, until } from './peer-cluster.js';

let identities: Record<string, Identity>;
beforeAll(async () => {
  await using ours = await Authority.create();
  identities = {
    a: await ours.issue(['a'], { usage: 'serverAuth,clientAuth' }),
    serverOnly: await ours.issue(['b'], { usage: 'serverAuth' }),
    clientOnly: await ours.issue(['b'], { usage: 'clientAuth' }),
  };
});

let warnings: string[];
beforeEach(() => {
  warnings = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((text) => void warnings.push(String(text)));
});
afterEach(() => vi.restoreAllMocks());

describe.each(TRANSPORTS)('over $name', (transport) => {
  test('a certificate without clientAuth is named by its owner, and by the peer that refuses it', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b'], { isSecure: true });
    await cluster.join('a', { tls: identities.a });
    const { node } = await cluster.join('b', { tls: identities.serverOnly, ...transport.patient });
    await until(() => warnings.length >= 2 && node.errors.length > 0);
    expect(warnings).toEqual([
      expect.stringContaining('tls.cert lacks the extended key usage clientAuth'),
      expect.stringMatching(/INVALID_PURPOSE.*clientAuth/),
    ]);
    expect(node.errors[0].message).toContain("If it refuses this node's certificate, its log says why");
  });

  test('a certificate without serverAuth is named by the peer that dials it', async () => {
    await using cluster = await PeerCluster.of(transport, ['a', 'b'], { isSecure: true });
    await cluster.join('b', { tls: identities.clientOnly });
    const { node } = await cluster.join('a', { tls: identities.a, ...transport.patient });
    await until(() => node.errors.length > 0);
    expect(node.errors[0].message).toContain('certificate purpose');
  });
});
