/** Closing transfers leadership (rule 9, leadership transfer) and keeps the vote (rule 1, term and vote). */
import { describe, expect, test, vi } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { MemoryLog } from '../../../src/election/storage/term-log.ts';
import { untilAborted } from '../../../src/runtime/timeouts.ts';
import type { Leadership } from '../../../src/runtime/work/leader-task.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import { FaultyLog } from './faulty-log.ts';
import { Recorder, Sim } from './sim.ts';

describe('close()', () => {
  test('a closed follower reports CLOSED once, stays CLOSED, and knows no leader', async () => {
    const sim = new Sim();
    const { followers } = await sim.elect();
    const [follower] = followers;
    if (follower === undefined) throw new Error('no follower');
    await sim.run(follower.node.close());
    expect(follower.told.changes.at(-1)).toMatchObject({ from: 'FOLLOWER', to: 'CLOSED', reason: 'closed' });
    await sim.clock.advance(5000);
    expect(follower.told.path.filter((state) => state === 'CLOSED')).toHaveLength(1);
    const { node } = follower;
    expect({ state: node.state, isLeader: node.isLeader(), leader: node.leader, token: node.fencingToken }).toEqual({
      state: 'CLOSED',
      isLeader: false,
      leader: undefined,
      token: undefined,
    });
  });

  test('closing all nodes leaves no timer and no frame in flight', async () => {
    const sim = new Sim();
    await sim.elect();
    await sim.end();
    await sim.clock.advance(10);
    expect({ timers: sim.clock.pendingTimers, frames: sim.network.inFlight }).toEqual({ timers: 0, frames: 0 });
  });

  test('repeated calls of close(), concurrent or not, close the node once', async () => {
    const sim = new Sim(['a']);
    const log = new FaultyLog();
    const { leader } = await sim.elect(() => ({ log }));
    const first = leader.node.close();
    expect(leader.node.close()).toBe(first);
    await sim.run(first);
    await leader.node.close();
    expect(log.closes).toBe(1);
    expect(leader.told.path.filter((state) => state === 'CLOSED')).toHaveLength(1);
  });

  test('a closing leader steps down before it reports CLOSED, and its designated successor leads within 20 ms', async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    await sim.clock.advance(300);
    const closing = leader.node.close();
    const tookMs = await sim.clock.advanceUntil(() => heir.node.isLeader(), 1000);
    expect(tookMs).toBeLessThan(20);
    await sim.run(closing);
    expect(leader.told.changes.slice(-2)).toMatchObject([
      { from: 'LEADER', to: 'FOLLOWER', reason: 'steppedDown' },
      { to: 'CLOSED' },
    ]);
  });

  test('control: if the leader crashes instead of closing, failover takes more than 350 ms', async () => {
    const sim = new Sim();
    const { leader, heir, other } = await sim.elect();
    await sim.clock.advance(300);
    sim.crash(leader.node.id);
    const tookMs = await sim.clock.advanceUntil(() => heir.node.isLeader() || other.node.isLeader(), 3000);
    expect(tookMs).toBeGreaterThan(350);
  });

  test('the only voter closes without waiting for a successor', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    expect(await sim.timed(leader.node.close())).toBeLessThan(1);
    expect(leader.told.path.slice(-3)).toEqual(['LEADER', 'FOLLOWER', 'CLOSED']);
  });

  test('a closing leader whose followers have just crashed waits electionTimeoutMaxMs for a successor', async () => {
    const sim = new Sim();
    const { leader, followers } = await sim.elect();
    for (const { node } of followers) sim.crash(node.id);
    const tookMs = await sim.timed(leader.node.close());
    expect(tookMs).toBeGreaterThanOrEqual(1000);
    expect(tookMs).toBeLessThan(1010);
  });

  test('close() keeps the term and vote in the log', async () => {
    const sim = new Sim(['a']);
    const log = new MemoryLog();
    const { leader } = await sim.elect(() => ({ log }));
    const { term } = leader.node;
    await sim.run(leader.node.close());
    expect(await log.open()).toMatchObject({ term, votedFor: 'a', nodeId: 'a', isNew: false });
  });

  test('CLOSED is reported only after the log is closed', async () => {
    const sim = new Sim(['a']);
    const log = new FaultyLog();
    const events = new Recorder();
    const openAtClosed: boolean[] = [];
    const handler = {
      stateChange: ({ to }: { readonly to: string }) => void (to === 'CLOSED' && openAtClosed.push(log.isOpen)),
      asyncError: (error) => events.asyncError(error),
    };
    const { leader } = await sim.elect(() => ({ log, handler }));
    await sim.run(leader.node.close());
    expect(openAtClosed).toEqual([false]);
    expect(events.errors).toEqual([]);
  });

  test('`await using` closes the node at the end of the block', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const { node } = leader;
    await sim.run(
      (async () => {
        await using scoped = node;
        expect(scoped.isLeader()).toBe(true);
      })(),
    );
    expect(node.state).toBe('CLOSED');
  });

  test('lead(), transfer() and untilLeader() reject with NODE_CLOSED as soon as close() is called', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const { node } = leader;
    const closing = node.close();
    for (let again = 0; again < 2; again += 1) {
      await expect(node.lead(() => undefined)).rejects.toMatchObject({
        code: 'NODE_CLOSED',
        message: expect.stringMatching(/lead\(\).*a/),
      });
      await expect(node.transfer()).rejects.toMatchObject({ code: 'NODE_CLOSED' });
      await expect(node.untilLeader()).rejects.toMatchObject({ code: 'NODE_CLOSED' });
      await sim.run(closing);
    }
    await node.stepDown();
    expect(node.status()).toMatchObject({ state: 'CLOSED', isLeader: false, leaseLeftMs: 0, vote: 'a' });
  });

  test('close() rejects a pending untilLeader() with NODE_CLOSED', async () => {
    const sim = new Sim();
    const { node } = await sim.start('a');
    const waiting = expect(node.untilLeader()).rejects.toMatchObject({ code: 'NODE_CLOSED' });
    await sim.run(node.close());
    await waiting;
  });

  test('close() lets a pending transfer() run to its own result', async () => {
    const sim = new Sim();
    const { leader, followers } = await sim.elect();
    for (const { node } of followers) sim.crash(node.id);
    const transfer = expect(leader.node.transfer()).rejects.toMatchObject({ code: 'NO_SUCCESSOR' });
    await sim.clock.advance(10);
    expect(leader.node.isLeader()).toBe(false);
    await sim.run(leader.node.close());
    await transfer;
  });
});

describe('close() while work runs under lead()', () => {
  test('close() holds the lease until the work has returned, and lead() resolves', async () => {
    const sim = new Sim();
    const { leader, followers } = await sim.elect();
    let finishedAsLeader: boolean | undefined;
    const leading = leader.node.lead(async ({ signal, isLeader }) => {
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
      await new Promise<void>((resolve) => leader.clock.setTimer(700, resolve));
      finishedAsLeader = isLeader() && !followers.some(({ node }) => node.isLeader());
    });
    await sim.clock.advance(100);
    await sim.run(leader.node.close());
    await leading;
    expect(finishedAsLeader).toBe(true);
    expect(leader.told.codes).toEqual([]);
  });

  test('lead() settles only after a closing leader has handed over, so a service can exit right then', async () => {
    for (const endsBy of ['closing', 'an abort', 'a failure']) {
      const sim = new Sim();
      const { leader, followers } = await sim.elect();
      await sim.clock.advance(300);
      const abort = new AbortController();
      const settled = leader.node
        .lead(
          ({ signal }) =>
            new Promise((resolve, reject) =>
              signal.addEventListener('abort', () => (endsBy === 'a failure' ? reject(new Error('no')) : resolve())),
            ),
          { signal: abort.signal },
        )
        .catch(() => undefined)
        .then(() => ({
          state: leader.node.state,
          anotherLeads: followers.some(({ node }) => node.isLeader()),
        }));
      await sim.clock.advance(10);
      void leader.node.close();
      if (endsBy === 'an abort') abort.abort();
      expect(await sim.run(settled), endsBy).toEqual({ state: 'CLOSED', anotherLeads: true });
    }
  });

  test('if the work never returns, close() reports it and ends after drainTimeoutMs, and lead() stays pending', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect(() => ({ drainTimeoutMs: 300 }));
    let ended = false;
    void leader.node
      .lead(() => new Promise(() => undefined))
      .finally(() => {
        ended = true;
      });
    await sim.clock.advance(100);
    expect(await sim.timed(leader.node.close())).toBe(300);
    expect(leader.told.errors).toMatchObject([
      { code: 'WORK_FAILED', message: expect.stringContaining('drainTimeoutMs (300)') },
    ]);
    expect({ ended, state: leader.node.state }).toEqual({ ended: false, state: 'CLOSED' });
  });

  test('work can call close() without awaiting it, and the node closes without an error', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const { node } = leader;
    await sim.run(
      node.lead(() => {
        void node.close();
      }),
    );
    await sim.run(node.close());
    expect(leader.told.codes).toEqual([]);
  });

  test('work that awaits close() is blocked for drainTimeoutMs, and WORK_FAILED is reported', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect(() => ({ drainTimeoutMs: 200 }));
    const { node } = leader;
    expect(await sim.timed(node.lead(() => node.close()))).toBe(200);
    expect(leader.told.codes).toEqual(['WORK_FAILED']);
  });
});

describe('close() when something fails or hangs', () => {
  test('if the write of a vote hangs, close() reports it and ends within 2 s, and CLOSED is the only state change', async () => {
    const sim = new Sim();
    const log = new FaultyLog();
    const { node, told } = await sim.start('a', { log });
    await sim.clock.advance(1500);
    log.hang();
    await sim.start('b');
    await sim.clock.advanceUntil(() => log.saving === 1, 5000);
    const before = told.path;
    expect(await sim.timed(node.close())).toBeLessThanOrEqual(2000);
    expect(told.codes).toEqual(['LOG_WRITE_FAILED']);
    expect(told.path).toEqual([...before, 'CLOSED']);
    expect(told.changes.at(-1)).toMatchObject({ from: before.at(-1), to: 'CLOSED' });
    expect({ state: node.state, isLeader: node.isLeader() }).toEqual({ state: 'CLOSED', isLeader: false });
    log.heal();
    await sim.clock.advance(5000);
    expect(told.path).toEqual([...before, 'CLOSED']);
  });

  test('close() waits for a slow write, and then closes the log', async () => {
    const sim = new Sim();
    const log = new FaultyLog();
    const { node, told } = await sim.start('a', { log, drainTimeoutMs: 0 });
    await sim.clock.advance(1500);
    log.hang();
    await sim.start('b');
    await sim.clock.advanceUntil(() => log.saving === 1, 5000);
    const closing = node.close();
    await sim.clock.advance(500);
    expect(log.isOpen).toBe(true);
    log.heal();
    await sim.run(closing);
    expect({ isOpen: log.isOpen, codes: told.codes }).toEqual({ isOpen: false, codes: [] });
  });

  test('if the driver and the log both fail to close, both errors are reported and close() resolves', async () => {
    const sim = new Sim(['a']);
    const log = new FaultyLog();
    log.onClose = () => Promise.reject(new Error('EIO'));
    const rpc = new MockRpcDriver(sim.network);
    vi.spyOn(rpc, 'close').mockRejectedValue(new Error('no route'));
    const { leader } = await sim.elect(() => ({ log, rpc }));
    await sim.run(leader.node.close());
    expect(leader.told.errors).toMatchObject([
      { code: 'DRIVER_FAILED', message: expect.stringContaining('no route') },
      { code: 'LOG_WRITE_FAILED', message: expect.stringContaining('EIO') },
    ]);
    expect(leader.told.path.at(-1)).toBe('CLOSED');
  });

  test("if the driver's close() throws synchronously, the error is reported and the log is still closed", async () => {
    const sim = new Sim(['a']);
    const rpc = new MockRpcDriver(sim.network);
    vi.spyOn(rpc, 'close').mockImplementation(() => {
      throw new Error('at once');
    });
    const log = new FaultyLog();
    const { leader } = await sim.elect(() => ({ rpc, log }));
    await sim.run(leader.node.close());
    expect(leader.told.codes).toEqual(['DRIVER_FAILED']);
    expect(log.isOpen).toBe(false);
  });

  test('close() waits two seconds each for a driver and a log that never finish closing', async () => {
    const sim = new Sim(['a']);
    const rpc = new MockRpcDriver(sim.network);
    vi.spyOn(rpc, 'close').mockReturnValue(new Promise(() => undefined));
    const log = new FaultyLog();
    log.onClose = () => new Promise(() => undefined);
    const { leader } = await sim.elect(() => ({ rpc, log }));
    expect(await sim.timed(leader.node.close())).toBe(4000);
    expect(leader.told.codes).toEqual(['DRIVER_FAILED', 'LOG_WRITE_FAILED']);
    expect(sim.clock.pendingTimers).toBe(0);
  });

  test('a closed node ignores messages and errors from its driver', async () => {
    const sim = new Sim(['a']);
    const rpc = new MockRpcDriver(sim.network);
    const init = vi.spyOn(rpc, 'init');
    const { leader } = await sim.elect(() => ({ rpc }));
    await sim.run(leader.node.close());
    const [context] = init.mock.calls[0] ?? [];
    if (context === undefined) throw new Error('never begun');
    const { term } = leader.node;
    context.receive({ kind: 'timeoutNow', term, leader: leader.node.id });
    context.report(new GraftError('DRIVER_DISCONNECTED', 'late'));
    await sim.clock.advance(3000);
    expect(leader.told.path.at(-1)).toBe('CLOSED');
    expect({ term: leader.node.term, codes: leader.told.codes, timers: sim.clock.pendingTimers }).toEqual({
      term,
      codes: [],
      timers: 0,
    });
  });

  test("a driver that has ended for good closes the node, and lead() rejects with the driver's error", async () => {
    const sim = new Sim(['a']);
    const rpc = new MockRpcDriver(sim.network);
    const init = vi.spyOn(rpc, 'init');
    const { leader } = await sim.elect(() => ({ rpc }));
    const work = vi.fn(({ signal }: Leadership) => untilAborted(new Promise<void>(() => undefined), signal));
    const leading = leader.node.lead(work);
    const failure = new GraftError('DRIVER_CLOSED', 'nobody can mend it');
    const rejected = expect(leading).rejects.toBe(failure);
    await sim.clock.advance(1);
    init.mock.calls[0]?.[0].ended?.(failure);
    init.mock.calls[0]?.[0].ended?.(new GraftError('DRIVER_CLOSED', 'again'));
    await rejected;
    await sim.run(leader.node.close());
    expect(work).toHaveBeenCalledOnce();
    expect(leader.told.path.at(-1)).toBe('CLOSED');
    expect(leader.told.errors).toEqual([failure]);
  });
});
