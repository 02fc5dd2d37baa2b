// graft trigger, trigger() and the schedules in graft status, over real servers with the documented permissions.
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { MemoryLog, Node } from '../../../src/index.ts';
import { Pool } from '../../../src/pool/index.ts';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { ThreadedNode } from '../../../src/thread/index.ts';
import { GrpcRpcDriver } from '../../../src/transport/grpc/index.ts';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { POOL_BACKENDS } from '../../support/pool-backends.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';
import { usePoolServers } from './pool-servers.ts';
import { closedAfterTest, graftJson as graft, ScheduledJobs } from './scheduled-jobs.ts';

const CONFIG = `
max_payload: 8192
no_auth_user: all
authorization { users: [
  { user: all, password: x }
  { user: service, password: x, permissions: { publish: "graft-pool.*.voters", subscribe: "graft-pool.*.member.*" } }
  { user: operator, password: x, permissions: {
    publish: ["graft-pool.*.voters", "graft-pool.*.member.*", "graft.*.status", "graft.*.*.step_down"]
    subscribe: ["graft-pool.*.member.*", "graft.*.*.answer"]
  } }
  { user: monitor, password: x, permissions: { publish: "graft.*.status", subscribe: "graft.*.*.answer" } }
  { user: bucket, password: x, permissions: {
    publish: ["graft-pool.>", "$KV.graft-pools.>", "$JS.API.STREAM.>"], subscribe: ["graft-pool.>", "$KV.graft-pools.>"]
  } }
] }`;
const LIMIT = { timeout: 30_000, interval: 100 };
const FAILED = { name: 'mail', error: 'SMTP 451', last: { state: 'failed', isManual: true } };

const { login, as, memberOptions, operatorFlags } = usePoolServers(CONFIG);
const names = (count: number) => Array.from({ length: count }, (_, index) => `a${index}`);

async function expectOneRun(jobs: ScheduledJobs, request: () => Promise<Date | { scheduledAt: string }>) {
  const before = [...jobs.runs];
  const result = await request();
  if (!(result instanceof Date)) expect(result).toMatchObject({ exit: 0 });
  const scheduledAt = result instanceof Date ? result.toISOString() : result.scheduledAt;
  expect([...jobs.records.values()].join()).toContain(String(Date.parse(scheduledAt)));
  await vi.waitFor(() => expect(jobs.runs).toEqual([...before, scheduledAt]), LIMIT);
}

async function joinPool(backend: string, name: string, user = 'service'): Promise<Pool> {
  const options = memberOptions(backend, user);
  return closedAfterTest(await Pool.join({ name, ...options })).on('asyncError', () => undefined);
}

describe.each(POOL_BACKENDS)('a pool on %s', (backend) => {
  const flags = (pool: string) => operatorFlags(backend, pool);

  test('the leader, another member and the command each cause one run, and status shows how they ended', async () => {
    const jobs = new ScheduledJobs();
    const [leader, other] = [await joinPool(backend, backend), await joinPool(backend, backend, 'operator')];
    jobs.add(leader, 'mail', 'report');
    await vi.waitUntil(() => jobs.records.size === 2, LIMIT);
    await expectOneRun(jobs, () => leader.trigger('report'));
    await expectOneRun(jobs, () => other.trigger('report'));
    await expectOneRun(jobs, () => graft('trigger', 'mail', ...flags(backend)));
    const schedules = [FAILED, { name: 'report', lastSuccessMs: expect.any(Number), nextMs: expect.any(Number) }];
    await vi.waitFor(async () => expect(await graft('status', ...flags(backend))).toMatchObject({ schedules }), LIMIT);
    expect(await graft('trigger', 'reprot', ...flags(backend))).toMatchObject({
      exit: 2,
      message: 'there is no schedule reprot: did you mean report?',
    });
    await leader.drain();
    await vi.waitFor(async () => {
      expect(await graft('trigger', 'report', '--timeout=200ms', ...flags(backend))).toMatchObject({ exit: 3 });
    }, LIMIT);
  });

  test('with more schedules than fit max_payload, no message is lost, and status keeps the failed one', async () => {
    const [jobs, name] = [new ScheduledJobs(), `many-${backend}`];
    const pool = await joinPool(backend, name);
    jobs.add(pool, ...names(89), 'mail');
    await vi.waitUntil(() => jobs.records.size === 90, LIMIT);
    await expectOneRun(jobs, () => pool.trigger('mail'));
    await vi.waitFor(async () => {
      // PostgreSQL has room for all of them.
      const { schedules, omittedSchedules = backend === 'postgres' ? 0 : Number.NaN } = await graft(
        'status',
        ...flags(name),
      );
      expect([schedules.at(-1), schedules.length + omittedSchedules]).toMatchObject([FAILED, 90]);
    }, LIMIT);
    expect(pool.status().errors).not.toHaveProperty('DRIVER_FAILED');
  });
});

test("with voters, the service's permissions do not allow forwarding, and the error names the subject", async () => {
  const jobs = new ScheduledJobs();
  jobs.add(await joinPool('voters', 'denied'), 'report');
  const other = await joinPool('voters', 'denied');
  await vi.waitUntil(() => jobs.records.size === 1, LIMIT);
  const message = expect.stringContaining('does not let this user publish to graft-pool.denied.member.');
  expect(await graft('trigger', 'report', '--pool=denied', ...as('service'))).toMatchObject({ exit: 6, message });
  // The driver reports only the first denial.
  for (const _ of [1, 2])
    await expect(other.trigger('report')).rejects.toMatchObject({ code: 'DRIVER_FAILED', message });
  expect(jobs.runs).toEqual([]);
});

test.each([
  ['node', 'nats'],
  ['node', 'grpc'],
  ['thread', 'nats'],
  ['replica', 'http'],
])('a %s with 500 schedules runs one on request over %s, keeps leading, and reports it', async (kind, transport) => {
  const [jobs, name, directory] = [new ScheduledJobs(), `${kind}-${transport}`, scratchDirectory()];
  const peers = { a: `${transport}://127.0.0.1:${(await freePorts(1))[0]}` };
  const options = { allowStepDown: true };
  const driver = () => {
    if (transport === 'nats') return new NatsRpcDriver(login('all'), options);
    return new (transport === 'http' ? HttpRpcDriver : GrpcRpcDriver)({ peers, ...options });
  };
  // The command runs on the node's event loop, and a busy machine can stall that for seconds.
  const timings = { electionTimeoutMinMs: 8_000, electionTimeoutMaxMs: 8_500 };
  const common = { id: 'a', cluster: { name, voters: ['a'] }, timings };
  const start = async () => {
    if (kind === 'replica')
      return await ReplicatedMap.start({ ...common, rpc: driver(), initialClusterState: 'new', directory });
    if (kind === 'node') return await Node.start({ ...common, rpc: driver(), log: new MemoryLog() });
    return await ThreadedNode.start({ ...common, rpc: { nats: login('all'), options }, log: join(directory, 'log') });
  };
  const instance = closedAfterTest(await start());
  const owner = 'replica' in instance ? instance.replica : instance;
  const election = 'election' in owner ? owner.election : owner;
  election.on('asyncError', () => undefined);
  const flags = ['--cluster', name, ...(transport === 'nats' ? as('operator') : [`--peers=a=${peers.a}`])];
  await election.untilLeader();
  expect(await graft('trigger', ...flags)).toMatchObject({ exit: 2, message: expect.stringContaining('no schedule') });
  jobs.add(owner, name, ...names(498), 'mail');
  await vi.waitUntil(() => jobs.records.size === 500, LIMIT);
  const token = election.fencingToken;
  await expectOneRun(jobs, () => graft('trigger', ...flags));
  await expectOneRun(jobs, () => owner.trigger('mail'));
  expect(await graft('trigger', 'reprot', ...flags)).toMatchObject({ exit: 2, error: 'INVALID_OPTION' });
  await vi.waitFor(async () => {
    const [{ schedules, omittedSchedules = 0 }] = (await graft('status', ...flags)).nodes;
    expect([schedules[0], schedules.length + omittedSchedules]).toMatchObject([FAILED, 500]);
  }, LIMIT);
  expect(election.fencingToken).toBe(token);

  const troubles = async () => (await graft('status', ...flags)).troubles;
  const failed = 'schedule mail has failed: SMTP 451';
  expect(await troubles()).toEqual([failed]);
  void election.lead(async ({ setFailing, signal }) => {
    setFailing(true);
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
  });
  await expect.poll(troubles, LIMIT).toEqual([expect.stringContaining('its work fails'), failed]);
});

test('a cluster refuses without a leader, the permission or allowStepDown, and a follower names the leader', async () => {
  const [jobs, cluster] = [new ScheduledJobs(), { name: 'closed', voters: ['a'] }];
  const trigger = (user: string, ...more: string[]) => graft('trigger', '--cluster=closed', ...as(user), ...more);
  expect(await trigger('operator', '--timeout=100ms')).toMatchObject({ exit: 3, error: 'NO_LEADER' });
  const start = async (id: string) => {
    const rpc = new NatsRpcDriver(login('all'));
    return closedAfterTest(await Node.start({ id, cluster, rpc, log: new MemoryLog(), observer: id === 'b' }));
  };
  jobs.add(await start('a'), 'closed');
  expect(await trigger('operator')).toMatchObject({ exit: 5, error: 'STEP_DOWN_OFF' });
  expect(await trigger('monitor')).toMatchObject({ exit: 6, message: expect.stringContaining('closed.a.step_down') });
  const follower = await start('b');
  await follower.untilLeader();
  await expect(follower.trigger('closed')).rejects.toMatchObject({
    code: 'NOT_LEADER',
    message: expect.stringContaining('a does'),
  });
  expect(jobs.runs).toEqual([]);
});

test('an interrupted command does not exit with 0', async () => {
  const abort = new AbortController();
  const listening = vi.spyOn(abort.signal, 'addEventListener');
  const result = graftHere(['trigger', '--cluster=nobody', ...as('operator')], { signal: abort.signal });
  await vi.waitUntil(() => listening.mock.calls.length > 0, LIMIT);
  abort.abort();
  expect(await result).toMatchObject({ code: 10, stdout: '', stderr: expect.stringContaining('interrupted') });
});

test.each([[[]], [['a', 'b']], [['a:b']], [['']]])('the words %j are a usage error', async (words) => {
  expect(await graft('trigger', ...words, '--pool=p', ...as('operator'))).toMatchObject({ exit: 2, error: 'USAGE' });
});
