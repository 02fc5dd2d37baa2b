// Rule 11 among nodes whose voter lists differ. Each story runs with the real elector and with a mutant.
import { describe, expect, test } from 'vitest';
import type { Instant } from '../../../../src/base/instants.ts';
import type { HeartbeatResponse } from '../../../../src/base/messages.ts';
import { Elector } from '../../../../src/election/core/elector.ts';
import { SenderCheck } from '../../../../src/election/core/sender-check.ts';
import { Cluster } from '../cluster.ts';
import { electorWith } from './without.ts';

const WithUnlistedTermsIgnored = electorWith({
  senders: (state) =>
    new (class extends SenderCheck {
      override acceptsHeartbeatResponse({ voter, incarnation }: HeartbeatResponse, at: Instant): boolean {
        return this.accepts(voter, incarnation, at);
      }
    })(state),
});

const WithAnyUnlistedTermAdopted = electorWith({
  senders: (state) =>
    new (class extends SenderCheck {
      override acceptsHeartbeatResponse({ term, voter, incarnation }: HeartbeatResponse, at: Instant): boolean {
        return this.accepts(voter, incarnation, at) || term > state.voterState.term;
      }
    })(state),
});

describe.each([true, false])(
  'a cluster grows from one voter to three in one step, and the first is cut off for 3 s (preVote: %s)',
  (preVote) => {
    function afterPartition(Kind: typeof Elector): Cluster {
      const nodes = { a: { voters: ['a'] }, b: {}, c: {} };
      const cluster = new Cluster({ nodes, all: { preVote, make: (start) => new Kind(start) } });
      cluster.start('a').runTo(2_000).start('b').start('c').runTo(4_000);
      return cluster.isolate('a').runTo(7_000).heal().runTo(7_500);
    }

    test('with differing voter lists, one leader remains half a second after a partition heals', () => {
      const cluster = afterPartition(Elector);
      expect(cluster.leaders).toHaveLength(1);
      expect(cluster.runTo(30_000).leaders).toEqual(['a']);
      expect(cluster.elector('b').leader).toBe('a');
    });

    test('mutant: if the terms of unlisted nodes are ignored, two leaders remain indefinitely', () => {
      expect(afterPartition(WithUnlistedTermsIgnored).runTo(30_000).leaders).toEqual(['a', 'b']);
    });
  },
);

describe('a removed voter keeps running without pre-vote, and raises its term during a partition', () => {
  /** The number of terms in which the listed voters have a leader, from the end of the partition until 20 s later. */
  function ledTerms(Kind: typeof Elector): number {
    const nodes = { a: {}, b: {}, c: {}, d: { voters: ['a', 'b', 'c', 'd'], draw: 0 } };
    const all = { preVote: false, make: (start) => new Kind(start) };
    const cluster = new Cluster({ nodes, all, cluster: { name: 'story', voters: ['a', 'b', 'c'] } });
    cluster.startAll().runTo(3_000).isolate('d').runTo(6_000);
    const terms = new Set([cluster.elector('a').term]);
    cluster.heal();
    for (let nowMs = 6_000; nowMs < 26_000; nowMs += 10) {
      for (const id of cluster.runTo(nowMs).leaders) terms.add(cluster.elector(id).term);
    }
    return terms.size;
  }

  test('a removed voter with a higher term does not depose the leader', () => {
    expect(ledTerms(Elector)).toBe(1);
  });

  test('mutant: if any term of an unlisted node is adopted, a removed voter deposes the leader', () => {
    expect(ledTerms(WithAnyUnlistedTermAdopted)).toBeGreaterThan(1);
  });
});
