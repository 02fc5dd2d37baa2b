import { expect, test } from 'vitest';
import { overviewOf } from '../../../src/pool/client/pool-overview.ts';
import { poolVerdict } from '../../../src/pool/client/pool-verdict.ts';

test.each([
  [{ awaitsCluster: true }, 'found no working cluster'],
  [{}, 'the first start waits for c'],
])('voters without a set do not blame the service for having no members: %o', (more, cause) => {
  const empty = { voters: ['a', 'b', 'c'], listNumber: 0, membership: 'meeting', votes: false, waitsFor: ['c'] };
  const reports = ['a', 'b'].map((voter) => ({ voter, pools: [], ...empty, ...more }));
  const { findings, headline } = poolVerdict(overviewOf('orders', reports));
  expect(findings[0]).toMatchObject({ severity: 'outage', text: expect.stringContaining(cause) });
  expect(headline).toBe('The voters have no quorum');
});
