// Retransmission (rule 21, matching, and rule 28, snapshots) over a link with limited bandwidth, on a simulated clock.
import { describe, expect, test } from 'vitest';
import { decodeReplicaMessage } from '../../src/replica/wire/codec.ts';
import type { Clock } from '../../src/runtime/clock.ts';
import { ReplicaProcesses } from '../verification/replica-worlds/replica-processes.ts';
import { Tally } from '../verification/replica-worlds/simulated-replicas.ts';

const MB = 1_000_000;
const BALLAST = new Uint8Array(MB / 10);

/** Its snapshots have 2 MB. */
class HeavyTally extends Tally {
  restores = 0;

  override snapshot(): Iterable<Uint8Array> {
    return [...super.snapshot(), ...Array(20).fill(BALLAST)];
  }

  override restore([count]: Iterable<Uint8Array>): void {
    this.restores += 1;
    super.restore([count]);
  }
}

/** The way from the leader to one follower: messages queue in order, and take their time. */
class Link {
  bytesPerSecond = Number.POSITIVE_INFINITY;
  latencyMs = 1;
  loses = (_message): boolean => false;
  /** Like a request of the HTTP driver, the messages of one instant are lost together if they take longer than this. */
  timeoutMs = Number.POSITIVE_INFINITY;
  sentBytes = 0;
  readonly #clock: Clock;
  #freeAtMs = 0;
  #burst = { atMs: 0, durationMs: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  send(payload: Uint8Array, deliver: () => void): void {
    const nowMs = this.#clock.nowMs();
    const durationMs = (1_000 * payload.length) / this.bytesPerSecond;
    this.sentBytes += payload.length;
    this.#freeAtMs = Math.max(nowMs, this.#freeAtMs) + durationMs;
    const burst = this.#burst.atMs === nowMs ? this.#burst : { atMs: nowMs, durationMs: 0 };
    this.#burst = burst;
    burst.durationMs += durationMs;
    if (this.loses(decodeReplicaMessage(payload))) return;
    const delayMs = this.#freeAtMs - nowMs + this.latencyMs;
    this.#clock.setTimer(delayMs, () => burst.durationMs <= this.timeoutMs && deliver());
  }
}

/** Starts three replicas, and cuts one off while the others write 2 MB that it will get as a snapshot or as entries. */
async function fallenBehind(by: 'snapshot' | 'entries') {
  const world = new ReplicaProcesses();
  const machines = new Map(['a', 'b', 'c'].map((id) => [id, by === 'snapshot' ? new HeavyTally() : new Tally()]));
  // A snapshot is written in pieces of a segment's size, and the simulated disk copies the whole file at each write.
  const segmentBytes = by === 'snapshot' ? 524_288 : undefined;
  for (const [id, machine] of machines) await world.add(id, { machine, segmentBytes });
  await world.until(() => world.leaders.length === 1);
  const [leader] = world.leaders;
  const follower = world.processes.find((each) => each !== leader);
  await world.settled(leader.replica.propose('first'));
  await world.run(100);
  world.cut([leader], [follower], ['log']);
  for (let round = 0; round < (by === 'snapshot' ? 3 : 20); round++) {
    await world.settled(leader.replica.propose(by === 'snapshot' ? 'short' : 'x'.repeat(MB / 10)));
    await world.run(20);
    if (by === 'snapshot') await world.settled(leader.replica.takeSnapshot());
  }
  const { clock } = world;
  const link = new Link(clock);
  world.route = (from, to, payload, deliver) =>
    from === leader && to === follower ? link.send(payload, deliver) : clock.setTimer(1, deliver);
  world.connect([leader], [follower], ['log']);
  const [ahead, behind] = [leader, follower].map(({ id }) => machines.get(id));
  const catchUp = () => clock.advanceUntil(() => behind.commands === ahead.commands, 100_000);
  const writeEvery = (ms: number): void => {
    void leader.replica.propose('light').catch(() => undefined);
    clock.setTimer(ms, () => writeEvery(ms));
  };
  return { world, leader, follower, link, ahead, behind, catchUp, writeEvery };
}

const dataIn = (message): number =>
  message.data?.length ?? message.entries?.reduce((sum, { payload }) => sum + payload.length, 0) ?? 0;

describe.each(['snapshot', 'entries'] as const)('a follower that needs 2 MB of %s', (by) => {
  test.each([
    [100_000, 5],
    [MB, 5],
    [MB, 350],
  ])('gets each byte about once at %i bytes a second and %i ms', async (bytesPerSecond, latencyMs) => {
    const { link, catchUp } = await fallenBehind(by);
    Object.assign(link, { bytesPerSecond, latencyMs });
    const elapsedMs = await catchUp();
    expect(link.sentBytes / (2 * MB)).toBeLessThan(1.05);
    // The window takes some round trips to grow.
    expect(elapsedMs).toBeLessThan(1.2 * ((2_000 * MB) / bytesPerSecond) + 20 * latencyMs);
  });

  test('gets at most 1.2 times the bytes from a link that becomes slow', async () => {
    const { world, link, catchUp } = await fallenBehind(by);
    await world.clock.advanceUntil(() => link.sentBytes > MB / 2, 1_000);
    link.bytesPerSecond = 200_000;
    await catchUp();
    expect(link.sentBytes / (2 * MB)).toBeLessThan(1.2);
  });

  test('gets at most 1.2 times the bytes from a slow link that loses a message', async () => {
    const { link, catchUp } = await fallenBehind(by);
    let count = 0;
    Object.assign(link, { bytesPerSecond: 100_000, loses: (message) => dataIn(message) > 0 && ++count === 8 });
    await catchUp();
    expect(link.sentBytes / (2 * MB)).toBeLessThan(1.2);
  });

  test('is delayed by one timeout of 100 ms when a fast link loses its last data once', async () => {
    const lossless = await (await fallenBehind(by)).catchUp();
    const { link, catchUp } = await fallenBehind(by);
    let received = 0;
    link.loses = (message) => {
      const before = received;
      received += dataIn(message);
      return before < 2 * MB && received >= 2 * MB;
    };
    const delayMs = (await catchUp()) - lossless;
    expect(delayMs).toBeGreaterThan(90);
    expect(delayMs).toBeLessThan(110);
  });
});

test('a follower catches up under writes, although the leader takes several snapshots during the transfer', async () => {
  const { leader, world, link, behind, catchUp, writeEvery } = await fallenBehind('snapshot');
  link.bytesPerSecond = 200_000;
  writeEvery(250);
  const takeEvery = (ms: number): void => {
    world.clock.setTimer(ms, () => void leader.replica.takeSnapshot().then(() => takeEvery(ms)));
  };
  takeEvery(3_000);
  expect(await catchUp()).toBeLessThan(13_000);
  expect([behind.restores, link.sentBytes < 1.2 * 2 * MB]).toEqual([1, true]);
});

test('a follower that takes seconds to install a snapshot is not sent a newer one meanwhile', async () => {
  const { leader, world, link, behind, catchUp } = await fallenBehind('snapshot');
  let isRestoring = false;
  behind.restore = async (chunks) => {
    isRestoring = true;
    await new Promise((resolve) => world.clock.setTimer(5_000, resolve));
    HeavyTally.prototype.restore.call(behind, chunks);
  };
  await world.until(() => isRestoring);
  await world.settled(leader.replica.propose('later'));
  await world.settled(leader.replica.takeSnapshot());
  await catchUp();
  expect([behind.restores, link.sentBytes < 1.05 * 2 * MB]).toEqual([1, true]);
});

test('a follower that has lost all entries in flight gets them again, although commits keep arriving', async () => {
  const { world, link, ahead, behind, catchUp, writeEvery } = await fallenBehind('entries');
  await catchUp();
  link.loses = (message) => dataIn(message) > 0;
  writeEvery(10);
  await world.run(300);
  link.loses = () => false;
  const { commands } = ahead;
  expect(await world.clock.advanceUntil(() => behind.commands >= commands, 2_000)).toBeLessThan(120);
});

test('entries reach a follower through a transport that gives up on slow messages', async () => {
  const { leader, world, link, follower, catchUp } = await fallenBehind('entries');
  await catchUp();
  world.cut([leader], [follower], ['log']);
  for (let round = 0; round < 30; round++) await world.settled(leader.replica.propose('x'.repeat(10_000)));
  world.connect([leader], [follower], ['log']);
  Object.assign(link, { bytesPerSecond: 30_000, timeoutMs: 2_000 });
  expect(await catchUp()).toBeLessThan(60_000);
});

test("the leader's status shows how far a snapshot has come", async () => {
  const { world, leader, follower, link, catchUp } = await fallenBehind('snapshot');
  link.bytesPerSecond = MB;
  const find = (members) => members.find(({ id }) => id === follower.id).snapshot;
  const shown = () => find(leader.replica.election.status().replica.members);
  await world.run(700);
  const early = shown();
  await world.run(700);
  expect(early.bytes).toBeGreaterThan(0);
  expect(shown().bytes).toBeGreaterThan(early.bytes);
  expect(shown().totalBytes).toBeGreaterThan(2 * MB);
  await catchUp();
  await world.run(10);
  expect(shown()).toBeUndefined();
});
