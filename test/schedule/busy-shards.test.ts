// Balancing moves the idle shards of a group of schedules, and waits for the busy ones (rule P12), in simulated time.
import { describe, expect, test, vi } from 'vitest';
import { VoterClient } from '../../src/pool/client/pool-client.ts';
import { poolVerdict } from '../../src/pool/client/pool-verdict.ts';
import { OwnGroup } from '../../src/pool/core/balance/own-groups.ts';
import { shardElection } from '../../src/schedule/group-list.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.ts';
import { BACKENDS, GroupStage, idOn, ONCE, SHARDS } from './group-stage.ts';

const on = (shards: readonly number[], pattern = ONCE, prefix = 't') =>
  shards.map((shard) => ({ id: idOn(shard, prefix), pattern }));
const lasting =
  (seconds: number) =>
  ({ sleep }) =>
    sleep(seconds * 1_000);
const repeated = ({ calls }: GroupStage) => calls.filter(({ attempt }) => attempt > 1);

/** `b` joins at second 61, when the jobs of `a` have just begun. It has settled by second 100. */
async function scaleOut(stage: GroupStage, list, job) {
  const a = await stage.join('a', list, job, { concurrency: 100 });
  await stage.until(61);
  return { a, b: await stage.join('b', list, job, { concurrency: 100 }) };
}

describe.each(BACKENDS)('on %s', (backend) => {
  test('a new member gets its share from the idle shards', async () => {
    const [stage, busy] = [new GroupStage(backend), SHARDS.filter((shard) => shard % 2 === 0)];
    const { a, b } = await scaleOut(stage, on(busy), lasting(100));
    await stage.until(120);
    expect([a.shards(), b.shards().length, repeated(stage)]).toEqual([busy, 16, []]);
  });

  test('mutant: without pins, it aborts running jobs', async () => {
    using _ = vi.spyOn(OwnGroup.prototype, 'pin').mockReturnValue();
    const stage = new GroupStage(backend);
    await scaleOut(stage, on(SHARDS), lasting(100));
    await stage.until(130);
    expect(repeated(stage)).toHaveLength(16);
  });

  test('a busy shard moves as soon as its run has ended, and its next run starts on the new member', async () => {
    const stage = new GroupStage(backend);
    const job = (run) => lasting(run.id === idOn(7) ? 70 : 200)(run);
    const { b } = await scaleOut(stage, on(SHARDS, '0 1,2 0 * * *'), job);
    await stage.until(129.9);
    expect(b.shards()).toEqual([]);
    await stage.until(130.2);
    expect([b.shards(), stage.calls.slice(32)]).toEqual([[7], [{ id: idOn(7), second: 120, attempt: 1, member: 'b' }]]);
  });

  test('a shard stays until the end of its run is recorded', async () => {
    const stage = new GroupStage(backend);
    const { b } = await scaleOut(stage, on(SHARDS), lasting(60));
    await stage.until(119);
    {
      using _ = vi.spyOn(stage.store, 'replace').mockRejectedValue(new Error('down'));
      await stage.until(170);
    }
    expect(b.shards()).toEqual([]);
    await stage.until(180);
    expect([b.shards().length, repeated(stage)]).toEqual([16, []]);
  });

  test('hung runs hold their shards against balancing for 15 minutes', async () => {
    const stage = new GroupStage(backend);
    const { b } = await scaleOut(stage, on(SHARDS), lasting(9_999));
    await stage.until(959);
    expect(b.shards()).toEqual([]);
    await stage.until(1_020);
    expect(b.shards()).toHaveLength(16);
  });

  test('idle shards also move before those whose runs have given up their slots', async () => {
    const [stage, busy] = [new GroupStage(backend), SHARDS.filter((shard) => shard % 2 === 0)];
    const a = await stage.join('a', on(busy), lasting(1_200), { concurrency: 100 });
    await stage.until(1_000);
    await stage.join('b', on(busy), lasting(1_200));
    await stage.until(1_060);
    expect([a.shards(), repeated(stage)]).toEqual([busy, []]);
  });

  test('shards whose runs always overlap move after 15 minutes, and a later member waits again', async () => {
    const stage = new GroupStage(backend);
    const list = [...on(SHARDS, '0 1-59/8 * * * *'), ...on(SHARDS, '0 5-59/8 * * * *', 'u')];
    const { a, b } = await scaleOut(stage, list, lasting(400));
    // A change of any group voids the voters' advice for a moment.
    await stage.until(500);
    a.schedule('export', []);
    await stage.until(960);
    expect([b.shards(), repeated(stage)]).toEqual([[], []]);
    await stage.until(1_100);
    expect(b.shards()).toHaveLength(16);
    const c = await stage.join('c', list, lasting(400));
    await stage.until(1_200);
    expect(c.shards()).toEqual([]);
  });

  test.each(['drain', 'close'])('%s() does not wait for busy shards', async (call) => {
    const stage = new GroupStage(backend);
    const { a, b } = await scaleOut(stage, on(SHARDS), lasting(600));
    await stage.until(100);
    void a.pool[call]();
    await stage.until(130);
    expect(b.shards()).toEqual(SHARDS);
  });

  test('a pin ends with its leadership', async () => {
    const stage = new GroupStage(backend);
    const job = ({ id, sleep }, { wait }) => (id === idOn(7) ? wait(600_000) : sleep(600_000));
    const a = await stage.join('a', on(SHARDS), job, { concurrency: 100 });
    await stage.until(61);
    void a.pool.stepDown(shardElection('digest', 7));
    await stage.until(100);
    expect(a.shards()).toEqual(SHARDS);
    const b = await stage.join('b', on(SHARDS), job);
    await stage.until(150);
    expect(b.shards()).toEqual([7]);
  });

  test("a job that outlives its leadership does not release the next one's pin", async () => {
    const stage = new GroupStage(backend);
    const list = [...on(SHARDS), ...on([7], '40 1 0 * * *', 'u')];
    const job = ({ id, sleep }, { wait }) => (id === idOn(7) ? wait(90_000) : sleep(600_000));
    const a = await stage.join('a', list, job, { concurrency: 100 });
    await stage.until(61);
    void a.pool.stepDown(shardElection('digest', 7));
    await stage.until(101);
    await stage.join('b', list, job);
    await stage.until(170);
    expect(a.shards()).toEqual(SHARDS);
  });

  test('a schedule that leaves the list releases its shard', async () => {
    const stage = new GroupStage(backend);
    const { a, b } = await scaleOut(stage, on(SHARDS), lasting(600));
    a.pool.setSchedules('digest', on(SHARDS).slice(1));
    await stage.until(120);
    expect(b.shards()).toEqual([0]);
  });
});

test('a pool that waits for busy shards is healthy', async () => {
  const stage = new GroupStage();
  await scaleOut(stage, on(SHARDS), lasting(600));
  await stage.until(200);
  const { signal } = new AbortController();
  const driver = new MockRpcDriver(stage.network, { clock: new NodeClock(stage.clock) });
  const client = await stage.clock.settled(VoterClient.open(driver, 'orders', signal));
  const overview = await stage.clock.settled(client.overview('orders', { timeoutMs: 9_000, signal }));
  expect(poolVerdict(overview).findings).toMatchObject([
    { code: 'shardsMoving', severity: 'notice' },
    { code: 'singleVoter' },
  ]);
});
