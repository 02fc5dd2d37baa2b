// The voters of a large pool have little time for queries, so one can take seconds (docs/reference/cli.md).

import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { VoterClient } from '../../../src/pool/client/pool-client.ts';
import { overviewOf } from '../../../src/pool/client/pool-overview.ts';
import { graftHere } from '../graft-here.ts';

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

test.each([
  { confirmsAt: 3, code: 0, queries: 3 },
  { confirmsAt: 4, code: 10, queries: 3 },
])('graft drain gives up only after a query that began late enough: %o', async ({ confirmsAt, code, queries }) => {
  const server = await NatsServer.start();
  onTestFinished(() => server.stop());
  onTestFinished(() => void vi.restoreAllMocks());
  const now = performance.now.bind(performance);
  let asked = 0;
  // Each query takes 10 s, and shows the member as it was at the beginning.
  vi.spyOn(performance, 'now').mockImplementation(() => now() + asked * 10_000);
  vi.spyOn(VoterClient.prototype, 'overview').mockImplementation(async () => {
    const member = { member: 'a', session: 1, led: 0, isDraining: ++asked >= confirmsAt };
    return { ...overviewOf('large', []), members: [member] };
  });
  const result = await graftHere(['drain', '--pool', 'large', '--member', 'a', '--server', server.url]);
  expect({ code: result.code, queries: asked }, result.stderr).toEqual({ code, queries });
});
