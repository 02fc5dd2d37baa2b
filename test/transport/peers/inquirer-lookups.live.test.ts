import { expect, test } from 'vitest';
import { FakeDns } from './fake-dns.ts';
import { TRANSPORTS } from './peer-cluster.ts';

test.each(TRANSPORTS)('over $name, the requests of an inquirer to a dead name share one lookup', async (transport) => {
  using dns = new FakeDns();
  const inquirer = new transport.Inquirer({ peers: { b: `${transport.scheme}://b.test:7400` } });
  await inquirer.open();
  const request = { cluster: 'orders', to: 'b', payload: Buffer.from('{}') };
  for (let n = 0; n < 3; n++) {
    await expect(inquirer.exchange(request, AbortSignal.timeout(20))).rejects.toThrow('b cannot be asked');
  }
  await inquirer.close();
  expect(dns.requested).toEqual(['b.test']);
});
