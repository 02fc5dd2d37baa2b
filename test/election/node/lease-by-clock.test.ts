/**
 * Rule 8: a node stops showing LEADER at the instant its lease expires. Every getter checks the clock, and the event
 * follows later.
 */
import { describe, expect, test } from 'vitest';
import type { Clock, Timer } from '../../../src/runtime/clock.ts';
import { NodeClock } from '../../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import { JumpingClock } from './jumping-clock.ts';
import { type Member, Sim } from './sim.ts';

/** The lease for an electionTimeoutMinMs of 500 and a maxClockDrift of 0.05. */
const LEASE_MS = (500 * 0.95) / 1.05;

/** Elects `a`, whose clock can jump. The other two nodes are witnesses. */
async function leaderWithJumpingClock(): Promise<{ sim: Sim; clock: JumpingClock; leader: Member }> {
  const sim = new Sim();
  const clock = new JumpingClock(sim.clock);
  const { leader } = await sim.elect((id) => (id === 'a' ? { clock } : { priority: 0 }));
  await sim.clock.advance(1000);
  return { sim, clock, leader };
}

describe('the event loop of a leader was blocked past the lease', () => {
  test('every getter shows an expired lease immediately, before any timer or message is handled', async () => {
    const { clock, leader } = await leaderWithJumpingClock();
    const { node, told } = leader;
    const token = node.fencingToken;
    const changesBefore = told.changes.length;
    expect({ isLeader: node.isLeader(), token }).toEqual({ isLeader: true, token: node.term });
    clock.jump(LEASE_MS + 1);
    expect({
      isLeader: node.isLeader(),
      state: node.state,
      leader: node.leader,
      token: node.fencingToken,
      status: node.status(),
    }).toMatchObject({
      isLeader: false,
      state: 'FOLLOWER',
      leader: undefined,
      token: undefined,
      status: { isLeader: false, state: 'FOLLOWER', leader: undefined, leaseLeftMs: 0 },
    });
    expect(told.changes.length).toBe(changesBefore);
  });

  test('the first state change after a block past the lease is the loss of leadership', async () => {
    const { sim, clock, leader } = await leaderWithJumpingClock();
    const { node, told } = leader;
    const before = told.changes.length;
    const isLeaderResults: boolean[] = [];
    node.on('stateChange', () => isLeaderResults.push(node.isLeader()));
    // The event loop blocks just after a heartbeat was sent, while the responses are in flight.
    clock.jump(LEASE_MS + 1);
    await sim.clock.advanceUntil(() => told.changes.length > before, 200);
    expect(told.changes[before]).toMatchObject({ from: 'LEADER', to: 'FOLLOWER', reason: 'leaseExpired' });
    expect(isLeaderResults[0]).toBe(false);
  });

  test("the work's isLeader() returns false when the lease expires, before its signal aborts", async () => {
    const { sim, clock, leader } = await leaderWithJumpingClock();
    let ask: (() => boolean) | undefined;
    let signal: AbortSignal | undefined;
    void leader.node.lead(async (leadership) => {
      ask = leadership.isLeader;
      signal = leadership.signal;
      await new Promise((resolve) => leadership.signal.addEventListener('abort', resolve));
    });
    await sim.clock.advance(1);
    expect(ask?.()).toBe(true);
    clock.jump(LEASE_MS + 1);
    expect({ isLeader: ask?.(), aborted: signal?.aborted }).toEqual({ isLeader: false, aborted: false });
    await sim.clock.advanceUntil(() => signal?.aborted === true, 200);
  });

  test('lead() starts no work after the lease has expired, even if the loss is not reported yet', async () => {
    const { sim, clock, leader } = await leaderWithJumpingClock();
    clock.jump(LEASE_MS + 1);
    const terms: number[] = [];
    const { term } = leader.node;
    void leader.node.lead((leadership) => void terms.push(leadership.term));
    await sim.clock.advance(50);
    expect(terms).not.toContain(term);
  });

  test('after the lease has expired, transfer() rejects with NOT_LEADER and stepDown() resolves', async () => {
    const { sim, clock, leader } = await leaderWithJumpingClock();
    clock.jump(LEASE_MS + 1);
    await expect(leader.node.transfer()).rejects.toMatchObject({ code: 'NOT_LEADER' });
    await sim.run(leader.node.stepDown());
  });

  test('close() reports an expired lease before CLOSED', async () => {
    const { sim, clock, leader } = await leaderWithJumpingClock();
    clock.jump(LEASE_MS + 1);
    await sim.run(leader.node.close());
    expect(leader.told.changes.slice(-2)).toMatchObject([
      { from: 'LEADER', to: 'FOLLOWER', reason: 'leaseExpired' },
      { from: 'FOLLOWER', to: 'CLOSED' },
    ]);
  });

  test('a leader keeps leading after a block that ends just within the lease', async () => {
    const { sim, clock, leader } = await leaderWithJumpingClock();
    clock.jump(LEASE_MS - 150);
    expect(leader.node.isLeader()).toBe(true);
    await sim.clock.advance(2000);
    expect(leader.told.changes.filter(({ from }) => from === 'LEADER')).toEqual([]);
  });
});

describe('the machine of a leader was suspended', () => {
  test('a jump of wall time alone ends the lease immediately, and the loss is reported afterwards', async () => {
    const { sim, clock, leader } = await leaderWithJumpingClock();
    clock.jumpWall(60_000);
    expect({ isLeader: leader.node.isLeader(), state: leader.node.state }).toEqual({
      isLeader: false,
      state: 'FOLLOWER',
    });
    await sim.clock.advanceUntil(() => leader.told.changes.some(({ from }) => from === 'LEADER'), 200);
    expect(leader.told.changes.find(({ from }) => from === 'LEADER')).toMatchObject({ reason: 'leaseExpired' });
  });

  test('a suspension shorter than the lease is subtracted from status().leaseLeftMs', async () => {
    const { clock, leader } = await leaderWithJumpingClock();
    const before = leader.node.status().leaseLeftMs;
    clock.jumpWall(200);
    expect(leader.node.status()).toMatchObject({ isLeader: true, leaseLeftMs: before - 200 });
  });

  test('a leader that was replaced during a minute of suspension does not claim leadership when it resumes', async () => {
    const sim = new Sim();
    const { leader, followers } = await sim.elect();
    leader.clock.suspend();
    await sim.clock.advanceUntil(() => followers.some(({ node }) => node.isLeader()), 5000);
    await sim.clock.advance(60_000);
    leader.clock.resume();
    expect(leader.node.isLeader()).toBe(false);
    await sim.clock.advanceUntil(() => sim.isAgreed(), 5000);
    expect(sim.elected.leader).not.toBe(leader);
  });
});

/** A clock that runs an overdue timer immediately, before messages that have already arrived. */
class HastyClock implements Clock {
  readonly isSimulated = true;
  readonly #base: NodeClock;

  constructor(base: NodeClock) {
    this.#base = base;
  }

  nowMs = (): number => this.#base.nowMs();
  wallMs = (): number => this.#base.wallMs();
  setTimer = (delayMs: number, callback: () => void) => this.#base.setTimer(delayMs, callback);

  afterPendingInput(callback: () => void): Timer {
    let isWanted = true;
    queueMicrotask(() => isWanted && callback());
    return {
      cancel: () => {
        isWanted = false;
      },
    };
  }
}

describe('the event loop of a follower was blocked for 600 ms (docs/internals/election.md, section 2)', () => {
  /** Blocks the designated successor, which has the shortest timeout. Resolves with the states that it entered. */
  async function blockSuccessor(makeClock: (base: NodeClock) => Clock): Promise<readonly string[]> {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    const { id } = heir.node;
    await sim.run(heir.node.close());
    sim.members.delete(id);
    const base = new NodeClock(sim.clock);
    const follower = await sim.start(id, {
      priority: 9,
      clock: makeClock(base),
      rpc: new MockRpcDriver(sim.network, { clock: base }),
    });
    await sim.clock.advance(2000);
    expect(leader.node.isLeader()).toBe(true);
    const before = follower.told.changes.length;
    base.pause();
    await sim.clock.advance(600);
    base.resume();
    await sim.clock.advance(300);
    expect(leader.node.isLeader()).toBe(true);
    return follower.told.changes.slice(before).map(({ to }) => to);
  }

  test('a blocked follower reads pending heartbeats before its election timeout, and stays a follower', async () => {
    expect(await blockSuccessor((base) => base)).toEqual([]);
  });

  test('mutant: a follower that handles its timeout before pending heartbeats campaigns against a healthy leader', async () => {
    expect(await blockSuccessor((base) => new HastyClock(base))).toContain('PRE_CANDIDATE');
  });
});

describe('a block of 600 ms starts after a timer fires, before the clock is read (docs/internals/election.md, section 2)', () => {
  /** Blocks one node. When the block ends, the node reads the clock before it has read its messages. */
  async function blockBeforeClockRead(
    id: string,
    atStart: (sim: Sim) => void = () => undefined,
  ): Promise<{ sim: Sim; member: Member; resume: () => void }> {
    const sim = new Sim();
    const base = new NodeClock(sim.clock);
    let block: ((readClock: () => void) => void) | undefined;
    const clock: Clock = {
      isSimulated: true,
      nowMs: () => base.nowMs(),
      wallMs: () => base.wallMs(),
      setTimer: (delayMs, callback) => base.setTimer(delayMs, callback),
      afterPendingInput: (readClock) =>
        base.afterPendingInput(() => (block === undefined ? readClock() : block(readClock))),
    };
    await sim.elect((each) => ({
      ...(each === 'c' && { priority: 0 }),
      ...(each === 'a' && { priority: 9 }),
      ...(each === id && { clock, rpc: new MockRpcDriver(sim.network, { clock: base }) }),
    }));
    await sim.clock.advance(1000);
    // A priority chooses the successor, not the winner of the first election.
    if (sim.elected.leader.node.id !== 'a') await sim.run(sim.elected.leader.node.stepDown());
    await sim.clock.advance(1000);
    expect(sim.elected.leader.node.id).toBe('a');
    const readClock = await sim.run(
      new Promise<() => void>((resolve) => {
        block = (held) => {
          block = undefined;
          base.pause();
          resolve(held);
        };
      }),
    );
    atStart(sim);
    await sim.clock.advance(600);
    const member = sim.member(id);
    member.told.changes.length = 0;
    readClock();
    return { sim, member, resume: () => base.resume() };
  }

  test('a follower blocked just before it reads the clock handles pending heartbeats, and stays a follower', async () => {
    const { sim, member, resume } = await blockBeforeClockRead('b');
    resume();
    await sim.clock.advance(300);
    expect(member.told.changes).toEqual([]);
  });

  test('a follower blocked just before it reads the clock still campaigns if the leader has crashed', async () => {
    const { sim, member, resume } = await blockBeforeClockRead('b', (world) => world.crash('a'));
    expect(member.told.changes).toEqual([]);
    resume();
    await sim.clock.advanceUntil(() => member.node.isLeader(), 5000);
  });

  test('a leader blocked just before it reads the clock steps down without waiting for pending input', async () => {
    const { member, resume } = await blockBeforeClockRead('a');
    expect(member.told.changes).toMatchObject([{ from: 'LEADER', reason: 'leaseExpired' }]);
    resume();
  });
});
