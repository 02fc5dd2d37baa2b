// State machines, codecs, storages, drivers and hooks are the user's code. Their mistakes must lose nothing that was
// acknowledged, and must not be reported as INTERNAL.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { withHiddenGrant } from '../../../src/replica/core/replication/log.ts';
import { Replica } from '../../../src/replica/index.ts';
import { ApplyQueue } from '../../../src/replica/machine/apply-queue.ts';
import { ReplicatedState } from '../../../src/replica/machine/replicated-state.ts';
import { Reads } from '../../../src/replica/requests/reads.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { MemoryNetwork, MockRpcDriver, seededRng } from '../../../src/testing/index.ts';
import { streamOf } from '../../support/snapshot-files.ts';
import { ReplicaProcesses } from './replica-processes.ts';
import { Tally } from './simulated-replicas.ts';

afterEach(() => void vi.restoreAllMocks());

const OWN = new Error('a mistake of the user');
const fail = () => {
  throw OWN;
};
const count = ({ commands }) => commands;
const tallyWith = (methods) => Object.assign(new Tally(), methods);

/** A cluster of one replica, which can be started several times on one disk. */
function lone(segmentBytes?: number) {
  const world = new ReplicaProcesses();
  const { clock } = world;
  const owner = { cluster: parseClusterName('lone'), id: parseNodeId('a') };
  const storage = new SimulatedLogStorage({ owner, rng: seededRng(1), segmentBytes });
  const errors = [];
  let starts = 0;
  const start = (more = {}) => {
    const rpc = new MockRpcDriver(new MemoryNetwork({ clock }));
    const handler = { asyncError: (error) => void errors.push(error) };
    const options = { cluster: { name: 'lone', voters: ['a'] }, id: 'a', rpc, storage, clock, handler };
    return world.settled(Replica.start({ ...options, rng: seededRng(++starts), machine: new Tally(), ...more }));
  };
  /** Leaves two commands in a snapshot, and one after it. */
  const fill = async (more = {}) => {
    const replica = await start(more);
    await world.settled(Promise.all([replica.propose('one'), replica.propose('two')]));
    await world.settled(replica.takeSnapshot());
    await world.settled(replica.propose('three'));
    await world.settled(replica.close());
  };
  /** The storage, with some properties of its open log replaced. */
  const storageWith = (changes) => ({
    format: 2,
    async open(ports) {
      const log = await storage.open(ports);
      // By default it lacks the optional `snapshotStreams`.
      const changed = { snapshotStreams: undefined, ...changes(log, ports) };
      for (const [name, value] of Object.entries(changed)) Object.defineProperty(log, name, { value });
      return log;
    },
  });
  return { world, errors, start, fill, storageWith };
}

/** Its restore() clears the state, and fills it after 3 seconds. */
function slowTally(clock) {
  return tallyWith({
    async restore(chunks) {
      this.commands = -1;
      await new Promise((resolve) => clock.setTimer(3_000, resolve));
      Tally.prototype.restore.call(this, chunks);
    },
  });
}

describe('an async restore()', () => {
  async function commandsAfterRestart(): Promise<number> {
    const { world, start, fill } = lone();
    await fill();
    const replica = await start({ machine: slowTally(world.clock) });
    await world.clock.advance(3_100);
    return await world.settled(replica.read(count));
  }

  test('is awaited before later commands are applied', async () => {
    expect(await commandsAfterRestart()).toBe(3);
  });

  test('mutant: if it is not, it overwrites an acknowledged command', async () => {
    const { restore } = ReplicatedState.prototype;
    vi.spyOn(ReplicatedState.prototype, 'restore').mockImplementation(async function (chunks) {
      const all = [];
      for await (const chunk of chunks) all.push(chunk);
      void restore.call(this, streamOf(all));
    });
    expect(await commandsAfterRestart()).toBe(2);
  });

  test('that hangs does not hold up a start that is aborted', async () => {
    const { world, start, fill } = lone();
    await fill();
    const abort = new AbortController();
    world.clock.setTimer(100, () => abort.abort(OWN));
    const machine = tallyWith({ restore: () => new Promise(() => undefined) });
    await expect(start({ machine, signal: abort.signal })).rejects.toBe(OWN);
    expect(await world.settled((await start()).read(count))).toBe(3);
  });
});

describe('a restoreStream()', () => {
  const CHUNK = new Uint8Array(400_000);
  const large = (methods = {}) => tallyWith({ snapshot: () => Array(8).fill(CHUNK), restore: fail, ...methods });

  /** Starts from a snapshot of several pieces. `onPiece` is called before each is read from the disk. */
  async function startWith(restoreStream, onPiece = () => undefined) {
    // With short segments, the snapshot would take hundreds of writes, and the simulated disk copies the file at each.
    const { start, fill, storageWith } = lone(1_048_576);
    await fill({ machine: large() });
    const storage = storageWith(({ snapshotStreams }) => {
      const watched = (reader) => ({
        ...reader,
        async *read() {
          for await (const piece of reader.read()) {
            onPiece();
            yield piece;
          }
        },
      });
      return { snapshotStreams: { open: () => snapshotStreams.open().then(watched) } };
    });
    return await start({ machine: large({ restoreStream }), storage });
  }

  test('is used in place of restore(), and gets each chunk as soon as it has been read', async () => {
    let pieces = 0;
    const seen = [];
    await startWith(
      async (chunks) => {
        for await (const chunk of chunks) seen.push([chunk.length, pieces]);
      },
      () => pieces++,
    );
    // The first piece was also read when the log was opened.
    expect(seen).toEqual([2, 2, 3, 3, 3, 4, 4, 5].map((read) => [CHUNK.length, read]));
  });

  test('that swallows a read error does not leave the replica with a part of the state', async () => {
    let pieces = 0;
    const swallow = async (chunks) => {
      try {
        for await (const _chunk of chunks);
      } catch {}
    };
    const started = startWith(swallow, () => ++pieces === 3 && fail());
    await expect(started).rejects.toMatchObject({ code: 'LOG_READ_FAILED', cause: OWN });
  });

  test.each([
    ['rejects', async () => fail(), 'a mistake of the user'],
    ['returns no promise', () => undefined, 'must be async'],
  ])('that %s fails the start', async (_how, restoreStream, text) => {
    const error = { code: 'STATE_MACHINE_FAILED', message: expect.stringContaining(text) };
    await expect(startWith(restoreStream)).rejects.toMatchObject(error);
  });
});

describe("a follower that restores the leader's snapshot", () => {
  /** Lets a follower fall behind the leader's log. */
  async function fallBehind(machineOf) {
    const { world, leader, followers } = await ReplicaProcesses.start();
    await world.settled(followers[0].replica.close());
    const machine = machineOf(world.clock);
    const follower = await world.add(followers[0].id, { storage: followers[0].storage, machine });
    await world.until(() => machine.commands === 1);
    world.cut([follower], [leader], ['log']);
    for (const command of ['second', 'third']) {
      await world.settled(leader.replica.propose(command));
      await world.settled(leader.replica.takeSnapshot());
    }
    world.connect([follower], [leader], ['log']);
    return { world, leader, follower, machine };
  }

  async function readDuringRestore() {
    const { world, leader, follower, machine } = await fallBehind(slowTally);
    await world.until(() => machine.commands === -1);
    const snapshot = vi.spyOn(machine, 'snapshot').mockImplementation(function () {
      expect(this.commands).not.toBe(-1);
      return Tally.prototype.snapshot.call(this);
    });
    const taken = follower.replica.takeSnapshot();
    // The leader's answer to a read may be older than the snapshot that overtakes it.
    vi.spyOn(Reads.prototype, 'readIndex').mockResolvedValueOnce(1);
    const read = await world.settled(follower.replica.read(count));
    await world.settled(taken);
    snapshot.mockRestore();
    await world.settled(leader.replica.propose('fourth'));
    return [read, await world.settled(follower.replica.read(count)), follower.errors];
  }

  test('neither reads nor captures the incomplete state', async () => {
    expect(await readDuringRestore()).toEqual([3, 4, []]);
  });

  test('mutant: a read that only waits for its own index sees it', async () => {
    vi.spyOn(ApplyQueue.prototype, 'restoring', 'get').mockReturnValue(undefined);
    expect(await readDuringRestore()).toEqual([-1, 4, []]);
  });

  test('closes with STATE_MACHINE_FAILED if restore() rejects', async () => {
    const { world, follower } = await fallBehind(() => tallyWith({ restore: async () => fail() }));
    await world.until(() => follower.replica.election.state === 'CLOSED');
    expect(follower.errors).toEqual(['STATE_MACHINE_FAILED']);
  });
});

test.each([
  ['throws', fail, OWN],
  ['rejects', async () => fail(), OWN],
  ['is a generator', function* () {}, expect.any(TypeError)],
])('if restore() %s, the start fails with STATE_MACHINE_FAILED, and the data stays', async (_how, restore, cause) => {
  const { world, start, fill } = lone();
  await fill();
  const error = { code: 'STATE_MACHINE_FAILED', message: expect.stringMatching(/^restore\(\)/), cause };
  await expect(start({ machine: tallyWith({ restore }) })).rejects.toMatchObject(error);
  expect(await world.settled((await start()).read(count))).toBe(3);
});

describe('snapshot()', () => {
  test.each([
    ['gave a string as a chunk', () => ['1']],
    ['gave an object of the class Uint16Array as a chunk', () => [Uint16Array.of(300)]],
    ['gave a list as a chunk', () => [[3]]],
    ['gave a promise as a chunk', () => [Promise.reject(OWN)]],
    ['returned a string', () => '1'],
    ['returned an object of the class Buffer', () => Buffer.from('1')],
    ['returned undefined', () => undefined],
    ['returned a promise', () => Promise.reject(OWN)],
    ['returned an async generator', () => (async function* () {})()],
    ['failed: a mistake of the user', fail],
    [
      'failed: a mistake of the user',
      function* () {
        yield Buffer.from('1');
        fail();
      },
    ],
  ])('that %s is reported, and nothing is compacted', async (text, snapshot) => {
    const { world, errors, start } = lone();
    const replica = await start({ machine: tallyWith({ snapshot }), snapshotAfterBytes: 1 });
    await world.settled(replica.propose('one'));
    const error = { code: 'STATE_MACHINE_FAILED', message: expect.stringContaining(text) };
    await expect(world.settled(replica.takeSnapshot())).rejects.toMatchObject(text.startsWith('failed') ? OWN : error);
    expect(errors).toMatchObject([error]);
    await world.settled(replica.close());
    const restarted = await start({ machine: tallyWith({ restore: fail }) });
    expect(await world.settled(restarted.read(count))).toBe(1);
  });

  test('may fill one buffer again for each chunk', async () => {
    const { start, fill } = lone();
    function* snapshot() {
      const buffer = new Uint8Array(1);
      for (const byte of [1, 2]) yield buffer.fill(byte);
    }
    await fill({ machine: tallyWith({ snapshot }) });
    let restored: unknown;
    const restore = (chunks) => {
      restored = [...chunks].map((chunk) => [...chunk]);
    };
    await start({ machine: tallyWith({ restore }) });
    expect(restored).toEqual([[1], [2]]);
  });
});

describe('a codec', () => {
  const decode = (bytes) => Buffer.from(bytes).toString();

  test.each([
    ['a string', (text) => text],
    ['a promise', (text) => Promise.resolve(Buffer.from(text))],
    ['a list', () => [1]],
    ['an object of the class ArrayBuffer', () => new ArrayBuffer(1)],
  ])('whose encode() returns %s proposes nothing', async (text, encode) => {
    const { world, start } = lone();
    const replica = await start({ codec: { encode, decode } });
    const error = { code: 'INVALID_VALUE', message: expect.stringContaining(`returned ${text}`) };
    await expect(replica.propose('one')).rejects.toMatchObject(error);
    expect(await world.settled(replica.read(count))).toBe(0);
  });

  test('whose decode() returns a promise closes the replica before apply() gets it', async () => {
    const { world, errors, start } = lone();
    const machine = new Tally();
    const replica = await start({ machine, codec: { encode: Buffer.from, decode: () => Promise.resolve('one') } });
    await expect(world.settled(replica.propose('one'))).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    expect([errors, machine.commands]).toMatchObject([[{ code: 'COMMAND_UNREADABLE' }], 0]);
  });
});

describe('a LogStorage', () => {
  test.each([
    ['throws', () => fail()],
    ['rejects', async () => fail()],
    ['reports a plain error', (ports) => ports.failed(OWN)],
  ])('whose write() %s is treated like a full disk', async (_how, failWrite) => {
    const { world, errors, start, storageWith } = lone();
    let isFailing = false;
    const storage = storageWith((log, ports) => {
      const write = log.write.bind(log);
      return { write: (number, records) => (isFailing ? failWrite(ports) : write(number, records)) };
    });
    const replica = await start({ storage });
    await world.settled(replica.propose('one'));
    isFailing = true;
    const proposed = replica.propose('two');
    await world.until(() => errors.length > 0);
    isFailing = false;
    expect(await world.settled(proposed)).toBe(2);
    expect(errors).toMatchObject([{ code: 'LOG_WRITE_FAILED', cause: OWN }]);
  });

  test('whose saveSnapshot() throws is reported as LOG_WRITE_FAILED', async () => {
    const { world, errors, start, storageWith } = lone();
    const replica = await start({ storage: storageWith(() => ({ saveSnapshot: fail })), snapshotAfterBytes: 1 });
    await world.settled(replica.propose('one'));
    expect(errors).toMatchObject([{ code: 'LOG_WRITE_FAILED', cause: OWN }]);
  });

  const entriesWith = (change) => (log) => {
    const read = log.read.bind(log);
    return { read: async (range) => (await read(range)).map((entry) => ({ ...entry, ...change(entry) })) };
  };

  const readerWith = (change) => (log) => {
    const streams = log.snapshotStreams;
    return {
      snapshotStreams: { open: async () => streams.open().then((reader) => ({ ...reader, ...change(reader) })) },
    };
  };

  test('without snapshotStreams is given whole snapshots, and starts from one', async () => {
    const { world, start, fill, storageWith } = lone();
    const states = [];
    const storage = storageWith((log) => {
      const save = log.saveSnapshot.bind(log);
      return { saveSnapshot: (snapshot) => save(snapshot).then(() => states.push(snapshot.state.at(-1))) };
    });
    await fill({ storage });
    expect(states).toEqual(['2'.charCodeAt(0)]);
    expect(await world.settled((await start({ storage })).read(count))).toBe(3);
  });

  test.each([
    ['snapshotStreams.open() of the LogStorage failed', () => ({ snapshotStreams: { open: fail } })],
    ['SnapshotReader.read() of the LogStorage failed', readerWith(() => ({ read: fail }))],
    ['gave "2" as the index of the snapshot', readerWith(() => ({ index: '2' }))],
    ['that it has announced', readerWith(({ bytes }) => ({ bytes: bytes + 1 }))],
    ['read() of the LogStorage failed', () => ({ read: fail })],
    ['readSnapshot() of the LogStorage failed', () => ({ readSnapshot: fail })],
    ['gave null as the result of readSnapshot()', () => ({ readSnapshot: async () => null })],
    ['gave "7" as storageId', () => ({ storageId: '7' })],
    ['gave 2 as the index of entry 1', entriesWith(({ index }) => ({ index: index + 1 }))],
    ['gave "1" as the term of entry 1', entriesWith(({ term }) => ({ term: `${term}` }))],
    ['gave a string as the payload of entry 1', entriesWith(() => ({ payload: 'base64' }))],
  ])('fails the start with "%s", and is closed again', async (text, changes) => {
    const { start, fill, storageWith } = lone();
    await fill();
    const error = { code: 'LOG_READ_FAILED', message: expect.stringContaining(text) };
    await expect(start({ storage: storageWith(changes) })).rejects.toMatchObject(error);
    await start();
  });
});

test('a handler.stateChange that rejects is reported as HANDLER_FAILED', async () => {
  const { world, start } = lone();
  const asyncError = vi.fn();
  const replica = await start({ handler: { stateChange: async () => fail(), asyncError } });
  await world.settled(replica.propose('one'));
  expect(asyncError.mock.calls[0]).toMatchObject([{ code: 'HANDLER_FAILED', cause: OWN }]);
});

test('a driver that throws while sending loses the messages, and is reported once', async () => {
  const { world, leader } = await ReplicaProcesses.start();
  leader.beforeSending = fail;
  const proposed = leader.replica.propose('second');
  await world.run(300);
  leader.beforeSending = undefined;
  expect([await world.settled(proposed), leader.errors]).toEqual([2, ['DRIVER_FAILED']]);
});

test('a storage that rejects unknown fields works, and one that reads grantMs gets it', async () => {
  const { world, errors, fill, start, storageWith } = lone();
  const grants = new Set();
  const storage = storageWith((log) => {
    const write = log.write.bind(log);
    return {
      write(number, records) {
        for (const record of records.filter(({ kind }) => kind === 'hardState')) {
          expect(Object.keys(record)).toEqual(['kind', 'term', 'votedFor']);
        }
        grants.add(log.hardState.grantMs);
        write(number, records);
      },
    };
  });
  await fill({ storage });
  grants.clear();
  const replica = await start({ storage });
  expect(await world.settled(replica.read(count))).toBe(3);
  expect([...grants]).toEqual([500]);
  expect(errors).toEqual([]);
});

test('a longer grant is waited out if the storage returns the record that it was given as its hard state', async () => {
  const { world, fill, start, storageWith } = lone();
  await fill();
  const storage = storageWith((log) => ({
    hardState: withHiddenGrant({ kind: 'hardState', ...log.hardState, grantMs: 5_000 }),
  }));
  const startMs = world.clock.nowMs();
  const replica = await start({ storage });
  await world.settled(replica.propose('four'));
  expect(world.clock.nowMs() - startMs).toBeGreaterThanOrEqual(5_000);
});
