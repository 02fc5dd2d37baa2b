// The picture of a shard group in `graft status --pool`: a bar for each member, and what still has to move.
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { Output } from '../../../src/cli/output/output.ts';
import { Terminal } from '../../../src/cli/output/terminal.ts';
import { spreadLines } from '../../../src/cli/text/pool-text.ts';
import { spreadsOf } from '../../../src/pool/client/spread-overview.ts';
import { parseElectionName, parsePoolName } from '../../../src/pool/core/ids.ts';
import type { PoolReport } from '../../../src/pool/wire/codec.ts';

/** Makes the report of a voter that sees members `m1`, `m2` and so on lead so many shards. */
function report(shards: number, led: readonly number[]): PoolReport {
  const holders = led.map((count, index) => ({ member: parseNodeId(`m${index + 1}`), session: index + 1, led: count }));
  const spreads = [{ group: parseElectionName('shard'), shards, holders }];
  return { pool: parsePoolName('orders'), memberCount: 3, electionCount: 3, ledCount: 3, elections: [], spreads };
}

function picture(...reports: readonly PoolReport[]): readonly string[] {
  const out = new Output(new PassThrough());
  const terminal = new Terminal({ out, error: out, env: {}, json: false, noColor: true });
  return spreadsOf(reports, 2).flatMap((spread) => spreadLines(spread, terminal));
}

const same = (one: PoolReport) => [one, one, one];

test('an even spread is said to be one, in the order of the members', () => {
  const led = Array.from({ length: 10 }, () => 100);
  const lines = picture(...same(report(1_000, led)));
  expect(lines[0]).toBe('shard: 1,000 shards over 10 members, evenly spread: 100 each');
  expect(lines[10]).toBe('  m10     100  ████████████████████████│');
  expect(picture(...same(report(10, [3, 4, 3])))[0]).toMatch(/evenly spread: 3 or 4 each/);
});

test('members with too many or too few shards can be seen, and how many still move', () => {
  const lines = picture(...same(report(90, [45, 45, 0])));
  expect(lines).toEqual([
    'shard: 90 shards over 3 members, 30 still to move',
    '  m1      45  ████████████████████████│████████████',
    '  m2      45  ████████████████████████│████████████',
    '  m3       0  ························│',
  ]);
});

test('shards count as led when a quorum of voters says so', () => {
  const restarted = report(90, [0, 0, 0]);
  expect(picture(restarted, ...same(report(90, [30, 30, 30])).slice(1))[0]).toMatch(/evenly spread/);
  expect(picture(restarted, restarted, report(90, [30, 30, 30]))[0]).toMatch(/90 without a leader/);
});

test('a draining member is not among those that the shards are spread over', () => {
  const members = [{ member: 'm1', session: 1, led: 0, profile: { isDraining: true } }];
  expect(picture(...same({ ...report(300, [0, 300]), members }))[0]).toBe(
    'shard: 300 shards over one member (and 1 draining), evenly spread: 300 each',
  );
});
