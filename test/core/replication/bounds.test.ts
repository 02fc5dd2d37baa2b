// Rule 29, bounds: memory stays bounded with a slow follower, a slow disk, and no quorum. A slow state machine is in
// ../node/bounds.test.ts.
import { expect, test } from 'vitest';
import type { ReplicatorInput } from '../../../src/core/replication/replication-state.js';
import type { Replicator } from '../../../src/core/replication/replicator.js';
import { A, B, C, replicatorOf } from './one-replicator.js';

const MIB = 1_048_576;
const PAYLOAD = new Uint8Array(MIB / 4);
const EMPTY_LOG = { base: { term: 0, index: 0 }, positions: [] };
const election = { term: 1, votedFor: A, leads: true };
const context = { nowMs: 0, election };

/** Hands the replicator an input, and returns the payload bytes that it sends to each other node. */
function sentBytes(replicator: Replicator, input: ReplicatorInput): ReadonlyMap<string, number> {
  const bytes = new Map<string, number>();
  for (const effect of replicator.handle(input).effects) {
    if (effect.kind !== 'send' || effect.message.kind !== 'appendRequest') continue;
    const sum = effect.message.entries.reduce((all, { payload }) => all + payload.length, 0);
    bytes.set(effect.to, (bytes.get(effect.to) ?? 0) + sum);
  }
  return bytes;
}

/** The payload bytes of the entries that are in memory. */
function bytesInMemory(replicator: Replicator): number {
  for (let from = 1; from <= replicator.position.index; from++) {
    const entries = replicator.recent(from, Number.POSITIVE_INFINITY);
    if (entries !== undefined) return entries.reduce((sum, { payload }) => sum + payload.length, 0);
  }
  return 0;
}

function acknowledged(voter: typeof B, matchIndex: number): ReplicatorInput {
  const message = { kind: 'acknowledgement', term: 1, voter, matchIndex, commitIndex: 0 } as const;
  const seat = { storageId: voter === B ? 2 : 3, isSeated: true };
  return { ...context, kind: 'message', message: { ...message, ...seat } };
}

test('a leader without a quorum refuses proposals beyond 16 MiB, and takes them again when they are committed', () => {
  const leader = replicatorOf(A, EMPTY_LOG);
  leader.handle({ ...context, kind: 'look' });
  let taken = 0;
  while (leader.refusalOf(election) === undefined && taken < 1_000) {
    leader.handle({ ...context, kind: 'propose', payloads: [PAYLOAD] });
    taken += 1;
  }
  expect(leader.refusalOf(election)).toBe('busy');
  expect(taken * PAYLOAD.length).toBeLessThanOrEqual(17 * MIB);
  leader.handle({ ...context, kind: 'written', write: taken + 1 });
  leader.handle(acknowledged(B, taken + 1));
  expect(leader.refusalOf(election)).toBeUndefined();
});

test('a follower that falls silent costs 4 MiB of messages, and no memory: its entries are read from the disk later', () => {
  const leader = replicatorOf(A, EMPTY_LOG);
  leader.handle({ ...context, kind: 'look' });
  leader.handle({ ...context, kind: 'written', write: 1 });
  for (const voter of [B, C]) leader.handle(acknowledged(voter, 1));
  let toSilent = 0;
  for (let index = 2; index < 200; index++) {
    toSilent += sentBytes(leader, { ...context, kind: 'propose', payloads: [PAYLOAD] }).get(C) ?? 0;
    leader.handle({ ...context, kind: 'written', write: index });
    leader.handle(acknowledged(B, index));
    expect(bytesInMemory(leader)).toBeLessThanOrEqual(9 * MIB);
  }
  expect(toSilent).toBeGreaterThan(0);
  expect(toSilent).toBeLessThanOrEqual(4 * MIB);
});

test('a follower takes all entries, also before it knows of a commit, and keeps 8 MiB of them in memory', () => {
  const follower = replicatorOf(B, EMPTY_LOG);
  const following = { nowMs: 0, election: { term: 1, votedFor: undefined, leads: false } };
  for (let index = 1; index < 200; index++) {
    const previous = { term: index === 1 ? 0 : 1, index: index - 1 };
    const entries = [{ index, term: 1, payload: PAYLOAD }];
    const message = { kind: 'appendRequest', term: 1, leader: A, previous, entries, commitIndex: 0 } as const;
    follower.handle({ ...following, kind: 'message', message });
    expect(follower.position.index).toBe(index);
    follower.handle({ ...following, kind: 'written', write: index });
    expect(bytesInMemory(follower)).toBeLessThanOrEqual(9 * MIB);
  }
});

test('a follower with a slow disk holds 4 MiB that are not written, however far the others get ahead', () => {
  const [leader, slow] = [replicatorOf(A, EMPTY_LOG), replicatorOf(C, EMPTY_LOG)];
  const following = { ...election, leads: false };
  let nowMs = 0;
  /** Hands one of the two an input, and delivers what they then say to each other. */
  const tell = (replicator: Replicator, input: ReplicatorInput): void => {
    const { effects } = replicator.handle({ ...input, nowMs, election: replicator === leader ? election : following });
    for (const effect of effects) {
      if (effect.kind === 'load') {
        const entries = [{ index: effect.from, term: 1, payload: PAYLOAD }];
        tell(leader, { ...context, kind: 'loaded', to: effect.to, entries });
      } else if (effect.kind === 'send' && effect.to !== B) {
        tell(effect.to === A ? leader : slow, { ...context, kind: 'message', message: effect.message });
      }
    }
  };
  tell(leader, { ...context, kind: 'look' });
  // Each write has one entry, so the number of a write is that of its entry.
  let written = 0;
  for (let index = 2; index < 200; index++) {
    nowMs += 30;
    tell(leader, { ...context, kind: 'propose', payloads: [PAYLOAD] });
    tell(leader, { ...context, kind: 'written', write: index });
    tell(leader, acknowledged(B, index));
    if (index % 10 === 0) tell(slow, { ...context, kind: 'written', write: ++written });
    expect((slow.position.index - written) * PAYLOAD.length).toBeLessThanOrEqual(4 * MIB);
  }
  expect([leader.commitIndex, slow.position.index]).toEqual([199, written + 16]);
});

test.each([
  ['all that are applied, written and copied', { applied: 4, write: 4, copied: 4 }, 0],
  ['none that is not applied', { applied: 3, write: 4, copied: 4 }, 1],
  ['none that is not written', { applied: 4, write: 2, copied: 4 }, 2],
  ['none that a follower lacks', { applied: 4, write: 4, copied: 1 }, 3],
])('of its entries in memory, a leader drops %s', (_which, { applied, write, copied }, kept) => {
  const leader = replicatorOf(A, EMPTY_LOG);
  leader.handle({ ...context, kind: 'look' });
  for (let index = 2; index <= 4; index++) leader.handle({ ...context, kind: 'propose', payloads: [PAYLOAD] });
  leader.handle(acknowledged(B, 4));
  leader.handle(acknowledged(C, copied));
  leader.handle({ ...context, kind: 'written', write, applied });
  expect(bytesInMemory(leader)).toBe(kept * PAYLOAD.length);
});
