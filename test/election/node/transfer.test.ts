/**
 * Rules 9 and 10: leadership is transferred to a successor, which campaigns immediately. The former leader never leads
 * that term again.
 */
import { describe, expect, test } from 'vitest';
import { decodeFrame } from '../../../src/election/wire/codec.ts';
import { Sim } from './sim.ts';

describe('transfer()', () => {
  test('transfer() makes the designated successor the leader within 20 ms, and resolves with its id', async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    await sim.clock.advance(300);
    let gapEndMs: number | undefined;
    heir.node.on('elected', () => {
      gapEndMs = sim.clock.nowMs();
    });
    const startMs = sim.clock.nowMs();
    expect(await sim.run(leader.node.transfer())).toBe(heir.node.id);
    await sim.clock.advance(10);
    expect((gapEndMs ?? Number.POSITIVE_INFINITY) - startMs).toBeLessThan(20);
    expect(leader.told.changes.at(-1)).toMatchObject({ from: 'LEADER', reason: 'steppedDown', term: 1 });
    expect(heir.node.fencingToken).toBe(2);
  });

  test('transfer() can target a voter other than the designated successor', async () => {
    const sim = new Sim();
    const { leader, other } = await sim.elect();
    await sim.clock.advance(300);
    expect(await sim.run(leader.node.transfer({ to: other.node.id }))).toBe(other.node.id);
  });

  const invalidTargets: readonly [string, string, string][] = [
    ['a voter that does not exist', 'z', 'NO_HEIR'],
    ['an invalid id', 'b.c', 'INVALID_ID'],
    ['an empty id', '', 'INVALID_ID'],
  ];
  test.each(invalidTargets)('a transfer to %s is rejected, and the leader keeps leading', async (_what, to, code) => {
    const sim = new Sim();
    const { leader } = await sim.elect();
    await sim.clock.advance(300);
    await expect(sim.run(leader.node.transfer({ to }))).rejects.toMatchObject({
      code,
      message: expect.stringContaining(JSON.stringify(to)),
    });
    await sim.clock.advance(2000);
    expect(leader.told.changes.filter(({ from }) => from === 'LEADER')).toEqual([]);
  });

  test('a transfer from the leader to itself is rejected with NO_HEIR', async () => {
    const sim = new Sim();
    const { leader } = await sim.elect();
    await expect(leader.node.transfer({ to: leader.node.id })).rejects.toMatchObject({ code: 'NO_HEIR' });
  });

  test('transfer() on a follower rejects with NOT_LEADER, and names the leader', async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    await expect(heir.node.transfer()).rejects.toMatchObject({
      code: 'NOT_LEADER',
      message: expect.stringContaining(`${leader.node.id} does`),
    });
  });

  test('a leader that is alone or has only witnesses rejects transfer() with NO_HEIR, and keeps leading', async () => {
    const alone = new Sim(['a']);
    const { leader } = await alone.elect();
    await expect(leader.node.transfer()).rejects.toMatchObject({ code: 'NO_HEIR' });
    expect(leader.node.isLeader()).toBe(true);

    const witnessed = new Sim(['b', 'c', 'd']);
    const among = await witnessed.elect((id) => ({ priority: id === 'b' ? 1 : 0 }));
    await witnessed.clock.advance(300);
    await expect(among.leader.node.transfer()).rejects.toMatchObject({ code: 'NO_HEIR' });
    expect(among.leader.node.isLeader()).toBe(true);
  });

  test('a transfer whose first TimeoutNow is lost succeeds within 100 ms, because the message is repeated', async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    await sim.clock.advance(300);
    let lost = 0;
    const direction = { from: leader.node.id, to: heir.node.id };
    sim.network.tap(({ kind, bytes }) => {
      if (kind !== 'sent' || decodeFrame(bytes).kind !== 'timeoutNow') return;
      lost += 1;
      if (lost === 1) sim.network.cut(direction);
      else sim.network.uncut(direction);
    });
    const tookMs = await sim.timed(leader.node.transfer());
    expect(lost).toBeGreaterThan(1);
    expect(tookMs).toBeLessThan(100);
    expect(leader.node.leader).toBe(heir.node.id);
  });

  test('a transfer goes to another voter if the designated successor has just crashed', async () => {
    const sim = new Sim();
    const { leader, heir, other } = await sim.elect();
    await sim.clock.advance(300);
    sim.crash(heir.node.id);
    expect(await sim.run(leader.node.transfer())).toBe(other.node.id);
  });

  test('if all followers crashed, transfer() rejects with NO_SUCCESSOR after electionTimeoutMaxMs, and leadership ends', async () => {
    const sim = new Sim();
    const { leader, followers } = await sim.elect();
    for (const { node } of followers) sim.crash(node.id);
    const transferring = leader.node.transfer();
    const rejection = expect(transferring).rejects.toMatchObject({
      code: 'NO_SUCCESSOR',
      message: expect.stringContaining('1000 ms'),
    });
    expect(await sim.timed(transferring.catch(() => undefined))).toBe(1000);
    await rejection;
    expect(leader.node.isLeader()).toBe(false);
  });
});

describe('stepDown()', () => {
  test('stepDown() resolves once the designated successor leads', async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    await sim.clock.advance(300);
    expect(await sim.timed(leader.node.stepDown())).toBeLessThan(20);
    expect(leader.node.leader).toBe(heir.node.id);
  });

  test('stepDown() on a single voter ends its leadership immediately, and it leads again later', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    expect(await sim.timed(leader.node.stepDown())).toBe(0);
    expect(leader.node.isLeader()).toBe(false);
    expect(await sim.clock.advanceUntil(() => leader.node.isLeader(), 5000)).toBeGreaterThan(1000);
  });

  test('stepDown() does nothing on a follower', async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    expect(await sim.timed(heir.node.stepDown())).toBe(0);
    expect(leader.node.isLeader()).toBe(true);
  });

  test('stepDown() resolves after electionTimeoutMaxMs if no voter takes over', async () => {
    const sim = new Sim();
    const { leader, followers } = await sim.elect();
    for (const { node } of followers) sim.crash(node.id);
    expect(await sim.timed(leader.node.stepDown())).toBe(1000);
  });
});

describe('untilLeader()', () => {
  test('untilLeader() waits until a leader is elected, and resolves immediately if one is known', async () => {
    const sim = new Sim();
    const early = await sim.start('a');
    const waiting = early.node.untilLeader();
    await sim.start('b');
    const known = await sim.run(waiting);
    await sim.clock.advanceUntil(() => sim.isAgreed() || sim.members.size < 2, 5000);
    expect(sim.elected.leader.node.id).toBe(known);
    expect(await early.node.untilLeader()).toBe(known);
  });
});

describe('AbortSignal', () => {
  const reason = new Error('no time');

  test('with an already aborted signal, transfer(), stepDown() and untilLeader() reject with its reason and do nothing', async () => {
    const sim = new Sim();
    const { leader } = await sim.elect();
    await sim.clock.advance(300);
    const signal = AbortSignal.abort(reason);
    await expect(leader.node.transfer({ signal })).rejects.toBe(reason);
    await expect(leader.node.stepDown({ signal })).rejects.toBe(reason);
    await expect(leader.node.untilLeader({ signal })).rejects.toBe(reason);
    await sim.clock.advance(1000);
    expect(leader.node.isLeader()).toBe(true);
  });

  test('an abort during transfer() rejects the call immediately, but the transfer continues', async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    await sim.clock.advance(300);
    const abort = new AbortController();
    const transferring = leader.node.transfer({ signal: abort.signal });
    abort.abort(reason);
    await expect(transferring).rejects.toBe(reason);
    await sim.clock.advanceUntil(() => heir.node.isLeader(), 100);
  });

  test('if the stopping work aborts the signal of stepDown(), the call rejects, but the transfer continues', async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    await sim.clock.advance(300);
    const abort = new AbortController();
    void leader.node.lead(async ({ signal }) => {
      signal.addEventListener('abort', () => abort.abort(reason));
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
    });
    await sim.clock.advance(0);
    await expect(sim.run(leader.node.stepDown({ signal: abort.signal }))).rejects.toBe(reason);
    await sim.clock.advanceUntil(() => heir.node.isLeader(), 100);
  });

  test('an abort rejects a pending untilLeader(), and the node still learns of a later leader', async () => {
    const sim = new Sim();
    const { node } = await sim.start('a');
    const abort = new AbortController();
    const waiting = node.untilLeader({ signal: abort.signal });
    abort.abort(reason);
    await expect(waiting).rejects.toBe(reason);
    await sim.start('b');
    await sim.clock.advanceUntil(() => node.leader !== undefined, 5000);
  });
});
