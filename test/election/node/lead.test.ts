/** Work under lead() runs only while this node leads, and ends before a handover (rule 9, leadership transfer). */
import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import type { Leadership, Work } from '../../../src/runtime/work/leader-task.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { type Member, Sim } from './sim.ts';

/** Work that returns `windDownMs` after its signal aborts. It records the term, start and end of each run. */
class Job {
  readonly runs: { readonly term: number; readonly fromMs: number; untilMs: number | undefined }[] = [];
  readonly #member: Member;
  readonly #windDownMs: number;

  constructor(member: Member, windDownMs = 0) {
    this.#member = member;
    this.#windDownMs = windDownMs;
  }

  readonly work: Work = async ({ term, signal }: Leadership) => {
    const { clock } = this.#member;
    const run = { term, fromMs: clock.nowMs(), untilMs: undefined as number | undefined };
    this.runs.push(run);
    await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    if (this.#windDownMs > 0) await new Promise<void>((resolve) => clock.setTimer(this.#windDownMs, resolve));
    run.untilMs = clock.nowMs();
  };

  get terms(): readonly number[] {
    return this.runs.map(({ term }) => term);
  }

  get isRunning(): boolean {
    return this.runs.some(({ untilMs }) => untilMs === undefined);
  }
}

describe('lead()', () => {
  test('work registered before the election runs in each term that the node leads, and receives that term', async () => {
    const sim = new Sim(['a']);
    const member = await sim.start('a');
    const job = new Job(member);
    const leading = member.node.lead(job.work);
    await sim.clock.advanceUntil(() => job.isRunning, 5000);
    await sim.run(member.node.stepDown());
    expect(job.isRunning).toBe(false);
    await sim.clock.advanceUntil(() => job.isRunning, 5000);
    expect(job.terms).toEqual([1, 2]);
    await sim.run(member.node.close());
    await leading;
    expect(job.isRunning).toBe(false);
  });

  test('lead() on a leader starts the work immediately', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const job = new Job(leader);
    void leader.node.lead(job.work);
    await sim.clock.advance(0);
    expect(job.terms).toEqual([leader.node.term]);
  });

  test('concurrent lead() calls all run their work, and stepDown() stops all of it', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const jobs = [new Job(leader), new Job(leader), new Job(leader)];
    for (const { work } of jobs) void leader.node.lead(work);
    await sim.clock.advance(0);
    expect(jobs.map(({ isRunning }) => isRunning)).toEqual([true, true, true]);
    await sim.run(leader.node.stepDown());
    expect(jobs.map(({ isRunning }) => isRunning)).toEqual([false, false, false]);
  });

  test("the work's signal aborts when leadership is lost, with a reason that names the term and the cause", async () => {
    const sim = new Sim();
    const { leader } = await sim.elect();
    let reason: unknown;
    void leader.node.lead(({ signal }) => {
      signal.addEventListener('abort', () => {
        reason = signal.reason;
      });
      return new Promise(() => undefined);
    });
    sim.network.isolate(leader.node.id);
    await sim.clock.advance(600);
    expect(reason).toMatchObject({ code: 'NOT_LEADER', message: expect.stringMatching(/term 1 .*leaseExpired/) });
    sim.network.heal();
  });

  test('work that returns early runs again only in the next term, and the node keeps leading', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const terms: number[] = [];
    void leader.node.lead(({ term }) => void terms.push(term));
    await sim.clock.advance(3000);
    expect({ terms, isLeader: leader.node.isLeader() }).toEqual({ terms: [1], isLeader: true });
    await sim.run(leader.node.stepDown());
    await sim.clock.advanceUntil(() => leader.node.isLeader(), 5000);
    await sim.clock.advance(0);
    expect(terms).toEqual([1, 2]);
  });
});

describe('a node that cannot do the work', () => {
  test('a node whose work has thrown is passed over in transfers and failovers, and a healthy node leads', async () => {
    const sim = new Sim();
    const { leader, heir, other } = await sim.elect();
    await sim.clock.advance(300);
    const logged: unknown[] = [];
    leader.node.lead(() => Promise.reject(new Error('no database'))).catch((error: unknown) => logged.push(error));
    const [first, second] = [new Job(heir), new Job(other)];
    void heir.node.lead(first.work);
    void other.node.lead(second.work);
    await sim.clock.advanceUntil(() => first.isRunning, 5000);
    expect(leader.node.status()).toMatchObject({ state: 'FOLLOWER', work: 'failed' });

    await sim.clock.advance(300);
    await expect(heir.node.transfer({ to: leader.node.id })).rejects.toMatchObject({ code: 'NO_HEIR' });
    sim.crash(heir.node.id);
    await sim.clock.advanceUntil(() => second.isRunning, 5000);
    await sim.clock.advance(60_000);
    expect({ isLeader: other.node.isLeader(), terms: second.terms, logged }).toMatchObject({
      isLeader: true,
      terms: [3],
      logged: [{ code: 'WORK_FAILED' }],
    });
  });

  test('a node whose work has thrown can become leader again after a new lead() call', async () => {
    const sim = new Sim();
    const { leader: failed } = await sim.elect();
    await sim.clock.advance(300);
    await expect(sim.run(failed.node.lead(() => Promise.reject(new Error('no'))))).rejects.toThrow('no');
    await sim.clock.advance(10_000);
    const transfer = () => sim.run(sim.elected.leader.node.transfer({ to: failed.node.id }));
    await expect(transfer()).rejects.toMatchObject({ code: 'NO_HEIR' });
    const job = new Job(failed);
    void failed.node.lead(job.work);
    await sim.clock.advance(300);
    await transfer();
    await sim.clock.advanceUntil(() => job.isRunning, 5000);
    expect(failed.node.status().work).toBe('running');
  });

  test('work that ignores its signal is reported, and does not start again until it has returned', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect(() => ({ drainTimeoutMs: 500 }));
    const terms: number[] = [];
    const returns: (() => void)[] = [];
    void leader.node.lead(({ term }) => {
      terms.push(term);
      return new Promise((resolve) => returns.push(resolve));
    });
    await sim.clock.advance(0);
    await sim.run(leader.node.stepDown());
    await sim.clock.advance(2400);
    expect(leader.node.status()).toMatchObject({ isLeader: false, work: 'stopping' });
    await sim.clock.advance(60_000);
    expect({ terms, isLeader: leader.node.isLeader() }).toEqual({ terms: [1], isLeader: true });
    expect(leader.told.errors).toMatchObject([
      { code: 'WORK_FAILED', message: expect.stringContaining('leaves leadership to others until it has returned') },
      { code: 'WORK_FAILED', message: expect.stringContaining('does not start for term 2 until it has returned') },
    ]);
    returns[0]?.();
    await sim.clock.advanceUntil(() => leader.node.isLeader(), 5000);
    await sim.clock.advance(0);
    expect(terms).toEqual([1, 2]);
  });

  test('work that ignores its signal after the lease has expired is reported after drainTimeoutMs', async () => {
    const sim = new Sim();
    const { leader } = await sim.elect(() => ({ drainTimeoutMs: 500 }));
    void leader.node.lead(() => new Promise(() => undefined));
    sim.network.isolate(leader.node.id);
    await sim.clock.advance(600);
    expect(leader.told.codes).toEqual([]);
    await sim.clock.advance(500);
    expect(leader.told.codes).toEqual(['WORK_FAILED']);
    sim.network.heal();
  });

  test('status().work follows the work through its states', async () => {
    const sim = new Sim(['a']);
    const { node, clock } = await sim.start('a');
    const seen = [node.status().work];
    const see = () => seen.push(node.status().work);
    let isDone = false;
    const leading = node.lead(async ({ setFailing, signal }) => {
      if (isDone) return;
      see();
      setFailing(true);
      see();
      setFailing(false);
      see();
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      see();
      await new Promise<void>((resolve) => clock.setTimer(10, resolve));
      isDone = true;
    });
    see();
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    await sim.clock.advance(0);
    await sim.run(node.stepDown());
    see();
    await sim.clock.advanceUntil(() => node.isLeader(), 5000);
    await sim.clock.advance(0);
    see();
    expect(seen).toEqual(['none', 'waiting', 'running', 'failing', 'running', 'stopping', 'waiting', 'done']);
    await sim.run(node.close());
    await leading;
    expect(node.status().work).toBe('none');
  });
});

describe('work that throws', () => {
  test('if work throws, the designated successor takes over, and then lead() rejects with WORK_FAILED and the cause', async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    await sim.clock.advance(300);
    const cause = new Error('queue gone');
    const failure = await sim.run(
      leader.node
        .lead(() => Promise.reject(cause))
        .then(
          () => undefined,
          (error: unknown) => ({ error, heirLeads: heir.node.isLeader() || leader.node.leader === heir.node.id }),
        ),
    );
    expect(failure).toMatchObject({
      error: { code: 'WORK_FAILED', cause, message: expect.stringContaining('queue gone') },
      heirLeads: true,
    });
    expect(leader.told.codes).toEqual([]);
    expect(leader.node.isLeader()).toBe(false);
  });

  test('if work throws synchronously, the leader steps down and lead() rejects with WORK_FAILED', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const leading = leader.node.lead(() => {
      throw new Error('at once');
    });
    await expect(sim.run(leading)).rejects.toMatchObject({ code: 'WORK_FAILED' });
    expect(leader.node.isLeader()).toBe(false);
  });

  test("if work throws, the node's other work stops too, and runs again after a new lead() call", async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const job = new Job(leader, 200);
    void leader.node.lead(job.work);
    await sim.clock.advance(10);
    const leading = leader.node.lead(() => Promise.reject(new Error('no')));
    await expect(sim.run(leading)).rejects.toMatchObject({ code: 'WORK_FAILED' });
    const lost = leader.told.changes.findIndex(({ from }) => from === 'LEADER');
    expect({ lost: lost >= 0, running: job.isRunning }).toEqual({ lost: true, running: false });
    void leader.node.lead(() => undefined);
    await sim.clock.advanceUntil(() => job.isRunning, 5000);
    expect(job.terms).toEqual([1, 2]);
  });

  test('if work throws just as the node closes, lead() still rejects with WORK_FAILED', async () => {
    const sim = new Sim();
    const { leader } = await sim.elect();
    const leading = leader.node.lead(() => Promise.reject(new Error('last words')));
    const rejected = expect(leading).rejects.toMatchObject({ code: 'WORK_FAILED' });
    await sim.clock.advance(0);
    await sim.run(leader.node.close());
    await rejected;
  });

  const aborts: readonly [string, (signal: AbortSignal) => unknown][] = [
    ['the abort reason', (signal) => signal.reason],
    ['an AbortError', () => new DOMException('aborted', 'AbortError')],
    ["axios's error", () => Object.assign(new Error('canceled'), { name: 'CanceledError', code: 'ERR_CANCELED' })],
    ['an error caused by the abort', (signal) => new Error('command canceled', { cause: signal.reason })],
    [
      'an AbortError that is wrapped twice',
      () => new Error('sync', { cause: new Error('query', { cause: new DOMException('aborted', 'AbortError') }) }),
    ],
  ];
  test.each(aborts)('work that throws %s after its signal has aborted ends normally', async (_what, thrown) => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const leading = leader.node.lead(
      ({ signal }) =>
        new Promise((_, reject) => signal.addEventListener('abort', () => reject(thrown(signal) as Error))),
    );
    await sim.clock.advance(0);
    await sim.run(leader.node.stepDown());
    expect(leader.told.errors).toEqual([]);
    await sim.run(leader.node.close());
    await leading;
  });

  const cyclic = new Error('flush failed');
  cyclic.cause = cyclic;
  const unreadable = Object.defineProperty(new Error('flush failed'), 'cause', { get: () => expect.unreachable() });
  test.each([
    ['itself', cyclic],
    ['a getter that throws', unreadable],
  ])(
    'an error whose cause is %s is reported if the work throws it after its signal has aborted',
    async (_what, error) => {
      const sim = new Sim(['a']);
      const { leader } = await sim.elect();
      void leader.node.lead(({ signal }) => once(signal, 'abort').then(() => Promise.reject(error)));
      await sim.clock.advance(0);
      await sim.run(leader.node.stepDown());
      expect(leader.told.errors).toMatchObject([{ code: 'WORK_FAILED' }]);
    },
  );

  test('work that throws an unrelated error after its signal has aborted is reported, and runs again later', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    let runs = 0;
    void leader.node.lead(({ signal }) => {
      runs += 1;
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('flush failed'))));
    });
    await sim.clock.advance(0);
    await sim.run(leader.node.stepDown());
    expect(leader.told.errors).toMatchObject([
      { code: 'WORK_FAILED', message: expect.stringContaining('flush failed') },
    ]);
    await sim.clock.advanceUntil(() => runs === 2, 5000);
  });
});

describe('lead() with retry', () => {
  test('with retry, work that throws is reported, and retried with exponential backoff', async () => {
    const sim = new Sim(['a']);
    const { node, told } = await sim.start('a');
    const runsAtMs: number[] = [];
    const leading = node.lead(
      () => {
        runsAtMs.push(sim.clock.nowMs());
        throw new Error('no database');
      },
      { retry: { firstPauseMs: 10_000, longestPauseMs: 40_000 } },
    );
    await sim.clock.advanceUntil(() => runsAtMs.length === 5, 200_000);
    const waits = runsAtMs.slice(1).map((atMs, index) => Math.floor((atMs - (runsAtMs[index] ?? 0)) / 10_000) * 10);
    expect(waits).toEqual([10, 20, 40, 40]);
    expect(told.errors[0]).toMatchObject({
      code: 'WORK_FAILED',
      message: expect.stringMatching(/no database; this instance backs off for 10000 ms$/),
    });
    expect(node.status().work).toBe('failed');
    await sim.run(node.close());
    await leading;
  });

  test('with retry, another node takes over failed work, and the first can lead again once it has recovered', async () => {
    const sim = new Sim();
    const { leader, followers } = await sim.elect();
    let isBroken = true;
    const jobs = new Map([...sim.members].map(([id, member]) => [id, new Job(member)]));
    const workOf = (id: string) => jobs.get(id)?.work ?? (() => undefined);
    void leader.node.lead((own) => (isBroken ? Promise.reject(new Error('no disk')) : workOf(leader.node.id)(own)), {
      retry: true,
    });
    for (const { node } of followers) void node.lead(workOf(node.id), { retry: true });
    const isWorking = ({ node }: Member) => node.isLeader() && jobs.get(node.id)?.isRunning === true;
    await sim.clock.advanceUntil(() => followers.some(isWorking), 5000);
    isBroken = false;
    await sim.clock.advance(2000);
    expect(leader.node.status()).toMatchObject({ isLeader: false, work: 'waiting' });
    const working = followers.find(isWorking);
    await sim.run(working?.node.transfer({ to: leader.node.id }) ?? Promise.reject(new Error('nobody works')));
    await sim.clock.advance(10);
    expect(isWorking(leader)).toBe(true);
  });

  test('aborting the signal during a backoff rejects lead() and ends the retries', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const abort = new AbortController();
    const reason = new Error('enough');
    const rejected = expect(
      leader.node.lead(() => Promise.reject(new Error('no')), { retry: true, signal: abort.signal }),
    ).rejects.toBe(reason);
    await sim.clock.advance(100);
    abort.abort(reason);
    await rejected;
    await sim.clock.advance(20_000);
    expect(leader.told.codes).toEqual(['WORK_FAILED']);
    expect(leader.node.status().work).toBe('failed');
  });

  test.each([
    [{ retry: 5 }, 'retry is 5: give true, or'],
    [{ retry: { firstPauseMs: '1s' } }, 'retry.firstPauseMs is "1s": milliseconds, from 1'],
    [{ retry: { firstPauseMs: 500, longestPauseMs: 100 } }, 'retry.longestPauseMs is 100: milliseconds, from 500'],
    [{ retry: { pauseMs: 5 } }, 'retry.pauseMs is not an option'],
  ])('lead() rejects the options %j, with a message that starts with the mistake', async (options, message) => {
    const sim = new Sim(['a']);
    const { node } = await sim.start('a');
    const given: object = options;
    await expect(node.lead(() => undefined, given)).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringMatching(new RegExp(`^${message.replace(/[.?]/g, '\\$&')}`)),
    });
  });
});

describe('the signal option of lead()', () => {
  const reason = new Error('enough');

  test('lead() with an aborted signal rejects, and never runs the work', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const job = new Job(leader);
    await expect(leader.node.lead(job.work, { signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
    await sim.clock.advance(10);
    expect(job.runs).toEqual([]);
  });

  test('lead() rejects with the abort reason if the work aborts the signal as it starts', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const abort = new AbortController();
    const leading = leader.node.lead(() => abort.abort(reason), { signal: abort.signal });
    await expect(sim.run(leading)).rejects.toBe(reason);
  });

  test('an AbortSignal lookalike from another library also aborts lead()', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const signal = Object.assign(new EventTarget(), {
      aborted: false,
      reason,
      onabort: null,
      throwIfAborted() {
        if (this.aborted) throw reason;
      },
    });
    const rejected = expect(leader.node.lead(new Job(leader).work, { signal })).rejects.toBe(reason);
    await sim.clock.advance(10);
    signal.aborted = true;
    signal.dispatchEvent(new Event('abort'));
    await rejected;
  });

  test('one signal aborts 24 lead() calls, without a warning about leaked listeners', async () => {
    const warnings = recordWarnings();
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const abort = new AbortController();
    const jobs = Array.from({ length: 24 }, () => new Job(leader));
    const ends = Promise.allSettled(jobs.map(({ work }) => leader.node.lead(work, { signal: abort.signal })));
    await sim.clock.advance(10);
    expect(jobs.every(({ isRunning }) => isRunning)).toBe(true);
    abort.abort(reason);
    expect(await sim.run(ends)).toEqual(jobs.map(() => ({ status: 'rejected', reason })));
    expect(await warnings()).toEqual([]);
  });

  test('an abort while the work runs rejects lead() after the work has returned, and the node keeps leading', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const job = new Job(leader, 300);
    const abort = new AbortController();
    const leading = leader.node.lead(job.work, { signal: abort.signal });
    const rejected = expect(leading).rejects.toBe(reason);
    await sim.clock.advance(10);
    abort.abort(reason);
    const tookMs = await sim.timed(leading.catch(() => undefined));
    await rejected;
    expect({ tookMs, running: job.isRunning, isLeader: leader.node.isLeader() }).toEqual({
      tookMs: 300,
      running: false,
      isLeader: true,
    });
  });

  test('an abort on a follower rejects lead(), and the work does not run when the node is elected', async () => {
    const sim = new Sim(['a']);
    const member = await sim.start('a');
    const job = new Job(member);
    const abort = new AbortController();
    const rejected = expect(member.node.lead(job.work, { signal: abort.signal })).rejects.toBe(reason);
    abort.abort(reason);
    await rejected;
    await sim.clock.advanceUntil(() => member.node.isLeader(), 5000);
    await sim.clock.advance(10);
    expect(job.runs).toEqual([]);
  });
});

describe('draining the work before a handover', () => {
  test("a transfer holds the lease until the work has returned, and the successor's work starts within 20 ms", async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    const [mine, theirs] = [new Job(leader, 1200), new Job(heir)];
    void leader.node.lead(mine.work);
    void heir.node.lead(theirs.work);
    await sim.clock.advance(500);
    const handover = leader.node.transfer({ to: heir.node.id });
    await sim.clock.advance(1199);
    expect({ mineLeads: leader.node.isLeader(), theirs: theirs.runs }).toEqual({ mineLeads: true, theirs: [] });
    await sim.run(handover);
    await sim.clock.advanceUntil(() => theirs.isRunning, 100);
    const gapMs = (theirs.runs[0]?.fromMs ?? 0) - (mine.runs[0]?.untilMs ?? 0);
    expect(gapMs).toBeGreaterThan(0);
    expect(gapMs).toBeLessThan(20);
  });

  test("the work's isLeader() stays true while it drains, although its signal has aborted", async () => {
    const sim = new Sim();
    const { leader } = await sim.elect();
    const answers: boolean[] = [];
    void leader.node.lead(async ({ signal, isLeader }) => {
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      for (let step = 0; step < 10; step += 1) {
        await new Promise<void>((resolve) => leader.clock.setTimer(100, resolve));
        answers.push(isLeader());
      }
    });
    await sim.clock.advance(10);
    await sim.run(leader.node.stepDown());
    expect(answers).toEqual(Array.from({ length: 10 }, () => true));
  });

  test("after drainTimeoutMs, a transfer proceeds and reports WORK_FAILED, and the work's isLeader() turns false", async () => {
    const sim = new Sim();
    const { leader } = await sim.elect(() => ({ drainTimeoutMs: 400 }));
    let isLeader: (() => boolean) | undefined;
    void leader.node.lead((leadership) => {
      isLeader = leadership.isLeader;
      return new Promise(() => undefined);
    });
    await sim.clock.advance(10);
    const handover = leader.node.transfer();
    await sim.clock.advance(399);
    expect(isLeader?.()).toBe(true);
    await sim.run(handover);
    expect(isLeader?.()).toBe(false);
    expect(leader.told.errors).toMatchObject([
      { code: 'WORK_FAILED', message: expect.stringContaining('drainTimeoutMs (400)') },
    ]);
  });

  test('work registered during a drain waits until the node is elected again', async () => {
    const sim = new Sim(['a']);
    const { leader } = await sim.elect();
    const [old, late] = [new Job(leader, 300), new Job(leader)];
    void leader.node.lead(old.work);
    await sim.clock.advance(10);
    const down = leader.node.stepDown();
    await sim.clock.advance(100);
    void leader.node.lead(late.work);
    await sim.run(down);
    expect(late.runs).toEqual([]);
    await sim.clock.advanceUntil(() => late.isRunning, 5000);
    expect(late.terms).toEqual([2]);
  });

  test('if the successor crashes during the drain, transfer() rejects with NO_HEIR and the leader restarts its work', async () => {
    const sim = new Sim(['a', 'b', 'c']);
    const { leader, heir, other } = await sim.elect((id) => ({ priority: id === 'a' ? 9 : 1 }));
    const job = new Job(leader, 1000);
    const done: number[] = [];
    void leader.node.lead(job.work);
    void leader.node.lead(({ term }) => void done.push(term));
    await sim.clock.advance(300);
    const handover = leader.node.transfer({ to: heir.node.id });
    const rejected = expect(handover).rejects.toMatchObject({
      code: 'NO_HEIR',
      message: expect.stringContaining(heir.node.id),
    });
    await sim.clock.advance(100);
    sim.crash(heir.node.id);
    await sim.run(handover.catch(() => undefined));
    await rejected;
    await sim.clock.advance(10);
    expect({ isLeader: leader.node.isLeader(), terms: job.terms, running: job.isRunning }).toEqual({
      isLeader: true,
      terms: [1, 1],
      running: true,
    });
    // The drain has also stopped whatever the work that had returned left running, so that work starts again too.
    expect(done).toEqual([1, 1]);
    expect(other.node.leader).toBe(leader.node.id);
  });

  test('after a failed transfer, work that outlasts drainTimeoutMs restarts in the same term once it has returned', async () => {
    const sim = new Sim();
    const { leader, followers } = await sim.elect((id) => ({ priority: id === 'a' ? 9 : 1, drainTimeoutMs: 300 }));
    const job = new Job(leader, 1000);
    void leader.node.lead(job.work);
    await sim.clock.advance(300);
    const [gone] = followers;
    const rejected = expect(leader.node.transfer({ to: gone?.node.id })).rejects.toMatchObject({ code: 'NO_HEIR' });
    sim.crash(gone?.node.id ?? '');
    await sim.clock.advance(310);
    await rejected;
    expect({ isLeader: leader.node.isLeader(), terms: job.terms }).toEqual({ isLeader: true, terms: [1] });
    await sim.clock.advance(700);
    expect({ terms: job.terms, running: job.isRunning }).toEqual({ terms: [1, 1], running: true });
  });

  test('concurrent transfer() and stepDown() calls share one handover, and each transfer() resolves with the successor', async () => {
    const sim = new Sim();
    const { leader, heir } = await sim.elect();
    void leader.node.lead(new Job(leader, 200).work);
    await sim.clock.advance(300);
    const both = Promise.all([leader.node.transfer(), leader.node.transfer(), leader.node.stepDown()]);
    expect(await sim.run(both)).toEqual([heir.node.id, heir.node.id, undefined]);
    expect(leader.told.changes.filter(({ from }) => from === 'LEADER')).toHaveLength(1);
  });

  test('if the lease is lost during the drain, transfer() resolves with the new leader', async () => {
    const sim = new Sim();
    const { leader, followers } = await sim.elect();
    const job = new Job(leader, 3000);
    void leader.node.lead(job.work);
    await sim.clock.advance(300);
    const handover = leader.node.transfer();
    await sim.clock.advance(10);
    sim.network.isolate(leader.node.id);
    await sim.clock.advanceUntil(() => followers.some(({ node }) => node.isLeader()), 5000);
    sim.network.heal();
    expect(await sim.run(handover)).toBe(followers.find(({ node }) => node.isLeader())?.node.id);
    expect(job.terms).toEqual([1]);
  });
});
