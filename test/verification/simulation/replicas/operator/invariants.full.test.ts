// Each invariant of the operator's worlds fails in a world that is broken on purpose, and each excuse has a limit.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { GraftError } from '../../../../../src/base/errors.ts';
import { Succession } from '../../../../../src/replica/core/raft/succession.ts';
import { ConfigurationExchange } from '../../../../../src/replica/core/replication/configuration-exchange.ts';
import { ReplicatedMap } from '../../../../../src/replica/index.ts';
import { SnapshotSender } from '../../../../../src/replica/snapshots/snapshot-sender.ts';
import { CALM_NETWORK } from '../../../../../src/testing/engine/plan.ts';
import { runScenario } from '../../../../../src/testing/engine/runner.ts';
import { EXCUSES } from './invariants.ts';
import { Ledger } from './ledger.ts';
import { OPERATOR_SCENARIO } from './scenario.ts';
import { Volume } from './volume.ts';

afterEach(() => void vi.restoreAllMocks());

function at(atMs: number, kind: string, whom = 'a') {
  return { atMs, kind, whom, via: whom, manner: 'once', forMs: 2_000, salt: 1 };
}

/** Runs three founders on a calm network. Resolves with the excuses that were needed, and the broken invariant. */
function outcomeOf(...schedule: readonly object[]): Promise<readonly string[]> {
  return outcomeWith({ schedule, alwaysNew: ['a', 'b', 'c'] });
}

async function outcomeWith(plan: object): Promise<readonly string[]> {
  const machines = ['a', 'b', 'c'].map((id) => ({ id, startsAs: 'founder' }));
  const calm = { network: CALM_NETWORK, maxSyncMs: 0, sparesQuorum: false, endsWithBlackout: false };
  const excuses: string[] = [];
  const { breach } = await runScenario(OPERATOR_SCENARIO, 1, {
    plan: (drawn) => ({ ...drawn, ...calm, machines, ...plan }),
    hearers: [{ hears: ['note'], hear: ({ text }) => text.startsWith('excused') && excuses.push(text) }],
  });
  return breach === undefined ? excuses : [...excuses, breach.invariant];
}

describe('a world notices', () => {
  const { set, snapshot } = ReplicatedMap.prototype;

  test('a write that is acknowledged and later missing', async () => {
    vi.spyOn(ReplicatedMap.prototype, 'set').mockImplementation(function (key, value, options) {
      const isDropped = this.peekAll().length > 3 && options.ttlMs === undefined;
      return set.call(this, isDropped ? 'other' : key, value, options);
    });
    expect(await outcomeOf()).toEqual(['no acknowledged write is lost']);
  });

  test('a key that expires early', async () => {
    vi.spyOn(ReplicatedMap.prototype, 'set').mockImplementation(function (key, value, { ttlMs }) {
      return set.call(this, key, value, { ttlMs: ttlMs && 500 });
    });
    expect(await outcomeOf()).toEqual(['no key expires early']);
  });

  test.each(['backUp', 'backUpStale'])('that %s delivers an old backup', async (call) => {
    let first: Promise<unknown> | undefined;
    vi.spyOn(ReplicatedMap.prototype, 'snapshot').mockImplementation(function () {
      first ??= snapshot.call(this);
      return first;
    });
    expect(await outcomeOf()).toEqual([]);
    first = undefined;
    expect(await outcomeOf(at(6_000, call))).toEqual(['a backup is complete']);
  });

  test('a backup that has all keys and does not verify', async () => {
    vi.spyOn(ReplicatedMap.prototype, 'snapshot').mockImplementation(async function* () {
      for await (const part of await snapshot.call(this)) yield part.subarray(1);
    });
    expect(await outcomeOf()).toEqual(['a backup is complete']);
  });

  test('a replica that refuses stale backups', async () => {
    vi.spyOn(ReplicatedMap.prototype, 'snapshot').mockRejectedValue(new GraftError('BUSY', 'the log is closed'));
    expect(await outcomeOf(at(4_000, 'backUpStale'))).toEqual(['a stale backup needs no disk']);
  });

  test('a recovered node that ignores a working cluster', async () => {
    vi.spyOn(Succession.prototype, 'onForeign').mockReturnValue({ kind: 'none' });
    expect(await outcomeOf(at(5_000, 'force', 'FOLLOWER'))).toEqual(['no cluster is replaced by accident']);
  });

  test('a replica that founds a cluster without graft init', async () => {
    const plan = { schedule: [], alwaysNew: ['a', 'c'], endsWithBlackout: true };
    expect(await outcomeWith(plan)).toEqual([]);
    vi.spyOn(ConfigurationExchange.prototype, 'mayFound').mockReturnValue(true);
    expect(await outcomeWith(plan)).toEqual(['no cluster is replaced by accident']);
  });

  test('replicas that found a cluster by default', async () => {
    const plan = { schedule: [], alwaysNew: [], endsWithBlackout: true };
    expect(await outcomeWith(plan)).toEqual([]);
    const { start } = ReplicatedMap;
    vi.spyOn(ReplicatedMap, 'start').mockImplementation((options) =>
      start.call(ReplicatedMap, { ...options, initialClusterState: options.initialClusterState ?? 'new' }),
    );
    expect(await outcomeWith(plan)).toEqual(['no cluster is replaced by accident']);
  });

  test('an intact directory that is called corrupt', async () => {
    const open = () => Promise.reject(new GraftError('LOG_CORRUPT', 'for no reason'));
    vi.spyOn(Volume.prototype, 'storage').mockReturnValueOnce({ format: 2, open });
    expect(await outcomeOf()).toEqual(['every error has a cause']);
  });

  test('a process that opens its log in a busy loop', async () => {
    vi.spyOn(ReplicatedMap, 'start').mockImplementationOnce(async ({ storage }) => {
      for (;;) await storage.open({ createStorageId: () => 1 });
    });
    expect(await outcomeOf()).toEqual(['reopening backs off']);
  });

  test('replicas that never catch up after a restore', async () => {
    vi.spyOn(SnapshotSender.prototype, 'begin').mockReturnValue();
    expect(await outcomeOf(at(6_000, 'restoreRunbook'))).toEqual(['the cluster commits after healing']);
  });
});

test('one failed disk of three needs no excuse, and two excuse a recovery but no loss', async () => {
  expect(await outcomeOf(at(4_000, 'failDisk'))).toEqual([]);
  expect(await outcomeOf(at(4_000, 'failDisk'), at(5_000, 'failDisk', 'b'))).toEqual([EXCUSES.majorityLost]);
});

describe('the ledger', () => {
  function createLedger() {
    const found: string[] = [];
    const record = (name: string) => void found.push(name);
    const ledger = new Ledger({ nowMs: 5_000, violate: record, excuse: record, note: () => undefined });
    ledger.elected(1, 'a');
    return { ledger, found };
  }

  test('excuses only the writes that a recovery did not have', () => {
    const { ledger, found } = createLedger();
    for (const key of ['kept', 'lost']) ledger.acknowledged(1, { key, calledAtMs: 0 });
    ledger.recovered(2, 'forced', new Set(['kept']));
    ledger.elected(2, 'a');
    ledger.beginRead()(2, 'a', new Set(['kept']));
    ledger.close();
    expect(found).toEqual(['forced']);
    ledger.beginRead()(2, 'a', new Set());
    expect(found).toEqual(['forced', 'no acknowledged write is lost']);
  });

  test('accepts no excuse for a key that is gone before its ttl', () => {
    const { ledger, found } = createLedger();
    ledger.acknowledged(1, { key: 'lock', calledAtMs: 1_000, ttlMs: 60_000 });
    ledger.beginRead()(1, 'a', new Set());
    expect(found).toEqual(['no key expires early']);
  });

  test.each([
    [[1, 2], []],
    [[1, 3], ['a change keeps a quorum that can write']],
  ])('judges a change to the directories %j, while 3 cannot write: %j', (storageIds, verdicts) => {
    const { ledger, found } = createLedger();
    const seatsOf = (ids: number[]) => ids.map((storageId) => ({ voter: `n${storageId}`, storageId }));
    for (const storageId of [1, 2]) ledger.markUsable(storageId);
    ledger.committed({ version: 1, isInForce: true, seats: seatsOf([1, 2, 3]) });
    ledger.appended({ version: 2, isInForce: true, seats: seatsOf(storageIds) }, 'n1');
    expect(found).toEqual(verdicts);
  });
});
