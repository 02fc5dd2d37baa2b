// Rule 29, bounds: memory stays bounded with a slow follower, a slow disk, and no quorum. A slow state machine is in
// test/replica/bounds.test.ts.
import { expect, test } from 'vitest';
import type { Replicator, ReplicatorInput } from '../../../../src/replica/core/replication/replicator.ts';
import { A, B, C, EMPTY_LOG, replicatorOf } from './one-replicator.ts';

const MIB = 1_048_576;
const PAYLOAD = new Uint8Array(MIB / 4);
const election = { term: 1, votedFor: A, leads: true };

/** Hands the replicator an input, and returns the payload bytes that it sends to each other node. */
function sentBytes(replicator: Replicator, input: ReplicatorInput): ReadonlyMap<string, number> {
  const bytes = new Map<string, number>();
  for (const effect of replicator.handle(input, election).effects) {
    if (effect.kind !== 'sendLog' || effect.message.kind !== 'appendRequest') continue;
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
  return { nowMs: 0, kind: 'logMessage', message: { ...message, ...seat } };
}

test('a leader without a quorum refuses proposals beyond 16 MiB, and takes them again when they are committed', () => {
  const leader = replicatorOf(A, EMPTY_LOG);
  leader.handle({ nowMs: 0, kind: 'tick' }, election);
  let taken = 0;
  while (!leader.isFull && taken < 1_000) {
    leader.handle({ nowMs: 0, kind: 'propose', payloads: [PAYLOAD] }, election);
    taken += 1;
  }
  expect(leader.isFull).toBe(true);
  expect(taken * PAYLOAD.length).toBeLessThanOrEqual(17 * MIB);
  leader.handle({ nowMs: 0, kind: 'written', write: taken + 1 }, election);
  leader.handle(acknowledged(B, taken + 1), election);
  expect(leader.isFull).toBe(false);
});

test('a follower that falls silent costs 4 MiB of messages, and no memory: its entries are read from the disk later', () => {
  const leader = replicatorOf(A, EMPTY_LOG);
  leader.handle({ nowMs: 0, kind: 'tick' }, election);
  leader.handle({ nowMs: 0, kind: 'written', write: 1 }, election);
  for (const voter of [B, C]) leader.handle(acknowledged(voter, 1), election);
  let toSilent = 0;
  for (let index = 2; index < 200; index++) {
    toSilent += sentBytes(leader, { nowMs: 0, kind: 'propose', payloads: [PAYLOAD] }).get(C) ?? 0;
    leader.handle({ nowMs: 0, kind: 'written', write: index }, election);
    leader.handle(acknowledged(B, index), election);
    expect(bytesInMemory(leader)).toBeLessThanOrEqual(9 * MIB);
  }
  expect(toSilent).toBeGreaterThan(0);
  expect(toSilent).toBeLessThanOrEqual(4 * MIB);
});

test('a follower takes all entries, also before it knows of a commit, and keeps 8 MiB of them in memory', () => {
  const follower = replicatorOf(B, EMPTY_LOG);
  const following = { term: 1, votedFor: undefined, leads: false };
  for (let index = 1; index < 200; index++) {
    const previous = { term: index === 1 ? 0 : 1, index: index - 1 };
    const entries = [{ index, term: 1, payload: PAYLOAD }];
    const message = { kind: 'appendRequest', term: 1, leader: A, previous, entries, commitIndex: 0 } as const;
    follower.handle({ nowMs: 0, kind: 'logMessage', message }, following);
    expect(follower.position.index).toBe(index);
    follower.handle({ nowMs: 0, kind: 'written', write: index }, following);
    expect(bytesInMemory(follower)).toBeLessThanOrEqual(9 * MIB);
  }
});

test.each([
  ['4 MiB that are not written', 5, 16],
  ['no more than it writes in about a second', 30, 4],
])('a follower with a slow disk holds %s, however far the others get ahead', (_what, stepMs, unwritten) => {
  const [leader, slow] = [replicatorOf(A, EMPTY_LOG), replicatorOf(C, EMPTY_LOG)];
  const following = { ...election, leads: false };
  let nowMs = 0;
  /** Hands one of the two an input, and delivers what they then say to each other. */
  const tell = (replicator: Replicator, input: ReplicatorInput): void => {
    const { effects } = replicator.handle({ ...input, nowMs }, replicator === leader ? election : following);
    for (const effect of effects) {
      if (effect.kind === 'load') {
        const entries = [{ index: effect.from, term: 1, payload: PAYLOAD }];
        tell(leader, { nowMs: 0, kind: 'loaded', to: effect.to, entries });
      } else if (effect.kind === 'sendLog' && effect.to !== B) {
        tell(effect.to === A ? leader : slow, { nowMs: 0, kind: 'logMessage', message: effect.message });
      }
    }
  };
  tell(leader, { nowMs: 0, kind: 'tick' });
  // Each write has one entry, so the number of a write is that of its entry.
  let written = 0;
  for (let index = 2; index < 200; index++) {
    nowMs += stepMs;
    tell(leader, { nowMs: 0, kind: 'propose', payloads: [PAYLOAD] });
    tell(leader, { nowMs: 0, kind: 'written', write: index });
    tell(leader, acknowledged(B, index));
    if (index % 10 === 0) tell(slow, { nowMs: 0, kind: 'written', write: ++written });
    expect((slow.position.index - written) * PAYLOAD.length).toBeLessThanOrEqual(4 * MIB);
  }
  expect([leader.commitIndex, slow.position.index]).toEqual([199, written + unwritten]);
});

test.each([
  ['all that are applied, written and copied', { applied: 4, write: 4, copied: 4 }, 0],
  ['none that is not applied', { applied: 3, write: 4, copied: 4 }, 1],
  ['none that is not written', { applied: 4, write: 2, copied: 4 }, 2],
  ['none that a follower lacks', { applied: 4, write: 4, copied: 1 }, 3],
])('of its entries in memory, a leader drops %s', (_which, { applied, write, copied }, kept) => {
  const leader = replicatorOf(A, EMPTY_LOG);
  leader.handle({ nowMs: 0, kind: 'tick' }, election);
  for (let index = 2; index <= 4; index++) leader.handle({ nowMs: 0, kind: 'propose', payloads: [PAYLOAD] }, election);
  leader.handle(acknowledged(B, 4), election);
  leader.handle(acknowledged(C, copied), election);
  leader.handle({ nowMs: 0, kind: 'written', write, applied }, election);
  expect(bytesInMemory(leader)).toBe(kept * PAYLOAD.length);
});

test('one read from the disk fills half of the window, in requests of the usual size', () => {
  const leader = replicatorOf(A, EMPTY_LOG);
  leader.handle({ nowMs: 0, kind: 'tick' }, election);
  leader.handle(acknowledged(C, 1), election);
  for (let index = 2; index < 40; index++) {
    leader.handle({ nowMs: 0, kind: 'propose', payloads: [PAYLOAD] }, election);
    leader.handle({ nowMs: 0, kind: 'written', write: index }, election);
  }
  leader.evict(39);
  const { effects } = leader.handle(acknowledged(C, 2), election);
  expect(effects).toContainEqual({ kind: 'load', to: C, from: 3, maxBytes: 2 * MIB });
  // The window also holds if a storage returns more than it was asked for.
  const entries = Array.from({ length: 30 }, (_, at) => ({ index: 3 + at, term: 1, payload: PAYLOAD }));
  const sent = leader.handle({ nowMs: 0, kind: 'loaded', to: C, entries }, election).effects;
  expect(sent.map(({ message }) => message.entries.length)).toEqual(Array(16).fill(1));
});
