// Each story is a fixed schedule in which one condition of rules 33 to 45 prevents a harm. It runs twice: with the real
// code, where nothing bad happens, and with a mutant that lacks the condition, where the harm is seen.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { FollowerRole } from '../../../src/election/core/follower-role.ts';
import { LeaderRole } from '../../../src/election/core/leader-role.ts';
import { SenderCheck } from '../../../src/election/core/sender-check.ts';
import { VoterState } from '../../../src/election/core/voter-state.ts';
import { Configuration } from '../../../src/replica/core/membership/configuration.ts';
import { Admission } from '../../../src/replica/core/raft/admission.ts';
import { MemberChanges } from '../../../src/replica/core/raft/member-changes.ts';
import { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import { WriteProbe } from '../../../src/replica/core/raft/write-probe.ts';
import { ConfigurationExchange } from '../../../src/replica/core/replication/configuration-exchange.ts';
import { EntrySender } from '../../../src/replica/core/replication/entry-sender.ts';
import { Cluster, codeOf, type Flight, isHello, isLog, type Member } from './cluster.ts';

interface Story {
  readonly mutant: string;
  readonly harm: string;
  mutate(): void;
  /** Returns whether the harm has occurred. A mutant takes effect when `arm` is called. */
  play(arm: () => void): Promise<boolean>;
}

function replace(prototype: object, method: string, implementation: (...parameters: never[]) => unknown): void {
  vi.spyOn(prototype, method).mockImplementation(implementation);
}

/** Whether a message has a configuration entry whose voters are, for example, `abe`. */
function carries({ message }: Flight, voters: string): boolean {
  const lists = message.kind === 'appendRequest' ? message.entries.map((entry) => entry.voters) : [];
  return lists.some((list) => list?.seats.map(({ voter }) => voter).join('') === voters);
}

/** Drops the log between two members from the next configuration on, so that the write probe before it arrives. */
function dropFromNextChange(cluster: Cluster, leader: Member, follower: Member): void {
  let hasChanged = false;
  cluster.drop((flight) => {
    const { from, to, message } = flight;
    if (from !== leader || to !== follower) return false;
    hasChanged ||= message.kind === 'appendRequest' && message.entries.some(({ voters }) => voters !== undefined);
    return hasChanged && isLog(flight);
  });
}

/** For a condition whose harm the write probe prevents too. */
function replaceWithProbe(method: string, implementation: () => unknown): void {
  replace(MemberChanges.prototype, method, implementation);
  replace(WriteProbe.prototype, 'isPersistedBy', () => true);
}

function isCampaign({ message }: Flight): boolean {
  return message.kind === 'preVoteRequest' || message.kind === 'voteRequest';
}

async function hasNoLeader(cluster: Cluster): Promise<boolean> {
  await cluster.run(4_000);
  return !cluster.hasLeader;
}

/** `a` and `b` have committed the promotion of `c`, which has not got that entry. */
async function promotedUnawares(): Promise<{ cluster: Cluster; a: Member; b: Member; c: Member }> {
  const cluster = new Cluster('addresses');
  const [a, b] = await cluster.found('ab');
  const c = await cluster.join('c', { role: 'learner' });
  cluster.drop((flight) => flight.to.id === 'c' && carries(flight, 'abc'));
  await cluster.settled(a.members.promote('c'));
  await cluster.run(200);
  expect([b.roles, c.role]).toEqual(['a b c', 'staging']);
  return { cluster, a, b, c };
}

const STORIES: readonly Story[] = [
  {
    mutant: 'H41, rule 34: a leader changes the members before an entry of its term is committed',
    harm: 'two leases',
    mutate: () =>
      replace(EntrySender.prototype, 'mayChangeConfiguration', function (this: EntrySender) {
        return !this.state.configuration.isChanging;
      }),
    async play(arm) {
      const cluster = new Cluster('addresses');
      const [a, b, c, d] = await cluster.found('abcd');
      const e = await cluster.join('e', { role: 'learner' });
      cluster.drop((flight) => flight.to !== e && carries(flight, 'abcde'));
      void codeOf(a.members.promote('e'));
      await cluster.until(() => e.role === 'voter');
      arm();
      cluster.drop(
        (flight) => (isCampaign(flight) && [c, d, e].includes(flight.from)) || (flight.to === d && isLog(flight)),
      );
      const heal = cluster.cutOff(a, e);
      await cluster.until(() => b.isLeader);
      void codeOf(b.members.remove('a'));
      await cluster.run(500);
      heal();
      cluster.cutOff(b, c);
      await cluster.run(3_000);
      return cluster.mostLeaders > 1;
    },
  },
  {
    mutant: 'rule 35: a voter counts as present if it was heard within a second',
    harm: 'two leases',
    mutate: () => replace(MemberChanges.prototype, 'hasAnswered', (id, { heartbeats }) => !heartbeats.isSilent(id)),
    async play(arm) {
      const cluster = new Cluster('addresses');
      const [a, b, , d, e] = await cluster.found('abcde');
      arm();
      cluster.drop(({ from, to, message }) => from === a && [d, e].includes(to) && message.kind === 'heartbeat');
      await cluster.run(520);
      void codeOf(a.members.remove('b', 'c'));
      await cluster.run(150);
      cluster.cutOff(d, e);
      // A wrong hint makes a follower campaign as soon as its own lease grant has expired.
      for (const gone of [a, b]) d.election?.peerGone?.(gone.id);
      await cluster.run(1_000);
      return cluster.mostLeaders > 1;
    },
  },
  {
    mutant: 'rule 35: a member without a vote grants no lease',
    harm: 'two leases',
    mutate: () =>
      replace(FollowerRole.prototype, 'acceptLeader', function (this: FollowerRole, at) {
        if (this.state.seats?.isSeated) this.state.voterState.grantLease(at.nowMs);
        this.state.becomeFollower('heardLeader', at);
      }),
    async play(arm) {
      const { cluster, a, b } = await promotedUnawares();
      arm();
      cluster.drop(({ from, to }) => [a, b].includes(from) && [a, b].includes(to));
      await cluster.run(2_000);
      return cluster.mostLeaders > 1;
    },
  },
  {
    mutant: 'rule 35: a member without a vote does not wait after a start',
    harm: 'two leases',
    mutate: () => replace(VoterState.prototype, 'awaitFormerGrants', (nowMs) => nowMs),
    async play(arm) {
      const { cluster, a, b, c } = await promotedUnawares();
      cluster.drop(({ from, to }) => [a, b].includes(from) && [a, b].includes(to));
      await cluster.run(1_500);
      arm();
      cluster.cutOff(a);
      await cluster.restart(c, { join: b.address });
      await cluster.run(1_000);
      return cluster.mostLeaders > 1;
    },
  },
  {
    mutant: 'H45, rule 36: a member votes only if its own configuration has it as a voter (campaign_learner_must_vote)',
    harm: 'no leader',
    mutate: () =>
      replace(Configuration.prototype, 'isListedBy', function (this: Configuration, ids) {
        return this.isVoter && ids.includes(this.own.storageId);
      }),
    async play(arm) {
      const { cluster, a } = await promotedUnawares();
      arm();
      a.kill();
      return await hasNoLeader(cluster);
    },
  },
  {
    mutant: 'rule 36: a member ignores candidates and leaders that it does not know',
    harm: 'no leader',
    mutate: () => replace(SenderCheck.prototype, 'mayHaveJoined', () => false),
    async play(arm) {
      const cluster = new Cluster('addresses');
      const [a, b, c] = await cluster.found('abc');
      const heal = cluster.cutOff(c);
      await cluster.join('d');
      await cluster.settled(a.members.remove('b'));
      for (const gone of [a, b]) gone.kill();
      arm();
      heal();
      return await hasNoLeader(cluster);
    },
  },
  {
    mutant: 'H48, H71, rule 36: a member without a vote is sent uncommitted entries',
    harm: 'no leader',
    mutate: () =>
      replace(EntrySender.prototype, 'lastIndexFor', function (this: EntrySender) {
        return this.state.log.last.index;
      }),
    async play(arm) {
      const cluster = new Cluster();
      const [a, b] = await cluster.found('abc');
      arm();
      dropFromNextChange(cluster, a, b);
      void codeOf(a.members.demote('c'));
      await cluster.run(500);
      a.kill();
      return await hasNoLeader(cluster);
    },
  },
  {
    mutant: 'H62, rule 33: responses to heartbeats count by id',
    harm: 'two leases',
    mutate: () => replace(LeaderRole.prototype, 'countsForLease', () => true),
    async play(arm) {
      const cluster = new Cluster();
      const [a, b, c] = await cluster.found('abc');
      arm();
      cluster.drop(({ from, to }) => [from, to].includes(c) && ![from, to].includes(b));
      cluster.drop((flight) => flight.from === a && flight.to.id === 'c' && isLog(flight));
      await cluster.start('c', c.options);
      await cluster.run(1_500);
      cluster.cutOff(b, c);
      await cluster.run(2_000);
      return cluster.mostLeaders > 1;
    },
  },
  {
    mutant: 'rule 38: a new directory takes the vote of the old one in one step',
    harm: 'a lost write',
    mutate: () => replace(MemberChanges.prototype, 'roleAfterLoss', ({ role }) => role),
    async play(arm) {
      const cluster = new Cluster('addresses');
      const [a, b, c] = await cluster.found('abc');
      arm();
      const heal = cluster.cutOff(c);
      dropFromNextChange(cluster, a, b);
      const replacement = await cluster.start('c', { ...c.options, address: 'new://c' });
      await cluster.run(2_000);
      let isAcknowledged = false;
      void codeOf(a.map.set('late', true)).then((outcome) => {
        isAcknowledged = outcome === 'done';
      });
      await cluster.run(200);
      for (const gone of [a, replacement]) gone.kill();
      heal();
      return (await cluster.settled(b.map.get('late'))) === undefined && isAcknowledged;
    },
  },
  {
    mutant: 'rule 38: a late hello replaces a directory',
    harm: 'no leader',
    mutate: () =>
      replace(MemberChanges.prototype, 'mayReplace', function (this: MemberChanges, member, _round, view) {
        return this.hasCaughtUp(member, view) && view.heartbeats.isSilent(member.id);
      }),
    async play(arm) {
      const cluster = new Cluster();
      const [a, , c] = await cluster.found('abc');
      arm();
      const heal = cluster.cutOff(c);
      const shortLived = await cluster.start('c', c.options);
      await cluster.until(() => shortLived.map.peek('first') === true);
      const late = cluster.hold((flight) => flight.from === shortLived && isHello(flight));
      await cluster.run(200);
      shortLived.kill();
      await cluster.run(2_000);
      late.deliver();
      await cluster.run(200);
      a.kill();
      heal();
      return await hasNoLeader(cluster);
    },
  },
  {
    mutant: 'rule 34: ReadIndex rounds count the founders',
    harm: 'a stale read',
    mutate() {
      const founders = function (this: Configuration) {
        return this.founders;
      };
      const others = function (this: Configuration) {
        return this.peers;
      };
      vi.spyOn(Configuration.prototype, 'electorate', 'get').mockImplementation(founders);
      vi.spyOn(Configuration.prototype, 'otherVoters', 'get').mockImplementation(others);
      replace(Configuration.prototype, 'lists', () => true);
    },
    async play(arm) {
      const cluster = new Cluster();
      const [a] = await cluster.found('abc', () => ({ reads: 'quorum' }));
      const [d, e] = [await cluster.join('d'), await cluster.join('e')];
      for (const id of 'bc') await cluster.settled(a.members.demote(id));
      await cluster.run(200);
      cluster.cutOff(d, e);
      a.clock.setRate(0.01);
      await cluster.until(() => d.isLeader || e.isLeader);
      await cluster.write('newer', d);
      arm();
      let isStale = false;
      void codeOf(
        a.map.get('newer').then((value) => {
          isStale = value === undefined;
        }),
      );
      await cluster.run(2_000);
      return isStale;
    },
  },
  {
    mutant: 'H49, rule 37: a staging member is promoted before it has caught up',
    harm: 'a write that times out',
    mutate: () => replaceWithProbe('hasCaughtUp', () => true),
    async play(arm) {
      const cluster = new Cluster();
      const [a] = await cluster.found('a', () => ({ timeoutMs: 1_000 }));
      arm();
      cluster.drop(isLog);
      await cluster.start('b', { join: true });
      await cluster.run(2_000);
      return (await cluster.outcome(a.map.set('last', true))) !== 'done';
    },
  },
  {
    mutant: 'rule 35: nobody checks that the new voters have a quorum',
    harm: 'no leader',
    mutate: () => replaceWithProbe('findSilentVoters', () => undefined),
    async play(arm) {
      const cluster = new Cluster();
      const [a, , c] = await cluster.found('abc');
      arm();
      c.kill();
      void codeOf(a.members.remove('b'));
      return await hasNoLeader(cluster);
    },
  },
  {
    mutant: 'H46, H64, rule 39: a leader removes itself',
    harm: 'no leader',
    mutate: () => replace(MemberChanges.prototype, 'mustHandOver', () => false),
    async play(arm) {
      const cluster = new Cluster();
      const [a, b] = await cluster.found('ab');
      arm();
      void codeOf(b.members.remove('a'));
      cluster.drop((flight) => flight.from === a && carries(flight, 'b'));
      return await hasNoLeader(cluster);
    },
  },
  {
    mutant: 'H65, rule 39: a removed id may join again',
    harm: 'a removal that does not last',
    mutate: () => replace(MemberChanges.prototype, 'mayBeAdded', () => true),
    async play(arm) {
      const cluster = new Cluster();
      const [a, b, c] = await cluster.found('abc');
      arm();
      await cluster.settled(a.members.remove('c'));
      c.kill();
      await cluster.restart(a);
      await cluster.start('c', { join: true });
      await cluster.run(4_000);
      return b.roles !== 'a b';
    },
  },
  {
    mutant: 'H61, rule 39: any answer that says so removes a replica',
    harm: 'a member that closes',
    mutate: () => replace(Admission.prototype, 'isNewerThanAdmission', () => true),
    async play(arm) {
      const cluster = new Cluster();
      const [a, , c] = await cluster.found('abc');
      arm();
      const late = cluster.hold(
        ({ message }) => message.kind === 'seatNotice' && message.answer?.verdict === 'removed',
      );
      await cluster.settled(a.members.remove('c'));
      await cluster.run(500);
      await cluster.settled(a.members.add('c'));
      await cluster.until(() => c.role === 'voter');
      late.deliver();
      await cluster.run(100);
      return c.role === 'removed';
    },
  },
  {
    mutant: 'rule 44: a request applies to any version of the configuration',
    harm: 'a late copy that undoes a change',
    mutate: () => replace(MemberChanges.prototype, 'isBasedOn', () => true),
    async play(arm) {
      const cluster = new Cluster();
      const [a, b] = await cluster.found('abc');
      arm();
      const late = cluster.hold(({ message }) => message.kind === 'changeRequest');
      const demoted = b.members.demote('c');
      late.stop();
      await cluster.settled(demoted);
      await cluster.settled(b.members.promote('c'));
      late.deliver();
      await cluster.run(500);
      return a.roles !== 'a b c';
    },
  },
  {
    mutant: 'H69, rule 40: a founder with an empty directory does not ask for its cluster',
    harm: 'a second cluster',
    mutate: () => replace(ConfigurationExchange.prototype, 'mayFound', () => true),
    async play(arm) {
      const cluster = new Cluster('addresses');
      const [a] = await cluster.found('a');
      const b = await cluster.join('b');
      await cluster.join('c');
      await cluster.elect(b);
      arm();
      a.kill();
      const empty = await cluster.start('a', a.options);
      await cluster.until(() => empty.role === 'voter');
      return empty.status.clusterId !== b.status.clusterId;
    },
  },
  {
    mutant: 'H59, rule 40: messages of another cluster are accepted',
    harm: 'a leader that is deposed by another cluster',
    mutate: () => replace(RaftGroup.prototype, 'admits', () => true),
    async play(arm) {
      const cluster = new Cluster();
      const [a, b] = await cluster.found('ab');
      const heal = cluster.cutOff(a, b);
      const other = await cluster.start('x', { voters: ['x'] });
      await cluster.until(() => other.isLeader);
      await cluster.settled(other.map.replica.election.stepDown());
      await cluster.until(() => other.isLeader);
      const { term } = a.status;
      arm();
      heal();
      await cluster.run(500);
      return a.status.term !== term;
    },
  },
  {
    mutant: 'rule 45: format 2 begins before every member knows it',
    harm: 'a member that is sent what it cannot read',
    mutate: () => replace(MemberChanges.prototype, 'findOldMembers', () => undefined),
    async play(arm) {
      const cluster = new Cluster();
      const [a, , c] = await cluster.found('abc', (id) => ({ isOld: id === 'c' }));
      arm();
      const sent = cluster.record((flight) => flight.to === c && carries(flight, 'abc'));
      await cluster.outcome(a.members.add('d'));
      return sent.length > 0;
    },
  },
];

afterEach(() => void vi.restoreAllMocks());

describe.each(STORIES.map((story) => [story.mutant, story] as const))('%s', (_mutant, { harm, mutate, play }) => {
  test(`the real code prevents ${harm}`, async () => {
    expect(await play(() => undefined)).toBe(false);
  });

  test(`the mutant allows ${harm}`, async () => {
    expect(await play(mutate)).toBe(true);
  });
});
