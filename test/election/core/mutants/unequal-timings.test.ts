// Rules 7 and 8 among voters with different timings. Each story runs on the real elector and on its mutant.
import { describe, expect, test } from 'vitest';
import { Elector } from '../../../../src/election/core/elector.ts';
import { Cluster } from '../cluster.ts';
import {
  WithGrantBeforeWrite,
  WithGrantsPresumed,
  WithLongGrantOfMinority,
  WithStoredGrantIgnored,
  WithStoredGrantLoweredEarly,
  WithVoteGrantsPresumed,
} from './without-grants.ts';

const SHORT = { timings: 'default' };
const LONG = { timings: 'relaxed' };

/** At 5000, `leader` leads. Voter a has relaxed timings, and b and c have `others`. */
function ledBy(leader, others, make) {
  const cluster = new Cluster({ nodes: { a: LONG, b: others, c: others }, all: { make } }).startAll().runTo(4_000);
  cluster.command(cluster.leaders[0], { kind: 'transfer', to: leader }).runTo(5_000);
  expect(cluster.leaders).toEqual([leader]);
  return cluster;
}

function restartOthers(cluster, changes) {
  return cluster.kill('b').start('b', changes).kill('c').start('c', changes);
}

describe.each([
  {
    story: 'a leader with longer timings than its voters is cut off',
    Mutant: WithGrantsPresumed,
    play: (make) => ledBy('a', SHORT, make).isolate('a'),
  },
  {
    story: 'a successor with longer timings is cut off before its first heartbeat',
    Mutant: WithVoteGrantsPresumed,
    play: (make) => ledBy('b', SHORT, make).command('b', { kind: 'transfer', to: 'a' }).runTo(5_002.5).isolate('a'),
  },
  {
    story: 'the voters of a cut-off leader restart with shorter timings',
    Mutant: WithStoredGrantIgnored,
    play: (make) => restartOthers(ledBy('a', LONG, make).isolate('a'), SHORT),
  },
  {
    story: 'the voters of a cut-off leader restart with shorter timings, and again during their wait',
    Mutant: WithStoredGrantLoweredEarly,
    play: (make) => restartOthers(restartOthers(ledBy('a', LONG, make).isolate('a'), SHORT).runTo(5_100), SHORT),
  },
  {
    story: 'the voters change to longer timings and back within one term',
    Mutant: WithGrantBeforeWrite,
    play: (make) =>
      restartOthers(
        restartOthers(ledBy('a', SHORT, make), LONG)
          .runTo(6_000)
          .isolate('a'),
        SHORT,
      ),
  },
  {
    story: 'the second voter to get shorter timings loses its vote file as the leader is cut off',
    Mutant: WithGrantsPresumed,
    play: (make) => {
      const cluster = ledBy('a', LONG, make).kill('c').start('c', SHORT).delay('c', 'a', 20).runTo(9_000);
      return cluster
        .isolate('a')
        .kill('b')
        .start('b', { ...SHORT, isNew: true });
    },
  },
  {
    story: 'a distant leader has a long grant from only one of four other voters',
    Mutant: WithLongGrantOfMinority,
    play: (make) => {
      const witness = { priority: 0 };
      const nodes = { a: LONG, b: {}, c: {}, d: witness, e: { ...LONG, ...witness } };
      const cluster = new Cluster({ nodes, all: { make } }).startAll().runTo(4_000);
      cluster.command(cluster.leaders[0], { kind: 'transfer', to: 'a' }).runTo(5_000);
      for (const id of 'bcd') cluster.delay(id, 'a', 250);
      return cluster.runTo(6_000).isolate('a');
    },
  },
])('$story', ({ Mutant, play }) => {
  test('another node takes over from the isolated leader without an overlap', () => {
    const cluster = play((start) => new Elector(start)).runTo(15_000);
    expect(cluster.overlaps).toEqual([]);
    expect(cluster.leaders).toEqual([expect.stringMatching(/b|c/)]);
  });

  test("mutant: without this scenario's protection for unequal timings, two leaders overlap", () => {
    expect(play((start) => new Mutant(start)).runTo(15_000).overlaps).not.toEqual([]);
  });
});
