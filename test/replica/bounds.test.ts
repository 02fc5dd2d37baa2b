// Rule 29, bounds: commands that wait are bounded, whatever they wait for.

import { afterEach, expect, test, vi } from 'vitest';
import { Backpressure, UnappliedBytes } from '../../src/replica/capacity/backpressure.ts';
import type { ReplicaMessage } from '../../src/replica/core/replication/messages.ts';
import { standaloneEnvironment } from '../../src/replica/environment.ts';
import { ownLimits } from '../../src/replica/limits/limits.ts';
import { Proposals } from '../../src/replica/requests/proposals.ts';
import { Reads } from '../../src/replica/requests/reads.ts';
import { SimulatedClock } from '../../src/testing/index.ts';
import { A, B, C, EMPTY_LOG, replicatorOf } from './core/replication/one-replicator.ts';

const MIB = new Uint8Array(1_048_576);

afterEach(() => void vi.restoreAllMocks());

/** Makes a replica whose two followers acknowledge each entry at once. It applies nothing by itself. */
function replica({ leads, isDiskSlow }: { readonly leads: boolean; readonly isDiskSlow: boolean }) {
  const clock = new SimulatedClock();
  const replicator = replicatorOf(A, EMPTY_LOG);
  const step = (input: object) => replicator.handle({ nowMs: 0, ...input }, { term: 1, votedFor: A, leads });
  const sent: ReplicaMessage[] = [];
  const machine = { applied: 0, restored: 0 };
  step({ kind: 'tick' });
  const post = (proposal: object): void => {
    step(proposal);
    const matchIndex = replicator.position.index;
    if (!isDiskSlow) step({ kind: 'written', write: matchIndex });
    for (const [at, voter] of [B, C].entries()) {
      const answer = { term: 1, voter, matchIndex, commitIndex: 0, storageId: at + 2, isSeated: true };
      step({ kind: 'logMessage', message: { kind: 'acknowledgement', ...answer } });
    }
  };
  const deps = {
    ...{ limits: ownLimits(clock), environment: standaloneEnvironment(clock) },
    ...{ clock, origin: 9, timeoutMs: 1_000, queue: machine, loop: { post } },
    comparison: { awaitsVersions: false, takeReset: () => false },
    group: { replicator, elector: { term: 1, settings: { id: A }, isLeader: () => leads }, readIndex: () => undefined },
    channel: {
      maxDataBytes: MIB.length,
      expedite: () => undefined,
      send: (_to: unknown, message: ReplicaMessage) => void sent.push(message),
    },
  };
  const backpressure = new Backpressure({
    isOpaque: true,
    ...deps,
    electionTimeoutMinMs: 500,
    log: { isOpen: true },
    space: { shortage: 0, guard: {} },
  });
  const proposals = new Proposals({ ...deps, state: {}, backpressure, reads: new Reads(deps, 'lease') });
  let serial = 0;
  /** Forwards commands of 1 MiB, and returns the number of those that are taken. */
  const forward = (count: number): number => {
    for (let left = count; left > 0; left--) {
      const batch = { origin: 1, serial: ++serial, appliedIndex: 0, timeMs: 0, commands: [MIB] };
      proposals.receive({ kind: 'proposal', from: B, batch });
    }
    return count - sent.splice(0).filter(({ kind }) => kind === 'refusal').length;
  };
  return { clock, proposals, replicator, machine, forward };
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

test('mutant: if only uncommitted bytes are bounded, all that a slow disk has not written stays in memory', () => {
  vi.spyOn(UnappliedBytes.prototype, 'isFull').mockReturnValue(false);
  const { forward, replicator } = replica({ leads: true, isDiskSlow: true });
  expect(forward(40)).toBe(40);
  expect(replicator.recent(2, Number.POSITIVE_INFINITY)?.length).toBe(40);
});

test('a replica without a leader keeps 32 MiB of proposals, and has room again when they are given up', async () => {
  const { clock, proposals } = replica({ leads: false, isDiskSlow: false });
  for (let round = 0; round < 2; round++) {
    const codes = Array.from({ length: 34 }, () => proposals.propose(MIB, undefined).catch(({ code }) => code));
    await clock.advance(2_000);
    expect(await Promise.all(codes)).toEqual([...new Array(32).fill('NO_LEADER'), 'BUSY', 'BUSY']);
  }
});
