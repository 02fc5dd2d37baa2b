// Rule 3, cluster. The options of a cluster are checked in options.test.ts.
import { describe, expect, test } from 'vitest';
import { Cluster } from '../cluster.ts';
import {
  broadcast,
  change,
  follower,
  heartbeat,
  heartbeatResponse,
  leader,
  leaderKnown,
  NOT_LISTENED_TO,
  preCandidate,
  preVoteGrant,
  preVoteRefusal,
  preVoteRequest,
  report,
  type Subject,
  send,
  started,
  timeoutNow,
  voteRefusal,
  voteRequest,
} from '../electors.ts';

const THREE = { cluster: { name: 'test', size: 3 } };

const surplusOf = (alive: string) =>
  report(
    'TOO_MANY_VOTERS',
    `cluster.size is 3 and ${alive}: nobody leads while this lasts; stop the surplus ones, make them observers, ` +
      "or list cluster.voters. Another service may use this cluster's name",
  );
const FOUR_ALIVE = surplusOf('4 voters are alive (a, b, c, d)');

/** A pre-candidate in a cluster of size 3 that has received responses from b, c and d at 500. */
function amongSurplusVoters(): Subject {
  const subject = preCandidate(THREE);
  for (const voter of ['b', 'c', 'd']) subject.hears(preVoteRefusal({ term: 4, voter, round: 99 }));
  return subject;
}

describe('rule 3: without a voter list, any voter counts', () => {
  test('in a cluster with only a size, a response from any voter counts toward the lease', () => {
    const leaderNode = leader(THREE);
    expect(leaderNode.elector.state).toBe('LEADER');
  });
});

describe('rule 3: more live voters than the cluster size', () => {
  test('a leader that detects surplus voters from their responses steps down and reports them', () => {
    const leaderNode = leader(THREE);
    expect(leaderNode.at(510).hears(heartbeatResponse({ term: 5, voter: 'c' }))).toEqual([]);
    expect(leaderNode.at(520).hears(heartbeatResponse({ term: 5, voter: 'd' }))).toEqual([]);
    expect(leaderNode.at(600).hears(heartbeatResponse({ term: 5, voter: 'b' }))).toEqual([]);
    expect(leaderNode.at(610).hears(heartbeatResponse({ term: 5, voter: 'c' }))).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'tooManyVoters'),
      FOUR_ALIVE,
      leaderKnown(undefined, 5),
    ]);
    expect(leaderNode.isLeader).toBe(false);
  });

  test('a surplus of voters is not reported again while it lasts', () => {
    const node = amongSurplusVoters();
    for (const voter of ['b', 'c', 'd', 'b', 'c', 'd']) {
      expect(node.at(510).hears(preVoteRefusal({ term: 4, voter, round: 99 }))).toEqual([]);
    }
  });

  test('a pre-candidate that sees surplus voters does not campaign, but keeps sending pre-vote requests', () => {
    const node = amongSurplusVoters();
    expect(node.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }))).toEqual([]);
    expect(node.hears(preVoteGrant({ term: 5, voter: 'c', round: 1 }))).toEqual([]);
    expect(node.at(505).wakes()).toEqual([broadcast(preVoteRequest({ term: 5, candidate: 'a', round: 1 }))]);
    expect(node.elector.state).toBe('PRE_CANDIDATE');
  });

  test('a candidate that sees surplus voters becomes a follower', () => {
    const node = preCandidate(THREE);
    node.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }));
    node.hears(voteRefusal({ term: 4, voter: 'c', round: 2, retryAfterMs: 100 }));
    expect(node.hears(voteRefusal({ term: 4, voter: 'd', round: 2, retryAfterMs: 100 }))).toEqual([
      FOUR_ALIVE,
      change('CANDIDATE', 'FOLLOWER', 5, 'tooManyVoters'),
    ]);
  });

  test('a voter that sees surplus voters rejects votes and pre-votes without adopting their term', () => {
    const node = amongSurplusVoters();
    expect(node.hears(voteRequest({ term: 9, candidate: 'b' }))).toEqual([
      send('b', voteRefusal({ term: 4, voter: 'a' })),
    ]);
    expect(node.hears(preVoteRequest({ term: 9, candidate: 'b' }))).toEqual([
      send('b', preVoteRefusal({ term: 4, voter: 'a' })),
    ]);
  });

  test('a designated successor that sees surplus voters ignores TimeoutNow', () => {
    const successor = follower({ ...THREE, heir: 'a' });
    for (const candidate of ['c', 'd']) successor.hears(preVoteRequest({ term: 5, candidate }));
    successor.hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
    expect(successor.hears(timeoutNow({ term: 5, leader: 'b' }))).toEqual([]);
  });

  test('surplus voters prevent a leader for as long as they are alive, even with pre-vote off', () => {
    const all = { preVote: false };
    const cluster = new Cluster({
      cluster: { name: 'story', size: 2 },
      nodes: { a: {}, b: {}, c: {} },
      all,
    }).startAll();
    cluster.runTo(3000).transcript.take();
    expect(cluster.runTo(30_000).transcript.take()).not.toContain('LEADER');
  });

  test('a voter that sees a surplus responds to heartbeats without a lease grant, and the leader steps down', () => {
    const voter = follower({ ...THREE, heir: 'c' });
    for (const candidate of ['c', 'd']) voter.hears(preVoteRequest({ term: 5, candidate }));
    expect(voter.hears(heartbeat({ term: 5, leader: 'b', round: 3 })).filter(({ kind }) => kind === 'send')).toEqual([
      send('b', heartbeatResponse({ term: 5, voter: 'a', round: 0 })),
    ]);
    const leaderNode = leader({ cluster: { name: 'test', size: 1 } });
    leaderNode.hears(heartbeatResponse({ term: 5, voter: 'b', round: 0 }));
    expect(leaderNode.isLeader).toBe(false);
  });

  test('a former leader that sees a surplus responds to a second leader of its term, without a lease grant', () => {
    // Seed 986698: two partitioned nodes each lead term 5 of a cluster of one. The one that steps down must still
    // respond, or the other never notices the surplus.
    const former = leader({ cluster: { name: 'test', size: 1 } });
    former.stepsDown();
    const effects = former.hears(heartbeat({ term: 5, leader: 'b', round: 4 }));
    expect(effects.filter(({ kind }) => kind === 'report')).toMatchObject([{ code: 'SECOND_LEADER' }]);
    expect(effects.filter(({ kind }) => kind === 'send')).toEqual([
      send('b', heartbeatResponse({ term: 5, voter: 'a', round: 0 })),
    ]);
  });

  test('two voters in a cluster of size 1 settle on no leader, although each alone is a quorum', () => {
    const cluster = new Cluster({ cluster: { name: 'story', size: 1 }, nodes: { a: {}, b: {} }, all: {} }).startAll();
    cluster.runTo(3000).transcript.take();
    const transcript = cluster.runTo(30_000).transcript.take();
    expect(transcript.split('\n').filter((line) => line.includes('LEADER'))).toEqual([]);
  });

  test('a node campaigns again once the surplus voter has been silent for electionTimeoutMax', () => {
    const node = amongSurplusVoters();
    node.wakesUntil(900);
    for (const voter of ['b', 'c']) node.hears(preVoteRefusal({ term: 4, voter, round: 99 }));
    node.wakesUntil(1899);
    node.hears(preVoteRefusal({ term: 4, voter: 'b', round: 99 }));
    node.wakesUntil(1900);
    expect(node.hears(preVoteGrant({ term: 5, voter: 'b', round: lastRound(node) })).map(({ kind }) => kind)).toEqual([
      'persist',
      'broadcast',
      'stateChange',
    ]);
  });

  test('a surplus of voters expires even if the node receives no further message', () => {
    const node = amongSurplusVoters();
    node.wakesUntil(1700);
    expect(node.hears(preVoteGrant({ term: 5, voter: 'b', round: lastRound(node) })).map(({ kind }) => kind)).toEqual([
      'persist',
      'broadcast',
      'stateChange',
    ]);
  });

  test('a voter and its later replacement are not reported as a surplus', () => {
    const node = started(THREE);
    node.at(100).hears(preVoteRequest({ term: 5, candidate: 'b' }));
    node.at(100).hears(preVoteRequest({ term: 5, candidate: 'c' }));
    node.at(200).hears(preVoteRequest({ term: 5, candidate: 'd' }));
    node.at(300).hears(preVoteRequest({ term: 5, candidate: 'd' }));
    const effects = node.at(300).hears(preVoteRequest({ term: 5, candidate: 'c' }));
    expect(effects.filter(({ kind }) => kind === 'report')).toEqual([]);
  });

  test('with a voter list, a leader reports extra voters as unlisted and keeps leading', () => {
    const leaderNode = leader();
    for (const nowMs of [510, 520, 530]) {
      for (const voter of ['x', 'y', 'z']) {
        expect(leaderNode.at(nowMs).hears(heartbeatResponse({ term: 5, voter }))).toEqual([
          report(
            'UNLISTED_VOTER',
            `"${voter}" takes part in cluster test and is not one of cluster.voters (a, b, c): ${NOT_LISTENED_TO}`,
          ),
        ]);
      }
    }
    expect(leaderNode.isLeader).toBe(true);
  });
});

describe('rule 3: messages from unlisted nodes', () => {
  test.each([
    ['a heartbeat', heartbeat({ term: 9, leader: 'x', round: 9 })],
    ['a vote request', voteRequest({ term: 9, candidate: 'x' })],
    ['a pre-vote request', preVoteRequest({ term: 9, candidate: 'x' })],
    ['a heartbeat response', heartbeatResponse({ term: 9, voter: 'x' })],
    ['a rejection with a newer term', voteRefusal({ term: 9, voter: 'x' })],
  ])('%s from an unlisted node is reported and ignored', (_name, message) => {
    const node = follower();
    expect(node.hears(message)).toEqual([
      report(
        'UNLISTED_VOTER',
        `"x" takes part in cluster test and is not one of cluster.voters (a, b, c): ${NOT_LISTENED_TO}`,
      ),
    ]);
    expect([node.elector.term, node.elector.leader]).toEqual([5, 'b']);
  });
});

/** Advances to the node's next pre-vote request, and returns its round. */
function lastRound(node: Subject): number {
  const [request] = node.at(node.nextDeadlineMs).wakes();
  if (request?.kind !== 'broadcast' || request.message.kind !== 'preVoteRequest') throw new Error('asks nobody');
  return request.message.round;
}
