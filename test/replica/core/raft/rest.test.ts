// Whole RaftGroups on the beats of their hosts (docs/internals/groups.md, rule G8; replication.md, rule 35).
import { describe, expect, test } from 'vitest';
import { type NodeId, parseNodeId } from '../../../../src/base/names.ts';
import { settle } from '../../../../src/election/core/options.ts';
import { Beats, type BeatsInput } from '../../../../src/host/core/covers/beats.ts';
import { listOf } from '../../../../src/replica/core/membership/roster.ts';
import { RAFT_PARTS, RaftGroup, type RaftParts } from '../../../../src/replica/core/raft/raft-group.ts';
import type { PostedRaftInput, RaftEffect } from '../../../../src/replica/core/raft/raft-io.ts';
import { RaftRest, type RestDeps } from '../../../../src/replica/core/raft/rest.ts';
import { LEASE_MS, preVoteRequest } from '../../../election/core/electors.ts';
import type { Untimed } from '../../../host/core/covers/cover-host.ts';
import { type Flight, Network } from '../../../host/core/covers/network.ts';
import { A, B, C, EMPTY_LOG, recoveredLogOf } from '../replication/one-replicator.ts';

const LOST = Number.POSITIVE_INFINITY;
const CLUSTER_ID = 7;
const IDS = [A, B, C, parseNodeId('d')];

type Payload = Untimed<PostedRaftInput> | Extract<BeatsInput, { readonly from: NodeId }>;

/** A host with one group of the voters a, b and c, and the learner d. Its writes are durable at once. */
class GroupHost {
  readonly id: NodeId;
  readonly group: RaftGroup;
  readonly outbox: Flight<Payload>[] = [];
  readonly readResponses: RaftEffect[] = [];
  readonly #beats: Beats;
  readonly #dueMs = { beats: 0, group: 0 };

  constructor(id: NodeId, index: number, parts: RaftParts) {
    const founders = IDS.slice(0, 3);
    const members = IDS.map((member, at) => {
      return { id: member, storageId: at + 1, role: at < 3 ? 'voter' : 'learner', address: undefined } as const;
    });
    const voters = listOf(1, { clusterId: CLUSTER_ID, recoveredAtMs: 0, members, removed: [], isChanged: false });
    const log = { ...recoveredLogOf(A, EMPTY_LOG), storageId: index + 1, voters };
    const settings = settle(id, { cluster: { name: 'test', voters: IDS } });
    const membership = { founders, join: true, rejoin: false, role: 'voter', address: undefined } as const;
    const incarnation = index + 1;
    this.id = id;
    this.#beats = new Beats({ id, incarnation, timings: settings.timings });
    const covers = this.#beats.attach(1, 0);
    const rng = { next: () => index / 5 };
    this.group = new RaftGroup({ settings, rng, incarnation, log, membership, covers, stoppedAtMs: -Infinity }, parts);
    this.#tellBeats({ kind: 'peers', ids: IDS.filter((other) => other !== id) }, 0);
    this.tell({ kind: 'start' }, 0);
  }

  get nextDeadlineMs(): number {
    return Math.min(this.#dueMs.beats, this.#dueMs.group);
  }

  get covered(): readonly NodeId[] | undefined {
    return this.group.elector.heartbeats?.sleep?.covered;
  }

  receive({ message }: Flight<Payload>, nowMs: number): void {
    if (message.kind === 'beat' || message.kind === 'answer') this.#tellBeats(message, nowMs);
    else if (message.kind !== 'timer') this.tell(message, nowMs);
    else {
      this.#tellBeats({ kind: 'deadline' }, nowMs);
      if (this.#dueMs.group <= nowMs) this.tell({ kind: 'deadline' }, nowMs);
    }
  }

  tell(input: PostedRaftInput, nowMs: number): void {
    const { effects, nextDeadlineMs } = this.group.handle({ ...input, nowMs, wallMs: nowMs });
    this.#dueMs.group = nextDeadlineMs;
    for (const effect of effects) this.#perform(effect);
  }

  #perform(effect: RaftEffect): void {
    const clusterId = CLUSTER_ID;
    if (effect.kind === 'write') this.#send(this.id, { kind: 'written', write: effect.write });
    else if (effect.kind === 'answerRead') this.readResponses.push(effect);
    else if (effect.kind === 'sendLog')
      this.#send(effect.to, { kind: 'logMessage', message: { ...effect.message, clusterId } });
    else if (effect.kind === 'send' || effect.kind === 'broadcast') {
      const receivers = effect.kind === 'send' ? [effect.to] : IDS.filter((id) => id !== this.id);
      const message = { ...effect.message, clusterId, format: 2 };
      for (const to of receivers) this.#send(to, { kind: 'message', message });
    }
  }

  #tellBeats(input: BeatsInput, nowMs: number): void {
    const outcome = this.#beats.handle({ ...input, nowMs, wallMs: nowMs });
    this.#dueMs.beats = outcome.nextDeadlineMs;
    for (const effect of outcome.effects) {
      if (effect.kind === 'sendBeat') this.#send(effect.to, { ...effect, kind: 'beat', from: this.id });
      else if (effect.kind === 'sendAnswer') this.#send(effect.to, { ...effect, kind: 'answer', from: this.id });
      else this.#send(this.id, { kind: 'covers' });
    }
  }

  #send(to: NodeId, message: Payload): void {
    this.outbox.push({ from: this.id, to, message });
  }
}

/** At 3,000 ms, `a` sleeps on the covers of all members. */
function asleep(parts = RAFT_PARTS) {
  const network = new Network<Payload, GroupHost>(IDS.map((id, index) => new GroupHost(id, index, parts))).run(3_000);
  const a = network.host('a');
  expect(a.covered).toEqual(['b', 'c', 'd']);
  network.sent = [];
  const change = { action: 'remove', ids: [C], role: 'voter', address: undefined } as const;
  const request = { kind: 'changeRequest', from: A, origin: 1, serial: 1, version: 1, ...change } as const;
  const askToRemoveC = () => a.tell({ kind: 'changeRequest', request }, network.nowMs);
  const kindsSent = () => new Set(network.sent.map(({ message }) => message.kind));
  return { network, a, askToRemoveC, kindsSent };
}

describe('a sleeping leader', () => {
  test('sends no probes, and its members no hellos', () => {
    const { network, kindsSent } = asleep();
    network.run(5_000);
    expect(kindsSent()).toEqual(new Set(['beat', 'answer']));
  });

  test('commits without waking', () => {
    const { network, a, kindsSent } = asleep();
    a.tell({ kind: 'propose', payloads: [Uint8Array.of(1)] }, network.nowMs);
    expect(network.run(500).hosts.map(({ group }) => group.replicator?.commitIndex)).toEqual([2, 2, 2, 2]);
    expect(kindsSent()).toEqual(new Set(['beat', 'answer', 'logMessage']));
  });

  test('serves a quorum read without waking', () => {
    const { network, a, kindsSent } = asleep();
    const message = {
      kind: 'readRequest',
      from: B,
      origin: 2,
      serial: 1,
      byQuorum: true,
      clusterId: CLUSTER_ID,
    } as const;
    a.tell({ kind: 'logMessage', message }, network.nowMs);
    network.run(500);
    expect(a.readResponses).toMatchObject([{ to: B, message: { serial: 1, index: 1 } }]);
    expect(kindsSent()).toEqual(new Set(['beat', 'answer', 'logMessage']));
  });

  test("does not count a learner's cover toward its lease", () => {
    const { network, a } = asleep();
    network.delayOf = ({ to }) => (to === B || to === C ? LOST : 0);
    network.run(400);
    expect([a.covered?.length, a.group.elector.lease?.endMs]).toEqual([3, 3_000 + LEASE_MS]);
    expect(network.run(53).host('a').group.elector.state).toBe('FOLLOWER');
  });

  test('wakes for a change of members, and sleeps again on the new ones', () => {
    const { network, a, askToRemoveC } = asleep();
    askToRemoveC();
    expect(a.covered).toBeUndefined();
    network.run(2_000);
    expect([a.group.elector.electorate.voters, a.covered]).toEqual([
      ['a', 'b'],
      ['b', 'd'],
    ]);
    expect(network.host('c').group.elector.isCovering).toBe(false);
  });
});

describe('mutant: a leader that sleeps through a change of members', () => {
  class SleepsThroughChanges extends RaftRest {
    protected override needsHeartbeats(): boolean {
      return false;
    }
  }
  const rest = (deps: RestDeps) => {
    const membership = Object.create(deps.membership, { hasChanges: { value: false } });
    return new SleepsThroughChanges({ ...deps, membership });
  };
  const BOTH = [RAFT_PARTS, { ...RAFT_PARTS, rest }];

  test('never takes a vote, since no heartbeat follows the request', () => {
    const play = (parts: RaftParts) => {
      const { network, a, askToRemoveC } = asleep(parts);
      for (let repeats = 0; repeats < 10; repeats++, network.run(100)) askToRemoveC();
      return a.group.elector.electorate.size;
    };
    expect(BOTH.map(play)).toEqual([2, 3]);
  });

  test('takes it on a late response, while its lease rests on the beats of the removed voter alone (rule 35)', () => {
    const play = (parts: RaftParts) => {
      const { network, a, askToRemoveC } = asleep(parts);
      // A stray pre-vote wakes it. The responses to the next two heartbeats are slow, and then `b` is cut off.
      const message = { ...preVoteRequest({ term: 3, candidate: 'c' }), clusterId: CLUSTER_ID };
      network.delayOf = ({ to, message: { kind } }) => {
        if (network.nowMs > 3_100) return to === B ? LOST : 0;
        return kind === 'message' && to === A ? (network.nowMs < 3_100 ? 150 : 350) : 0;
      };
      a.tell({ kind: 'message', message }, network.nowMs);
      for (let repeats = 0; repeats < 9; repeats++, network.run(50)) askToRemoveC();
      const { electorate, lease } = a.group.elector;
      const atMs = lease?.endMs ?? 0;
      const refusal = network.host('b').group.elector.refusalOf(message, true, { nowMs: atMs, wallMs: atMs });
      return { voters: electorate.voters?.join(''), isBackedByB: refusal === 'promised' };
    };
    expect(BOTH.map(play)).toEqual([
      { voters: 'abc', isBackedByB: false },
      { voters: 'ab', isBackedByB: false },
    ]);
  });
});
