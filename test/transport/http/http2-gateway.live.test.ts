// A peer behind a server that also offers HTTP/2. With that protocol, a timeout would end only its stream, and all later
// requests would stay on a connection that may be dead.
import { once } from 'node:events';
import { createServer, getCACertificates, setDefaultCACertificates } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { b, heartbeat, recorder } from '../nats/recorder.ts';
import { Authority } from './certificates.ts';

test.each(['tls', 'secret'])('a driver with %s chooses HTTP/1.1', async (access) => {
  await using authority = await Authority.create();
  const [tls, trusted] = [await authority.issue(['a', 'b', 'localhost']), getCACertificates()];
  setDefaultCACertificates([tls.ca]);
  onTestFinished(() => setDefaultCACertificates(trusted));
  const gateway = createServer({ ...tls, ALPNProtocols: ['h2', 'http/1.1'] });
  onTestFinished(() => void gateway.close());
  await once(gateway.listen(0, '127.0.0.1'), 'listening');
  const connected = once(gateway, 'secureConnection');

  const peers = { a: 'https://localhost:1', b: `https://localhost:${gateway.address().port}` };
  const credentials = access === 'tls' ? { tls } : { secret: 's'.repeat(32) };
  const driver = new HttpRpcDriver({ peers, listen: 'mounted', ...credentials });
  onTestFinished(() => driver.close());
  await driver.init(recorder({ id: 'a' }));
  driver.send(b, heartbeat(1));

  const [socket] = await connected;
  onTestFinished(() => void socket.destroy());
  expect(socket.alpnProtocol).toBe('http/1.1');
});
