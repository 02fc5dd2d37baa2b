// Rule 32, batches: calls with different signals share a request, and a signal cancels only its own call.

import { getEventListeners } from 'node:events';
import { afterEach, expect, test, vi } from 'vitest';
import type { ReplicaMessage } from '../../../src/replica/core/replication/messages.ts';
import type { ReplicationOptions } from '../../../src/replica/index.ts';
import { ReplicaChannel } from '../../../src/replica/peers/replica-channel.ts';
import { Callers } from '../../../src/replica/requests/callers.ts';
import { MAX_LINGER_MS } from '../../../src/replica/requests/proposal-pacer.ts';
import { Reads } from '../../../src/replica/requests/reads.ts';
import { NodeClock } from '../../../src/testing/index.ts';
import { type SimulatedReplica, SimulatedReplicas } from './simulated-replicas.ts';

afterEach(() => void vi.restoreAllMocks());

const REASON = new Error('no longer needed');

/** Starts replicas that have applied one command. `sent` lists the messages of one kind from then on. */
async function start(options: Partial<ReplicationOptions> = {}) {
  const world = await SimulatedReplicas.start(options);
  const { leader } = world;
  const follower = world.replicas.find((machine) => machine !== leader);
  if (leader === undefined || follower === undefined) throw new Error('nobody leads');
  await world.settled((options.forward === false ? leader : follower).replica.propose('first'));
  const send = vi.spyOn(ReplicaChannel.prototype, 'send');
  const sent = (kind: ReplicaMessage['kind']) => send.mock.calls.filter(([, message]) => message.kind === kind);
  return { world, leader, follower, sent };
}

/** Proposes three commands together, each with a signal of its own. An outcome is a result, or an error. */
function proposeThree({ replica }: SimulatedReplica) {
  const controllers = [1, 2, 3].map(() => new AbortController());
  const outcomes = controllers.map(({ signal }) => replica.propose('x', { signal }).catch((error) => error));
  return { controllers, outcomes };
}

const lastIndexOf = ({ replica }: SimulatedReplica) => replica.election.status().replica?.lastIndex;

test('commands with different signals share an entry, and leave no listener behind', async () => {
  const { world, leader, follower } = await start();
  const before = lastIndexOf(leader);
  const { controllers, outcomes } = proposeThree(follower);
  expect(await world.settled(Promise.all(outcomes))).toEqual([2, 3, 4]);
  expect(lastIndexOf(leader)).toBe(before + 1);
  expect(controllers.flatMap(({ signal }) => getEventListeners(signal, 'abort'))).toEqual([]);
});

test('a command that is aborted before its entry is sent is not applied', async () => {
  const { world, leader, follower } = await start();
  const { controllers, outcomes } = proposeThree(follower);
  controllers[1].abort(REASON);
  expect(await world.settled(Promise.all(outcomes))).toEqual([2, REASON, 3]);
  expect(leader.tally.commands).toBe(3);
});

test('nor is one that is aborted while its entry waits for a leader', async () => {
  const { world, leader, follower } = await start();
  for (const { id } of world.replicas) world.network.isolate(id);
  await world.until(() => follower.replica.election.leader === undefined);
  const { controllers, outcomes } = proposeThree(follower);
  await world.clock.advance(600);
  controllers[0].abort(REASON);
  world.network.heal();
  expect(await world.settled(Promise.all(outcomes))).toEqual([REASON, 2, 3]);
  expect(await world.settled(leader.replica.read(({ commands }) => commands))).toBe(3);
});

/** Aborts the first of three commands that the leader has received, and lets their replica send the proposal again. */
async function abortAfterSending() {
  const { world, leader, follower, sent } = await start();
  follower.isDiskHanging = true;
  const { controllers, outcomes } = proposeThree(follower);
  await world.until(() => leader.tally.commands === 4);
  controllers[0].abort(REASON);
  // The rejection needs no time to pass.
  expect(await outcomes[0]).toBe(REASON);
  await world.until(() => sent('proposal').length === 2);
  follower.isDiskHanging = false;
  return { outcomes: await world.settled(Promise.all(outcomes)), commands: follower.tally.commands };
}

test('one that is aborted after it was sent rejects at once, and the others keep their own results', async () => {
  expect(await abortAfterSending()).toEqual({ outcomes: [REASON, 3, 4], commands: 4 });
});

test("mutant: if a retry leaves the aborted command out, the others get their neighbours' results", async () => {
  const { finish } = Callers.prototype;
  vi.spyOn(Callers.prototype, 'finish').mockImplementation(function (this: Callers<unknown>) {
    this.dropAborted([]);
    return finish.call(this);
  });
  expect(await abortAfterSending()).toEqual({ outcomes: [REASON, 2, 3], commands: 4 });
});

test('a proposal is not retried once all its commands are aborted', async () => {
  const { world, leader, follower, sent } = await start();
  world.network.cut({ from: follower.id, to: leader.id });
  const { controllers, outcomes } = proposeThree(follower);
  await world.until(() => sent('proposal').length === 1);
  for (const controller of controllers) controller.abort(REASON);
  world.network.heal();
  await world.clock.advance(2_000);
  expect(await Promise.all(outcomes)).toEqual([REASON, REASON, REASON]);
  expect([sent('proposal').length, leader.tally.commands]).toEqual([1, 1]);
});

test('a signal that several commands share rejects all of them, and no other', async () => {
  const { world, follower } = await start();
  const shared = new AbortController();
  const calls = [shared, {}, shared].map(({ signal }) => follower.replica.propose('x', { signal }).catch((e) => e));
  shared.abort(REASON);
  expect(await world.settled(Promise.all(calls))).toEqual([REASON, 2, REASON]);
});

test('while a proposal is pending, the commands of one turn of the event loop share the next one', async () => {
  const { world, follower, sent } = await start();
  const calls = [];
  for (let count = 0; count < 5; count++) {
    calls.push(follower.replica.propose('x'));
    // The request of each client of a server arrives in a callback of its own, with microtasks in between.
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(await world.settled(Promise.all(calls))).toEqual([2, 3, 4, 5, 6]);
  expect(sent('proposal').map(([, { batch }]) => batch.commands.length)).toEqual([1, 4]);
});

/** Leaves one entry uncommitted, since no follower can write it. */
async function startWithRoundInFlight(options: Partial<ReplicationOptions> = {}) {
  const started = await start(options);
  const { world, leader, follower } = started;
  await world.settled(leader.replica.propose('second'));
  const setHanging = (isHanging) => {
    for (const machine of world.replicas) if (machine !== leader) machine.isDiskHanging = isHanging;
  };
  const inFlight = lastIndexOf(leader) + 1;
  setHanging(true);
  const first = leader.replica.propose('x');
  await world.until(() => lastIndexOf(follower) === inFlight);
  return { ...started, inFlight, first, resume: () => setHanging(false) };
}

test.each(['leader', 'follower'])(
  'a %s gathers commands during a round, but does not wait for a stalled one',
  async (role) => {
    const { world, leader, sent, inFlight, first, resume, ...others } = await startWithRoundInFlight();
    const { replica } = { leader, ...others }[role];
    const flushes = () => (role === 'leader' ? lastIndexOf(leader) - inFlight : sent('proposal').length);
    const calls = [first];
    for (let ms = 1; ms < MAX_LINGER_MS; ms++) {
      calls.push(replica.propose('x'));
      await world.clock.advance(1);
    }
    expect(flushes()).toBe(0);
    await world.clock.advance(1);
    expect(flushes()).toBe(1);
    resume();
    expect(await world.settled(Promise.all(calls))).toEqual([3, 4, 5, 6, 7]);
    expect(lastIndexOf(leader)).toBe(inFlight + 1);
  },
);

test.each(['leader', 'follower'])('a %s flushes as soon as the round ends', async (role) => {
  const { world, leader, first, resume, ...others } = await startWithRoundInFlight();
  const { replica } = { leader, ...others }[role];
  // Without its timer, only the end of the round can cause the flush.
  const { setTimer } = NodeClock.prototype;
  const timers = vi.spyOn(NodeClock.prototype, 'setTimer').mockImplementation(function (delayMs, callback) {
    return setTimer.call(this, delayMs, delayMs === MAX_LINGER_MS ? () => undefined : callback);
  });
  const second = replica.propose('x');
  expect(timers).toHaveBeenCalledWith(MAX_LINGER_MS, expect.any(Function));
  timers.mockRestore();
  resume();
  expect(await world.settled(Promise.all([first, second]))).toEqual([3, 4]);
});

test('a leader that closes commits the commands that wait for the round in flight', async () => {
  const { world, leader, follower, first, resume } = await startWithRoundInFlight();
  const calls = Promise.all([first, leader.replica.propose('x')]);
  const closed = leader.replica.close();
  resume();
  expect(await world.settled(calls)).toEqual([3, 4]);
  await world.settled(closed);
  expect(await world.settled(follower.replica.read(({ commands }) => commands))).toBe(4);
});

test.each(['stepDown', 'transfer'] as const)(
  'a leader that does not forward commits the commands that were proposed before %s()',
  async (call) => {
    const { world, leader, first, resume } = await startWithRoundInFlight({ forward: false });
    const calls = Promise.all([first, leader.replica.propose('x').catch(({ code }) => code)]);
    await world.clock.advance(1);
    const handedOver = leader.replica.election[call]();
    resume();
    expect(await world.settled(calls)).toEqual([3, 4]);
    await world.settled(handedOver);
  },
);

test('a follower that closes sends the command that waits for its disk', async () => {
  const { world, leader, follower, first, resume } = await startWithRoundInFlight();
  const outcome = follower.replica.propose('x').catch(({ code }) => code);
  await world.clock.advance(1);
  const closed = follower.replica.close();
  resume();
  await world.settled(Promise.all([first, closed]));
  expect(await outcome).toBe(4);
  expect(leader.tally.commands).toBe(4);
});

test('a replica that closes finishes the calls that it has sent, and those that wait for the end of the turn', async () => {
  const { world, follower } = await start();
  const { replica } = follower;
  const call = () => [replica.propose('x'), replica.read(() => 0)].map((each) => each.catch(({ code }) => code));
  const sentCalls = call();
  await new Promise((resolve) => setImmediate(resolve));
  const waiting = call();
  await world.settled(replica.close());
  expect(await Promise.all(sentCalls)).toEqual([2, 0]);
  expect(await Promise.all(waiting)).toEqual([3, 0]);
});

test('while a read is pending, those of one turn share a request, and a signal rejects only its own', async () => {
  const { world, follower, sent } = await start();
  const controllers = [1, 2, 3, 4].map(() => new AbortController());
  const reads = controllers.map(({ signal }) => follower.replica.read(({ commands }) => commands, { signal }));
  controllers[2].abort(REASON);
  expect(await world.settled(Promise.all(reads.map((read) => read.catch((e) => e))))).toEqual([1, 1, REASON, 1]);
  // The other follower may still send its first probe, which is a read request too.
  expect(sent('readRequest').filter(([, { from }]) => from === follower.id).length).toBe(2);
});

/** Reads on a follower after a write, while the answer to an earlier read is still on its way. */
async function readBehindEarlierRead(): Promise<number> {
  const { world, leader, follower, sent } = await start();
  const { receive } = Reads.prototype;
  const delayed: (() => void)[] = [];
  const spy = vi.spyOn(Reads.prototype, 'receive').mockImplementation(function (this: Reads, message) {
    // A probe of the other follower may be answered first.
    const isOwn = sent('readRequest').some(
      ([, { from, origin, serial }]) => from === follower.id && origin === message.origin && serial === message.serial,
    );
    if (isOwn) delayed.push(() => receive.call(this, message));
    else receive.call(this, message);
  });
  follower.isDiskHanging = true;
  void follower.replica.read(() => 0);
  await world.until(() => delayed.length > 0);
  await world.settled(leader.replica.propose('acknowledged'));
  const read = follower.replica.read(({ commands }) => commands);
  spy.mockRestore();
  delayed[0]();
  await world.clock.advance(20);
  follower.isDiskHanging = false;
  return await world.settled(read);
}

test('a read does not share a request that was sent before it began', async () => {
  expect(await readBehindEarlierRead()).toBe(2);
});

test('mutant: if it does, it misses an acknowledged write', async () => {
  const { readIndex } = Reads.prototype;
  const inFlight = new Map<Reads, Promise<number>>();
  vi.spyOn(Reads.prototype, 'readIndex').mockImplementation(function (this: Reads, signal) {
    const index = inFlight.get(this) ?? readIndex.call(this, signal).finally(() => inFlight.delete(this));
    inFlight.set(this, index);
    return index;
  });
  expect(await readBehindEarlierRead()).toBe(1);
});
