// graft schedules and graft trigger --at, over real servers. On JetStream, they have the documented permissions and no others.
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { MemoryLog, Node } from '../../../src/index.ts';
import { Pool } from '../../../src/pool/index.ts';
import { GROUP_SHARDS } from '../../../src/schedule/group-list.ts';
import { ThreadedNode } from '../../../src/thread/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { codeBlocks } from '../../docs/code-blocks.ts';
import { readPage } from '../../docs/pages.ts';
import { BUCKET_BACKENDS, POOL_BACKENDS } from '../../support/pool-backends.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';
import { usePoolServers } from './pool-servers.ts';
import { closedAfterTest, graftJson, ScheduledJobs } from './scheduled-jobs.ts';

const { path, text } = await readPage('docs/reference/nats.md');
const documented = codeBlocks(path, text).find(({ mark }) => mark === 'tested: JetStream permissions').code;
/** The documented user for any pool, without the permission to publish to `denied`. */
function bucketUser(name: string, denied = 'nothing'): string {
  const user = documented.slice(documented.indexOf('[') + 1, documented.lastIndexOf(']'));
  return user
    .replace(/user: .*/, `user: ${name}, password: x`)
    .replaceAll('.orders.', '.*.')
    .replace(new RegExp(`^ +"[^"]*${denied}.*\\n`, 'm'), '');
}
const CONFIG = `
no_auth_user: all
authorization { users: [
  { user: all, password: x }
  { user: operator, password: x, permissions: {
    publish: ["graft-pool.*.voters", "graft-pool.*.member.*", "graft.*.status", "graft.*.*.step_down"]
    subscribe: ["graft-pool.*.member.*", "graft.*.*.answer"]
  } }
  ${bucketUser('bucket')} ${bucketUser('no-get', 'MSG.GET')} ${bucketUser('no-write', 'KV\\.graft')}
] }`;
const LIMIT = { timeout: 30_000, interval: 100 };
/** Far from now, so that nothing runs unasked. */
const PATTERN = `0 0 1 ${((new Date().getUTCMonth() + 6) % 12) + 1} *`;
const [MONDAY, TUESDAY] = ['2024-01-01T03:00:00.000Z', '2024-01-02T03:00:00.000Z'];

const { login, as, memberOptions, operatorFlags } = usePoolServers(CONFIG);

/** A service with the schedule `mail`, and in a pool the group `digest`. Its job fails until it is repaired. */
class Service {
  readonly attempts: string[] = [];
  isRepaired = false;
  readonly job = ({ scheduledAt, attempt }) => {
    this.attempts.push(`${scheduledAt.toISOString()} ${attempt}`);
    if (!this.isRepaired) throw new Error('SMTP 451');
  };
  readonly store = new ScheduledJobs().store;
  readonly flags: readonly string[];

  constructor(flags: readonly string[]) {
    this.flags = flags;
  }

  graft(...words: readonly string[]) {
    return graftJson(...words, ...this.flags);
  }

  async text(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await graftHere([...words, ...this.flags]);
    expect([code, stderr]).toEqual([0, '']);
    return stdout;
  }

  async listed(name: string) {
    const result = await this.graft('schedules', 'list');
    expect(result).toMatchObject({ exit: 0 });
    return result.schedules.find((each) => each.name === name);
  }

  untilRuns(name: string, runs: readonly object[]) {
    const expected = { exit: 0, schedule: name, runs };
    return vi.waitFor(async () => expect(await this.graft('schedules', 'runs', name)).toMatchObject(expected), LIMIT);
  }
}

function serviceOn(backend: string, pool: string) {
  const service = new Service(operatorFlags(backend, pool));
  const start = async (more = {}) => {
    const options = memberOptions(backend, 'all');
    const member = closedAfterTest(await Pool.join({ name: pool, member: 'a', ...options, ...more }));
    member.on('asyncError', () => undefined);
    const own = backend === 'voters' ? { store: service.store } : {};
    void member.schedule('mail', PATTERN, service.job, own);
    const schedules = ['acme', 'globex'].map((id) => ({ id, pattern: PATTERN }));
    void member.schedule({ name: 'digest', schedules }, service.job, own);
    const isReady = async () => (await member.schedules.list()).every(({ runs }) => runs !== undefined);
    const led = () => member.status().elections.filter(({ role }) => role === 'leading');
    await vi.waitUntil(() => led().length === GROUP_SHARDS + 1, LIMIT);
    await vi.waitUntil(isReady, LIMIT);
    return member;
  };
  return { service, start };
}

/** Finds why a run has failed, runs it and an older one again, and pauses and resumes the schedule. */
async function operate(service: Service, name: string): Promise<void> {
  const [monday, tuesday] = [MONDAY, TUESDAY].map((time) => ({ atMs: Date.parse(time), isManual: true }));
  const failed = { attempt: 1, state: 'failed', error: 'SMTP 451', instance: 'a', durationMs: expect.any(Number) };
  await service.untilRuns(name, []);
  expect(await service.text('schedules', 'runs', name)).toBe(`${name} has not run yet\n`);
  const queued = { exit: 0, schedule: name, scheduledAt: MONDAY, isRerun: false };
  expect(await service.graft('trigger', name, '--at', '2024-01-01T04:00:00+01:00')).toEqual(queued);
  expect(await service.graft('trigger', name, '--at', TUESDAY)).toEqual({ ...queued, scheduledAt: TUESDAY });
  await service.untilRuns(name, [
    { ...tuesday, ...failed },
    { ...monday, ...failed },
  ]);
  expect(await service.text('schedules', 'runs', name)).toMatch(/2024-01-01T03:00:00Z +failed, manual +1 .* SMTP 451/);
  await vi.waitFor(async () => expect(await service.listed(name)).toMatchObject({ error: 'SMTP 451' }), LIMIT);

  service.isRepaired = true;
  expect(await service.graft('trigger', name)).toEqual({ ...queued, scheduledAt: TUESDAY, isRerun: true });
  expect(await service.graft('schedules', 'pause', name)).toEqual({ exit: 0, schedule: name, result: 'paused' });
  expect(await service.text('trigger', name, '--at', MONDAY)).toContain(`for ${MONDAY} is queued to run again`);
  const finished = { attempt: 2, state: 'finished' };
  await service.untilRuns(name, [
    { ...monday, ...finished },
    { ...tuesday, ...finished },
  ]);
  expect(service.attempts).toEqual([`${MONDAY} 1`, `${TUESDAY} 1`, `${TUESDAY} 2`, `${MONDAY} 2`]);
  const paused = new RegExp(`^${name} .*finished.* paused for`, 'm');
  await vi.waitFor(async () => expect(await service.text('schedules', 'list')).toMatch(paused), LIMIT);
  await vi.waitFor(async () => expect(await service.graft('status')).toMatchObject({ exit: 0 }), LIMIT);

  expect(await service.graft('schedules', 'resume', name)).toEqual({ exit: 0, schedule: name, result: 'resumed' });
  await vi.waitFor(async () => expect((await service.listed(name))?.pausedMs).toBeUndefined(), LIMIT);
}

async function expectRefusals(service: Service, name: string): Promise<void> {
  const refusal = (words: string) => ({ exit: 2, message: expect.stringContaining(words) });
  const before = [...service.attempts];
  for (const [at, words] of [
    ['2024-01-01T03:00:00', 'zone'],
    ['2024-01-01', 'zone'],
    ['2024-02-30T03:00:00Z', '--at'],
    ['2999-01-01T03:00:00Z', 'future'],
  ]) {
    expect.soft(await service.graft('trigger', name, '--at', at), at).toMatchObject(refusal(words));
  }
  const typo = name.slice(0, -2) + name.at(-1) + name.at(-2);
  for (const command of ['trigger', 'schedules runs', 'schedules pause', 'schedules resume']) {
    const result = await service.graft(...command.split(' '), typo);
    expect.soft(result, command).toMatchObject(refusal(`did you mean ${name}?`));
  }
  expect(await service.graft('schedules', 'pause', name, '--skip-missed')).toMatchObject(refusal('is for resume'));
  expect(service.attempts).toEqual(before);
}

describe.each(POOL_BACKENDS)('a pool on %s', (backend) => {
  test.each(['mail', 'digest.acme'])('%s is inspected, run again, paused and resumed', async (name) => {
    const { service, start } = serviceOn(backend, `${backend}-${name.at(0)}`);
    await start();
    await operate(service, name);
    await expectRefusals(service, name);
    const message = expect.stringContaining('an instance still has it');
    expect(await service.graft('schedules', 'remove', name)).toMatchObject({ exit: 2, message });
  });
});

describe.each(BUCKET_BACKENDS)('a pool on %s', (backend) => {
  test.each(['mail', 'digest.acme'])(
    '%s is inspected, paused and removed while all instances are down',
    async (name) => {
      const { service, start } = serviceOn(backend, `down-${name.at(0)}`);
      const first = await start();
      await first.trigger(name, { scheduledAt: MONDAY });
      await service.untilRuns(name, [{ state: 'failed' }]);
      await first.close();

      await service.untilRuns(name, [{ state: 'failed', error: 'SMTP 451' }]);
      const { schedules } = await service.graft('schedules', 'list');
      expect(schedules.map((each) => each.name)).toEqual(['digest.acme', 'digest.globex', 'mail']);
      expect(await service.graft('trigger', name, '--timeout=500ms')).toMatchObject({ exit: 3, error: 'NO_LEADER' });
      expect(await service.graft('schedules', 'remove', `${name}x`)).toMatchObject({
        exit: 2,
        message: expect.stringContaining(`did you mean ${name}?`),
      });
      expect(await service.graft('schedules', 'pause', name)).toMatchObject({ exit: 0 });
      const second = await start();
      const paused = expect.objectContaining({ name, pausedMs: expect.any(Number) });
      await vi.waitFor(() => expect(second.status().schedules).toContainEqual(paused), LIMIT);
      await second.close();

      expect(await service.graft('schedules', 'resume', name)).toMatchObject({ exit: 0 });
      expect(await service.listed(name)).not.toHaveProperty('pausedMs');
      expect(await service.graft('schedules', 'remove', name)).toEqual({ exit: 0, schedule: name, result: 'removed' });
      expect(await service.listed(name)).toBeUndefined();
      await start();
      await service.untilRuns(name, []);
    },
  );

  test('a tenant who has left the list is removed while the others run', async () => {
    const { service, start } = serviceOn(backend, 'left');
    (await start()).setSchedules('digest', [{ id: 'globex', pattern: PATTERN }]);
    await service.untilRuns('digest.acme', []);
    expect(await service.graft('schedules', 'remove', 'digest.acme')).toMatchObject({ exit: 0 });
    const { schedules } = await service.graft('schedules', 'list');
    expect(schedules.map(({ name }) => name)).toEqual(['digest.globex', 'mail']);
  });
});

test('on JetStream, a missing permission for the records is named', async () => {
  await (await serviceOn('jetstream', 'denied').start()).close();
  for (const [user, subject, ...words] of [
    ['no-get', 'STREAM.MSG.GET', 'list'],
    ['no-get', 'STREAM.MSG.GET', 'runs', 'mail'],
    ['no-write', '$KV.graft-pools.denied.schedules.mail', 'pause', 'mail'],
  ]) {
    const result = await graftJson('schedules', ...words, '--pool=denied', '--jetstream', ...as(user));
    expect.soft(result, words[0]).toMatchObject({ exit: 6, message: expect.stringContaining(subject) });
  }
});

test('without --bucket, the list of a pool that has a bucket of its own comes from its members', async () => {
  const { service, start } = serviceOn('jetstream', 'elsewhere');
  const outdated = await start();
  await outdated.schedules.pause('mail');
  await outdated.close();
  await start({ bucket: 'own', jetstream: login('all') });
  const { schedules } = await service.graft('schedules', 'list');
  expect(schedules.map(({ name, pausedMs }) => [name, pausedMs])).toEqual([
    ['digest', undefined],
    ['mail', undefined],
  ]);
});

test('a group with a store of its own is listed as its summary', async () => {
  const { service, start } = serviceOn('jetstream', 'own-store');
  const schedules = [{ id: 'acme', pattern: PATTERN }];
  void (await start()).schedule({ name: 'sync', schedules }, service.job, { store: service.store });
  await vi.waitFor(async () => expect(await service.listed('sync')).toMatchObject({ counts: { schedules: 1 } }), LIMIT);
});

test.each(['node', 'thread'])('the schedule of a %s is inspected, run again, paused and resumed', async (kind) => {
  const service = new Service(['--cluster', kind, ...as('operator')]);
  // The command runs on the node's event loop, and a busy machine can stall that for seconds.
  const timings = { electionTimeoutMinMs: 8_000, electionTimeoutMaxMs: 8_500 };
  const [common, options] = [{ id: 'a', cluster: { name: kind, voters: ['a'] }, timings }, { allowStepDown: true }];
  const start = async () => {
    if (kind === 'node')
      return await Node.start({ ...common, rpc: new NatsRpcDriver(login('all'), options), log: new MemoryLog() });
    const log = join(scratchDirectory(), 'log');
    return await ThreadedNode.start({ ...common, rpc: { nats: login('all'), options }, log });
  };
  expect(await service.graft('schedules', 'list')).toMatchObject({ exit: 3, error: 'NO_LEADER' });
  const node = closedAfterTest(await start()).on('asyncError', () => undefined);
  void node.schedule('mail', PATTERN, service.job, { store: service.store });
  await operate(service, 'mail');
  await expectRefusals(service, 'mail');
  const message = expect.stringContaining('a store of yours');
  expect(await service.graft('schedules', 'remove', 'mail')).toMatchObject({ exit: 2, message });
});

test.each([[[]], [['lsit']], [['list', 'mail']], [['pause']], [['runs', 'a', 'b']]])(
  'the words %j are a usage error',
  async (words) => {
    const result = await graftJson('schedules', ...words, '--pool=p', ...as('operator'));
    expect(result).toMatchObject({ exit: 2, error: 'USAGE' });
  },
);
