// The voter directories and the JetStream buckets of earlier releases open in this one: no fencing token of a pool falls.
//
// The samples record a promise of three seconds, which has to run out before anybody leads. So the tests run
// concurrently.
import { once } from 'node:events';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { Pool, Voter } from '../../src/pool/index.ts';
import { NatsRpcDriver } from '../../src/transport/nats/index.ts';
import { graftHere } from '../cli/graft-here.ts';
import { graftInit } from '../docs/graft-init.ts';
import { JetstreamCluster } from '../support/jetstream-cluster.ts';
import { runsAll } from '../support/rounds.ts';
import {
  EVENTUALLY,
  Running,
  readFixture,
  SAMPLES,
  SAMPLES_9D60578C,
  SAMPLES_413DDF5,
  SAMPLES_D0B6A89,
  setWallClock,
  setWallClockBack,
  UnpackedSample,
} from './stored-data-fixtures.ts';
import { electionsWithGreaterToken, expectFirstRuns, leadAll } from './stored-data-members.ts';

/** A voter's status has the stored form of a shard's name, which is escaped and padded with underscores. */
const UNESCAPED = {
  'tenant.acme_2ecom': 'tenant.acme.com',
  'tenant.ann_2beu_40example_2eorg': 'tenant.ann+eu@example.org',
};

async function createBucket(server: JetstreamCluster, { bucket, stream, keys }): Promise<void> {
  expect(await server.ask(`$JS.API.STREAM.CREATE.${stream.name}`, stream)).not.toHaveProperty('error');
  for (const [key, value] of Object.entries<string>(keys)) {
    // ask() serializes the body again, so check that the bucket gets exactly the stored text.
    expect(JSON.stringify(JSON.parse(value))).toBe(value);
    expect(await server.ask(`$KV.${bucket}.${key}`, JSON.parse(value))).toHaveProperty('seq');
  }
}

/** Each sample takes several seconds, so `npm test` leaves some to `--all`. */
const withAll = (sample) => (runsAll ? [sample] : []);

describe.each([SAMPLES_D0B6A89.schedules, ...withAll(SAMPLES_413DDF5.schedules)])(
  'The schedules in $file',
  (sample) => {
    setWallClock(sample.clockMs);

    test('repeat an interrupted run, and make up the missed ones after a finished or failed run', async () => {
      const stored = JSON.parse(readFixture(sample.file));
      await using server = await JetstreamCluster.start(1);
      await createBucket(server, stored);
      await using pool = await Pool.join({
        name: sample.pool,
        bucket: stored.bucket,
        jetstream: { servers: server.urls },
      });
      await expectFirstRuns(pool, sample);
    });
  },
);

describe.each(withAll(SAMPLES_D0B6A89.retries))('The schedules in $file', (sample) => {
  setWallClock(sample.clockMs);

  test('keep a pending last retry, and an interrupted and a waiting manual run', async () => {
    const stored = JSON.parse(readFixture(sample.file));
    await using server = await JetstreamCluster.start(1);
    await createBucket(server, stored);
    await using pool = await Pool.join({
      name: sample.pool,
      bucket: stored.bucket,
      jetstream: { servers: server.urls },
    });
    pool.on('asyncError', () => undefined);
    const runs = { retrying: [], requested: [] };
    for (const name of Object.keys(runs)) {
      const job = ({ scheduledAt, attempt }) => {
        runs[name].push({ atMs: scheduledAt.getTime(), attempt });
        if (name === 'retrying') throw new Error('still away');
      };
      void pool.schedule(name, sample.pattern, job, sample.options);
    }
    const retrying = () => pool.status().schedules.find(({ name }) => name === 'retrying');
    await vi.waitFor(() => expect(retrying()).toMatchObject(sample.retrying), EVENTUALLY);
    await vi.waitFor(() => expect(runs).toEqual({ ...sample.runs, retrying: [] }), EVENTUALLY);
    await pool.trigger('retrying');
    await vi.waitFor(() => expect(retrying().error).toBe('still away'), EVENTUALLY);
    expect([runs, retrying().retryAtMs]).toEqual([sample.runs, undefined]);
  });
});

describe.each(withAll(SAMPLES_9D60578C.crashes))('The crashing schedule in $file', (sample) => {
  const stored = JSON.parse(readFixture(sample.file));
  // The clock of `setWallClock` already runs during earlier suites, which would use up the backoff.
  beforeAll(() => {
    const realNow = Date.now;
    const offsetMs = sample.clockMs - realNow();
    Date.now = () => realNow() + offsetMs;
    return () => {
      Date.now = realNow;
    };
  });

  async function joinStoredPool(server: JetstreamCluster): Promise<Pool> {
    await createBucket(server, stored);
    const pool = await Pool.join({ name: sample.pool, bucket: stored.bucket, jetstream: { servers: server.urls } });
    return pool.on('asyncError', () => undefined);
  }

  test.concurrent('is reported as orphaned beside a member that leads other work', async () => {
    await using server = await JetstreamCluster.start(1);
    await using pool = await joinStoredPool(server);
    void pool.lead('other', ({ signal }) => once(signal, 'abort'));
    await vi.waitUntil(() => pool.isLeader('other'), EVENTUALLY);
    const flags = ['--pool', sample.pool, '--jetstream', '--bucket', stored.bucket, '--server', server.urls.join()];
    await vi.waitFor(async () => {
      const { code, stdout } = await graftHere(['status', ...flags, '--json']);
      expect([code, JSON.parse(stdout).orphaned]).toEqual([3, ['import']]);
    }, EVENTUALLY);
  });

  test.concurrent('repeats its run after the stored backoff, beyond catchUpMs, and keeps its count of crashes', async () => {
    await using server = await JetstreamCluster.start(1);
    await using pool = await joinStoredPool(server);
    const request = { last_by_subj: `$KV.${stored.bucket}.${sample.pool}.schedules.import` };
    const runs = [];
    const job = async ({ scheduledAt, attempt }) => {
      const isEarly = Date.now() < sample.resumeAtMs;
      const { message } = await server.ask(`$JS.API.STREAM.MSG.GET.${stored.stream.name}`, request);
      runs.push({ atMs: scheduledAt.getTime(), attempt, isEarly, crashes: JSON.parse(atob(message.data)).crashes });
    };
    void pool.schedule('import', sample.pattern, job, sample.options);
    await vi.waitUntil(() => runs.length > 0, EVENTUALLY);
    expect(runs).toEqual([{ ...sample.run, isEarly: false, crashes: sample.crashes }]);
  });
});

describe.concurrent('Stored pools', () => {
  setWallClockBack();

  describe.each([SAMPLES.voters, SAMPLES_D0B6A89.voters, ...withAll(SAMPLES_413DDF5.voters)])(
    'The voter directories in $file',
    (sample) => {
      const voters = ['v1', 'v2', 'v3'];

      function startVoter(server: NatsServer, files: UnpackedSample, id: string): Promise<Voter> {
        const rpc = new NatsRpcDriver({ servers: server.url });
        return Voter.start({ id, voters, directory: files.path(id), rpc, promiseMs: 3000 });
      }

      /** Starts a voter without its peers. In a cluster, two good directories would hide a third that was not read. */
      async function expectToOpenAlone(files: UnpackedSample, id: string): Promise<void> {
        await using server = await NatsServer.start();
        await using voter = await startVoter(server, files, id);
        const { membership, list } = voter.status();
        const stored = { membership, voters: list?.seats.map((seat) => seat.voter) };
        expect(stored, `the configuration of ${id}`).toEqual({ membership: 'listed', voters });

        // A voter's status lists only the elections that a member asks for. Without a quorum, the member starts no term.
        await using pool = await Pool.join({ name: sample.pool, rpc: new NatsRpcDriver({ servers: server.url }) });
        const leading = leadAll(pool, sample);
        const elections = () => voter.status().pools.flatMap((status) => status.elections);
        await vi.waitFor(() => expect(elections()).toHaveLength(Object.keys(sample.tokens).length), EVENTUALLY);
        const terms = Object.fromEntries(
          elections().map(({ election, term }) => [UNESCAPED[election.replace(/_+$/, '')] ?? election, term]),
        );
        await Promise.all([pool.close(), leading]);
        expect(terms, `the terms of ${id}`).toEqual(sample.tokens);
      }

      async function electWithVoters(files: UnpackedSample): Promise<string[]> {
        await using server = await NatsServer.start();
        await using running = new Running<Voter>();
        for (const id of voters) running.add(await startVoter(server, files, id));
        return await electionsWithGreaterToken(sample, { rpc: new NatsRpcDriver({ servers: server.url }) });
      }

      test.each(voters)('give %s the list of voters and the term of every election and shard', async (id) => {
        await using files = await UnpackedSample.of(sample);
        await expectToOpenAlone(files, id);
      });

      test('control: a single missing directory is noticed', async () => {
        await using files = await UnpackedSample.of(sample);
        await files.empty('v3');
        await expect(expectToOpenAlone(files, 'v3')).rejects.toThrow('the configuration of v3');
      });

      test('give every election and shard a greater token', async () => {
        await using files = await UnpackedSample.of(sample);
        expect(await electWithVoters(files)).toEqual(Object.keys(sample.tokens));
      });

      test('control: without the directories, no token is greater', async () => {
        await using files = await UnpackedSample.of(sample);
        await files.empty();
        await graftInit(files.path('.'), ...voters);
        expect(await electWithVoters(files)).toEqual([]);
      });
    },
  );

  describe.each([SAMPLES.bucket, SAMPLES_D0B6A89.bucket, ...withAll(SAMPLES_413DDF5.bucket)])(
    'The JetStream bucket in $file',
    (sample) => {
      const { bucket, stream, keys } = JSON.parse(readFixture(sample.file));

      async function electInBucket(values: Readonly<Record<string, string>>): Promise<string[]> {
        await using server = await JetstreamCluster.start(1);
        await createBucket(server, { bucket, stream, keys: values });
        return await electionsWithGreaterToken(sample, { jetstream: { servers: server.urls }, promiseMs: 3000 });
      }

      test('gives every election and shard a greater token, after a leader that died', async () => {
        expect(await electInBucket(keys)).toEqual(Object.keys(sample.tokens));
      });

      test('has no orphaned work, since its dead leaders never promised to retire it', async () => {
        await using server = await JetstreamCluster.start(1);
        await createBucket(server, { bucket, stream, keys });
        await using pool = await Pool.join({ name: sample.pool, jetstream: { servers: server.urls }, promiseMs: 3000 });
        void pool.lead(sample.elections[0], ({ signal }) => once(signal, 'abort'));
        await vi.waitUntil(() => pool.isLeader(sample.elections[0]), EVENTUALLY);
        const flags = ['--pool', sample.pool, '--jetstream', '--server', server.urls.join(), '--json'];
        await vi.waitFor(async () => {
          const { code, stdout } = await graftHere(['status', ...flags]);
          expect([code, JSON.parse(stdout).orphaned]).toEqual([0, undefined]);
        }, EVENTUALLY);
      });

      test('control: without the keys, no token is greater', async () => {
        expect(await electInBucket({})).toEqual([]);
      });
    },
  );
});
