// Rule 15, interop mode.
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { decodeMessage } from '../../../../src/election/wire/codec.ts';
import { fromHex } from '../../wire/fixtures.ts';
import {
  anonymousAnswer,
  broadcast,
  change,
  follower,
  heartbeat,
  heartbeatResponse,
  leader,
  leaderKnown,
  persist,
  preVoteRequest,
  report,
  Subject,
  type SubjectOptions,
  send,
  timeoutNow,
  voteGrant,
  voteRefusal,
  voteRequest,
  wordToOwnId,
} from '../electors.ts';

const INTEROP = { interop: true, cluster: { name: 'test', size: 3 } } as const;
const GO = { incarnation: 0, round: 0 } as const;
const grant = (term: number) => anonymousAnswer({ term, granted: true });
const plainGraft = (who: string) =>
  report(
    'PLAIN_GRAFT_PEER',
    `"${who}" speaks plain graft (Go) and cannot exchange messages with this node: set interop: true on every node ` +
      'until the last plain graft node is gone',
  );

/** A candidate of term 5, at 500, with only its own vote. */
function candidate(options: SubjectOptions = {}): Subject {
  const subject = new Subject({ ...INTEROP, ...options });
  subject.start();
  subject.wakesUntil(500);
  return subject;
}

describe('rule 15: what interop mode leaves out', () => {
  test('in interop mode, a node campaigns without a pre-vote, and ignores pre-vote requests', () => {
    const node = new Subject(INTEROP);
    node.start();
    node.wakesUntil(499);
    expect(node.at(500).wakes()).toEqual([
      persist(5, 'a'),
      broadcast(voteRequest({ term: 5, candidate: 'a', round: 1 })),
      send('a', wordToOwnId({ term: 5, speaker: 1001, heard: 0 })),
      change('FOLLOWER', 'CANDIDATE', 5, 'electionTimeout'),
    ]);
    expect(node.hears(preVoteRequest({ term: 6, candidate: 'b' }))).toEqual([]);
  });

  test('in interop mode, a candidate leads as soon as it has the votes, and needs no lease to keep leading', () => {
    const node = candidate();
    expect(node.hears(grant(5))).toEqual([
      broadcast(heartbeat({ term: 5, leader: 'a', round: 0 })),
      change('CANDIDATE', 'LEADER', 5, 'won'),
      leaderKnown('a', 5),
    ]);
    node.wakesUntil(60_000);
    expect(node.isLeader).toBe(true);
    expect(node.elector.leaseLeftMs(node.instant)).toBe(Number.POSITIVE_INFINITY);
  });

  test('in interop mode, a leader steps down without a transfer, and a follower ignores TimeoutNow', () => {
    const leaderNode = candidate();
    leaderNode.hears(grant(5));
    expect(leaderNode.stepsDown()).toEqual([change('LEADER', 'FOLLOWER', 5, 'steppedDown'), leaderKnown(undefined, 5)]);
    const node = candidate();
    node.hears(heartbeat({ term: 6, leader: 'b', ...GO }));
    expect(node.hears(timeoutNow({ term: 6, leader: 'b' }))).toEqual([]);
  });

  test('in interop mode, a node neither sends nor accepts heartbeat responses, whatever the term', () => {
    const node = candidate();
    expect(node.hears(heartbeat({ term: 6, leader: 'b', ...GO }))).toEqual([
      persist(6),
      change('CANDIDATE', 'FOLLOWER', 6, 'newerTerm'),
      leaderKnown('b', 6),
    ]);
    expect(node.hears(heartbeat({ term: 6, leader: 'b', ...GO }))).toEqual([]);
    expect(node.hears(heartbeat({ term: 5, leader: 'b', ...GO }))).toEqual([]);
    expect(node.hears(heartbeatResponse({ term: 9, voter: 'b' }))).toEqual([]);
  });
});

/** Messages recorded in a cluster of two Go graft nodes and the Node.js node a (test/fixtures/go-graft/README.md). */
interface Recorded {
  readonly atMs: number;
  readonly by?: 'Go' | 'Node';
  readonly subject?: string;
  readonly hex?: string;
}

const mixedCluster: readonly Recorded[] = JSON.parse(
  readFileSync(new URL('../../../fixtures/go-graft/mixed-cluster.json', import.meta.url), 'utf8'),
);

describe('rule 15: a node campaigns above every term in which it has rejected a candidate', () => {
  test('a node that joins a recorded Go cluster and rejects a candidate of term 2 campaigns in term 3', () => {
    const joinedAtMs = 1236;
    const node = new Subject({ ...INTEROP, term: 0, isNew: true });
    node.start();
    const effects = [];
    for (const { atMs, by, subject = '', hex = '' } of mixedCluster) {
      if (by !== 'Go' || atMs < joinedAtMs || atMs > 2071) continue;
      const kind = subject.endsWith('.heartbeat') ? 'heartbeat' : 'voteRequest';
      effects.push(...node.wakesUntil(atMs - joinedAtMs), ...node.hears(decodeMessage(kind, fromHex(hex))));
    }
    expect(effects).toContainEqual(send('b57eec2e2f4d81b512ab906e3f', voteRefusal({ term: 1, voter: 'a', round: 0 })));
    expect(node.wakesUntil(2540 - joinedAtMs)).toContainEqual(
      broadcast(voteRequest({ term: 3, candidate: 'a', round: 1 })),
    );
  });

  test('a node that has rejected a candidate of the last term campaigns in that term, because none is higher', () => {
    const node = new Subject(INTEROP);
    node.start();
    node.at(499).hears(voteRequest({ term: Number.MAX_SAFE_INTEGER, candidate: 'b', ...GO }));
    expect(node.at(500).wakes()).toContainEqual(persist(Number.MAX_SAFE_INTEGER, 'a'));
  });
});

describe('rule 15: interop mode has no designated successor', () => {
  test('in interop mode, a follower can campaign as soon as electionTimeoutMin has passed', () => {
    const node = new Subject(INTEROP);
    node.start();
    node.at(500).hears(heartbeat({ term: 5, leader: 'b', ...GO }));
    node.wakesUntil(999);
    expect(node.elector.state).toBe('FOLLOWER');
    node.wakesUntil(1000);
    expect(node.elector.state).toBe('CANDIDATE');
  });
});

describe('rule 15: Go votes are anonymous', () => {
  test('every anonymous vote counts, because each peer responds only once', () => {
    const node = candidate({ cluster: { name: 'test', size: 5 } });
    expect(node.hears(grant(5))).toEqual([]);
    expect(node.hears(grant(5)).map(({ kind }) => kind)).toEqual(['broadcast', 'stateChange', 'leaderChange']);
  });

  test('in interop mode, a vote request is sent only once per term', () => {
    const node = candidate();
    expect(node.wakesUntil(952)).toEqual([]);
    expect(node.wakesUntil(953)).toEqual([
      persist(6, 'a'),
      broadcast(voteRequest({ term: 6, candidate: 'a', round: 2 })),
    ]);
  });

  test('an anonymous vote for another term does not count', () => {
    expect(candidate().hears(grant(4))).toEqual([]);
    expect(candidate().hears(grant(6))).toEqual([]);
  });

  test('a candidate adopts the newer term of an anonymous rejection', () => {
    expect(candidate().hears(anonymousAnswer({ term: 9, granted: false }))).toEqual([
      persist(9),
      change('CANDIDATE', 'FOLLOWER', 9, 'newerTerm'),
    ]);
  });

  test('in interop mode, a repeated vote from a named voter counts once', () => {
    const node = candidate({ cluster: { name: 'test', size: 5 } });
    node.hears(voteGrant({ term: 5, voter: 'b', round: 1 }));
    expect(node.hears(voteGrant({ term: 5, voter: 'b', round: 1 }))).toEqual([]);
  });
});

describe('rule 15: the other rules in interop mode', () => {
  test('in interop mode, a voter grants one vote per term, and persists it first', () => {
    const voter = new Subject(INTEROP);
    voter.start();
    expect(voter.at(500).hears(voteRequest({ term: 6, candidate: 'b', ...GO }))).toEqual([
      persist(6, 'b'),
      send('b', voteGrant({ term: 6, voter: 'a', round: 0 })),
    ]);
    expect(voter.hears(voteRequest({ term: 6, candidate: 'c', ...GO }))).toEqual([
      send('c', voteRefusal({ term: 6, voter: 'a', round: 0 })),
    ]);
  });

  test('in interop mode, stickiness and the startup wait still apply', () => {
    const voter = new Subject(INTEROP);
    voter.start();
    const refused = [send('c', voteRefusal({ term: 4, voter: 'a', round: 0 }))];
    expect(voter.at(499).hears(voteRequest({ term: 6, candidate: 'c', ...GO }))).toEqual(refused);
    voter.at(500).hears(heartbeat({ term: 4, leader: 'b', ...GO }));
    expect(voter.at(999).hears(voteRequest({ term: 6, candidate: 'c', ...GO }))).toEqual(refused);
  });

  test('in interop mode, a leader steps down and votes for a candidate of a newer term, as Go graft does', () => {
    const leaderNode = candidate();
    leaderNode.hears(grant(5));
    expect(leaderNode.hears(voteRequest({ term: 6, candidate: 'b', ...GO }))).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'newerTerm'),
      persist(6, 'b'),
      send('b', voteGrant({ term: 6, voter: 'a', round: 0 })),
      leaderKnown(undefined, 6),
    ]);
  });

  test('in interop mode, a leader that sees a second leader of its term steps down and reports it', () => {
    const leaderNode = candidate();
    leaderNode.hears(grant(5));
    expect(leaderNode.hears(heartbeat({ term: 5, leader: 'b', ...GO }))).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'secondLeader'),
      report('SECOND_LEADER', '"b" and "a" both lead term 5'),
      leaderKnown(undefined, 5),
    ]);
  });

  test('in interop mode, a leader that sees surplus voters steps down', () => {
    const leaderNode = candidate({ cluster: { name: 'test', size: 2 } });
    leaderNode.hears(grant(5));
    leaderNode.hears(voteRequest({ term: 4, candidate: 'b', ...GO }));
    leaderNode.hears(voteRequest({ term: 4, candidate: 'c', ...GO }));
    leaderNode.hears(voteRequest({ term: 4, candidate: 'b', ...GO }));
    expect(leaderNode.elector.state).toBe('FOLLOWER');
  });
});

describe('rule 15: outside interop mode, a Go graft peer is reported with advice on what to change', () => {
  test.each([
    ['Go heartbeat', heartbeat({ term: 9, leader: 'b', ...GO })],
    ['Go vote request', voteRequest({ term: 9, candidate: 'b', ...GO })],
    ['heartbeat from a node in interop mode', heartbeat({ term: 9, leader: 'b', round: 0 })],
  ])('outside interop mode, a %s is reported and ignored', (_name, message) => {
    const node = follower();
    expect(node.hears(message)).toEqual([plainGraft('b')]);
    expect(node.elector.term).toBe(5);
  });

  test('outside interop mode, an anonymous vote response is reported and ignored', () => {
    expect(leader().hears(anonymousAnswer({ term: 9, granted: false }))).toEqual([
      report('PLAIN_GRAFT_PEER', 'an anonymous vote came in, as plain graft (Go) peers send: it does not count'),
    ]);
  });
});
