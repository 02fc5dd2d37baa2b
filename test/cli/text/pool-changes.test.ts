import { expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { MAX_ERROR_LENGTH } from '../../../src/base/printable.ts';
import { PoolChanges } from '../../../src/cli/text/pool-changes.ts';
import { overviewOf } from '../../../src/pool/client/pool-overview.ts';
import { parseElectionName } from '../../../src/pool/core/ids.ts';
import type { PoolReport } from '../../../src/pool/wire/codec.ts';
import { seenSpread, voterReport } from '../pool-reports.ts';

/** 90 shards, of which `m2` leads those below `moved` and `m1` the rest. */
function overview(moved: number, more: Partial<PoolReport> = {}) {
  const elections = Array.from({ length: 90 }, (_, shard) => {
    const session = shard < moved ? 2 : 1;
    const leader = { member: parseNodeId(`m${session}`), session, promiseLeftMs: 400 };
    return { election: parseElectionName(`shard.${shard}`), term: session, leader };
  });
  const pool = seenSpread([90 - moved, moved], { elections, ...more });
  return overviewOf(
    'orders',
    ['v1', 'v2', 'v3'].map((voter) => voterReport(voter, pool)),
  );
}

test('a few moves are listed in numerical order, and many become one line', () => {
  const changes = new PoolChanges({ summarises: true });
  expect(changes.take(overview(8))).toEqual(['shard: 90 shards over 2 members, 37 still to move']);
  expect(changes.take(overview(11))).toEqual([8, 9, 10].map((shard) => `m2 leads shard.${shard}, term 2`));
  expect(changes.take(overview(45))).toEqual(['shard: m1 leads 45 (-34), m2 leads 45 (+34); evenly spread: 45 each']);
  expect(changes.take(overview(45))).toEqual([]);
});

test('without summaries, every move is a change', () => {
  const changes = new PoolChanges({ summarises: false });
  expect([changes.take(overview(0)).length, changes.take(overview(45)).length]).toEqual([90, 45]);
});

test('a group that is too large to list is followed by its counts', () => {
  const changes = new PoolChanges({ summarises: true });
  const polls = [0, 0, 45].map((moved) => changes.take(overview(moved, { elections: [] })).length);
  expect(polls).toEqual([1, 0, 1]);
});

test('a failure is one change while it ages and moves, and its text is limited whatever the voters send', () => {
  const changes = new PoolChanges({ summarises: true });
  const failed = (agoMs: number, member = 'm1') => {
    const failures = [
      { election: parseElectionName('shard.17'), error: `\u001b${'x'.repeat(999)}`, agoMs, isFailing: true },
    ];
    const profile = { metadata: '', isDraining: false, failures };
    return overview(45, { members: [{ member: parseNodeId(member), session: 1, led: 45, profile }] });
  };
  changes.take(overview(45));
  expect(changes.take(failed(0))).toEqual([`! shard.17 failed on m1: \\u001b${'x'.repeat(MAX_ERROR_LENGTH - 7)}…`]);
  expect(changes.take(failed(5_000, 'm2'))).toEqual([]);
});
