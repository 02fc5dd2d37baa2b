/** The errors of a pool: each begins with the problem, and causes no other damage. */
import { describe, expect, test } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import { MemoryJournal, Pool, Voter } from '../../src/pool/index.ts';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.ts';
import { ELECTION, PoolSim, VOTERS } from './pool-sim.ts';

/** A journal whose disk can refuse writes. */
class FullJournal extends MemoryJournal {
  isFull = false;
  #failed: (error: GraftError) => void = () => undefined;
  #refused = 0;
  tries = 0;

  override open(ports: Parameters<MemoryJournal['open']>[0]) {
    this.#failed = ports.failed;
    return super.open(ports);
  }

  override write(write: number): void {
    this.tries += 1;
    this.#refused = write;
    if (this.isFull) this.#failed(new GraftError('LOG_WRITE_FAILED', 'the journal could not be written: ENOSPC'));
    else super.write(write);
  }

  override retry(): void {
    this.write(this.#refused);
  }
}

describe('a member', () => {
  test('reports once that no voter answers, and again after they were there', async () => {
    const sim = new PoolSim();
    const { pool, errors, job } = await sim.join('m1');
    void pool.lead(ELECTION, job.work);
    await sim.clock.advance(20_000);
    expect(errors.map(({ code, message }) => [code, message.slice(0, 33)])).toEqual([
      ['VOTERS_SILENT', 'no voter answers pool orders, so '],
    ]);
    await sim.startVoters();
    await sim.clock.advanceUntil(() => job.isRunning, 10_000);
    sim.network.isolate('v1');
    sim.network.isolate('v2');
    await sim.clock.advance(20_000);
    expect(errors.slice(1)).toEqual([
      expect.objectContaining({
        code: 'VOTERS_SILENT',
        message: expect.stringMatching(/^too few voters answer pool orders to elect anybody: v3 of v1, v2, v3;/),
      }),
    ]);
  });

  test('that leads reports a blocked event loop', async () => {
    const sim = new PoolSim();
    const { leader, others } = await sim.elect('m1', 'm2');
    for (const { clock } of sim.members) clock.pause();
    await sim.clock.advance(300);
    for (const { clock } of sim.members) clock.resume();
    await sim.clock.advance(50);
    expect(leader.errors).toEqual([
      expect.objectContaining({
        code: 'EVENT_LOOP_BLOCKED',
        message: expect.stringMatching(
          /^the event loop was blocked, or the process stopped, for [23]\d\d ms or more, and a lease lasts 452 ms/,
        ),
      }),
    ]);
    expect(others.flatMap(({ errors }) => errors)).toEqual([]);
    expect(leader.pool.isLeader(ELECTION)).toBe(true);
  });

  test('reports the block that costs its lease, but no block after that', async () => {
    const sim = new PoolSim();
    const { leader } = await sim.elect('m1', 'm2');
    for (const _ of ['as the leader', 'as a candidate']) {
      leader.clock.pause();
      await sim.clock.advance(3_000);
      leader.clock.resume();
      await sim.clock.advance(70_000);
      expect(leader.pool.isLeader(ELECTION)).toBe(false);
      expect(leader.errors.map(({ code }) => code)).toEqual(['EVENT_LOOP_BLOCKED']);
    }
  });

  test('drops and reports messages that are not from a voter', async () => {
    const sim = new PoolSim();
    const { errors } = await sim.join('m1');
    const stranger = await new MockRpcDriver(sim.network).openChannel({
      id: (await sim.startVoter('v1')).id,
      subjects: [],
      receive: () => undefined,
      report: () => undefined,
      ended: () => undefined,
      permissions: 'see there',
    });
    const subject = [...sim.network.subjects.all()].find((each) => each.includes('.member.')) ?? '';
    stranger.publish(subject, Buffer.from('hello'));
    await sim.clock.advance(10);
    expect(errors).toEqual([expect.objectContaining({ code: 'MALFORMED_MESSAGE' })]);
  });

  test.each<[options: object, message: string]>([
    [{ name: 'a.b' }, 'pool is "a.b": '],
    [{ name: 'orders', rpc: {} }, 'rpc is a driver without openChannel(): pools need'],
    [{ name: 'orders', member: 'a b' }, 'member is "a b": '],
    [{ name: 'orders', maxClockDrift: 1 }, 'maxClockDrift is 1: '],
    [{ name: 'orders', voters: ['v1'] }, 'voters is not an option: '],
  ])('with the option %j gets a clear error', async (options, message) => {
    const sim = new PoolSim();
    await expect(Pool.join({ name: 'orders', rpc: new MockRpcDriver(sim.network), ...options })).rejects.toThrow(
      expect.objectContaining({ message: expect.stringMatching(`^${message.replace(/[()]/g, '\\$&')}`) }),
    );
  });
});

describe('a voter', () => {
  test('with a full disk ends no leadership, and votes again when there is room', async () => {
    const sim = new PoolSim();
    const journals = VOTERS.map(() => new FullJournal());
    const errors: string[] = [];
    for (const [index, id] of VOTERS.entries()) {
      const voter = await sim.startVoter(id, { directory: journals[index] ?? new FullJournal() });
      voter.on('asyncError', ({ code }) => errors.push(code));
    }
    for (const name of ['m1', 'm2']) {
      const { pool, job } = await sim.join(name);
      void pool.lead(ELECTION, job.work);
    }
    const leader = await sim.untilLed();
    for (const journal of journals) journal.isFull = true;
    await sim.clock.advance(5_000);
    expect(leader.pool.isLeader(ELECTION)).toBe(true);
    await sim.run(leader.pool.close());
    await sim.clock.advance(3_000);
    expect(sim.members.some(({ pool }) => pool.isLeader(ELECTION))).toBe(false);
    expect(errors).toContain('LOG_WRITE_FAILED');
    for (const journal of journals) journal.isFull = false;
    await sim.untilLed(leader);
  });

  test('that restarts with its journal goes on, and so does the leader', async () => {
    const sim = new PoolSim();
    const { leader } = await sim.elect('m1', 'm2');
    for (const id of VOTERS) {
      await sim.run(sim.voters.get(id)?.close() ?? Promise.resolve());
      await sim.startVoter(id);
      await sim.clock.advanceUntil(() => (sim.voters.get(id)?.status().inStepMs ?? 0) >= 500, 10_000);
    }
    expect(leader.told).toEqual([`elected ${ELECTION}`]);
    expect(leader.pool.isLeader(ELECTION)).toBe(true);
  });

  test('that comes back with an empty directory is refused by the others, and says so', async () => {
    const sim = new PoolSim();
    await sim.elect('m1');
    await sim.run(sim.voters.get('v2')?.close() ?? Promise.resolve());
    const voter = await sim.startVoter('v2', { directory: new MemoryJournal() });
    const errors: GraftError[] = [];
    voter.on('asyncError', (error) => errors.push(error));
    await sim.clock.advance(5_000);
    expect(errors).toEqual([expect.objectContaining({ code: 'VOTER_DISK_LOST' })]);
    expect(voter.status().votes).toBe(false);
  });

  test.each<[options: object, message: string]>([
    [{ directory: '' }, 'directory is "": '],
    [{ id: 'v4' }, 'id "v4" is not one of voters (v1, v2, v3): '],
    [{ promiseMs: 1 }, 'promiseMs is 1: '],
    [{ rpc: 'nats' }, 'rpc is "nats": pools need'],
    [{ dir: '/tmp' }, 'dir is not an option: '],
  ])('with the option %j gets a clear error', async (options, message) => {
    const sim = new PoolSim();
    const given = { id: 'v1', voters: VOTERS, directory: new MemoryJournal(), rpc: new MockRpcDriver(sim.network) };
    await expect(Voter.start({ ...given, ...options })).rejects.toThrow(
      expect.objectContaining({ message: expect.stringMatching(`^${message.replace(/[()]/g, '\\$&')}`) }),
    );
  });
});
