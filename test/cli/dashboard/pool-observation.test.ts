// What the page of a pool is told, from one look to the next.
import { expect, test } from 'vitest';
import { shardsPerSquare, squaresPath } from '../../../src/cli/dashboard/page/pool/cards.ts';
import { PoolObservation } from '../../../src/cli/dashboard/pool-observation.ts';
import { overviewOf } from '../../../src/pool/client/pool-overview.ts';
import { seenSpread, voterReport } from '../pool-reports.ts';

const look = (led: readonly number[], voters = ['v1', 'v2', 'v3']) =>
  overviewOf(
    'orders',
    voters.map((voter) => voterReport(voter, seenSpread(led))),
  );
const texts = ({ snapshot }: PoolObservation) => snapshot.changes.map(({ text }) => text);
const gains = ({ snapshot }: PoolObservation) => snapshot.spreads[0]?.holders.map(({ gained }) => gained);

test('a new member is one move, however many looks it takes, and its gains stay for a while', () => {
  const seen = new PoolObservation(look([45, 45]), 0);
  seen.take(look([45, 45, 0]), 1);
  seen.take(look([40, 40, 9]), 2);
  expect([seen.snapshot.headline.text, gains(seen)]).toEqual(['Shards are moving', [-5, -5, 9]]);
  seen.take(look([30, 30, 30]), 3);
  expect([seen.snapshot.headline.tone, gains(seen)]).toEqual(['good', [-15, -15, 30]]);
  seen.take(look([30, 30, 30]), 10_003);
  expect(gains(seen)).toEqual([0, 0, 0]);
  expect(texts(seen)).toEqual([
    'shard: m3 has joined',
    'shard: 30 still to move',
    'shard: 30 shards moved, evenly spread: 30 each',
  ]);
});

test('a move between two looks is told too', () => {
  const seen = new PoolObservation(look([30, 30, 30]), 0);
  seen.take(look([45, 45]), 1);
  expect(texts(seen)).toEqual(['shard: m3 is gone', 'shard: 30 shards moved, evenly spread: 45 each']);
});

test('shards without a leader, and a voter that is silent, are alarms', () => {
  expect(new PoolObservation(look([30, 30], ['v1', 'v3']), 0).snapshot).toMatchObject({
    headline: { tone: 'bad', text: 'Shards have no leader' },
    counts: '2 members · 90 elections · 2 of 3 voters in step',
    keepers: [{ tone: 'good' }, { name: 'v2', tone: 'bad' }, { tone: 'good' }],
  });
});

test('shards between two leaders are an alarm only after a second', () => {
  const seen = new PoolObservation(look([45, 45]), 0);
  seen.take(look([45, 40]), 999);
  expect(seen.snapshot.headline.tone).toBe('warn');
  seen.take(look([45, 40]), 1_000);
  expect(seen.snapshot.headline.tone).toBe('bad');
});

test('while nobody can be asked, the page does not say that all is well', () => {
  const seen = new PoolObservation(look([90]), 0);
  for (const atMs of [1, 2]) seen.recordOutage('no voter has answered', atMs);
  expect(seen.snapshot.headline).toEqual({ tone: 'unseen', text: 'Unreachable' });
  seen.take(look([90]), 3);
  expect([seen.snapshot.headline.tone, ...texts(seen)]).toEqual(['good', 'unreachable', 'reachable again']);
});

test('the loss of all members and their return are changes, although voters report no group meanwhile', () => {
  const seen = new PoolObservation(look([45, 45]), 0);
  const empty = ['v1', 'v2', 'v3'].map((voter) => voterReport(voter, seenSpread([], { spreads: [] })));
  for (const atMs of [1, 2]) seen.take(overviewOf('orders', empty), atMs);
  seen.take(look([90]), 3);
  expect(texts(seen)).toEqual([
    ...['the pool has no members', 'shard: m1 is gone', 'shard: m2 is gone', 'shard: 90 without a leader'],
    ...['the pool has members again', 'shard: m1 has joined', 'shard: 90 shards moved, evenly spread: 90 each'],
  ]);
});

test('only the last 100 changes are kept', () => {
  const seen = new PoolObservation(look([90]), 0);
  for (let atMs = 1; atMs <= 60; atMs++) seen.take(look(atMs % 2 === 0 ? [90] : [45, 45]), atMs);
  expect(texts(seen)).toHaveLength(100);
});

test('a stack has 250 squares at most, in rows of ten from below', () => {
  expect([1, 250, 251, 1_000, 1_000_000].map(shardsPerSquare)).toEqual([1, 1, 2, 5, 5_000]);
  expect([squaresPath(9, 11), squaresPath(5, 3)]).toEqual(['M91 -9h8v8h-8zM1 -19h8v8h-8z', '']);
});

const ledByM1 = (names: readonly string[]) =>
  names.map((election) => ({ election, leader: 'm1', session: 1, term: 7 }));
const ALL_SHARDS = Array.from({ length: 90 }, (_, shard) => `shard.${shard}`);

test.each([
  [0, []],
  [1, [expect.stringMatching(/^shard\.0, .* has no candidate$/)]],
])('with %i members, orphaned shards do not flood the history', (memberCount, expected) => {
  const seen = new PoolObservation(look([90]), 0);
  seen.take({ ...look([90]), memberCount, spreads: [], orphaned: ALL_SHARDS }, 1);
  expect(texts(seen).filter((text) => text.includes('candidate'))).toEqual(expected);
});

test('shards that are still listed when their group has gone do not enter the history as elections', () => {
  const seen = new PoolObservation(look([90]), 0);
  for (const atMs of [1, 2]) seen.take({ ...look([90]), spreads: [], elections: ledByM1(ALL_SHARDS) }, atMs);
  expect(texts(seen).filter((text) => text.includes('is led by'))).toEqual([]);
});

test('members without any election are not called led', () => {
  const seen = new PoolObservation({ ...look([90]), spreads: [], electionCount: 0 }, 0);
  expect(seen.snapshot.headline.text).toBe('The pool has no elections');
});

test('shards are listed by name only while their names are short enough to read', () => {
  const namesOf = (names: readonly string[]) => {
    const spreads = look([names.length]).spreads.map((spread) => ({ ...spread, shards: names.length, isNamed: true }));
    const elections = ledByM1(names.map((name) => `shard.${name}`));
    return new PoolObservation({ ...look([90]), spreads, elections }, 0).snapshot.spreads[0].holders[0].shardNames;
  };
  expect(namesOf(['acme', 'globex'])).toBe('acme, globex');
  expect(namesOf(Array.from({ length: 100 }, (_, at) => `customer-${at}-example-com`))).toBe('');
});
