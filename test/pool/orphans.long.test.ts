// docs/operations/health.md, "Work without a candidate": graft status over a real server, on both backends.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect } from 'nats';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { builtRelease } from '../../scripts/built-release.mjs';
import { MemoryJournal, Pool, Voter } from '../../src/pool/index.js';
import { NatsRpcDriver } from '../../src/transport/nats/index.js';
import { graftHere } from '../cli/graft-here.js';
import { JetstreamCluster } from '../support/jetstream-cluster.js';
import { Job } from './pool-sim.js';

const { work } = new Job();
const ignore = () => undefined;
let server: JetstreamCluster;
let voter: Voter;
let OldPool: typeof Pool;
beforeAll(async () => {
  OldPool = (await import(pathToFileURL(join(builtRelease('d0b6a89'), 'dist/pool/index.js')).href)).Pool;
  server = await JetstreamCluster.start(1);
  const rpc = new NatsRpcDriver({ servers: server.urls });
  voter = await Voter.start({ id: 'v1', voters: ['v1'], directory: new MemoryJournal(), rpc, promiseMs: 1_000 });
}, 600_000);
afterAll(async () => {
  await voter.close();
  await server[Symbol.asyncDispose]();
});

function poolOn(backend: string, suffix: string) {
  const name = `${backend}-${suffix}`;
  const flags = ['--pool', name, '--server', server.urls.join(), ...(backend === 'voters' ? [] : ['--jetstream'])];
  const running = new Set<string>();
  /** Every member takes part in `shared`, so that a survivor on JetStream ends the session of a dead one. */
  const start = async (member: string, library = Pool) => {
    const connection = await connect({ servers: [...server.urls] });
    const keeper =
      backend === 'voters' ? { rpc: new NatsRpcDriver(connection) } : { jetstream: connection, promiseMs: 1_000 };
    const pool = await library.join({ name, member, ...keeper });
    pool.on('asyncError', ignore).lead('shared', work).catch(ignore);
    onTestFinished(() => pool.close().then(() => connection.close()));
    const leads = (...elections: string[]) =>
      vi.waitUntil(() => elections.every((each) => pool.isLeader(each)), 30_000);
    running.add(member);
    const kill = () => connection.close().then(() => running.delete(member));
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

describe.each(['voters', 'jetstream'])('on %s', (backend) => {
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
    await expectStatus(3, ['tenant.acme.com']);
    void two.pool.lead({ name: 'tenant', shards: ['acme.com'] }, work);
    await two.leads('tenant.acme.com');
    two.pool.setShards('tenant', ['other']);
    await two.leads('tenant.other');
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

test('the keys of a dead member of release 0.4 do not block an upgrade', async () => {
  const { start, expectStatus } = poolOn('jetstream', 'upgrade');
  const old = await start('old', OldPool);
  await new Promise((ran) => old.pool.schedule('backup', '* * * * * *', ran).catch(ignore));
  await old.leads('shared');
  const upgraded = await start('new');
  await old.kill();
  await upgraded.leads('shared');
  await expectStatus(0);
});
