// The rules that need both the election and the log (docs/internals/replication.md, rules 16, 18, 19, and 22 to 25).
import { expect, test } from 'vitest';
import type { Message } from '../../../../src/base/messages.ts';
import { settle } from '../../../../src/election/core/options.ts';
import { encodeCandidate } from '../../../../src/replica/core/raft/candidate.ts';
import { RaftGroup } from '../../../../src/replica/core/raft/raft-group.ts';
import type { PostedRaftInput, RaftEffect } from '../../../../src/replica/core/raft/raft-io.ts';
import { MAX_EARLY_READS } from '../../../../src/replica/core/raft/reads.ts';
import type { RecoveredLog } from '../../../../src/replica/core/replication/log-view.ts';
import { ReplicatedState } from '../../../../src/replica/machine/replicated-state.ts';
import { A, B, C, EMPTY_LOG, recoveredLogOf, VOTERS } from '../replication/one-replicator.ts';

const ONE_ENTRY = { ...EMPTY_LOG, positions: [{ term: 1, index: 1 }] };

/** Starts `a`, and waits for longer than the wait after a start, unless its log is new. */
function start(log: RecoveredLog = recoveredLogOf(A, ONE_ENTRY)) {
  const settings = settle(A, { cluster: { name: 'test', voters: VOTERS }, preVote: false, firstTerm: 1 });
  const group = new RaftGroup({ settings, rng: { next: () => 0 }, incarnation: 1, log });
  const clock = { nowMs: 0 };
  const step = (input: PostedRaftInput) => group.handle({ ...input, ...clock, wallMs: clock.nowMs }).effects;
  const receive = (message: Message) => step({ kind: 'message', message });
  step({ kind: 'start' });
  clock.nowMs = settings.timings.electionTimeoutMinMs;
  return { group, clock, step, receive, timings: settings.timings };
}

function voteRequest(index: number): Message {
  const position = encodeCandidate({ position: { term: index, index }, storageIds: [1, 2, 3] });
  const sender = { candidate: B, incarnation: 2, round: 1 };
  return { kind: 'voteRequest', term: 2, position, transferTerm: 0, standBy: false, ...sender };
}

/** Elects `a` in term 2. Its first entry, 2, is durable, and no follower has acknowledged it. */
function elect() {
  const started = start();
  const { step, receive } = started;
  step({ kind: 'campaign' });
  step({ kind: 'written', write: 1 });
  const common = { term: 2, voter: B, incarnation: 2, round: 1 };
  receive({
    kind: 'voteResponse',
    preVote: false,
    granted: true,
    standsBy: false,
    retryAfterMs: 0,
    leastTerm: 0,
    ...common,
  });
  receive({ kind: 'heartbeatResponse', priority: 1, newLog: false, storageId: 2, ...common });
  step({ kind: 'written', write: 2 });
  const acknowledgement = {
    kind: 'acknowledgement',
    term: 2,
    voter: B,
    commitIndex: 0,
    storageId: 2,
    isSeated: true,
  } as const;
  const catchUp = (matchIndex = 2) => step({ kind: 'logMessage', message: { ...acknowledgement, matchIndex } });
  /** Lets time pass, in which `b` answers every heartbeat. Returns all effects. */
  const wait = (ms: number): readonly RaftEffect[] => {
    const effects: RaftEffect[] = [];
    for (let round = 2; ms > 0; round++, ms -= started.timings.heartbeatIntervalMs) {
      started.clock.nowMs += started.timings.heartbeatIntervalMs;
      effects.push(...step({ kind: 'deadline' }));
      receive({ kind: 'heartbeatResponse', priority: 1, newLog: false, storageId: 2, ...common, round });
    }
    return effects;
  };
  return { ...started, catchUp, wait };
}

const TIMEOUT_NOW = expect.objectContaining({ to: B, message: expect.objectContaining({ kind: 'timeoutNow' }) });

test('a vote is written to the log, and is sent only when that write has finished', () => {
  const { step, receive } = start();
  expect(receive(voteRequest(1))).toMatchObject([
    { kind: 'write', write: 1, records: [{ kind: 'hardState', term: 2, votedFor: B }] },
    { kind: 'held' },
  ]);
  expect(step({ kind: 'written', write: 1 })).toMatchObject([{ kind: 'send', to: B, message: { granted: true } }]);
});

test('a candidate whose log lacks an entry is rejected', () => {
  const { step, receive } = start();
  receive(voteRequest(0));
  expect(step({ kind: 'written', write: 1 })).toMatchObject([{ kind: 'send', message: { granted: false } }]);
});

test('a vote whose write has failed is never sent, and is written again when the log has been reopened', () => {
  const { step, receive } = start();
  receive(voteRequest(1));
  expect(step({ kind: 'logFailed' })).toMatchObject([{ kind: 'report', code: 'LOG_WRITE_FAILED' }]);
  expect(step({ kind: 'logReopened', log: recoveredLogOf(A, ONE_ENTRY) })).toEqual([
    { kind: 'write', write: 1, records: [{ kind: 'hardState', term: 2, votedFor: B, grantMs: 500 }] },
  ]);
  expect(step({ kind: 'written', write: 1 })).toEqual([]);
});

test.each([
  ['is new while its directory is a learner, even with a term', 9, true],
  ['is not new once its directory is a voter', 1, false],
])('for the election, a log %s', (_claim, storageId, isNew) => {
  const { receive } = start({ ...recoveredLogOf(A, ONE_ENTRY), storageId });
  const request = { ...voteRequest(0), kind: 'preVoteRequest' } as Message;
  // A new log waits for the longest election timeout, and any other for the shortest.
  expect(receive(request)).toMatchObject([{ message: { retryAfterMs: isNew ? 500 : 0 } }]);
});

test('a leader whose log fails steps down in the same step', () => {
  const { group, step } = elect();
  expect(step({ kind: 'logFailed' })[0]).toMatchObject({ kind: 'stateChange', from: 'LEADER', reason: 'unfit' });
  expect(group.replicator).toBeUndefined();
});

test('in balancing, a successor needs the whole log, and an entry that was appended for the transfer', () => {
  const { group, step, catchUp } = elect();
  expect(step({ kind: 'transfer', to: B, isBalancing: true })).toMatchObject([
    { kind: 'write', records: [{ kind: 'entry', index: 3 }] },
  ]);
  expect(catchUp(2)).not.toContainEqual(TIMEOUT_NOW);
  expect(catchUp(3)).toContainEqual(TIMEOUT_NOW);
  expect([group.elector.state, group.isTransferring]).toEqual(['FOLLOWER', false]);
});

test.each<PostedRaftInput>([{ kind: 'transfer', to: B }, { kind: 'stepDown' }, { kind: 'canLead', canLead: false }])(
  '$kind waits until the successor has the whole log',
  (input) => {
    const { group, step, catchUp } = elect();
    expect([step(input), group.isTransferring]).toEqual([[], true]);
    expect(catchUp()).toContainEqual(TIMEOUT_NOW);
    expect([group.elector.state, group.isTransferring]).toEqual(['FOLLOWER', false]);
  },
);

test('a transfer expires if the successor stays behind, and the leader goes on', () => {
  const { group, step, wait, timings } = elect();
  step({ kind: 'transfer', to: B });
  expect(wait(timings.electionTimeoutMaxMs)).toContainEqual({ kind: 'transferExpired' });
  expect([group.elector.state, group.isTransferring]).toEqual(['LEADER', false]);
});

test('a leader steps down when the time is up, even if the successor stays behind', () => {
  const { group, step, wait, timings } = elect();
  step({ kind: 'transfer', to: B });
  step({ kind: 'stepDown' });
  expect(wait(timings.electionTimeoutMaxMs)).not.toContainEqual({ kind: 'transferExpired' });
  expect(group.elector.state).toBe('FOLLOWER');
});

test('a transfer to a voter that does not respond does not begin', () => {
  const { group, step } = elect();
  expect([step({ kind: 'transfer', to: C }), group.isTransferring]).toEqual([[], false]);
});

const READ = { kind: 'readRequest', from: C, origin: 3, serial: 1, byQuorum: false } as const;
const readResponsesIn = (effects: readonly RaftEffect[]) => effects.filter(({ kind }) => kind === 'answerRead');
const readResponse = (serial: number) => ({
  kind: 'answerRead',
  to: C,
  message: { kind: 'readAnswer', origin: 3, serial, index: 2 },
});
const readRound = (round: number) =>
  [B, C].map((to) => ({ kind: 'sendLog', to, message: { kind: 'readRound', term: 2, leader: A, round } }));

test('a new leader queues the newest read requests, and responds once, at its first commit', () => {
  const { step, catchUp } = elect();
  const serials = Array.from({ length: MAX_EARLY_READS + 1 }, (_, serial) => serial);
  for (const serial of serials) expect(step({ kind: 'logMessage', message: { ...READ, serial } })).toEqual([]);
  expect(readResponsesIn(catchUp())).toEqual(serials.slice(1).map(readResponse));
  expect(readResponsesIn(catchUp())).toEqual([]);
});

test('a queued quorum read still needs its round', () => {
  const { step, catchUp } = elect();
  step({ kind: 'logMessage', message: { ...READ, byQuorum: true } });
  const effects = catchUp();
  expect([readResponsesIn(effects), effects.slice(-2)]).toEqual([[], readRound(1)]);
  const message = { kind: 'readRoundAnswer', term: 2, voter: B, storageId: 2, round: 1 } as const;
  expect(step({ kind: 'logMessage', message })).toEqual([readResponse(1)]);
});

test('a read waits for the round in flight, and a probe does not', () => {
  const { step, catchUp } = elect();
  catchUp();
  const request = { ...READ, from: A, byQuorum: true };
  const effects = [false, false, true].map((isProbe) => step({ kind: 'read', request, isProbe }));
  expect(effects).toEqual([readRound(1), [], readRound(2)]);
});

// A host suspends the deadlines of leaderless groups. The timer would report an old one as a blocked event loop.
test('a comparison that is overdue gives no deadline in the past, and runs on the next deadline input', () => {
  const settings = settle(A, { cluster: { name: 'test', voters: VOTERS } });
  const group = new RaftGroup({ settings, rng: { next: () => 0 }, incarnation: 1, log: recoveredLogOf(A, ONE_ENTRY) });
  const comparison = group.attachMachine({
    machine: new ReplicatedState({ apply: () => 0 }, undefined, () => undefined),
    environment: { policy: { comparesLazily: false }, isReachable: () => true },
    ...{ queue: { applied: 1 }, database: undefined, incarnation: 1, compareChecksums: true, encodeVersion: undefined },
  });
  const step = (kind: 'start' | 'applied' | 'deadline', nowMs: number) => group.handle({ kind, nowMs, wallMs: nowMs });
  step('start', 0);
  comparison.applied(1);
  step('deadline', 0);
  expect(comparison.nextDeadlineMs).toBe(100);
  expect(step('applied', 300).nextDeadlineMs).toBe(300);
  const sent = step('deadline', 300).effects.filter((effect) => effect.kind === 'sendLog');
  expect(sent.filter(({ message }) => message.kind === 'comparison').map(({ to }) => to)).toEqual([B, C]);
});
