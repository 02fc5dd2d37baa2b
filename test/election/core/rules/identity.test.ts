// The core's part of rule 4: two live processes with one id. The vote file enforces its single owner itself.
import { describe, expect, test } from 'vitest';
import {
  candidate,
  change,
  elected,
  follower,
  heartbeat,
  heartbeatResponse,
  leader,
  leaderKnown,
  persist,
  preVoteRefusal,
  preVoteRequest,
  report,
  Subject,
  send,
  started,
  timeoutNow,
  voteRefusal,
  voteRequest,
  wordToOwnId,
} from '../electors.ts';

const OWN = 1001;
const OTHER = 2001;
const DUPLICATE_FOUND = report(
  'DUPLICATE_ID',
  'another live process has the id "a" in cluster test: neither votes or leads until one of them is gone. Another service ' +
    "may use this cluster's name: give each service a name of its own, and each of its nodes an id",
);
const proof = (term: number) => wordToOwnId({ term, speaker: OTHER, heard: OWN });

describe('rule 4: each start generates an incarnation, and sends a probe to its own id', () => {
  test('a node probes its own id at startup, and at every heartbeat interval of the startup wait', () => {
    const node = new Subject();
    expect(node.start()).toEqual([]);
    expect(node.nextDeadlineMs).toBe(0);
    expect(node.wakes()).toEqual([send('a', wordToOwnId({ term: 4, speaker: OWN, heard: 0 }))]);
    const probes = node.wakesUntil(2000).filter((effect) => effect.kind === 'send' && effect.to === 'a');
    expect(probes).toHaveLength(5);
  });

  test("a vote response carries the voter's incarnation", () => {
    const voter = started({ incarnation: 4711 }).at(500);
    expect(voter.hears(voteRequest({ term: 4 }))).toEqual([
      persist(4, 'b'),
      send('b', { ...voteRefusal({ term: 4 }), granted: true, incarnation: 4711 }),
    ]);
  });
});

describe('rule 4: two live processes with one id are detected', () => {
  test("a node responds to a probe by echoing the sender's incarnation", () => {
    const node = follower();
    expect(node.hears(wordToOwnId({ term: 0, speaker: OTHER, heard: 0 }))).toEqual([
      send('a', wordToOwnId({ term: 5, speaker: OWN, heard: OTHER })),
    ]);
  });

  test('a probe that echoes the current incarnation proves a duplicate: the node reports it and responds at once', () => {
    const node = follower();
    expect(node.hears(proof(0))).toEqual([DUPLICATE_FOUND]);
    expect(node.nextDeadlineMs).toBe(500);
    expect(node.wakes()).toEqual([send('a', wordToOwnId({ term: 5, speaker: OWN, heard: OTHER }))]);
  });

  test.each([
    ['a heartbeat', heartbeat({ term: 5, leader: 'a', round: 9, incarnation: OTHER })],
    ['a vote request', voteRequest({ term: 6, candidate: 'a', incarnation: OTHER })],
    ['a pre-vote request', preVoteRequest({ term: 6, candidate: 'a', incarnation: OTHER })],
    ['a heartbeat response', heartbeatResponse({ term: 5, voter: 'a', incarnation: OTHER })],
  ])("%s with the node's id and another incarnation only triggers a probe", (_name, message) => {
    const node = follower();
    expect(node.hears(message)).toEqual([send('a', wordToOwnId({ term: 5, speaker: OWN, heard: OTHER }))]);
    expect(node.elector.term).toBe(5);
  });

  test('a node ignores echoes of its own messages', () => {
    const leaderNode = leader();
    expect(leaderNode.hears(heartbeat({ term: 5, leader: 'a', round: 1 }))).toEqual([]);
    expect(leaderNode.hears(voteRequest({ term: 5, candidate: 'a' }))).toEqual([]);
  });

  test('a node responds to probes at most once per heartbeat interval, which prevents a message storm', () => {
    const node = follower();
    const probes = [];
    for (let nowMs = 500; nowMs < 700; nowMs++) {
      probes.push(...node.at(nowMs).hears(wordToOwnId({ term: 0, speaker: OTHER, heard: 0 })));
    }
    expect(probes).toHaveLength(2);
  });

  test('a late probe from a previous incarnation is not reported as a duplicate, and the node still votes', () => {
    const node = follower();
    const late = wordToOwnId({ term: 5, speaker: OTHER, heard: 999 });
    expect(node.hears(late).filter(({ kind }) => kind === 'report')).toEqual([]);
    expect(
      node
        .at(1000)
        .hears(voteRequest({ term: 6, candidate: 'c' }))
        .map(({ kind }) => kind),
    ).toContain('persist');
  });

  test('a leader that gets heartbeat responses from two processes with one id notifies each of the other', () => {
    const leaderNode = leader();
    leaderNode.hears(heartbeatResponse({ term: 5, voter: 'c', round: 1, incarnation: 31 }));
    leaderNode.wakesUntil(600);
    leaderNode.hears(heartbeatResponse({ term: 5, voter: 'c', round: 2, incarnation: 32 }));
    leaderNode.wakesUntil(700);
    expect(leaderNode.hears(heartbeatResponse({ term: 5, voter: 'c', round: 3, incarnation: 31 }))).toEqual([
      send('c', wordToOwnId({ id: 'c', term: 5, speaker: 32, heard: 31 })),
      send('c', wordToOwnId({ id: 'c', term: 5, speaker: 31, heard: 32 })),
    ]);
  });

  test('a leader does not mistake a restarted voter for a duplicate, despite a late response from before the restart', () => {
    const leaderNode = leader();
    leaderNode.wakesUntil(600);
    expect(leaderNode.hears(heartbeatResponse({ term: 5, voter: 'b', round: 2, incarnation: 22 }))).toEqual([]);
    expect(leaderNode.hears(heartbeatResponse({ term: 5, voter: 'b', round: 2 }))).toEqual([]);
    expect(leaderNode.nextDeadlineMs).toBe(700);
    expect(leaderNode.elector.leaseLeftMs(leaderNode.instant)).toBeCloseTo(452.4, 1);
  });
});

describe('rule 4: neither duplicate votes or leads until one is gone', () => {
  test('a leader with a duplicate id steps down', () => {
    expect(leader().hears(proof(5))).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'duplicateId'),
      DUPLICATE_FOUND,
      leaderKnown(undefined, 5),
    ]);
  });

  test('an election winner with a duplicate id steps down before its first lease', () => {
    expect(elected().hears(proof(5))).toEqual([DUPLICATE_FOUND, change('CANDIDATE', 'FOLLOWER', 5, 'duplicateId')]);
  });

  test('a candidate with a duplicate id becomes a follower', () => {
    expect(candidate().hears(proof(5))).toEqual([DUPLICATE_FOUND, change('CANDIDATE', 'FOLLOWER', 5, 'duplicateId')]);
  });

  test('a node with a duplicate id rejects votes and pre-votes without adopting their term', () => {
    const node = follower();
    node.hears(proof(5));
    expect(node.at(1000).hears(voteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a' })),
    ]);
    expect(node.hears(preVoteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', preVoteRefusal({ term: 5, voter: 'a' })),
    ]);
  });

  test('a node with a duplicate id rejects the vote request of a transfer, and ignores TimeoutNow', () => {
    const node = follower();
    node.hears(proof(5));
    expect(node.hears(voteRequest({ term: 6, candidate: 'c', transferTerm: 5 }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a' })),
    ]);
    expect(node.hears(timeoutNow({ term: 5, leader: 'b' }))).toEqual([]);
  });

  test('a node with a duplicate id starts no pre-vote at its election timeout', () => {
    const node = follower();
    node.hears(proof(5));
    const broadcasts = node.wakesUntil(1490).filter(({ kind }) => kind === 'broadcast');
    expect(broadcasts).toEqual([]);
  });

  test('after its duplicate is silent for electionTimeoutMax, a node waits out any lease grant of the duplicate', () => {
    const node = follower();
    node.hears(proof(5));
    node.wakesUntil(1500);
    expect(node.hears(voteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 500 })),
    ]);
    expect(
      node
        .at(2000)
        .hears(voteRequest({ term: 6, candidate: 'c' }))
        .map(({ kind }) => kind),
    ).toContain('persist');
  });

  test('a transfer does not waive the wait after a duplicate, which may have granted a lease to any leader', () => {
    const node = follower();
    node.hears(proof(5));
    node.wakesUntil(1500);
    node.hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
    expect(node.hears(voteRequest({ term: 6, candidate: 'c', transferTerm: 5 }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 500 })),
    ]);
    expect(node.hears(timeoutNow({ term: 5, leader: 'b' }))).toEqual([]);
  });

  test('a leader counts the responses of neither process with a duplicate id', () => {
    const leaderNode = leader();
    leaderNode.hears(heartbeatResponse({ term: 5, voter: 'c', round: 1, incarnation: 31 }));
    leaderNode.wakesUntil(600);
    leaderNode.hears(heartbeatResponse({ term: 5, voter: 'c', round: 2, incarnation: 32 }));
    leaderNode.wakesUntil(700);
    leaderNode.hears(heartbeatResponse({ term: 5, voter: 'c', round: 3, incarnation: 31 }));
    leaderNode.hears(heartbeatResponse({ term: 5, voter: 'c', round: 3, incarnation: 32 }));
    expect(leaderNode.elector.heirs()).toEqual(['b']);
    leaderNode.wakesUntil(800);
    leaderNode.hears(heartbeatResponse({ term: 5, voter: 'c', round: 4, incarnation: 32 }));
    // Round 2, sent at 600, is the newest for which a response from c counted.
    expect(leaderNode.elector.leaseLeftMs(leaderNode.instant)).toBeCloseTo(252.4, 1);
  });
});
