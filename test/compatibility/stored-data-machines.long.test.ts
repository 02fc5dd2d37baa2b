// Checkpoints, holds, quarantines and moved deadlines of replicas, as release 0.4 wrote them.
import { readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import {
  forceNewCluster,
  PersistentStateMachine,
  Replica,
  ReplicaHost,
  ReplicatedMap,
} from '../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.ts';
import {
  afterRestore,
  afterStart,
  EVENTUALLY,
  expectToContinue,
  Running,
  SAMPLES_D0B6A89,
  setWallClock,
  UnpackedSample,
  withoutDue,
} from './stored-data-fixtures.ts';

const TIMINGS = { electionTimeoutMinMs: 300, electionTimeoutMaxMs: 400, heartbeatIntervalMs: 50 };

const optionsOf = (files: UnpackedSample, name: string, id: string, network = new MemoryNetwork()) => ({
  id,
  cluster: { name, voters: [id] },
  directory: files.path(id),
  rpc: new MockRpcDriver(network),
  timings: TIMINGS,
  timeoutMs: EVENTUALLY.timeout,
});

/** Opens a stored database, and keeps later changes in memory. */
class StoredRows extends PersistentStateMachine<string, number> {
  readonly #files: UnpackedSample;
  rows = [];
  rowsAtOpen = 0;

  constructor(files: UnpackedSample) {
    super();
    this.#files = files;
  }

  open(id) {
    const { rows, bookmark } = JSON.parse(readFileSync(this.#files.path(`${id}.json`), 'utf8'));
    this.rows = rows;
    this.rowsAtOpen = rows.length;
    return bookmark;
  }

  transaction = (applyBatch) => void applyBatch();
  apply = (text, { index, timeMs }) => this.rows.push({ text, index, timeMs });
  snapshot = () => expect.unreachable('a single voter sends no snapshot');
  restore = () => expect.unreachable('the stored database was not recognised');
  sync() {}
  close() {}
}

describe('Replicas of 0.4', () => {
  setWallClock(SAMPLES_D0B6A89.held.clockMs);

  test.concurrent('find their databases, also in groups, and apply only the command that these lack', async () => {
    const sample = SAMPLES_D0B6A89.persistent;
    await using files = await UnpackedSample.of(sample);
    const start = (options) => Replica.start({ ...options, machine: new StoredRows(files) });
    await using single = await start(optionsOf(files, 'books', 'a'));
    await using host = await ReplicaHost.start({ ...optionsOf(files, 'banks', 'h'), start, deleteDatabase: () => {} });
    for (const [name, expected] of Object.entries(sample.machines)) {
      const replica = name === 'single' ? single : await host.open(name, { create: false });
      expect(await replica.read(({ rows, rowsAtOpen }) => ({ rows, rowsAtOpen })), name).toEqual(expected);
      expect(await replica.propose('next')).toBe(expected.rows.length + 1);
    }
  });

  test.concurrent('stay held until they are forced, and then have their entries', async () => {
    const sample = SAMPLES_D0B6A89.held;
    await using files = await UnpackedSample.of(sample);
    {
      await using held = await ReplicatedMap.start(optionsOf(files, sample.cluster, 'z'));
      await setTimeout(4 * TIMINGS.electionTimeoutMaxMs);
      expect([held.status().replica.isHeld, held.replica.election.isLeader()]).toEqual([true, false]);
    }
    await forceNewCluster({ directory: files.path('z') });
    await using map = await ReplicatedMap.start(optionsOf(files, sample.cluster, 'z'));
    expect(withoutDue((await map.list()).entries)).toEqual(afterStart(afterRestore(sample.entries)));
    expect(await map.get('due/before'), 'time has stood still').toBe(1);
  });

  test.concurrent('stay quarantined until their code is corrected, and refuse a replaced directory', async () => {
    const sample = SAMPLES_D0B6A89.verdicts;
    await using files = await UnpackedSample.of(sample);
    const network = new MemoryNetwork();
    const start = (id: string, { path = id, factor = 1 } = {}) => {
      let sum = 0;
      const apply = (amount: number) => {
        sum += factor * amount;
        return sum;
      };
      return Replica.start({
        ...optionsOf(files, sample.cluster, id, network),
        cluster: { name: sample.cluster, voters: ['a', 'b', 'c'] },
        directory: files.path(path),
        machine: { apply, stateChecksum: () => sum, snapshot: () => [], restore: () => expect.unreachable() },
      });
    };
    await expect(start('c', { factor: 2 })).rejects.toMatchObject({ code: 'REPLICA_DIVERGED' });
    for (const id of ['a', 'b', 'c']) {
      await using alone = await start(id);
      expect(alone.status(), id).toMatchObject({ term: 2, replica: { lastIndex: 8, role: 'voter' } });
    }

    await using replicas = new Running();
    for (const id of ['a', 'c']) replicas.add(await start(id));
    {
      await using former = await start('b', { path: 'former/b' });
      await vi.waitUntil(() => former.status().state === 'CLOSED', EVENTUALLY);
    }
    await expect(start('b', { path: 'former/b' })).rejects.toMatchObject({ code: 'VOTER_REPLACED' });
    replicas.add(await start('b'));
    for (const replica of replicas.all)
      expect(await replica.read((machine) => machine.stateChecksum())).toBe(sample.sum);
  });
});

describe('A map of 0.4 whose clock was set forward', () => {
  const sample = SAMPLES_D0B6A89['map-3'];
  setWallClock(sample.clockMs);

  test('keeps its random versions and its moved deadlines', async () => {
    await using files = await UnpackedSample.of(sample);
    await using map = await ReplicatedMap.start(optionsOf(files, sample.cluster, 'a'));
    expect(withoutDue((await map.list()).entries)).toEqual(afterStart(sample.entries));
    expect([await map.get('due/before'), await map.get('due/after')], 'time has stood still').toEqual([1, 1]);
    await expectToContinue(map, sample);
  });
});
