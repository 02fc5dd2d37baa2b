import { expect, test } from 'vitest';
import { findingsAmong } from '../../src/client/problems.ts';
import { toldReport } from './told-voters.ts';

function findingsWith(version: string) {
  const nodes = [toldReport('a', { leads: true }), { ...toldReport('b'), version }, toldReport('c')];
  return findingsAmong(nodes, nodes[0].voters);
}

test.each(['0.1.0', '0.10.0', '1.0.0', '1.10.0', '2.0.0'])('a node of version %s gets one finding', (version) => {
  expect(findingsWith(version)).toMatchObject([
    { severity: 'degraded', subject: 'b', text: expect.stringMatching(/^b runs a release older than 3.0: upgrade/) },
  ]);
});

test.each(['3.0.0', '4.0.0', '10.1.0', '20.0.0'])('a node of version %s gets none', (version) => {
  expect(findingsWith(version)).toEqual([]);
});
