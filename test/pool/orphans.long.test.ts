// docs/operations/health.md, "Work without a candidate": graft status over a real server, on each backend.
import { connect } from 'nats';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { MemoryJournal, Pool, Voter } from '../../src/pool/index.ts';
import { NatsRpcDriver } from '../../src/transport/nats/index.ts';
import { graftHere } from '../cli/graft-here.ts';
import { JetstreamCluster } from '../support/jetstream-cluster.ts';
import { STURDY_PROMISE_MS } from '../support/machine-delays.ts';
import { POOL_BACKENDS, usePoolBackends } from '../support/pool-backends.ts';
import { Link } from '../verification/chaos/link.ts';
import { Job } from './pool-sim.ts';

const { work } = new Job();
const ignore = () => undefined;
let server: JetstreamCluster;
let voter: Voter;
beforeAll(async () => {
  server = await JetstreamCluster.start(
    1,
    `no_auth_user: service
    authorization { users: [
      { user: service, password: secret }
      { user: monitor, password: secret, permissions: { publish: { deny: "$JS.API.STREAM.MSG.GET.>" } } }
    ] }`,
  );
  const rpc = new NatsRpcDriver({ servers: server.urls });
  voter = await Voter.start({
    id: 'v1',
    voters: ['v1'],
    directory: new MemoryJournal(),
    rpc,
    promiseMs: STURDY_PROMISE_MS,
  });
});
afterAll(async () => {
  await voter.close();
  await server[Symbol.asyncDispose]();
});

const backends = usePoolBackends(() => server.urls);

function poolOn(backend: string, suffix: string) {
  const name = `${backend}-${suffix}`;
  const flags = ['--pool', name, ...backends.flags(backend)];
  const running = new Set<string>();
  /** Every member takes part in `shared`, so that a survivor on JetStream ends the session of a dead one. */
  const start = async (member: string) => {
    const connection = await connect({ servers: [...server.urls] });
    const link = await Link.open(member, backends.postgresPort);
    const bucket = backend === 'postgres' ? { postgres: backends.postgresUrl(link.port) } : { jetstream: connection };
    const keeper =
      backend === 'voters' ? { rpc: new NatsRpcDriver(connection) } : { ...bucket, promiseMs: STURDY_PROMISE_MS };
    const pool = await Pool.join({ name, member, ...keeper });
    pool.on('asyncError', ignore).lead('shared', work).catch(ignore);
    onTestFinished(() => pool.close().then(() => Promise.all([connection.close(), link[Symbol.asyncDispose]()])));
    const leads = (...elections: string[]) =>
      vi.waitUntil(() => elections.every((each) => pool.isLeader(each)), 30_000);
    running.add(member);
    const kill = () => Promise.all([connection.close(), link.cut()]).then(() => running.delete(member));
    return { pool, leads, kill };
  };
  const expectStatus = (code: number, orphaned?: readonly string[]) =>
    vi.waitFor(async () => {
      const result = await graftHere(['status', ...flags, '--json', '--timeout', '300ms']);
      const overview = JSON.parse(result.stdout);
      expect([result.code, overview.orphaned, overview.memberCount]).toEqual([code, orphaned, running.size]);
    }, 20_000);
  return { flags, start, expectStatus };
}

describe.each(POOL_BACKENDS)('on %s', (backend) => {
  test('work is reported while its last candidate is drained or dead, until it is retired', async () => {
    const { flags, start, expectStatus } = poolOn(backend, 'jobs');
    const one = await start('one');
    one.pool.lead('backup', work).catch(ignore);
    one.pool.lead({ name: 'tenant', shards: ['acme.com'] }, work).catch(ignore);
    await one.leads('shared', 'backup', 'tenant.acme.com');
    const two = await start('two');

    await one.pool.drain();
    expect(one.pool.status().suspended).toEqual(['shared', 'backup', 'tenant.acme.com']);
    await two.leads('shared');
    await expectStatus(3, ['backup']);
    one.pool.resume();
    await two.pool.drain();
    await one.leads('shared', 'backup', 'tenant.acme.com');
    await expectStatus(0);
    two.pool.resume();

    await one.kill();
    await two.leads('shared');
    await expectStatus(3, ['backup', 'tenant.acme.com']);
    const retire = ['run', ...flags, '--election', 'backup', '--on-exit', 'exit', '--', 'true'];
    expect(await graftHere(retire)).toMatchObject({ code: 0 });
    void two.pool.lead({ name: 'tenant', shards: ['own'] }, work);
    await two.leads('tenant.own');
    await expectStatus(3, ['tenant.acme.com']);
    two.pool.setShards('tenant', ['acme.com']);
    await two.leads('tenant.acme.com');
    two.pool.setShards('tenant', ['other']);
    await two.leads('tenant.other');
    await expectStatus(0);
  });

  test('a deploy that lowers the number of shards retires the rest, also without close()', async () => {
    const { start, expectStatus } = poolOn(backend, 'fewer');
    const [one, two] = [await start('one'), await start('two')];
    one.pool.lead({ shards: 2 }, work).catch(ignore);
    await one.leads('shard.0', 'shard.1');
    await one.kill();
    void two.pool.lead({ shards: 1 }, work);
    await two.leads('shared', 'shard.0');
    await expectStatus(0);
  });

  test('work is retired when its last candidate closes', async () => {
    const { start, expectStatus } = poolOn(backend, 'closed');
    const [one, two] = [await start('one'), await start('two')];
    void one.pool.lead('backup', work);
    void one.pool.lead({ shards: 2 }, work);
    await one.leads('backup', 'shard.0', 'shard.1');
    await one.pool.close();
    await one.kill();
    await two.leads('shared');
    await expectStatus(0);
  });
});

test('a user that may not read keys gets the status without the elections of dead leaders', async () => {
  const { start } = poolOn('jetstream', 'denied');
  const [one, two] = [await start('one'), await start('two')];
  void one.pool.lead('backup', work);
  await one.leads('backup');
  await one.pool.close();
  await two.leads('shared');
  const url = server.urls.join().replace('//', '//monitor:secret@');
  const result = await graftHere(['status', '--pool', two.pool.name, '--jetstream', '--server', url]);
  expect(result).toMatchObject({ code: 0 });
});

test('a connection that closes during a backoff rejects lead(), and nothing else', async () => {
  const { pool, kill } = await poolOn('voters', 'backoff').start('one');
  const unhandled = vi.fn();
  process.on('unhandledRejection', unhandled);
  onTestFinished(() => void process.off('unhandledRejection', unhandled));
  const retry = { firstPauseMs: 60_000, longestPauseMs: 60_000 };
  const ended = pool.lead('backup', () => Promise.reject(new Error('no database')), { retry }).catch((error) => error);
  await new Promise((resolve) => pool.once('deposed', resolve));
  await kill();
  expect(await ended).toMatchObject({ code: 'DRIVER_CLOSED' });
  await new Promise(setImmediate);
  expect(unhandled).not.toHaveBeenCalled();
});
