// `graft watch` leaves the voters of a large pool time for the queries of others (docs/reference/cli.md).

import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { VoterClient } from '../../../src/pool/client/pool-client.js';
import { overviewOf } from '../../../src/pool/client/pool-overview.js';
import { graftHere } from '../graft-here.js';

test('graft watch does not poll a pool with 100,000 elections at every interval', async () => {
  const server = await NatsServer.start();
  onTestFinished(() => server.stop());
  const overview = { ...overviewOf('large', []), electionCount: 100_000 };
  const polls = vi.spyOn(VoterClient.prototype, 'overview').mockResolvedValue(overview);
  onTestFinished(() => polls.mockRestore());
  const { code } = await graftHere(['watch', '--pool', 'large', '--for', '1s', '--server', server.url]);
  expect(code).toBe(0);
  expect(polls).toHaveBeenCalledOnce();
});
