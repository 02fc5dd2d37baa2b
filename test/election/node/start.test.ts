/**
 * Invalid options cause an error with a code and the offending value (docs/reference/errors.md). A failed start leaves
 * nothing behind.
 */
import { execFile } from 'node:child_process';
import { access, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import { Node } from '../../../src/election/node/node.ts';
import type { NodeOptions } from '../../../src/election/node/options.ts';
import type { DriverContext, RpcDriver } from '../../../src/election/rpc-driver.ts';
import { FileLog } from '../../../src/election/storage/file-log.ts';
import { MemoryLog } from '../../../src/election/storage/term-log.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { FaultyLog } from './faulty-log.ts';
import { Sim } from './sim.ts';

const execute = promisify(execFile);

/** Counts the calls of `init` and `close`. The test supplies the behaviour of `init`. */
class ProbeDriver implements RpcDriver {
  inits = 0;
  closes = 0;
  context: DriverContext | undefined;
  readonly #onInit: (signal: AbortSignal | undefined) => Promise<void>;

  constructor(onInit: (signal: AbortSignal | undefined) => Promise<void> = async () => undefined) {
    this.#onInit = onInit;
  }

  async init(context: DriverContext, signal?: AbortSignal): Promise<void> {
    this.inits += 1;
    this.context = context;
    await this.#onInit(signal);
  }

  broadcast(): void {}
  send(): void {}

  async close(): Promise<void> {
    this.closes += 1;
  }
}

/** Options as a JavaScript user may write them, with wrong types. */
type Loose = Record<string, unknown>;

describe('missing or invalid options are rejected with a code and the value, before anything is opened', () => {
  const cases: readonly [title: string, changes: Loose, code: string, ...mentioned: string[]][] = [
    ['no cluster', { cluster: undefined }, 'INVALID_CLUSTER', 'undefined'],
    ['an empty cluster name', { cluster: { name: '', size: 3 } }, 'INVALID_CLUSTER', '""'],
    ['a wildcard as cluster name', { cluster: { name: '>', size: 3 } }, 'INVALID_CLUSTER', '">"'],
    ['size 0', { cluster: { name: 'x', size: 0 } }, 'INVALID_CLUSTER', '0'],
    ['no voters', { cluster: { name: 'x', voters: [] } }, 'INVALID_CLUSTER', 'empty'],
    ['voters and size', { cluster: { name: 'x', voters: ['a'], size: 1 } }, 'INVALID_CLUSTER', 'voters', 'size'],
    ['a duplicate voter', { cluster: { name: 'x', voters: ['a', 'a'] } }, 'INVALID_CLUSTER', '"a"'],
    ['an id with a dot', { id: 'a.b' }, 'INVALID_ID', '"a.b"'],
    ['an id that is not in voters', { id: 'z' }, 'INVALID_OPTION', '"z"', 'a, b, c'],
    ['a string as handler', { handler: 'stateChange' }, 'INVALID_OPTION', '"stateChange"'],
    ['null as handler', { handler: null }, 'INVALID_OPTION', 'null'],
    ['no driver', { rpc: undefined }, 'MISSING_DRIVER', 'undefined'],
    ['a driver without close', { rpc: { init() {}, broadcast() {}, send() {} } }, 'MISSING_DRIVER', 'an object'],
    ['no log', { log: undefined }, 'MISSING_LOG', 'undefined'],
    ['an empty path', { log: '' }, 'MISSING_LOG', '""'],
    ['a log without save and close', { log: { open() {} } }, 'MISSING_LOG', 'an object'],
    ['priority 256', { priority: 256 }, 'INVALID_OPTION', '256'],
    ['a negative drain timeout', { drainTimeoutMs: -1 }, 'INVALID_OPTION', '-1'],
    ['an infinite drain timeout', { drainTimeoutMs: Number.POSITIVE_INFINITY }, 'INVALID_OPTION', 'Infinity'],
    ['a string as drain timeout', { drainTimeoutMs: '5s' }, 'INVALID_OPTION', '"5s"'],
    [
      'a heartbeat interval of half the election timeout',
      { timings: { heartbeatIntervalMs: 250 } },
      'CONTRADICTING_TIMINGS',
      '250',
      '500',
    ],
    [
      'a maximum election timeout below the minimum',
      { timings: { electionTimeoutMaxMs: 400 } },
      'CONTRADICTING_TIMINGS',
      '400',
      '500',
    ],
    ['a timing of 0', { timings: { electionTimeoutMinMs: 0 } }, 'INVALID_OPTION', '0'],
    ['interop with voters', { interop: true }, 'INVALID_OPTION', 'interop', 'cluster.voters'],
    ['an observer that is listed as a voter', { observer: true }, 'INVALID_OPTION', '"a"', 'observer'],
    ['a string as observer', { observer: 'yes' }, 'INVALID_OPTION', '"yes"'],
    ['an unknown option', { banana: 3 }, 'INVALID_OPTION', 'banana', 'drainTimeoutMs'],
    ['an unknown option named like a method of Object.prototype', { toString: 3 }, 'INVALID_OPTION', 'toString'],
    [
      'timings at the top level',
      { electionTimeoutMinMs: 2000, heartbeatIntervalMs: 50 },
      'INVALID_OPTION',
      'electionTimeoutMinMs is no',
      'did you mean timings.electionTimeoutMinMs?',
    ],
    ['voters at the top level', { voters: ['a'] }, 'INVALID_OPTION', 'did you mean cluster.voters?'],
    ['an unknown timing', { timings: { leaseMs: 3 } }, 'INVALID_OPTION', 'timings.leaseMs', 'maxClockDrift'],
    [
      'an unknown cluster field',
      { cluster: { name: 'x', size: 1, sizes: 3 } },
      'INVALID_OPTION',
      'cluster.sizes is no',
      'did you mean cluster.size?',
    ],
    ['the thread option', { thread: {} }, 'INVALID_OPTION', 'thread is no'],
  ];

  test.each(cases)('start() rejects %s: %o', async (_title, changes, code, ...mentioned) => {
    const sim = new Sim();
    const log = new FaultyLog();
    const rpc = new ProbeDriver();
    const options: Loose = { ...sim.options('a'), log, rpc, ...changes };
    const error: unknown = await Node.start(options as Loose & NodeOptions).catch((cause: unknown) => cause);
    expect(error).toBeInstanceOf(GraftError);
    expect(error).toMatchObject({ code });
    for (const value of mentioned) expect((error as GraftError).message).toContain(value);
    expect({ opens: log.opens, inits: rpc.inits, timers: sim.clock.pendingTimers }).toEqual({
      opens: 0,
      inits: 0,
      timers: 0,
    });
  });

  test('start() rejects a call without options', async () => {
    const nothing: unknown = undefined;
    await expect(Node.start(nothing as NodeOptions)).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringContaining('undefined'),
    });
  });

  test('start() does not create the vote file if the options are invalid', async () => {
    const path = join(scratchDirectory(), 'graft.log');
    await expect(Node.start(new Sim().options('z', { log: path }))).rejects.toMatchObject({ code: 'INVALID_OPTION' });
    await expect(access(path)).rejects.toMatchObject({ code: 'ENOENT' });
  });
});

describe('a start that fails at any step leaves nothing running', () => {
  test('a corrupt vote file fails the start with LOG_CORRUPT before the driver is initialized, and leaves no lock', async () => {
    const directory = scratchDirectory();
    const path = join(directory, 'graft.log');
    await writeFile(path, 'not a log');
    const sim = new Sim();
    const rpc = new ProbeDriver();
    await expect(Node.start(sim.options('a', { log: path, rpc }))).rejects.toMatchObject({
      code: 'LOG_CORRUPT',
      message: expect.stringContaining(path),
    });
    expect({ inits: rpc.inits, timers: sim.clock.pendingTimers }).toEqual({ inits: 0, timers: 0 });
    expect(await readdir(directory)).toEqual(['graft.log']);
  });

  test('a vote file that is open in this process fails the start with LOG_LOCKED, and its owner can still save', async () => {
    const path = join(scratchDirectory(), 'graft.log');
    const owner = new FileLog(path);
    onTestFinished(() => owner.close());
    await owner.open();
    await expect(Node.start(new Sim().options('a', { log: path }))).rejects.toMatchObject({
      code: 'LOG_LOCKED',
      message: expect.stringContaining(String(process.pid)),
    });
    await owner.save({ term: 1, votedFor: undefined, nodeId: undefined, isNew: false });
  });

  test('a second node with the same log object fails with LOG_LOCKED, and does not close the log of the first', async () => {
    const sim = new Sim(['a']);
    const log = new FaultyLog();
    const { leader } = await sim.elect(() => ({ log }));
    await expect(Node.start(sim.options('a', { log }))).rejects.toMatchObject({ code: 'LOG_LOCKED' });
    expect({ isOpen: log.isOpen, closes: log.closes }).toEqual({ isOpen: true, closes: 0 });
    expect(leader.node.isLeader()).toBe(true);
  });

  test('a log of another id fails the start with LOG_OWNED_BY_OTHER_ID, which names both ids, and is released', async () => {
    const sim = new Sim();
    const log = new MemoryLog();
    await sim.run((await Node.start(sim.options('b', { log }))).close());
    await expect(Node.start(sim.options('a', { log }))).rejects.toMatchObject({
      code: 'LOG_OWNED_BY_OTHER_ID',
      message: expect.stringMatching(/"b".*"a"/),
    });
    await expect(log.open()).resolves.toMatchObject({ nodeId: 'b' });
    expect(sim.clock.pendingTimers).toBe(0);
  });

  test('with a voter list and no given or stored id, the start fails with INVALID_OPTION and saves nothing', async () => {
    const log = new FaultyLog();
    await expect(Node.start({ ...new Sim().options('a', { log }), id: undefined })).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringContaining('a, b, c'),
    });
    expect({ saved: log.saved, isOpen: log.isOpen }).toEqual({ saved: [], isOpen: false });
  });

  test('a failed first write rejects with LOG_WRITE_FAILED before the driver is initialized, and releases the log', async () => {
    const sim = new Sim();
    const log = new FaultyLog();
    const full = new Error('ENOSPC');
    log.fail(full);
    const rpc = new ProbeDriver();
    await expect(Node.start(sim.options('a', { log, rpc }))).rejects.toMatchObject({
      code: 'LOG_WRITE_FAILED',
      cause: full,
    });
    expect({ isOpen: log.isOpen, inits: rpc.inits, timers: sim.clock.pendingTimers }).toEqual({
      isOpen: false,
      inits: 0,
      timers: 0,
    });
  });

  test('if the driver fails to initialize, start() rethrows its error, releases the log and does not close the driver', async () => {
    const sim = new Sim();
    const log = new FaultyLog();
    const failure = new GraftError('DRIVER_FAILED', 'no server');
    const rpc = new ProbeDriver(() => Promise.reject(failure));
    await expect(Node.start(sim.options('a', { log, rpc }))).rejects.toBe(failure);
    expect({ isOpen: log.isOpen, closes: rpc.closes, timers: sim.clock.pendingTimers }).toEqual({
      isOpen: false,
      closes: 0,
      timers: 0,
    });
  });

  test('a driver that another node uses fails the start with DRIVER_IN_USE, and keeps working for that node', async () => {
    const sim = new Sim(['a']);
    const rpc = new MockRpcDriver(sim.network);
    const { leader } = await sim.elect(() => ({ rpc }));
    await expect(Node.start(sim.options('a', { rpc }))).rejects.toMatchObject({ code: 'DRIVER_IN_USE' });
    const unknownPeer = parseNodeId('z');
    sim.inject('a', { kind: 'heartbeat', term: 9, leader: unknownPeer, round: 1, heir: undefined, incarnation: 5 });
    await sim.clock.advanceUntil(() => leader.told.codes.includes('UNLISTED_VOTER'), 1000);
    expect(leader.node.isLeader()).toBe(true);
  });

  test('a log whose close() rejects does not hide why the start failed', async () => {
    const log = new FaultyLog();
    log.onClose = () => Promise.reject(new Error('close failed'));
    const rpc = new ProbeDriver(() => Promise.reject(new GraftError('DRIVER_FAILED', 'no server')));
    await expect(Node.start(new Sim().options('a', { log, rpc }))).rejects.toMatchObject({ code: 'DRIVER_FAILED' });
  });

  test('a process exits by itself after a failed start', async () => {
    const script = `
      const { Node } = await import(${JSON.stringify(import.meta.resolve('../../../src/election/node/node.ts'))});
      const rpc = { init: async () => { throw new Error('no server'); }, broadcast() {}, send() {}, close: async () => {} };
      const cluster = { name: 'x', voters: ['a'] };
      await Node.start({ cluster, id: 'a', rpc, log: process.argv[1] }).catch((error) => console.log(error.message));
    `;
    const path = join(scratchDirectory(), 'graft.log');
    const { stdout } = await execute(process.execPath, ['--input-type=module', '-e', script, path], {
      timeout: 30_000,
    });
    expect(stdout).toBe('no server\n');
  });
});

describe('the AbortSignal of start()', () => {
  const reason = new Error('changed my mind');

  test('start() with an already aborted signal rejects with its reason, and opens nothing', async () => {
    const log = new FaultyLog();
    await expect(Node.start(new Sim().options('a', { log, signal: AbortSignal.abort(reason) }))).rejects.toBe(reason);
    expect(log.opens).toBe(0);
  });

  test('an abort while the log opens releases the log, and the driver is never initialized', async () => {
    const log = new FaultyLog();
    const rpc = new ProbeDriver();
    const abort = new AbortController();
    const starting = Node.start(new Sim().options('a', { log, rpc, signal: abort.signal }));
    abort.abort(reason);
    await expect(starting).rejects.toBe(reason);
    expect({ isOpen: log.isOpen, inits: rpc.inits }).toEqual({ isOpen: false, inits: 0 });
  });

  test('an abort before the id is saved releases the log, and the driver is never initialized', async () => {
    const log = new FaultyLog();
    log.hang();
    const rpc = new ProbeDriver();
    const abort = new AbortController();
    const starting = Node.start(new Sim().options('a', { log, rpc, signal: abort.signal }));
    abort.abort(reason);
    log.heal();
    await expect(starting).rejects.toBe(reason);
    expect({ isOpen: log.isOpen, inits: rpc.inits }).toEqual({ isOpen: false, inits: 0 });
  });

  test('an abort during init() of a driver that honours the signal rejects the start, and releases the log', async () => {
    const sim = new Sim();
    const log = new FaultyLog();
    const abort = new AbortController();
    const rpc = new ProbeDriver(
      (signal) => new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason))),
    );
    const starting = Node.start(sim.options('a', { log, rpc, signal: abort.signal }));
    await sim.clock.advanceUntil(() => rpc.inits === 1, 100);
    abort.abort(reason);
    await expect(starting).rejects.toBe(reason);
    expect({ isOpen: log.isOpen, timers: sim.clock.pendingTimers }).toEqual({ isOpen: false, timers: 0 });
  });

  test('an abort during init() of a driver that ignores the signal rejects the start, and closes the driver', async () => {
    const sim = new Sim();
    const log = new FaultyLog();
    const abort = new AbortController();
    const rpc = new ProbeDriver(async () => abort.abort(reason));
    await expect(Node.start(sim.options('a', { log, rpc, signal: abort.signal }))).rejects.toBe(reason);
    expect({ isOpen: log.isOpen, closes: rpc.closes, timers: sim.clock.pendingTimers }).toEqual({
      isOpen: false,
      closes: 1,
      timers: 0,
    });
  });

  test('an abort after start() has resolved has no effect', async () => {
    const sim = new Sim(['a']);
    const abort = new AbortController();
    const { leader } = await sim.elect(() => ({ signal: abort.signal }));
    abort.abort(reason);
    await sim.clock.advance(2000);
    expect(leader.node.isLeader()).toBe(true);
  });
});

describe('identity (rule 4)', () => {
  const size = { cluster: { name: 'test', size: 1 } } as const;

  test('a generated id is persisted before the driver is initialized, and is reused after a restart', async () => {
    const sim = new Sim();
    const log = new FaultyLog();
    let savedAtInit = 0;
    const rpc = new ProbeDriver(async () => {
      savedAtInit = log.saved.length;
    });
    const first = await Node.start({ ...sim.options('a', { ...size, log, rpc }), id: undefined });
    const { id } = first;
    const { incarnation } = first.status();
    expect(id).toMatch(/^[0-9a-f]{26}$/);
    expect({ savedAtInit, saved: log.saved }).toMatchObject({ savedAtInit: 1, saved: [{ nodeId: id, term: 0 }] });
    await sim.run(first.close());

    const second = await Node.start({ ...sim.options('a', { ...size, log }), id: undefined });
    expect(second.id).toBe(id);
    expect(second.status().incarnation).not.toBe(incarnation);
    await sim.run(second.close());
  });

  test('an observer with a log keeps its generated id across a restart', async () => {
    const sim = new Sim();
    const log = new MemoryLog();
    const start = () => Node.start({ ...sim.options('a', { log, observer: true }), id: undefined });
    const first = await start();
    await sim.run(first.close());
    const second = await start();
    expect(second.id).toBe(first.id);
    await sim.run(second.close());
  });

  test('an observer needs no log and no id', async () => {
    const sim = new Sim();
    const observer = await Node.start({ ...sim.options('a', { observer: true }), id: undefined, log: undefined });
    await sim.elect();
    expect(observer.leader).toBe(sim.elected.leader.node.id);
    await sim.run(observer.close());
  });
});

describe('messages that arrive before the node has started', () => {
  test('a message that the driver delivers during init() has no effect', async () => {
    const sim = new Sim(['a', 'b']);
    const rpc = new ProbeDriver(async () => {
      rpc.context?.receive({
        kind: 'timeoutNow',
        term: 0,
        leader: sim.member('b').node.id,
      });
    });
    await sim.start('b');
    const { node, told } = await sim.start('a', { rpc });
    expect({ term: node.term, changes: told.changes, errors: told.errors }).toEqual({
      term: 0,
      changes: [],
      errors: [],
    });
  });
});
