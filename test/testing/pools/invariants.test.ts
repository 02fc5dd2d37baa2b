// The judges of worlds of pools, judged: each is shown a world, made by hand, that breaks it, and one that comes close.
import { describe, expect, test } from 'vitest';
import { everyPoolInvariant } from '../../../src/testing/pools/invariants.ts';
import { calmPoolPlan } from '../../../src/testing/pools/plan.ts';
import { HandMadePoolWorld } from './hand-made-pool-world.ts';

type Story = (world: HandMadePoolWorld) => unknown;

interface HandMadeCase {
  readonly invariant: string;
  readonly harm: string;
  readonly bad: Story;
  readonly says: RegExp;
  readonly good: Story;
}

const ALL_BEHIND_M1 = { v1: 'm1', v2: 'm1', v3: 'm1' } as const;

const CASES: readonly HandMadeCase[] = [
  {
    invariant: 'one leader at a time',
    harm: 'two members lead one election',
    bad: (world) => world.at(7).led('m1', 'm2').looks(),
    says: /^m1 \(running\) and m2 \(running\) lead a at 7\.0 ms$/,
    good: (world) => world.led('m1').looks().led('m2').looks(),
  },
  {
    invariant: 'a quorum is bound to the leader',
    harm: 'two of three voters could elect another one',
    bad: (world) => world.led('m1').stoodBy({ v1: 'm1', v2: 'm2' }).looks(),
    says: /^m1 leads a at 0\.0 ms, and v2, v3 could elect another one$/,
    good: (world) => world.led('m1').stoodBy({ v1: 'm1', v2: 'waits' }).looks(),
  },
  {
    invariant: 'a quorum is bound to the leader',
    harm: 'a removed voter and one that has missed the change could elect another one',
    bad: (world) => world.removesV3('v1').led('m1').stoodBy({ v1: 'm1' }).looks(),
    says: /^m1 leads a at 0\.0 ms, and v2, v3 could elect another one$/,
    good: (world) => world.removesV3('v1', 'v2').led('m1').stoodBy({ v1: 'm1' }).looks(),
  },
  {
    invariant: 'nothing impossible is reported',
    harm: 'a voter says that it was replaced, and it was not',
    bad: (world) => world.removesV3().tells({ kind: 'error', by: 'v1', code: 'VOTER_REPLACED', text: 'gone' }),
    says: /^v1 reports VOTER_REPLACED/,
    good: (world) => world.removesV3().tells({ kind: 'error', by: 'v3', code: 'VOTER_REPLACED', text: 'gone' }),
  },
  {
    invariant: 'all is well after healing',
    harm: 'a change of the voters never ends',
    bad: (world) => world.removesV3().quiet().at(9_000).led('m1').stoodBy(ALL_BEHIND_M1).looks(),
    says: /^removeVoter v3 is not over at 9000\.0 ms/,
    good: (world) => world.removesV3('v1', 'v2').quiet().at(9_000).led('m1').stoodBy({ v1: 'm1', v2: 'm1' }).looks(),
  },
  {
    invariant: 'fencing tokens rise',
    harm: 'a token comes again',
    bad: (world) => world.elects('m1', 5).elects('m2', 5),
    says: /^m2 leads a with token 5 at 0\.0 ms, after m1 with 5$/,
    good: (world) => world.elects('m1', 5).elects('m2', 5, 'b').elects('m2', 6),
  },
  {
    invariant: 'votes are kept',
    harm: 'a voter votes twice in a term',
    bad: (world) => world.holds('v1', { term: 5, session: 1 }).holds('v1', { term: 5, session: 2 }),
    says: /^v1 votes twice in term 5 of a, at 0\.0 ms$/,
    good: (world) => world.holds('v1', { term: 5, session: 1 }).holds('v2', { term: 5, session: 2 }),
  },
  {
    invariant: 'votes are kept',
    harm: 'a vote is forgotten without a floor',
    bad: (world) => world.holds('v1', { term: 5, session: 1 }).holds('v1', undefined, 4),
    says: /^v1 forgets its vote of term 5 in a/,
    good: (world) => world.holds('v1', { term: 5, session: 1 }).holds('v1', undefined, 5),
  },
  {
    invariant: 'durable before shown',
    harm: 'a vote is sent before the disk holds it',
    bad: (world) => world.asks(3, 5).grants(3, 5),
    says: /^v1 gives its vote in term 5 of a at 0\.0 ms, and its disk does not hold it$/,
    good: (world) => world.asks(3, 5).holds('v1', { term: 5, session: 1 }).grants(3, 5).grants(4, 5),
  },
  {
    invariant: 'elected and deposed alternate',
    harm: 'a member loses what it did not lead',
    bad: (world) => world.tells({ kind: 'started', by: 'm1' }).elects('m1', 5).deposes('m1', 6),
    says: /^m1 is deposed in term 6 of a at 0\.0 ms, having led 5$/,
    good: (world) => world.tells({ kind: 'started', by: 'm1' }).elects('m1', 5).deposes('m1', 5).elects('m1', 6),
  },
  {
    invariant: 'nothing impossible is reported',
    harm: 'a voter reports a lost disk',
    bad: (world) => world.tells({ kind: 'error', by: 'v1', code: 'VOTER_DISK_LOST', text: 'gone' }),
    says: /^v1 reports VOTER_DISK_LOST at 0\.0 ms: gone$/,
    good: (world) => world.tells({ kind: 'error', by: 'v1', code: 'LOG_WRITE_FAILED', text: 'full' }),
  },
  {
    invariant: 'all is well after healing',
    harm: 'nobody leads for long',
    bad: (world) => world.at(100).quiet().looks().at(5_000).looks(),
    says: /^nobody leads a at 5000\.0 ms, 4900\.0 ms after the last fault$/,
    good: (world) => world.at(100).quiet().looks().at(5_000).led('m1').stoodBy(ALL_BEHIND_M1).looks(),
  },
  {
    invariant: 'all is well after healing',
    harm: 'a voter is left behind',
    bad: (world) => world.quiet().at(9_000).led('m1').stoodBy({ v1: 'm1', v2: 'm1' }).looks(),
    says: /^v3 grants a lease to nobody in a, and m1 leads at 9000\.0 ms/,
    good: (world) => world.quiet().at(900).led('m1').stoodBy({ v1: 'm1', v2: 'm1' }).looks(),
  },
  {
    invariant: 'all is well after healing',
    harm: 'a leader loses its lease though nothing is wrong',
    bad: (world) =>
      world.quiet().led('m1').stoodBy(ALL_BEHIND_M1).at(600).looks().at(700).deposes('m1', 5, 'leaseExpired'),
    says: /^m1 loses a at 700\.0 ms \(leaseExpired\), though nothing is wrong$/,
    good: (world) => world.quiet().led('m1').stoodBy(ALL_BEHIND_M1).looks().at(400).deposes('m1', 5, 'leaseExpired'),
  },
  {
    invariant: 'shards are spread evenly',
    harm: 'one member keeps too many shards',
    bad: (world) => world.spread(5, 4, 1).quiet().looks().at(10_001).looks(),
    says: /^the members lead 4, 1 of 5 shards at 10001\.0 ms, 10001\.0 ms after the last fault$/,
    good: (world) => world.spread(5, 4, 1).quiet().looks().at(10_001).spread(5, 3, 2).looks(),
  },
  {
    invariant: 'shards are spread evenly',
    harm: 'a shard moves without need',
    bad: (world) => world.spread(4, 2, 2).quiet().looks().at(7_000).deposes('m1', 5, 'gaveUp', 'shard.1'),
    says: /^m1 gives shard\.1 up at 7000\.0 ms, though the shards were spread evenly$/,
    good: (world) => world.spread(4, 2, 2).quiet().looks().at(7).deposes('m1', 5, 'gaveUp', 'shard.1'),
  },
];

function verdict(name: string, story: Story): string | undefined {
  const invariant = everyPoolInvariant(calmPoolPlan()).find((each) => each.name === name);
  if (invariant === undefined) throw new Error(`there is no invariant ${name}`);
  const world = new HandMadePoolWorld(invariant);
  story(world);
  return world.breach;
}

describe.each(CASES)('$invariant: a world in which $harm', ({ invariant, bad, says, good }) => {
  test('is refused, and the failure names ids, terms and times', () => {
    expect(verdict(invariant, bad)).toMatch(says);
  });

  test('and one that comes close is not', () => {
    expect(verdict(invariant, good)).toBeUndefined();
  });
});

test('every invariant is shown a bad world and a good one', () => {
  const names = everyPoolInvariant(calmPoolPlan()).map(({ name }) => name);
  expect(names.filter((name) => !CASES.some(({ invariant }) => invariant === name))).toEqual([]);
});
