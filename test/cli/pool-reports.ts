import { parseNodeId } from '../../src/base/names.ts';
import { parseElectionName, parsePoolName } from '../../src/pool/core/ids.ts';
import type { PoolReport, Report } from '../../src/pool/wire/codec.ts';

/** Makes a voter's view of 90 shards, of which the members `m1`, `m2` and so on lead so many. */
export function seenSpread(led: readonly number[], more: Partial<PoolReport> = {}): PoolReport {
  const holders = led.map((count, index) => ({ member: parseNodeId(`m${index + 1}`), session: index + 1, led: count }));
  return {
    ...{ pool: parsePoolName('orders'), memberCount: led.length, electionCount: 90, elections: [] },
    ledCount: led.reduce((sum, count) => sum + count, 0),
    spreads: [{ group: parseElectionName('shard'), shards: 90, holders }],
    ...more,
  };
}

/** Makes the report of one of three voters, with which all is well. */
export function voterReport(voter: string, pool: PoolReport, more: Partial<Report> = {}): Report {
  return {
    ...{ kind: 'report', asker: 1, voter: parseNodeId(voter), version: '1', listNumber: 5, hasBegun: true },
    ...{ membership: 'listed', waitsFor: [], votes: true, inStepMs: 9_000, promiseMs: 500, pools: [pool] },
    voters: ['v1', 'v2', 'v3'].map((id) => parseNodeId(id)),
    ...more,
  };
}
