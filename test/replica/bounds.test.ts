// Rule 29, bounds: commands that wait are bounded, whatever they wait for.
import { afterEach, expect, test, vi } from 'vitest';
import type { ReplicaMessage } from '../../src/core/replication/messages.js';
import { RequestRouter } from '../../src/replica/requests/request-router.js';
import { UnappliedCommands } from '../../src/replica/requests/unapplied-commands.js';
import { SimulatedClock, seededRng } from '../../src/testing/index.js';
import { A, B, C, replicatorOf } from '../core/replication/one-replicator.js';

const MIB = new Uint8Array(1_048_576);

afterEach(() => void vi.restoreAllMocks());

/** Makes a replica whose two followers acknowledge each entry at once. It applies nothing by itself. */
function replica({ leads, isDiskSlow }: { readonly leads: boolean; readonly isDiskSlow: boolean }) {
  const clock = new SimulatedClock();
  const replicator = replicatorOf(A, { base: { term: 0, index: 0 }, positions: [] });
  const context = { nowMs: 0, election: { term: 1, votedFor: A, leads } };
  const sent: ReplicaMessage[] = [];
  const machine = { applied: 0 };
  replicator.handle({ ...context, kind: 'look' });
  const router = new RequestRouter({
    ...{ id: A, clock, rng: seededRng(1), timeoutMs: 1_000, readsByQuorum: false },
    election: () => context.election,
    leader: () => undefined,
    isHandingOver: () => false,
    replicator: () => replicator,
    applied: () => machine.applied,
    restored: () => 0,
    longestCommand: () => MIB.length,
    send: (_to, message) => void sent.push(message),
    append: (payloads) => {
      replicator.handle({ ...context, kind: 'propose', payloads });
      const matchIndex = replicator.position.index;
      if (!isDiskSlow) replicator.handle({ ...context, kind: 'written', write: matchIndex });
      for (const [at, voter] of [B, C].entries()) {
        const answer = { term: 1, voter, matchIndex, commitIndex: 0, storageId: at + 2, isSeated: true };
        replicator.handle({ ...context, kind: 'message', message: { kind: 'acknowledgement', ...answer } });
      }
    },
  });
  let serial = 0;
  /** Forwards commands of 1 MiB, and returns the number of those that are taken. */
  const forward = (count: number): number => {
    for (let left = count; left > 0; left--) {
      const batch = { origin: 1, serial: ++serial, appliedIndex: 0, timeMs: 0, commands: [MIB] };
      router.receive({ kind: 'proposal', from: B, batch });
    }
    return count - sent.splice(0).filter(({ kind }) => kind === 'refusal').length;
  };
  return { clock, router, replicator, machine, forward };
}

test.each([
  ['disk', true],
  ['state machine', false],
])('a leader with a slow %s is busy beyond 32 MiB, though its followers commit everything', (_what, isDiskSlow) => {
  const { forward, replicator, machine } = replica({ leads: true, isDiskSlow });
  expect(forward(40)).toBe(32);
  expect(replicator.commitIndex).toBe(33);
  machine.applied = 3;
  expect(forward(5)).toBe(2);
});

test('twin: if only uncommitted bytes are bounded, all that a slow disk has not written stays in memory', () => {
  vi.spyOn(UnappliedCommands.prototype, 'isFull').mockReturnValue(false);
  const { forward, replicator } = replica({ leads: true, isDiskSlow: true });
  expect(forward(40)).toBe(40);
  expect(replicator.recent(2, Number.POSITIVE_INFINITY)?.length).toBe(40);
});

test('a replica without a leader keeps 32 MiB of proposals, and has room again when they are given up', async () => {
  const { clock, router } = replica({ leads: false, isDiskSlow: false });
  for (let round = 0; round < 2; round++) {
    const codes = Array.from({ length: 34 }, () => router.propose(MIB, undefined).catch(({ code }) => code));
    await clock.advance(2_000);
    expect(await Promise.all(codes)).toEqual([...new Array(32).fill('NO_LEADER'), 'BUSY', 'BUSY']);
  }
});
