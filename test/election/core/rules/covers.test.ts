// The election of a hosted group, on the beats of its host (docs/internals/groups.md, rules G5 to G8).
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import { leaseViolationAmong } from '../../../host/core/covers/cover-host.ts';
import { type ElectorNetwork, electorsOf } from '../../../host/core/covers/network.ts';
import { change, heartbeat, LEASE_MS, leaderKnown, preVoteRefusal, preVoteRequest, send } from '../electors.ts';

const LOST = Number.POSITIVE_INFINITY;

/** Runs the hosts, and checks their leases after every millisecond. */
function run(network: ElectorNetwork, forMs: number): ElectorNetwork {
  return network.run(forMs, () => {
    const violation = leaseViolationAmong(network.hosts, network.nowMs);
    if (violation !== undefined) throw new Error(violation);
  });
}

/** At 1,000 ms, `a` sleeps in term 2, and its last beat has just been acknowledged. */
function asleep(voters = 'abc') {
  const network = run(electorsOf(voters), 1_000);
  const a = network.host('a');
  expect([a.isAsleep, a.elector.term]).toEqual([true, 2]);
  network.sent = [];
  return { network, a };
}

function isolate(network: ElectorNetwork, ids: string): void {
  network.delayOf = ({ from, to }) => (ids.includes(from) === ids.includes(to) ? 0 : LOST);
}

const electionMessages = ({ sent }: ElectorNetwork) => sent.filter(({ message }) => message.kind === 'election');
const at = (nowMs: number) => ({ nowMs, wallMs: nowMs });

describe('an idle group', () => {
  test.each(['a', 'ab', 'abc', 'abcde'])(
    'an idle group of voters %s keeps its lease without election messages or timers',
    (voters) => {
      const { network, a } = asleep(voters);
      run(network, 1_000);
      expect([electionMessages(network), a.elector.lease?.endMs]).toEqual([[], 2_000 + LEASE_MS]);
      for (const { elector } of network.hosts) {
        expect(elector.handle({ kind: 'deadline', ...at(2_000) })).toEqual({ effects: [], nextDeadlineMs: Infinity });
      }
    },
  );

  test('an idle group falls asleep and stays asleep when link latency exceeds the heartbeat interval', () => {
    const network = run(electorsOf('abc'), 100);
    expect(network.host('a')).toMatchObject({ isAsleep: false, elector: { state: 'LEADER' } });
    network.delayOf = () => 130;
    run(network, 2_000).sent = [];
    run(network, 1_000);
    expect([network.hosts.filter(({ isAsleep }) => isAsleep).length, electionMessages(network)]).toEqual([1, []]);
  });

  test('an idle group stays awake while a follower may not rest', () => {
    const network = electorsOf('abc');
    const [a, c] = [network.host('a'), network.host('c')];
    c.mayRest = false;
    c.tell({ kind: 'covers', mayRest: false }, 0);
    run(network, 1_000);
    expect([a.leadsAt(1_000), a.isAsleep, c.elector.isCovering]).toEqual([true, false, false]);
  });

  test('a group whose designated successor is unreachable designates another, and sleeps again', () => {
    const { network, a } = asleep();
    expect(a.elector.heir).toBe('b');
    isolate(network, 'b');
    run(network, 2_000);
    expect([a.elector.term, a.elector.heartbeats?.sleep?.covered]).toEqual([2, ['c']]);
    expect(network.host('c').elector.isHeir).toBe(true);
  });
});

describe('a covering follower', () => {
  test('a covering follower rejects a candidate until an election timeout after the last beat', () => {
    const { elector } = asleep().network.host('b');
    const message = preVoteRequest({ term: 3, candidate: 'c' });
    expect(elector.handle({ kind: 'message', message, grantVote: true, ...at(1_200) }).effects).toEqual([
      send('c', preVoteRefusal({ term: 2, voter: 'b', incarnation: 200, retryAfterMs: 300 })),
    ]);
  });

  test('a covering designated successor takes over one election timeout after the last beat', () => {
    const { network, a } = asleep();
    isolate(network, 'a');
    run(network, 499);
    expect([a.elector.state, electionMessages(network).filter(({ from }) => from !== 'a')]).toEqual(['FOLLOWER', []]);
    expect(run(network, 2).host('b').leadsAt(1_501)).toBe(true);
  });

  test('a follower ends its cover when its priority changes, and the leader learns the new priority', () => {
    const { network, a } = asleep();
    const b = network.host('b');
    b.tell({ kind: 'canLead', canLead: false }, 1_000);
    expect([b.elector.isCovering, b.elector.electionTimeoutAtMs]).toEqual([false, 1_500]);
    run(network, 500);
    expect([a.isAsleep, a.elector.heirs()]).toEqual([true, ['c']]);
  });

  test.each([1, 2])(
    'a follower gives no new cover for a delayed heartbeat of term %i, whose sender does not learn its priority',
    (term) => {
      const b = asleep().network.host('b');
      b.tell({ kind: 'canLead', canLead: false }, 1_000);
      const message = heartbeat({ term, leader: 'a', round: 1, incarnation: 100 });
      b.elector.handle({ kind: 'message', message, grantVote: true, ...at(1_000) });
      expect(b.elector.isCovering).toBe(false);
    },
  );

  test.each(['host', 'replica'] as const)('a follower covers again in the same term after its %s restarts', (what) => {
    const { network, a } = asleep();
    network.host('b').restart(what, 1_000);
    run(network, 2_000);
    expect([a.elector.term, a.elector.heartbeats?.sleep?.covered]).toEqual([2, ['b', 'c']]);
  });
});

describe('a sleeping leader', () => {
  const wakingHeartbeat = (round: number) => ({
    kind: 'broadcast',
    message: heartbeat({ term: 2, leader: 'a', round, heir: 'b', incarnation: 100 }),
    after: 0,
  });

  test('a sleeping leader with work wakes with a heartbeat, keeps its lease, and counts the beats as rounds', () => {
    const { elector } = asleep().a;
    expect(elector.handle({ kind: 'covers', mayRest: false, ...at(1_050) })).toEqual({
      effects: [wakingHeartbeat(11)],
      nextDeadlineMs: 1_150,
    });
    const { heartbeats, lease } = elector;
    expect([lease?.endMs, heartbeats?.quorumRound, heartbeats?.rounds.sentAtMs(10)]).toEqual([
      1_000 + LEASE_MS,
      10,
      1_000,
    ]);
  });

  test('a sleeping leader wakes on a pre-vote request, and rejects it', () => {
    const { elector } = asleep().a;
    const message = preVoteRequest({ term: 3, candidate: 'c' });
    expect(elector.handle({ kind: 'message', message, grantVote: true, ...at(1_050) }).effects).toEqual([
      wakingHeartbeat(11),
      send('c', preVoteRefusal({ term: 2, voter: 'a', incarnation: 100 })),
    ]);
  });

  test('a sleeping leader whose lease expires by wall time steps down without sending a heartbeat', () => {
    const { elector } = asleep().a;
    const suspended = { nowMs: 1_001, wallMs: 1_000 + LEASE_MS };
    expect(elector.isLeader(suspended)).toBe(false);
    expect(elector.handle({ kind: 'covers', mayRest: true, ...suspended }).effects).toEqual([
      change('LEADER', 'FOLLOWER', 2, 'leaseExpired'),
      leaderKnown(undefined, 2),
    ]);
  });

  test('a sleeping leader transfers leadership at once, and its successor then sleeps too', () => {
    const { network, a } = asleep();
    a.tell({ kind: 'transfer', to: parseNodeId('c') }, 1_000);
    expect(run(network, 1).host('c').leadsAt(1_001)).toBe(true);
    expect(run(network, 500).host('c').elector.heartbeats?.sleep?.covered).toEqual(['a', 'b']);
  });

  test('a sleeping leader of five voters counts its lease from the second newest acknowledged beat', () => {
    const { network, a } = asleep('abcde');
    isolate(network, 'de');
    run(network, 100);
    isolate(network, 'cde');
    run(network, 200);
    expect([a.isAsleep, a.elector.lease?.endMs]).toEqual([true, 1_100 + LEASE_MS]);
    run(network, 253);
    expect(a.elector.state).toBe('FOLLOWER');
  });

  test('a sleeping sole voter loses its lease when its host is paused for the lease duration', () => {
    const { network, a } = asleep('a');
    network.nowMs += Math.ceil(LEASE_MS);
    run(network, 1);
    expect([a.leadsAt(network.nowMs), a.elector.state]).toEqual([false, 'FOLLOWER']);
  });
});
