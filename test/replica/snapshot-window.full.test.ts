// Rule 28, snapshots: a real sender and receiver, with a link and a disk on a simulated clock.
import { randomBytes } from 'node:crypto';
import { describe, expect, test, vi } from 'vitest';
import { Electorate } from '../../src/election/core/electorate.ts';
import { SnapshotBarriers } from '../../src/replica/core/replication/snapshot-barriers.ts';
import { SnapshotInbox } from '../../src/replica/core/replication/snapshot-inbox.ts';
import { ownLimits } from '../../src/replica/limits/limits.ts';
import { TransferPermits } from '../../src/replica/limits/transfer-permits.ts';
import { SimulatedClock, seededRng } from '../../src/testing/index.ts';
import { rounds } from '../support/rounds.ts';
import { type SnapshotEnd, snapshotEnd } from './snapshot-ends.ts';

const MB = 1_000_000;
const MIB = 1_048_576;
/** The state repeats one piece. It is here twice, so that any part can be compared with one slice. */
const PIECES = Buffer.concat(Array(2).fill(randomBytes(MB)));
const nothing = (): undefined => undefined;
const hostLimits = () => ({ ...ownLimits(new SimulatedClock()), sending: new TransferPermits(4) });
const DEDICATED = { carriesHeartbeats: true, hasDedicatedConnection: true };

class Transfer {
  readonly clock = new SimulatedClock();
  readonly limits = ownLimits(this.clock);
  length = 100 * MB;
  bytesPerSecond = 100 * MB;
  roundTripMs = 50;
  diskMs = 0;
  queueBytes = Number.POSITIVE_INFINITY;
  carriesHeartbeats = false;
  hasDedicatedConnection = false;
  voters = ['a', 'b', 'c'];
  /** Where the voter c is. The leader is a, and b gets the snapshot. */
  third: 'near' | 'behind the link' | 'down' = 'near';
  /** Returns the further delay of each copy of a message that arrives. */
  copies = (): number[] => [0];

  sentBytes = 0;
  writtenBytes = 0;
  mostUnwrittenBytes = 0;
  /** How long a heartbeat would have queued behind the parts. */
  longestWaitMs = 0;
  /** For each committed snapshot, whether it had the right bytes. */
  readonly committed: boolean[] = [];
  receiver: SnapshotEnd;
  #sender: SnapshotEnd;
  #freeAtMs = 0;

  constructor(conditions = {}) {
    Object.assign(this, conditions);
    this.restartReceiver();
  }

  /** Resolves with the time until the snapshot is committed. */
  async run(): Promise<number> {
    const { length, carriesHeartbeats, hasDedicatedConnection } = this;
    const third = snapshotEnd({
      ...this.#depsOf('c'),
      channel: { send: (_to, progress) => this.#sender.receive(progress) },
    });
    const send = (to: string, part): void => {
      const farMs = Math.max(0, this.#freeAtMs - this.clock.nowMs()) + this.roundTripMs;
      if (to === 'b') this.#sendPart(part);
      else if (this.third !== 'down') this.clock.setTimer(this.third === 'near' ? 1 : farMs, () => third.receive(part));
    };
    async function* read() {
      for (let at = 0; at < length; at += MB) yield PIECES.subarray(0, MB);
    }
    this.#sender = snapshotEnd({
      ...this.#depsOf('a'),
      channel: { send, maxDataBytes: MB, carriesHeartbeats, hasDedicatedConnection },
      log: { snapshots: { open: async () => ({ term: 1, index: 9, bytes: length, read, close: nothing }) } },
      stepReplicator: ({ kind, index }) => kind === 'snapshotSent' && (index ?? this.#sender.begin('b')),
    });
    this.#sender.begin('b');
    const elapsedMs = await this.clock.advanceUntil(() => this.committed.length > 0, 600_000);
    expect(this.committed).toEqual([true]);
    return elapsedMs;
  }

  restartReceiver(): void {
    this.receiver?.close();
    this.receiver = snapshotEnd({
      ...this.#depsOf('b'),
      channel: { send: (_to, progress) => this.#carry(0, () => this.#sender.receive(progress)) },
      log: { snapshots: { create: async () => this.#createWriter(), open: async () => undefined } },
    });
  }

  #depsOf(id: string) {
    const configuration = { electorate: new Electorate({ voters: this.voters, size: this.voters.length }) };
    const group = {
      elector: { term: 2, settings: { id } },
      replicator: { commitIndex: 0, configuration, progressOf: () => ({}), isTermDurable: () => true },
    };
    const reporter = { report: (error) => expect.fail(error.message) };
    return { clock: this.clock, limits: this.limits, environment: { isReachable: () => true }, group, reporter };
  }

  #createWriter() {
    let [offset, isIntact] = [0, true];
    const write = async (data: Uint8Array) => {
      isIntact &&= PIECES.subarray(offset % MB, (offset % MB) + data.length).equals(data);
      if (this.diskMs > 0) await new Promise((resolve) => this.clock.setTimer(this.diskMs, resolve));
      offset += data.length;
      this.writtenBytes = offset;
    };
    return { write, commit: async () => this.committed.push(isIntact && offset === this.length), abort: nothing };
  }

  #sendPart(part): void {
    const nowMs = this.clock.nowMs();
    const { length } = part.data;
    this.sentBytes += length;
    this.mostUnwrittenBytes = Math.max(this.mostUnwrittenBytes, part.offset + length - this.writtenBytes);
    if (((this.#freeAtMs - nowMs) * this.bytesPerSecond) / 1_000 > this.queueBytes) return;
    this.#freeAtMs = Math.max(nowMs, this.#freeAtMs) + (1_000 * (length + 100)) / this.bytesPerSecond;
    this.longestWaitMs = Math.max(this.longestWaitMs, this.#freeAtMs - nowMs);
    this.#carry(this.#freeAtMs - nowMs, () => this.receiver.receive(part));
  }

  #carry(afterMs: number, deliver: () => void): void {
    for (const delayMs of this.copies()) this.clock.setTimer(afterMs + this.roundTripMs / 2 + delayMs, deliver);
  }
}

describe.each([
  ['a connection of its own', false, () => ({})],
  ['the connection of a host', true, () => ({ limits: hostLimits() })],
  ['a connection with heartbeats to a near quorum', true, () => DEDICATED],
])('a snapshot on %s', (_what, isShared, link) => {
  const transferWith = (conditions) => new Transfer({ ...link(), ...conditions });

  test('takes less than 1.5 s for 100 MB at 100 MB a second and 50 ms, and fits into a transport queue', async () => {
    const transfer = transferWith({ queueBytes: 8 * MIB });
    expect(await transfer.run()).toBeLessThan(1_500);
    expect(transfer.sentBytes).toBe(transfer.length);
  });

  test.each([0.1, 1, 10])('fills a link of %f MB a second, with a queue of at most 250 ms', async (rate) => {
    const transfer = transferWith({ bytesPerSecond: rate * MB, length: Math.ceil(3 * rate) * MB, roundTripMs: 20 });
    expect(await transfer.run()).toBeLessThan((1_100 * transfer.length) / transfer.bytesPerSecond);
    expect(transfer.sentBytes).toBe(transfer.length);
    expect(Math.round(transfer.longestWaitMs)).toBeLessThanOrEqual(250);
  });

  test('is sent once if the link becomes 100 times slower, and the queue is short again after one window', async () => {
    const transfer = transferWith({ length: 40 * MB });
    transfer.clock.setTimer(400, () => Object.assign(transfer, { bytesPerSecond: MB }));
    transfer.clock.setTimer(isShared ? 7_500 : 13_000, () => Object.assign(transfer, { longestWaitMs: 0 }));
    expect(await transfer.run()).toBeGreaterThan(15_000);
    expect(transfer.sentBytes).toBe(transfer.length);
    expect(Math.round(transfer.longestWaitMs)).toBeLessThanOrEqual(250);
  });

  test('regains its window after the round trip has grown from 2 to 400 ms', async () => {
    const transfer = transferWith({ length: 30 * MB, roundTripMs: 2 });
    transfer.clock.setTimer(20, () => Object.assign(transfer, { roundTripMs: 400 }));
    expect(await transfer.run()).toBeLessThan(15_000);
  });

  test('is sent once to a disk that becomes slow, with a bounded backlog', async () => {
    const transfer = transferWith({ length: 80 * MB, bytesPerSecond: 1_000 * MB });
    transfer.clock.setTimer(520, () => Object.assign(transfer, { diskMs: 700 }));
    transfer.clock.setTimer(10_000, () => Object.assign(transfer, { diskMs: 0 }));
    expect(await transfer.run()).toBeGreaterThan(10_000);
    expect(transfer.sentBytes).toBe(transfer.length);
    expect(transfer.mostUnwrittenBytes).toBeLessThanOrEqual((isShared ? 6 : 16) * MIB);
  });

  test('takes at most 1.2 times the bytes through a short queue that drops the rest', async () => {
    const transfer = transferWith({ length: 20 * MB, bytesPerSecond: 10 * MB, queueBytes: 300_000 });
    await transfer.run();
    expect(transfer.sentBytes / transfer.length).toBeLessThan(1.2);
  });

  test('arrives intact despite loss, duplicates and reordering, and a restart in every other run', async () => {
    let [sentBytes, neededBytes] = [0, 0];
    for (let seed = 1; seed <= rounds({ quick: 10, all: 30 }); seed++) {
      const rng = seededRng(seed);
      const copies = () => [0.95, 0.1].filter((chance) => rng.next() < chance).map(() => 40 * rng.next());
      const transfer = transferWith({ length: 3 * MB, bytesPerSecond: 2 * MB, diskMs: seed % 3, copies });
      const restarts = seed % 2 === 0;
      if (restarts) transfer.clock.setTimer(1_500 * rng.next(), () => transfer.restartReceiver());
      expect(await transfer.run(), `seed ${seed}`).toBeLessThan(15_000);
      if (restarts) continue;
      sentBytes += transfer.sentBytes;
      neededBytes += transfer.length;
    }
    expect(sentBytes / neededBytes).toBeLessThan(1.2);
  });
});

test.each([
  ['heartbeats wait less than an election timeout when a local link drops from 100 to 1 MB a second', true],
  ['mutant: they wait longer behind the window for a separate connection', false],
])('%s', async (_claim, carriesHeartbeats) => {
  const transfer = new Transfer({ length: 20 * MB, roundTripMs: 0.5, carriesHeartbeats });
  transfer.clock.setTimer(100, () => Object.assign(transfer, { bytesPerSecond: MB }));
  await transfer.run();
  expect(transfer.longestWaitMs < 300).toBe(carriesHeartbeats);
});

describe('when a distant link drops from 100 to 1 MB a second', () => {
  async function longestWaitMs(conditions): Promise<number> {
    const transfer = new Transfer({ length: 40 * MB, ...DEDICATED, ...conditions });
    transfer.clock.setTimer(400, () => Object.assign(transfer, { bytesPerSecond: MB }));
    await transfer.run();
    return transfer.longestWaitMs;
  }

  test.each([
    ['other elections may share the connection', { hasDedicatedConnection: false }],
    ['the quorum is behind that link', { third: 'behind the link' }],
    ['the third voter is down', { third: 'down' }],
    ['the follower is one of two voters', { voters: ['a', 'b'] }],
  ])('heartbeats wait for one part at most if %s', async (_what, conditions) => {
    expect(await longestWaitMs(conditions)).toBeLessThan(265);
  });

  test('mutant: they wait for seconds if barriers are ignored', async () => {
    using roomBytes = vi.spyOn(SnapshotBarriers.prototype, 'roomBytes');
    roomBytes.mockReturnValue(MB);
    expect(await longestWaitMs({ third: 'behind the link' })).toBeGreaterThan(5_000);
  });
});

test('the window shrinks to one part when the near voter stops responding', async () => {
  const transfer = new Transfer({ length: 40 * MB, ...DEDICATED });
  transfer.clock.setTimer(400, () => Object.assign(transfer, { third: 'down' }));
  transfer.clock.setTimer(410, () => Object.assign(transfer, { mostUnwrittenBytes: 0 }));
  expect(await transfer.run()).toBeGreaterThan(1_500);
  expect(transfer.mostUnwrittenBytes).toBeLessThanOrEqual(255 * 1_024);
});

test('a single voter waits for no barrier', async () => {
  expect(await new Transfer({ ...DEDICATED, voters: ['a'] }).run()).toBeLessThan(1_500);
});

test('concurrent transfers share the window', async () => {
  const transfer = new Transfer({ length: 10 * MB, limits: hostLimits() });
  for (const other of ['c', 'd']) transfer.limits.sending.request(other, 'beginning');
  await transfer.run();
  expect(transfer.mostUnwrittenBytes).toBeLessThanOrEqual(2 * MIB);
});

test.each([
  ['a buffered part of one snapshot does not end up in the next', true],
  ['mutant: it does if the buffer is kept', false],
])('%s', async (_claim, clears) => {
  using clearBuffer = vi.spyOn(SnapshotInbox.prototype, 'clearBuffer');
  if (!clears) clearBuffer.mockImplementation(nothing);
  const { clock, receiver, committed } = new Transfer({ length: 2 });
  const receive = (index: number, offset: number, byte: number) =>
    receiver.receive({ term: 2, leader: 'a', last: { term: 1, index }, length: 2, offset, data: Uint8Array.of(byte) });
  receive(8, 1, PIECES[1] + 1);
  for (const offset of [0, 1]) receive(9, offset, PIECES[offset]);
  await clock.advance(1);
  expect(committed).toEqual([clears]);
});

test('a paused transfer continues as soon as it has a permit again', async () => {
  const sending = new TransferPermits(1);
  const transfer = new Transfer({ length: MB, roundTripMs: 2, limits: { sending } });
  const { clock, copies } = transfer;
  clock.setTimer(3, () => {
    transfer.copies = () => [];
    const other = sending.request('b', 'beginning');
    clock.setTimer(6_000, () => Object.assign(transfer, { copies }));
    clock.setTimer(7_007, () => other.release());
  });
  expect((await transfer.run()) - 7_010).toBeLessThan(50);
});
