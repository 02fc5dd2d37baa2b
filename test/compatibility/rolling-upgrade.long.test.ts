// Rolling upgrades from release 3.0 to the current code: real processes under load, on real servers.
//
// One process at a time is stopped, and started again with the current code on the same stored data. Work has to
// continue while it is down. Once it is back, every process leads in turn, so each mix of builds runs with an old
// leader and with a new one.
//
// The pauses are printed, and not asserted, since they depend on the machine. In a pool, leading in turn shows a pause
// that a real upgrade does not have: a member that has just stepped down waits before it campaigns again.
import { isDeepStrictEqual } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { freePort } from '../../scripts/harness/ports.mjs';
import { startPgBouncer } from '../../scripts/harness/postgres-server.mjs';
import { ensurePgBouncer } from '../../scripts/install/ensure-postgres.mjs';
import { JetstreamCluster } from '../support/jetstream-cluster.ts';
import { startPostgres } from '../support/pool-backends.ts';
import { Deployment } from './rolling-upgrade/deployment.ts';
import { type Installation, installCurrentCode, installRelease } from './rolling-upgrade/installation.ts';
import { SHARDS, Upgrade } from './rolling-upgrade/upgrade.ts';

const BUILD_LIMIT_MS = 900_000;
const LIMIT = { timeout: 300_000 };
const POOL = { shards: SHARDS.length, promiseMs: 3_000 };

let release: Installation;
let current: Installation;
beforeAll(async () => {
  [release, current] = await Promise.all([installRelease(), installCurrentCode()]);
  return () => Promise.all([release, current].map((each) => each[Symbol.asyncDispose]()));
}, BUILD_LIMIT_MS);

/** Ends the load, waits until all replicas hold the same values, and checks them against the acknowledged writes. */
async function expectNoLostWrites(deployment: Deployment): Promise<void> {
  deployment.order({ isLoadOver: true });
  const newest = () => deployment.running.map((replica) => replica.reports('values').at(-1)?.values);
  await deployment.until('all replicas report the same values', () =>
    newest().every((values, _, [first]) => values !== undefined && isDeepStrictEqual(values, first)),
  );
  const [values = {}] = newest();
  const acknowledged = deployment.services.flatMap((replica) => replica.reports('written'));
  expect(acknowledged.filter(({ key, value }) => values[key] !== value)).toEqual([]);
}

/** Checks that no second lacks a run, and that a run was repeated only as a further attempt. */
function expectEveryRun({ services }: Deployment): void {
  const runs = services.flatMap((service) => service.reports('run')).sort((a, b) => a.atUs - b.atUs);
  expect(runs).not.toEqual([]);
  const times = [...new Set(runs.map(({ scheduledMs }) => scheduledMs))];
  expect(times).toEqual(times.map((_, index) => times[0] + index * 1_000));
  const attempts = runs.map(({ scheduledMs, attempt }) => `${scheduledMs}/${attempt}`);
  expect(attempts).toEqual([...new Set(attempts)]);
}

async function upgradeReplicas(program: 'replica' | 'host', transport: object): Promise<void> {
  await using deployment = await Deployment.create({ ...transport, voters: ['a', 'b', 'c'] });
  const upgrade = new Upgrade(deployment, current, program === 'host' ? ['main', 'busy', 'idle'] : ['main']);
  await upgrade.begin(release, { a: program, b: program, c: program });
  await upgrade.replace('a', 'SIGTERM');
  await upgrade.replace('b', 'SIGKILL');
  await upgrade.replace('c', 'SIGTERM');
  await expectNoLostWrites(deployment);
  await upgrade.end();
}

async function upgradeMembers(backend: object): Promise<void> {
  await using deployment = await Deployment.create({ schedule: '* * * * * *', ...POOL, ...backend });
  const upgrade = new Upgrade(deployment, current, ['main', ...SHARDS]);
  await upgrade.begin(release, { m1: 'pool-member', m2: 'pool-member' });
  await upgrade.replace('m1', 'SIGTERM');
  await upgrade.replace('m2', 'SIGKILL');
  await upgrade.end();
  expectEveryRun(deployment);
}

describe('In a rolling upgrade from 3.0,', () => {
  test('three replicas over gRPC lose no acknowledged write', LIMIT, async () => {
    const peers: Record<string, string> = {};
    for (const id of ['a', 'b', 'c']) peers[id] = `grpc://127.0.0.1:${await freePort()}`;
    await upgradeReplicas('replica', { peers });
  });

  test('a schedule on JetStream loses no run, and repeats one only as a further attempt', LIMIT, async () => {
    await using server = await JetstreamCluster.start(1);
    const settings = { servers: server.urls, isOnJetstream: true, schedule: '* * * * * *', ...POOL };
    await using deployment = await Deployment.create(settings);
    // The record passes from the release to the current code, back, and forth again.
    let previous = await deployment.start('m0', 'pool-member', release);
    for (const [id, build, signal] of [
      ['m1', current, 'SIGTERM'],
      ['m2', release, 'SIGKILL'],
      ['m3', current, 'SIGKILL'],
    ] as const) {
      await deployment.until(`${previous.name} runs the job`, () => previous.reports('run').length > 0);
      await deployment.stop(previous, signal);
      // Only a successor that has read the record makes up the run that is missed here.
      const missedMs = Date.now() + 1_000;
      await deployment.until('a run is missed', () => Date.now() > missedMs);
      previous = await deployment.start(id, 'pool-member', build);
    }
    await deployment.until(`${previous.name} runs the job`, () => previous.reports('run').length > 1);
    expectEveryRun(deployment);
  });
});

describe('A rolling upgrade from 3.0', () => {
  test(
    'of three hosts loses no acknowledged write, and each group has one acting leader at a time',
    LIMIT,
    async () => {
      await using server = await NatsServer.start();
      await upgradeReplicas('host', { servers: server.url });
    },
  );

  test('of three nodes keeps one acting leader at a time, with rising tokens', LIMIT, async () => {
    await using server = await NatsServer.start();
    await using deployment = await Deployment.create({ servers: server.url, voters: ['a', 'b', 'c'] });
    const upgrade = new Upgrade(deployment, current);
    await upgrade.begin(release, { a: 'node', b: 'node', c: 'node' });
    await upgrade.replace('a', 'SIGTERM');
    await upgrade.replace('b', 'SIGKILL');
    await upgrade.replace('c', 'SIGTERM');
    await upgrade.end();
  });

  test('of three replicas loses no acknowledged write, and all agree at the end', LIMIT, async () => {
    await using server = await NatsServer.start();
    await upgradeReplicas('replica', { servers: server.url });
  });

  test('of three voters and two members keeps one acting leader per election, with rising tokens', LIMIT, async () => {
    await using server = await NatsServer.start();
    // Most steps wait two leases for a member that has stepped down.
    const settings = { servers: server.url, voters: ['v1', 'v2', 'v3'], ...POOL, promiseMs: 2_000 };
    await using deployment = await Deployment.create(settings);
    const upgrade = new Upgrade(deployment, current, ['main', ...SHARDS]);
    await upgrade.begin(release, { v1: 'voter', v2: 'voter', v3: 'voter', m1: 'pool-member', m2: 'pool-member' });
    // One member goes first and the other last, so that an old and a new member meet every mix of voters.
    await upgrade.replace('m1', 'SIGTERM');
    await upgrade.replace('v1', 'SIGTERM');
    await upgrade.replace('v2', 'SIGKILL');
    await upgrade.replace('v3', 'SIGTERM');
    await upgrade.replace('m2', 'SIGKILL');
    await upgrade.end();
  });

  test('of two members on JetStream keeps one acting leader per election, with rising tokens', LIMIT, async () => {
    await using server = await JetstreamCluster.start(1);
    await upgradeMembers({ servers: server.urls, isOnJetstream: true });
  });

  test.each(['PostgreSQL', 'PgBouncer'])(
    'of two members on %s keeps one acting leader per election, and loses no run',
    LIMIT,
    async (front) => {
      await using server = await startPostgres();
      await using bouncer = front === 'PgBouncer' ? await startPgBouncer(await ensurePgBouncer(), server) : undefined;
      await upgradeMembers({ postgres: (bouncer ?? server).url });
    },
  );
});
