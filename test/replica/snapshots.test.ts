// Rule 28, snapshots, and rule 16, one owner.

import { expect, test, vi } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import { parseClusterName } from '../../src/base/names.ts';
import { IncomingSnapshots } from '../../src/replica/core/raft/snapshots/incoming-snapshots.ts';
import type { LogSnapshot } from '../../src/replica/core/replication/log.ts';
import type { SnapshotPart, SnapshotProgress } from '../../src/replica/core/replication/messages.ts';
import { ReplicationState } from '../../src/replica/core/replication/replication-state.ts';
import { ownLimits } from '../../src/replica/limits/limits.ts';
import { ReplicaLog, readContent } from '../../src/replica/log/replica-log.ts';
import { SnapshotTaker } from '../../src/replica/snapshots/snapshots.ts';
import { snapshotStreamsOf, writeSnapshot } from '../../src/replica/storage/snapshot-streams.ts';
import { encodeStateHeader } from '../../src/replica/wire/codec.ts';
import { SimulatedLogStorage } from '../../src/testing/disk/simulated-log-storage.ts';
import { SimulatedClock, seededRng } from '../../src/testing/index.ts';
import { entry, LogUser } from '../../src/testing/log-storage-suite/bench.ts';
import { joinChunks } from '../support/snapshot-files.ts';
import { A, B, EMPTY_LOG, replicatorOf } from './core/replication/one-replicator.ts';
import { mutate } from './persistent/ledger.ts';
import { snapshotEnd, withPersistence } from './snapshot-ends.ts';

const nothing = (): undefined => undefined;
const NOBODY_BEHIND = { neededAfter: () => Number.POSITIVE_INFINITY };
const HEADER = encodeStateHeader({ timeMs: 0, commandIndex: 0, recentProposals: [], voters: undefined });

/** Stand-ins for the rest of a replica in term 2. */
function depsOf(id: typeof A, clock: SimulatedClock) {
  return {
    clock,
    environment: { isReachable: () => true },
    limits: ownLimits(clock),
    group: {
      elector: { term: 2, settings: { id } },
      replicator: { commitIndex: 0, termOf: () => 1, progressOf: () => ({}), isTermDurable: () => true },
    },
    loop: { post: nothing },
    channel: { send: nothing },
    queue: { applied: 7, replace: async () => undefined, betweenEntries: async (action: () => unknown) => action() },
    reporter: { report: nothing },
  };
}

async function openLog() {
  const [clock, rng] = [new SimulatedClock(), seededRng(1)];
  const storage = new SimulatedLogStorage({ owner: { cluster: parseClusterName('owners'), id: B }, rng });
  const log = new ReplicaLog({ storage, id: B, voters: [A, B], rng, timers: clock });
  await log.open(() => ({ logWritten: nothing, logFailed: nothing, logReopened: nothing, logCorrupt: nothing }));
  return { clock, log };
}

test('a snapshot from a new leader is not written before the term of that leader is', async () => {
  const { clock, log } = await openLog();
  const deps = depsOf(B, clock);
  const replicator = replicatorOf(B, EMPTY_LOG);
  const receiver = snapshotEnd({ ...deps, group: { ...deps.group, replicator }, log });
  const data = joinChunks([HEADER]);
  const whole = { last: { term: 2, index: 7 }, length: data.length, offset: 0, data };
  for (const input of [{ kind: 'tick' }, { kind: 'saveHardState' }, { kind: 'written', write: 1 }]) {
    expect(log.snapshot).toBeUndefined();
    replicator.handle({ nowMs: 0, ...input }, { term: 2, votedFor: undefined, leads: false });
    receiver.receive({ kind: 'snapshotPart', term: 2, leader: A, ...whole });
    await clock.advance(1);
  }
  expect(log.snapshot?.index).toBe(7);
});

test('mutant: with a snapshot of term 2 in a log of term 1, a late request of term 1 takes the position back', () => {
  const follower = replicatorOf(B, { base: { term: 2, index: 7 }, positions: [] });
  const entries = [7, 8].map((index) => ({ term: 1, index, payload: new Uint8Array() }));
  const request = { term: 1, leader: A, previous: { term: 1, index: 6 }, entries, commitIndex: 0 };
  const election = { term: 1, votedFor: A, leads: false };
  follower.handle({ nowMs: 0, kind: 'logMessage', message: { kind: 'appendRequest', ...request } }, election);
  expect(follower.position).toEqual({ term: 1, index: 8 });
});

test.each([
  ['a state in 100 chunks delays heartbeats for 5 ms at a time', 100, 5],
  ['mutant: the same state in one chunk delays them for all of its 100 ms', 1, 100],
])('%s', async (_claim, count, longestMs) => {
  const { clock, log } = await openLog();
  const turnsMs: number[] = [];
  let spentMs = 0;
  function* capture(): Iterable<Uint8Array> {
    for (let at = 0; at < count; at++) {
      spentMs += 100 / count;
      yield new Uint8Array(1);
    }
  }
  const afterPendingInput = (callback: () => void) => {
    turnsMs.push(spentMs);
    return clock.afterPendingInput(callback);
  };
  const slowClock = { nowMs: () => spentMs, afterPendingInput };
  const taker = new SnapshotTaker(
    withPersistence({
      ...depsOf(B, clock),
      log,
      state: { capture: () => Object.assign(capture(), { close: nothing }) },
      clock: slowClock,
    }),
    1_000,
    NOBODY_BEHIND,
  );
  await Promise.all([taker.take(), clock.advance(1)]);
  expect(turnsMs).toEqual(Array.from({ length: 100 / longestMs }, (_, at) => (at + 1) * longestMs));
  expect(log.snapshot?.index).toBe(7);
});

test('a snapshot that cannot be saved is not sent again for ten seconds', async () => {
  const clock = new SimulatedClock();
  const state = joinChunks([HEADER, new Uint8Array(5_000_000)]);
  const readSnapshot = async () => ({ term: 1, index: 9, state });
  let isDiskFull = true;
  let installed = 0;
  let sentBytes = 0;
  const receiver = snapshotEnd({
    ...depsOf(B, clock),
    channel: { send: (_to: unknown, progress: SnapshotProgress) => sender.receive(progress) },
    stepReplicator: () => installed++,
    log: {
      snapshots: snapshotStreamsOf({
        saveSnapshot: async () => (isDiskFull ? Promise.reject(new Error('disk full')) : undefined),
        readSnapshot,
      }),
    },
  });
  const send = (_to: unknown, part: SnapshotPart): void => {
    sentBytes += part.data.length;
    receiver.receive(part);
  };
  const sender = snapshotEnd({
    ...depsOf(A, clock),
    channel: { send, maxDataBytes: 1_000_000 },
    log: { snapshots: snapshotStreamsOf({ readSnapshot }) },
    // A leader tries again as soon as it finds that the follower still lacks entries.
    stepReplicator: ({ kind, index }) =>
      kind === 'snapshotSent' && (index ?? clock.setTimer(100, () => sender.begin(B))),
  });
  sender.begin(B);
  await clock.advance(9_900);
  expect(sentBytes).toBeGreaterThanOrEqual(state.length);
  expect(sentBytes).toBeLessThan(2 * state.length);
  isDiskFull = false;
  await clock.advance(2_000);
  expect(installed).toBe(1);
});

test.each([
  ['the log is kept for a follower that is catching up', 8_000, 3],
  ['but not beyond eight times snapshotAfterBytes', 8_001, 5],
])('%s', async (_claim, diskBytes, upTo) => {
  const dropped: number[] = [];
  const log = {
    ...{ diskBytes, snapshot: { index: 5, bytes: 10 }, dropPrefix: async (index: number) => dropped.push(index) },
    snapshots: snapshotStreamsOf({ saveSnapshot: async () => undefined }),
  };
  const deps = {
    ...depsOf(A, new SimulatedClock()),
    log,
    state: { capture: () => Object.assign([HEADER], { close: nothing }) },
  };
  await new SnapshotTaker(withPersistence(deps), 1_000, { neededAfter: () => 3 }).take();
  expect(dropped).toEqual([upTo]);
});

test('a compaction that waits for a failed log reaches the core after the reopened log (replica seed 16298)', async () => {
  const [clock, rng] = [new SimulatedClock(), seededRng(1)];
  const storage = new SimulatedLogStorage({ owner: { cluster: parseClusterName('owners'), id: A }, rng });
  const open = vi.spyOn(storage, 'open');
  const log = new ReplicaLog({ storage, id: A, voters: [A, B], rng, timers: clock });
  const posted: unknown[] = [];
  const logReopened = () => posted.push({ kind: 'logReopened' });
  await log.open(() => ({ logWritten: nothing, logFailed: nothing, logReopened, logCorrupt: nothing }));
  await writeSnapshot(log.snapshots, { term: 1, index: 5 }, [joinChunks([HEADER])]);
  const deps = {
    ...depsOf(A, clock),
    log,
    loop: { post: (input: unknown) => posted.push(input) },
    state: { capture: () => Object.assign([HEADER], { close: nothing }) },
  };
  // Called between the end of the snapshot and the compaction.
  const neededAfter = () => {
    open.mock.calls[0]?.[0].failed(new GraftError('LOG_WRITE_FAILED', 'no space left'));
    return Number.POSITIVE_INFINITY;
  };
  await new SnapshotTaker(withPersistence(deps), 1_000, { neededAfter }).take();
  // In the other order the core would rebuild its view with entries that are then removed, and keep trying to send them.
  expect(posted).toEqual([{ kind: 'logReopened' }, { kind: 'compact', upTo: 5 }]);
  await log.close();
});

/** Sends a snapshot whose first reading has a wrong byte, which the leader's storage detects only at the end. */
async function transferAfterBadRead(onTheWire: (part: SnapshotPart) => SnapshotPart) {
  const clock = new SimulatedClock();
  const state = joinChunks([HEADER, new Uint8Array(100_000)]);
  let readings = 0;
  async function* read(): AsyncGenerator<Uint8Array> {
    const isBad = ++readings === 1;
    yield Uint8Array.from(state.subarray(0, 90_000)).fill(isBad ? 1 : 0, 1_000, 1_001);
    if (isBad) throw new Error('its checksum does not match');
    yield state.subarray(90_000);
  }
  const saved: LogSnapshot[] = [];
  const reported: string[] = [];
  const stored = { saveSnapshot: async (snapshot) => void saved.push(snapshot), readSnapshot: async () => saved[0] };
  const receiver = snapshotEnd({
    ...depsOf(B, clock),
    channel: { send: (_to: unknown, progress: SnapshotProgress) => sender.receive(progress) },
    log: { snapshots: snapshotStreamsOf(stored) },
    reporter: { report: ({ code }) => reported.push(code) },
  });
  const sender = snapshotEnd({
    ...depsOf(A, clock),
    channel: { send: (_to: unknown, part) => receiver.receive(onTheWire(part)), maxDataBytes: 20_000 },
    log: { snapshots: { open: async () => ({ term: 1, index: 9, bytes: state.length, read, close: nothing }) } },
    stepReplicator: ({ kind, index }) =>
      kind === 'snapshotSent' && (index ?? clock.setTimer(100, () => sender.begin(B))),
  });
  sender.begin(B);
  await clock.advance(30_000);
  return { areIntact: saved.map((snapshot) => Buffer.compare(snapshot.state, state) === 0), reported };
}

test('a resumed transfer does not install bytes that the leader has misread, and starts over', async () => {
  expect(await transferAfterBadRead((part) => part)).toEqual({ areIntact: [true], reported: ['MALFORMED_MESSAGE'] });
});

test('mutant: without the checksum in the last part, the follower installs them', async () => {
  const result = await transferAfterBadRead((part) => ({ ...part, checksum: undefined }));
  expect(result).toEqual({ areIntact: [false], reported: [] });
});

/**
 * A transfer of entry 9 in term 2 stalls halfway, and another one follows with the same rows in the opposite order.
 * Returns the order of the rows in each snapshot that the follower has saved.
 */
async function transferAfterStall({ term = 2, index = 9, rowBytes = 50_000, hasChecksum = false }) {
  const clock = new SimulatedClock();
  const saved: LogSnapshot[] = [];
  const reported: string[] = [];
  const stored = { saveSnapshot: async (snapshot) => void saved.push(snapshot), readSnapshot: async () => saved[0] };
  const [own, leaders] = [depsOf(B, clock), depsOf(A, clock)];
  const receiver = snapshotEnd({
    ...own,
    channel: { send: (_to: unknown, progress: SnapshotProgress) => sender.receive(progress) },
    log: { snapshots: snapshotStreamsOf(stored) },
    reporter: { report: ({ code }) => reported.push(code) },
  });
  const stateOf = (rows: string, bytes: number) =>
    joinChunks([HEADER, ...[...rows].map((row) => Buffer.alloc(bytes, row))]);
  const send = (_to: unknown, part) => receiver.receive(hasChecksum ? part : { ...part, checksum: undefined });
  const sender = snapshotEnd({
    ...leaders,
    channel: { send, maxDataBytes: 20_000 },
    log: {
      snapshots: snapshotStreamsOf({
        readSnapshot: async () => ({ term: 1, index, state: stateOf('yx', rowBytes) }),
      }),
    },
  });
  const half = { length: stateOf('xy', 50_000).length, offset: 0, data: stateOf('x', 50_000) };
  receiver.receive({ kind: 'snapshotPart', term: 2, leader: A, last: { term: 1, index: 9 }, ...half });
  await clock.advance(1);
  for (const { group } of [own, leaders]) group.elector.term = term;
  await clock.advance(3_000);
  sender.begin(B);
  await clock.advance(1_000);
  return { rows: saved.map(({ state }) => String.fromCharCode(state.at(1_000), state.at(-1))), reported };
}

test.each([
  ['terms', { term: 3 }],
  ['entries', { index: 10 }],
  ['lengths', { rowBytes: 50_001 }],
])('parts of snapshots with different %s are not combined', async (_what, next) => {
  expect(await transferAfterStall(next)).toEqual({ rows: ['yx'], reported: [] });
});

test.each([
  ['terms, a leader of release 0.2 leaves one row twice and the other lost', { term: 3 }, ['xx'], []],
  [
    'terms, only the checksum of a later release prevents that',
    { term: 3, hasChecksum: true },
    [],
    ['MALFORMED_MESSAGE'],
  ],
  ['entries, a row is lost too', { index: 10 }, ['xx'], []],
])('mutant: if parts are combined across %s', async (_harm, next, rows, reported) => {
  const { isPartOf } = IncomingSnapshots.prototype;
  mutate(IncomingSnapshots, 'isPartOf', (known, part) => isPartOf(Object.assign(known, next), part));
  expect(await transferAfterStall(next)).toEqual({ rows, reported });
});

test.each([
  ["a former leader's late snapshot does not replace a log that was compacted beyond it", false, 8],
  ['mutant: if it ignores its commit index, the follower loses the later entries', true, 5],
])('%s', (_claim, isMutant, lastIndex) => {
  const follower = replicatorOf(B, { base: { term: 2, index: 7 }, positions: [] });
  const election = { term: 2, votedFor: A, leads: false };
  const entries = [{ term: 2, index: 8, payload: new Uint8Array() }];
  const request = { term: 2, leader: A, previous: { term: 2, index: 7 }, entries, commitIndex: 8 };
  follower.handle({ nowMs: 0, kind: 'logMessage', message: { kind: 'appendRequest', ...request } }, election);
  const { install } = ReplicationState.prototype;
  if (isMutant) {
    mutate(ReplicationState, 'install', function (last, voters) {
      this.commitIndex = 0;
      install.call(this, last, voters);
    });
  }
  follower.handle({ nowMs: 0, kind: 'installed', last: { term: 1, index: 5 }, voters: undefined }, election);
  expect(follower.position.index).toBe(lastIndex);
});

test.each([
  ['trimming before a received snapshot has replaced the log leaves the proof that the log conflicts', 'trim'],
  ['so does a compaction that keeps no entries', 'take'],
  ['mutant: without the entry of the snapshot, a restart keeps the conflicting entries after it', 'mutant'],
])('%s', async (_claim, action) => {
  const isMutant = action === 'mutant';
  const owner = { cluster: parseClusterName('owners'), id: B };
  const user = await LogUser.open(new SimulatedLogStorage({ owner, rng: seededRng(1), segmentBytes: 4_096 }));
  const { log } = user;
  for (let index = 1; index <= 9; index++) await user.write(entry(index, 1));
  await log.saveSnapshot({ term: 2, index: 7, state: joinChunks([HEADER]) });
  Object.assign(log, { isSnapshotIntact: async () => true });
  const state = { capture: () => ({ close: nothing }) };
  const taker = new SnapshotTaker(
    withPersistence({ ...depsOf(B, new SimulatedClock()), log, state }),
    1_000,
    NOBODY_BEHIND,
  );
  await (isMutant ? log.dropPrefix(7) : taker[action](action === 'trim' ? 'lastEntry' : 'forFollowers'));
  expect(log.firstIndex).toBe(isMutant ? 8 : 7);
  expect((await readContent(log, await snapshotStreamsOf(log).open())).log.isRestarted).toBe(!isMutant);
});
