import { expect, test } from 'vitest';
import { overviewOf } from '../../src/pool/client/pool-overview.ts';
import { poolVerdict } from '../../src/pool/client/pool-verdict.ts';
import { seenSpread, voterReport } from './pool-reports.ts';

test.each([
  ['0.1.0', 1],
  ['1.2.0', 1],
  ['2.0.0', 1],
  ['3.0.0', 0],
])('a pool voter of version %s gets %i findings', (version, count) => {
  const pool = seenSpread([45, 45]);
  const reports = [voterReport('v1', pool), voterReport('v2', pool, { version }), voterReport('v3', pool)];
  const finding = { severity: 'degraded', text: expect.stringMatching(/^v2 runs a release older than 3.0/) };
  expect(poolVerdict(overviewOf('orders', reports)).findings).toMatchObject(Array(count).fill(finding));
});
